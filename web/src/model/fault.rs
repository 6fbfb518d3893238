//! A fault that the user composes, and the step of a script for it.

#[cfg(test)]
mod tests;

/// The arguments of a kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum FaultArguments {
    /// A node or the leader; where there are servers, one of them too.
    Node,
    Server,
    /// The node that shall lead.
    Successor,
    /// Several nodes.
    Group,
    /// The two ends of a link.
    Link,
    /// The number of a zone or region.
    Number,
    Nothing,
}

/// The measure of a kind of fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FaultAmount {
    /// The unit on the page.
    pub(crate) unit: &'static str,
    /// The number that scripts have for one such unit.
    factor: i64,
    /// The default.
    pub(crate) usual: &'static str,
}

const MILLIS: fn(&'static str) -> Option<FaultAmount> =
    |usual| Some(FaultAmount { unit: "ms", factor: 1, usual });
const PERCENT: fn(&'static str) -> Option<FaultAmount> =
    |usual| Some(FaultAmount { unit: "% of the messages", factor: 10_000, usual });

const WEIGHT: Option<FaultAmount> =
    Some(FaultAmount { unit: "times the usual share", factor: 1, usual: "2" });

/// A kind of fault.
#[derive(Debug, Clone, Copy)]
pub(crate) struct FaultKind {
    /// Its name in scripts.
    pub(crate) name: &'static str,
    /// Its description for users.
    pub(crate) words: &'static str,
    /// Its arguments.
    pub(crate) needs: FaultArguments,
    /// Its measure, if it has one.
    pub(crate) amount: Option<FaultAmount>,
    /// True if it can end by itself.
    pub(crate) lasts: bool,
}

impl FaultKind {
    /// Returns true if it can happen to regions with a log each, which have no leader or servers.
    pub(crate) fn is_of_regions(&self) -> bool {
        !matches!(self.needs, FaultArguments::Successor | FaultArguments::Server)
    }
}

/// Returns all kinds that can be chosen.
pub(crate) fn kinds() -> [FaultKind; 26] {
    let kind = |name, words, needs| FaultKind { name, words, needs, amount: None, lasts: true };
    let link =
        |name, words, amount| FaultKind { amount, ..kind(name, words, FaultArguments::Link) };
    let once = |name, words, needs| FaultKind { lasts: false, ..kind(name, words, needs) };
    let drift = Some(FaultAmount { unit: "millionths", factor: 1, usual: "200000" });
    [
        kind("kill", "its process dies", FaultArguments::Node),
        kind("power-loss", "it loses power, and all unsynced data", FaultArguments::Node),
        kind("torn-write", "it loses power in the middle of a write", FaultArguments::Node),
        kind("store-loss", "its store fails", FaultArguments::Node),
        kind("freeze", "it freezes, as in a long pause", FaultArguments::Node),
        kind("stall-disk", "its disk stops syncing", FaultArguments::Node),
        kind("isolate", "it cannot reach the nodes or the lease", FaultArguments::Node),
        kind("partition", "these are cut off from the others", FaultArguments::Group),
        link("cut", "the link is cut in that direction", None),
        link("slow", "the link is slower in that direction", MILLIS("400")),
        link("lossy", "the link loses messages in that direction", PERCENT("20")),
        link("duplicating", "the link repeats messages in that direction", PERCENT("20")),
        link("reordering", "the link swaps messages in that direction", PERCENT("20")),
        FaultKind {
            amount: MILLIS("5000"),
            ..once("skew", "its clock is set ahead, or back if negative", FaultArguments::Node)
        },
        FaultKind {
            amount: drift,
            ..kind("drift", "its clock runs too fast", FaultArguments::Node)
        },
        kind("zone-outage", "a zone has no power", FaultArguments::Number),
        kind("region-outage", "a region has no power", FaultArguments::Number),
        once(
            "hand-over",
            "the leader hands over to it, as before maintenance",
            FaultArguments::Successor,
        ),
        kind(
            "drain",
            "the balancer stops sending to it, as before maintenance",
            FaultArguments::Server,
        ),
        once("undrain", "the balancer sends to it again", FaultArguments::Server),
        FaultKind {
            amount: WEIGHT,
            ..once("weigh", "its share of the commands changes", FaultArguments::Server)
        },
        once("restart", "it starts again", FaultArguments::Node),
        once("thaw", "it continues", FaultArguments::Node),
        once("resume-disk", "its disk syncs again", FaultArguments::Node),
        once("heal", "all links are mended", FaultArguments::Nothing),
        once("mend", "everything is mended", FaultArguments::Nothing),
    ]
}

/// A fault that the user composes.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct FaultDraft {
    /// The name of its kind.
    pub(crate) kind: String,
    /// The target, or the start of a link.
    pub(crate) target: String,
    /// The end of a link.
    pub(crate) other: String,
    /// Several nodes, or the number of a zone.
    pub(crate) text: String,
    /// The measure; empty for the default.
    pub(crate) amount: String,
    /// The duration in seconds; empty until it is mended.
    pub(crate) seconds: String,
}

impl Default for FaultDraft {
    fn default() -> Self {
        Self {
            kind: "kill".into(),
            target: "leader".into(),
            other: "B".into(),
            text: String::new(),
            amount: String::new(),
            seconds: "10".into(),
        }
    }
}

impl FaultDraft {
    /// Returns its kind.
    pub(crate) fn kind(&self) -> FaultKind {
        let all = kinds();
        let found = all.iter().find(|kind| kind.name == self.kind);
        *found.unwrap_or(&all[0])
    }

    /// Returns the step of a script for it, without the time.
    pub(crate) fn line(&self) -> String {
        let kind = self.kind();
        let written = |text: &str, usual: &str| {
            let text = text.trim();
            if text.is_empty() { usual.to_owned() } else { text.to_owned() }
        };
        let mut words = vec![kind.name.to_owned()];
        match kind.needs {
            FaultArguments::Node | FaultArguments::Successor | FaultArguments::Server => {
                words.push(self.target.clone());
            }
            FaultArguments::Link => words.extend([self.target.clone(), self.other.clone()]),
            FaultArguments::Group => words.push(written(&self.text, "A")),
            FaultArguments::Number => words.push(written(&self.text, "1")),
            FaultArguments::Nothing => {}
        }
        if let Some(FaultAmount { factor, usual, .. }) = kind.amount {
            let text = written(&self.amount, usual);
            // The parser of scripts reports a text that is not a number.
            let amount = text.parse::<i64>().ok().and_then(|number| number.checked_mul(factor));
            words.extend(["by".into(), amount.map_or(text, |amount| amount.to_string())]);
        }
        let seconds = self.seconds.trim();
        if kind.lasts && !seconds.is_empty() {
            words.extend(["for".into(), seconds.into(), "s".into()]);
        }
        words.join(" ")
    }
}
