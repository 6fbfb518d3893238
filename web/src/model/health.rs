//! The health of a server or a file, as one sentence and some facts beside it.

use everview_protocol::wire::{
    Lag, Liveness, MemberRole, NodeStatus, ServerState, SourcePhase, SourceStatus, StatusReport,
};

use super::format::{counted, duration, rough};

#[cfg(test)]
mod tests;

/// The lag from which a node or a follower is behind: in milliseconds, or else in events.
const BEHIND: (u64, u64) = (2_000, 1_000);

/// The most problems that a sentence names.
const NAMED: usize = 2;

/// The last news of the node that the page follows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum Contact {
    /// It has not answered yet.
    #[default]
    Asking,
    Told(Box<StatusReport>),
    /// It answers without a status, as an earlier release does.
    Untold,
    /// It does not answer, and did so last some milliseconds ago.
    Lost {
        host: String,
        ms: Option<u64>,
        is_offline: bool,
    },
}

/// The need for attention, the greatest last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Level {
    Fine,
    Unknown,
    Warning,
    Outage,
}

/// The place that tells more.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Subject {
    Nodes,
    Followers,
    Failovers,
    Reactions,
    Conflicts,
    Views,
    /// The events that views have refused, with the first of them.
    Refused(Option<u64>),
}

/// A short sentence without its full stop. The second of its three parts has the key words.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Clause {
    pub(crate) level: Level,
    pub(crate) words: [String; 3],
    pub(crate) subject: Option<Subject>,
}

/// The health of the source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Health {
    /// The state of the nodes and of writes.
    pub(crate) state: Vec<Clause>,
    /// Everything else that is wrong, the most urgent first.
    pub(crate) problems: Vec<Clause>,
    /// The answers to the next questions of an operator.
    pub(crate) notes: Vec<Clause>,
}

impl Clause {
    fn new(level: Level, before: &str, key: &str, after: &str) -> Self {
        Self { level, words: [before, key, after].map(Into::into), subject: None }
    }

    fn about(self, subject: Subject) -> Self {
        Self { subject: Some(subject), ..self }
    }

    pub(crate) fn text(&self) -> String {
        self.words.concat()
    }
}

impl Health {
    /// Returns the health of a file. `troubles` are the events that each view has refused.
    pub(crate) fn of_file(troubles: &[u64]) -> Self {
        let mut health = Self::default();
        let refusing: Vec<_> = troubles.iter().filter(|count| 0 < **count).collect();
        match refusing[..] {
            [] => {}
            [count] => health.problems.push(refused(*count, None, " by a view")),
            // One event may be among those of several views.
            _ => {
                let views = format!("{} views have refused", refusing.len());
                let clause = Clause::new(Level::Warning, "", &views, " events");
                health.problems.push(clause.about(Subject::Refused(None)));
            }
        }
        health
    }

    /// Returns the health of a server or a cluster.
    pub(crate) fn of_server(contact: &Contact) -> Self {
        let unknown =
            |after| Self::only(Clause::new(Level::Unknown, "Health is ", "unknown", after));
        match contact {
            Contact::Told(report) if !report.nodes.is_empty() => Self::of_report(report),
            Contact::Asking => unknown(" until the server answers"),
            Contact::Told(_) | Contact::Untold => unknown(": the server does not tell it"),
            Contact::Lost { host, ms, is_offline } => {
                let lost = if *is_offline {
                    Clause::new(Level::Outage, "This browser is ", "offline", "")
                } else {
                    Clause::new(Level::Outage, "This page ", "cannot reach", &format!(" {host}"))
                };
                let since = ms.map(|ms| format!("Health has been unknown for {}", age(ms)));
                let since = since.unwrap_or_else(|| "Health is unknown".into());
                let state = vec![lost, Clause::new(Level::Unknown, &since, "", "")];
                Self { state, ..Self::default() }
            }
        }
    }

