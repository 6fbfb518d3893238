//! The errors of a log.

use everview_core::Position;

/// Why a log did not do something. The log is unchanged, except after [`LogError::Unavailable`].
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LogError {
    /// The disk is full. Nothing was appended.
    #[error("the disk is full: nothing was written. Writing resumes when there is free space")]
    Full,
    /// Another process writes to this log.
    #[error(
        "{folder} is used by another Everview node: stop it, or choose another folder with --data"
    )]
    InUse {
        /// The folder of the log.
        folder: String,
    },
    /// The folder has a copy of a shared log, and a log of its own would know nothing of that.
    #[error(
        "{folder} belongs to a node of a cluster: serve it with --log, or choose another folder \
         with --data"
    )]
    InCluster {
        /// The data folder.
        folder: String,
    },
    /// A later version of Everview wrote the log.
    #[error(
        "{file} is a log of format {found}, and this version reads formats up to {newest}: \
         update Everview"
    )]
    Format {
        /// The file.
        file: String,
        /// Its format.
        found: u32,
        /// The newest format that this version reads.
        newest: u32,
    },
    /// The file is not a log.
    #[error("{file} is not an Everview log")]
    Foreign {
        /// The file.
        file: String,
    },
    /// An event was changed or lost after it was written. The events before it can be read.
    #[error(
        "event {position} of the log is damaged: {detail}. Events before it can be read; {}",
        remedy_of(detail)
    )]
    Damaged {
        /// The first event that is damaged.
        position: Position,
        /// The damage.
        detail: String,
    },
    /// The log accepts no events, because one of its events is damaged.
    #[error(
        "the log is read-only, since event {position} is damaged: restore the file that `everview verify` blames from a backup"
    )]
    ReadOnly {
        /// The first event that is damaged.
        position: Position,
    },
    /// The log is damaged, but not in a single event.
    #[error("the log is damaged: {detail}. Restore it from an intact backup")]
    Corrupt {
        /// The damage.
        detail: String,
    },
    /// A file of a data folder has less than the node had stored in it.
    #[error("{file} {problem}. {remedy}")]
    #[non_exhaustive]
    Incomplete {
        /// The file.
        file: String,
        /// The missing content.
        problem: String,
        /// How to get that back, or to go on without it.
        remedy: String,
    },
    /// The log already has an event with this source and id.
    #[error("the log already has the event `{id}` of `{source_name}`")]
    Duplicate {
        /// Its source.
        source_name: String,
        /// Its id.
        id: String,
    },
    /// The version of an event is not the next one of its stream.
    #[error("expected version {expected} of the stream `{stream}`, found {found}")]
    Version {
        /// The stream.
        stream: String,
        /// The next version of the stream.
        expected: u64,
        /// The version of the event.
        found: u64,
    },
    /// The file or folder exists and is not overwritten.
    #[error("{file} already exists: move it, or choose another name")]
    Exists {
        /// The file or folder.
        file: String,
    },
    /// The keys of an encrypted log are missing, or cannot be used.
    #[error("{file}: {problem}")]
    Keys {
        /// The file of the log or of the keys.
        file: String,
        /// The problem.
        problem: String,
    },
    /// The keys are not those of an encrypted log.
    #[error("{file}: the log has other keys than the file of --log-keys")]
    OtherKeys {
        /// The file of the log.
        file: String,
    },
    /// The stream is erased. It takes no more events, so that no retry brings its data back.
    #[error("the stream is erased, and takes no more events: give a new one another name")]
    Erased,
    /// The log is a copy, and an erasure would destroy a secret of its original.
    #[error(
        "this log cannot erase, since it is a copy and {secrets} belongs to the log in {folder}. \
         If it has replaced that log, rename that log's folder `log`, and keep the secrets. To try an erasure out, copy the file of \
         secrets and name the copy with --log-subjects"
    )]
    #[non_exhaustive]
    NotOwner {
        /// The file of secrets.
        secrets: String,
        /// The data folder of the original.
        folder: String,
    },
    /// The log has no key to destroy.
    #[error("only an encrypted log can erase: back it up, and restore it with --log-keys")]
    NotEncrypted,
    /// The shared log cannot be reached. A write may or may not be in it.
    #[error("the shared log is unavailable: {0}")]
    Unavailable(String),
    /// The shared log cannot be used with these settings.
    #[error("the shared log cannot be used: {0}")]
    Unsuitable(String),
    /// The store of the shared log answers, but is full or forbids the write.
    #[error("the shared log is full or refuses writes: {0}")]
    Refused(String),
    /// The shared log does not take so much at once.
    #[error(
        "expected at most {most} bytes for the shared log, found {found}: send fewer events at \
         once, or raise max_payload of NATS and max_msg_size of its stream"
    )]
    TooLarge {
        /// The limit.
        most: usize,
        /// The size as it would be stored.
        found: usize,
    },
    /// The storage failed.
    #[error("{0}")]
    Other(Box<dyn std::error::Error + Send + Sync>),
}

/// The words for an event whose checksum matches, so that its secret is the likely damage.
pub(super) const UNDECRYPTABLE: &str = "cannot be decrypted";

fn remedy_of(damage: &str) -> &'static str {
    if damage.contains(UNDECRYPTABLE) {
        "put back a good copy of the secrets and the keys, and restore the log only if that does not help"
    } else {
        "restore the rest from a backup"
    }
}
