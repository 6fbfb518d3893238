//! The limits of an engine and its inputs.

/// The default number of latest events among which a log recognises repeated ones.
/// [`Limits::duplicate_window`] changes it.
pub const DUPLICATE_WINDOW: usize = 1 << 24;

/// The limits of an engine and of the inputs that it reads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// The longest record, in bytes: 16 MiB.
    pub record_bytes: usize,
    /// The longest input, in bytes once unpacked; none by default. An input is read piece by piece, so
    /// its length takes no memory: what its events take does. Whoever takes snapshots from strangers
    /// sets one, since a snapshot may unpack to 255 times its bytes.
    pub input_bytes: u64,
    /// Among how many of the latest events a repeated one is recognised: 16,777,216. Each takes
    /// 17 to 23 bytes.
    pub duplicate_window: usize,
    /// How many refused records, gaps and quarantined events are kept to be shown; all are
    /// counted: 1,000.
    pub kept: usize,
    /// How many events, at least, lie between two checkpoints of the views, from which a seek to a
    /// position between them sets out: 32,768. There are 96 at most, so in a long log they lie
    /// further apart.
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