    fn only(clause: Clause) -> Self {
        Self { state: vec![clause], ..Self::default() }
    }

    fn of_report(report: &StatusReport) -> Self {
        let (own, mut health) = (&report.nodes[0], Self::default());
        let unheard = names(report, Liveness::Unknown);
        if let Some(ms) = report.store.as_ref().and_then(|store| store.silent_ms) {
            // The node cannot tell a store that is down from its own broken line.
            let silent = format!(" has not answered {} for {}", own.node, age(ms));
            let reads = format!(", and {} still answers reads", own.node);
            health.state = vec![
                Clause::new(Level::Outage, "The ", "shared log", &silent).about(Subject::Nodes),
                Clause::new(Level::Outage, "", "Writes wait", &format!(" there{reads}")),
            ];
            let unheard = unheard.map(|names| format!("{names} cannot be heard without the log"));
            health.notes.extend(unheard.map(|it| Clause::new(Level::Unknown, &it, "", "")));
        } else {
            health.state = vec![running(report), writes(report)];
            health.problems.extend(down(report));
            health.problems.extend(unheard.map(|names| {
                Clause::new(Level::Unknown, "The state of ", &names, " is unknown")
                    .about(Subject::Nodes)
            }));
            health.problems.extend(of_store(report));
            health.notes = notes(report);
        }
        if 0 < report.lost {
            let lost = format!("{} lost", were(report.lost, "answered write"));
            health
                .problems
                .push(Clause::new(Level::Warning, "", &lost, "").about(Subject::Failovers));
        }
        health.problems.extend(report.nodes.iter().filter_map(|node| of_node(node, report)));
        health.problems.extend(report.source.as_ref().and_then(of_database));
        health.problems.extend(of_work(report));
        health
    }

    pub(crate) fn level(&self) -> Level {
        let all = self.state.iter().chain(&self.problems);
        all.map(|clause| clause.level).max().unwrap_or(Level::Unknown)
    }

    /// Returns the state and the first problems, and says how many more there are.
    pub(crate) fn sentence(&self) -> Vec<Clause> {
        let named = if self.problems.len() <= NAMED { NAMED } else { NAMED - 1 };
        let mut all: Vec<_> =
            self.state.iter().chain(self.problems.iter().take(named)).cloned().collect();
        if let Some(more) = self.problems.len().checked_sub(named).filter(|more| 0 < *more) {
            let more =
                Clause::new(Level::Warning, "There are ", &format!("{more} more problems"), "");
            all.push(more.about(Subject::Nodes));
        }
        all
    }

    /// Returns the most urgent clause, for the title of the tab.
    pub(crate) fn headline(&self) -> String {
        let level = self.level();
        let urgent = self.problems.iter().chain(&self.state).find(|clause| clause.level == level);
        urgent.map(Clause::text).unwrap_or_default()
    }
}

/// Returns a time that has passed: `12 s`, `4 m`.
pub(crate) fn age(ms: u64) -> String {
    rough(ms.max(1_000))
}

/// Returns true if a lag needs attention.
pub(crate) fn is_behind(lag: Lag) -> bool {
    lag.ms.map_or(BEHIND.1 <= lag.events, |ms| BEHIND.0 <= ms)
}

/// Returns a lag as a time if that is known, and else as events.
pub(crate) fn lag_text(lag: Lag) -> String {
    match lag {
        Lag { events: 0, .. } => "Current".into(),
        Lag { ms: Some(ms), .. } => duration(ms.max(1)),
        Lag { events, .. } => counted(events, "event"),
    }
}

/// Returns `A`, `A and B` or `A, B and C`.
pub(crate) fn listed(names: &[&str]) -> Option<String> {
    let (last, others) = names.split_last()?;
    Some(if others.is_empty() {
        (*last).into()
    } else {
        format!("{} and {last}", others.join(", "))
    })
}

