//! The steps of the guided tour for each entry point.

#[cfg(test)]
mod tests;

/// An entry point on the simulation's first page.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EntryPoint {
    /// Opening a file.
    Events,
    /// Killing the leader.
    Leader,
    /// Comparing designs.
    Designs,
}

impl EntryPoint {
    /// Returns what to do or to look at, step by step.
    pub(crate) const fn steps(self) -> [&'static str; 3] {
        match self {
            Self::Events => [
                "These views were made from your events. Open one.",
                "Press a number: the panel beside it says which events made it.",
                "Drag the bar below. The table goes back with it.",
            ],
            Self::Leader => [
                "The leader is off. The others notice that it is silent, and choose another.",
                "Nothing that was answered is lost: writes wait, and reading goes on.",
                "Drag the bar below to any moment of it. The whole page goes back.",
            ],
            Self::Designs => [
                "Each design lives through the same failures: machines, zones, networks, releases.",
                "The sentence on top says which design is enough for the target.",
                "Take the page along: print it, or copy it as Markdown.",
            ],
        }
    }
}
