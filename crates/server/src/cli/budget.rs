//! The option for the budget of a view, which several commands have.

// A doc comment would replace the help of the commands.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct BudgetOption {
    /// The memory that one view may take before it fails, in MiB; by default 1024, and more in logs
    /// of over 4 million events
    ///
    /// Deleted rows free memory only when the server copies its views, which it does from 65% on. A write waits up to 5
    /// s for that. The copy must fit in the second engine's memory: with `--memory 384` and full views, you must first
    /// delete about a third of the data.
    ///
    /// A checked write gets 503 if the views lag for 10 s, or if applying it on a busy server takes more than 5 s, or
    /// 0.5 s in a cluster. Give all nodes the same `--memory` and `--view-budget`, since each checks its own writes.
    /// The check does not cover unrestricted keys, PostgreSQL sources, imports, commands from reactions, events from
    /// another region, or views that are still being built.
    ///
    /// A write by a user or limited key may fill a budget to 75%, to 85% within the sender's quota, and to 95% if it
    /// removes more rows than it adds. Otherwise it gets 422 `views-full`, and may succeed later.
    ///
    /// A sender's quota is 1/500 of the budget per hour on each server. A write costs the size of its events plus 100
    /// bytes per added row. A write that would take a quarter of a budget is always rejected, unless its cost is within
    /// an hour's quota, so split it.
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    view_budget: Option<u32>,
}

impl BudgetOption {
    /// Returns the budget in bytes, if one is given.
    pub(crate) fn bytes(self) -> Option<u64> {
        self.view_budget.map(|mebibytes| u64::from(mebibytes) << 20)
    }
}