/// Returns true if the role of a node is to take writes.
pub(crate) fn is_writer(node: &NodeStatus) -> bool {
    matches!(node.role, MemberRole::Leader | MemberRole::Active)
}

fn having(report: &StatusReport, state: Liveness) -> impl Iterator<Item = &NodeStatus> {
    report.nodes.iter().filter(move |node| node.state == state)
}

fn names(report: &StatusReport, state: Liveness) -> Option<String> {
    listed(&having(report, state).map(|node| node.node.as_str()).collect::<Vec<_>>())
}

fn were(count: u64, thing: &str) -> String {
    format!("{} {}", counted(count, thing), if count == 1 { "was" } else { "were" })
}

fn refused(events: u64, first: Option<u64>, by: &str) -> Clause {
    let key = format!("{} refused", were(events, "event"));
    Clause::new(Level::Warning, "", &key, by).about(Subject::Refused(first))
}

fn running(report: &StatusReport) -> Clause {
    let (running, all) = (having(report, Liveness::Running).count(), report.nodes.len());
    let clause = if report.store.is_none() {
        Clause::new(Level::Fine, "", "The server", " runs")
    } else {
        let key = format!("{running} of {}", counted(all as u64, "node"));
        Clause::new(Level::Fine, "", &key, if running == 1 { " runs" } else { " run" })
    };
    clause.about(Subject::Nodes)
}

fn writes(report: &StatusReport) -> Clause {
    let writers = || having(report, Liveness::Running).filter(|node| is_writer(node));
    if writers().any(|node| node.write_trouble.is_none()) {
        Clause::new(Level::Fine, "Writes are ", "accepted", "")
    } else if writers().next().is_some() {
        Clause::new(Level::Outage, "The log ", "takes no writes", "").about(Subject::Nodes)
    } else if having(report, Liveness::Unknown).any(is_writer) {
        Clause::new(Level::Unknown, "Writes ", "may wait", "")
    } else if having(report, Liveness::Running).any(|node| node.role == MemberRole::Standby) {
        Clause::new(Level::Outage, "", "Writes wait", " for a new leader")
    } else {
        Clause::new(Level::Outage, "", "No node takes writes", "")
    }
}

fn down(report: &StatusReport) -> Option<Clause> {
    let names = names(report, Liveness::Down)?;
    let clause = match having(report, Liveness::Down).collect::<Vec<_>>()[..] {
        [node] => {
            let key = format!("down for {}", age(node.silent_ms));
            Clause::new(Level::Warning, &format!("{names} has been "), &key, "")
        }
        _ => Clause::new(Level::Warning, &format!("{names} are "), "down", ""),
    };
    Some(clause.about(if report.is_limited { Subject::Nodes } else { Subject::Followers }))
}

fn of_store(report: &StatusReport) -> Option<Clause> {
    let servers = &report.store.as_ref()?.servers;
    let down = servers.iter().filter(|server| server.state == ServerState::Down).count();
    let key = format!("{down} of the log's {} servers", servers.len());
    let verb = if down == 1 { " is down" } else { " are down" };
    (0 < down).then(|| Clause::new(Level::Warning, "", &key, verb).about(Subject::Nodes))
}

fn of_node(node: &NodeStatus, report: &StatusReport) -> Option<Clause> {
    let name = if report.store.is_some() { &node.node } else { "The server" };
    // Otherwise the sentence has said it already.
    let has_other_writer = || writes(report).level == Level::Fine;
    let (before, key) = if node.state != Liveness::Running {
        return None;
    } else if node.write_trouble.is_some() && !report.is_log_silent() && has_other_writer() {
        (format!("{name} "), "cannot write".into())
    } else if is_behind(node.lag) {
        let views = if report.store.is_some() { format!(" of {name}") } else { String::new() };
        (format!("The views{views} are "), format!("{} behind", lag_text(node.lag)))
    } else if node.trouble.is_some() {
        (format!("{name} is "), "not ready".into())
    } else {
        return None;
    };
    Some(Clause::new(Level::Warning, &before, &key, "").about(Subject::Nodes))
}

