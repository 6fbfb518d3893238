//! The option for the budget of a view, which several commands have.

// A doc comment would replace the help of the commands.
#[derive(Debug, Clone, Copy, clap::Args)]
pub(crate) struct BudgetOption {
    /// The memory that one view may take before it fails, in MiB; by default 1024, and more in logs
    /// of over 4 million events
    #[arg(long, value_name = "MIB", value_parser = clap::value_parser!(u32).range(1..))]
    view_budget: Option<u32>,
}

impl BudgetOption {
    /// Returns the budget in bytes, if one is given.
    pub(crate) fn bytes(self) -> Option<u64> {
        self.view_budget.map(|mebibytes| u64::from(mebibytes) << 20)
    }
}
