//! The budget of a view: how much it may take before it fails.

/// The budget of a view in bytes, unless the log is long or
/// [`Engine::set_view_budget`](crate::Engine::set_view_budget) sets another: 1 GiB.
pub const VIEW_BUDGET: u64 = 1 << 30;

/// The bytes for each event that a view may take in a long log. A module of WebAssembly has no room
/// for that.
const EVENT_BYTES: u64 = if usize::BITS < 64 { 0 } else { 256 };

/// The reason why a view has failed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum OverBudget {
    /// Its rows, or the texts that it computed, take too much memory.
    #[error("it needs more memory than its budget of {} MiB", .bytes >> 20)]
    Memory {
        /// The budget.
        bytes: u64,
    },
    /// One of its joins compares too many pairs of rows.
    #[error(
        "a join has more than its budget of {pairs} pairs of rows; join by an equality that fewer rows share"
    )]
    Pairs {
        /// The maximum number of pairs.
        pairs: u64,
    },
    /// All views together take too much memory, and this one takes the most.
    #[error("it is the largest of views that together need more than their budget of {} MiB", .bytes >> 20)]
    Together {
        /// The budget of all views.
        bytes: u64,
    },
    /// A view that it reads has failed.
    #[error("a view that it reads has outgrown its budget")]
    Source,
}

/// The size of a view or of a nested `SELECT`, as far as it counts towards the view's budget.
#[doc(hidden)]
#[derive(Debug, Clone, Copy)]
#[non_exhaustive]
pub struct ViewSize<'a> {
    /// The name under which it was defined.
    pub view: &'a str,
    /// True for a nested `SELECT`.
    pub is_nested: bool,
    /// The number of its rows.
    pub rows: u64,
    /// Its memory. For a table view, that is only the texts which it has computed.
    pub bytes: u64,
    /// The pairs of its largest join.
    pub pairs: u64,
    /// The reason why it has failed, if it has.
    pub failure: Option<OverBudget>,
}

/// The inputs from which the budget of a view is computed.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct ViewBudget {
    /// The bytes that a program has set.
    pub(crate) chosen: Option<u64>,
    /// The bytes that a host has for all views together.
    pub(crate) together: Option<u64>,
    /// The number of events in the log.
    pub(crate) events: u64,
}

impl ViewBudget {
    /// Returns the limit for the bytes of one view, which is also that for the pairs of one join.
    pub(crate) fn bytes(self) -> u64 {
        let usual = || VIEW_BUDGET.max(self.events.saturating_mul(EVENT_BYTES));
        self.chosen.unwrap_or_else(usual).min(self.together.unwrap_or(u64::MAX))
    }
}
