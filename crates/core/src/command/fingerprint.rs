//! The fingerprint of a command, which tells a retry from another command with the same idempotency key.

use xxhash_rust::xxh3::Xxh3;

use super::{Command, Receipt};

impl Receipt {
    /// Returns true if it is the receipt of this command.
    pub fn is_of(&self, command: &Command) -> bool {
        self.command == fingerprint(command)
    }
}

/// Returns a hash that tells a command from others with the same key.
pub(super) fn fingerprint(command: &Command) -> u64 {
    let mut hasher = Xxh3::new();
    for part in [&command.command_type, &command.stream, &command.data] {
        hasher.update(&(part.len() as u64).to_le_bytes());
        hasher.update(part.as_bytes());
    }
    hasher.digest()
}