/// Returns the trouble of the database whose tables the nodes read.
fn of_database(source: &SourceStatus) -> Option<Clause> {
    let clause = match source.phase {
        SourcePhase::Stopped => {
            Clause::new(Level::Outage, "Reading the database has ", "stopped", "")
        }
        SourcePhase::Connecting => {
            Clause::new(Level::Warning, "The database is ", "not being read", "")
        }
        SourcePhase::Copying => {
            Clause::new(Level::Warning, "Tables are ", "being copied", " from the database")
        }
        _ if !source.is_current() => {
            Clause::new(Level::Warning, "The views are ", "behind", " the database")
        }
        _ if source.notices.is_empty() => return None,
        _ => Clause::new(Level::Warning, "Some values ", "differ", " from the database"),
    };
    Some(clause.about(Subject::Nodes))
}

/// Returns the problems of regions, views and reactions.
fn of_work(report: &StatusReport) -> Vec<Clause> {
    let mut all = Vec::new();
    let mut add = |count: u64, key: String, after: &str, subject| {
        if 0 < count {
            all.push(Clause::new(Level::Warning, "", &key, after).about(subject));
        }
    };
    add(report.is_apart.into(), "The other region".into(), " is not heard", Subject::Conflicts);
    let failed = report.failed_views;
    add(failed, format!("{} failed", counted(failed, "view")), "", Subject::Views);
    let stopped = report.reactions.iter().filter(|reaction| reaction.is_stopped).count() as u64;
    add(stopped, format!("{} stopped", counted(stopped, "reaction")), "", Subject::Reactions);
    let failing: Vec<_> =
        report.reactions.iter().filter(|it| 0 < it.failed + it.retrying).collect();
    let words = match failing[..] {
        [reaction] => format!("Reaction {} is failing", reaction.name),
        _ => format!("{} reactions are failing", failing.len()),
    };
    add(failing.len() as u64, words, "", Subject::Reactions);
    if 0 < report.refused {
        let by = if report.refused == 1 { " by a view" } else { " by views" };
        all.push(refused(report.refused, report.first_refused, by));
    }
    all
}

/// Says whether writes were lost, and what the next loss of a node would do.
fn notes(report: &StatusReport) -> Vec<Clause> {
    let note = |level, words: &str| Clause::new(level, words, "", "");
    let mut all = Vec::new();
    if report.is_limited {
        return all;
    }
    if report.store.is_none() {
        return vec![note(Level::Unknown, "It runs alone: if it fails, nobody takes over")];
    }
    let is_degraded = having(report, Liveness::Down).next().is_some();
    if is_degraded && report.lost == 0 {
        all.push(note(Level::Fine, "No write was lost"));
    }
    let with = |role| {
        let able = |node: &&NodeStatus| node.role == role && node.write_trouble.is_none();
        let nodes = having(report, Liveness::Running).filter(able);
        nodes.map(|node| node.node.as_str()).collect::<Vec<_>>()
    };
    let (standbys, too) = (with(MemberRole::Standby), if is_degraded { " too" } else { "" });
    all.extend(match (&with(MemberRole::Leader)[..], &with(MemberRole::Active)[..]) {
        ([], []) => None,
        ([], [one]) if standbys.is_empty() => {
            Some(note(Level::Warning, &format!("If {one} fails{too}, no node takes writes")))
        }
        ([one], []) if standbys.is_empty() => {
            Some(note(Level::Warning, &format!("If {one} fails{too}, nobody takes over")))
        }
        ([leader], _) if !standbys.is_empty() => {
            let heirs = standbys.join(" or ");
            Some(note(Level::Fine, &format!("If {leader} fails{too}, {heirs} takes over")))
        }
        _ => Some(note(Level::Fine, &format!("If a node fails{too}, the rest carry on"))),
    });
    all
}
