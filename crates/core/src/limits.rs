//! The limits of an engine and its inputs.

/// The default number of latest events among which a log recognises repeated ones.
/// [`Limits::duplicate_window`] changes it.
pub const DUPLICATE_WINDOW: usize = 1 << 24;

/// The limits of an engine and of the inputs that it reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The longest record, in bytes: 16 MiB.
    pub record_bytes: usize,
    /// The longest input, in bytes once unpacked; none by default. An input is read in chunks, so
    /// only its events take memory. Set a limit if you accept untrusted snapshots, since a snapshot
    /// may unpack to 255 times its bytes.
    pub input_bytes: u64,
    /// The number of latest events among which a repeated one is recognised: 16,777,216. Each takes
    /// 17 to 23 bytes.
    pub duplicate_window: usize,
    /// How many refused records, gaps and quarantined events are kept to be shown; all are
    /// counted: 1,000.
    pub kept: usize,
    /// The minimum number of events between two checkpoints of the views, from which seeks start:
    /// 32,768. There are at most 96 checkpoints, so in a long log they lie further apart.
    pub checkpoint_events: u32,
}

impl Default for Limits {
    fn default() -> Self {
        Self {
            record_bytes: 16 << 20,
            input_bytes: u64::MAX,
            duplicate_window: DUPLICATE_WINDOW,
            kept: 1_000,
            checkpoint_events: 1 << 15,
        }
    }
}
