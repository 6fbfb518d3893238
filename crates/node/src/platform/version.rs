//! The versions of Everview itself, as nodes and built modules name them.

use std::fmt;

/// The version of this node.
pub(crate) const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The three numbers of a version, in the order of their releases.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct EverviewVersion([u32; 3]);

impl EverviewVersion {
    pub(crate) fn own() -> Self {
        Self::parse(VERSION).expect("Cargo requires three numbers")
    }

    /// Reads `1.2.3`. A suffix such as `-beta.1` is ignored.
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let mut numbers = text.split(['.', '-', '+']).map(|number| number.parse().ok());
        Some(Self([numbers.next()??, numbers.next()??, numbers.next()??]))
    }
}

impl fmt::Display for EverviewVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [major, minor, patch] = self.0;
        write!(formatter, "{major}.{minor}.{patch}")
    }
}
