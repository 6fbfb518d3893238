//! The health of a server or a file, as one sentence and some facts beside it.

use everview_sync::wire::{
    Lag, Liveness, LogStatus, MemberRole, NodeStatus, ServerState, SourcePhase, SourceStatus,
    StatusReport,
};

use super::format::{counted, duration, rough};
use super::nodes::zones;

#[cfg(test)]
mod tests;

/// The lag from which a node or a follower is behind: in milliseconds, or else in events.
const BEHIND: (u64, u64) = (2_000, 1_000);

/// The maximum number of problems that a sentence names.
const MAX_NAMED_PROBLEMS: usize = 2;

/// The last response of the node that the page follows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) enum LastContact {
    /// It has not answered yet.
    #[default]
    Asking,
    Reported(Box<StatusReport>),
    /// It refuses to tell its status.
    Unreported,
    /// It does not answer, and did so last some milliseconds ago.
    Lost {
        host: String,
        ms: Option<u64>,
        is_offline: bool,
    },
}

/// The need for attention, the greatest last.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Severity {
    Fine,
    Unknown,
    Warning,
    Outage,
}

/// The subject of a clause, which decides the page that it links to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum HealthSubject {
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
pub(crate) struct HealthClause {
    pub(crate) level: Severity,
    pub(crate) words: [String; 3],
    pub(crate) subject: Option<HealthSubject>,
}

/// The health of the source.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Health {
    /// The state of the nodes and of writes.
    pub(crate) state: Vec<HealthClause>,
    /// Everything else that is wrong, the most urgent first.
    pub(crate) problems: Vec<HealthClause>,
    /// The answers to the next questions of an operator.
    pub(crate) notes: Vec<HealthClause>,
}

impl HealthClause {
    fn new(level: Severity, before: &str, key: &str, after: &str) -> Self {
        Self { level, words: [before, key, after].map(Into::into), subject: None }
    }

    fn about(self, subject: HealthSubject) -> Self {
        Self { subject: Some(subject), ..self }
    }

    pub(crate) fn text(&self) -> String {
        self.words.concat()
    }
}

impl Health {
    /// Returns the health of a file. `refusals` are the events that each view has refused.
    pub(crate) fn of_file(refusals: &[u64]) -> Self {
        let mut health = Self::default();
        let refusing: Vec<_> = refusals.iter().filter(|count| 0 < **count).collect();
        match refusing[..] {
            [] => {}
            [count] => health.problems.push(refused(*count, None, " by a view")),
            // One event may be among those of several views.
            _ => {
                let views = format!("{} views have refused", refusing.len());
                let clause = HealthClause::new(Severity::Warning, "", &views, " events");
                health.problems.push(clause.about(HealthSubject::Refused(None)));
            }
        }
        health
    }

    /// Returns the health of a server or a cluster.
    pub(crate) fn of_server(contact: &LastContact) -> Self {
        let unknown = |after| {
            Self::only(HealthClause::new(Severity::Unknown, "Health is ", "unknown", after))
        };
        match contact {
            LastContact::Reported(report) if !report.nodes.is_empty() => Self::of_report(report),
            LastContact::Asking => unknown(" until the server answers"),
            LastContact::Reported(_) | LastContact::Unreported => {
                unknown(": the server does not tell it")
            }
            LastContact::Lost { host, ms, is_offline } => {
                let lost = if *is_offline {
                    HealthClause::new(Severity::Outage, "This browser is ", "offline", "")
                } else {
                    HealthClause::new(
                        Severity::Outage,
                        "This page ",
                        "cannot reach",
                        &format!(" {host}"),
                    )
                };
                let since = ms.map(|ms| format!("Health has been unknown for {}", age(ms)));
                let since = since.unwrap_or_else(|| "Health is unknown".into());
                let state = vec![lost, HealthClause::new(Severity::Unknown, &since, "", "")];
                Self { state, ..Self::default() }
            }
        }
    }

    fn only(clause: HealthClause) -> Self {
        Self { state: vec![clause], ..Self::default() }
    }

    fn of_report(report: &StatusReport) -> Self {
        let own = &report.nodes[0];
        let mut health = Self::default();
        let unheard = names(report, Liveness::Unknown);
        if let Some(ms) = report.store.as_ref().and_then(|store| store.silent_ms) {
            // The node cannot distinguish a store that is down from its own broken connection.
            let silent = format!(" has not answered {} for {}", own.node, age(ms));
            let reads = format!(", and {} still answers reads", own.node);
            health.state = vec![
                HealthClause::new(Severity::Outage, "The ", "shared log", &silent)
                    .about(HealthSubject::Nodes),
                HealthClause::new(Severity::Outage, "", "Writes wait", &format!(" there{reads}")),
            ];
            let unheard = unheard.map(|names| format!("{names} cannot be heard without the log"));
            health
                .notes
                .extend(unheard.map(|it| HealthClause::new(Severity::Unknown, &it, "", "")));
        } else {
            health.state = vec![running(report), writes(report)];
            health.problems.extend(down(report));
            health.problems.extend(lost_zones(report));
            health.problems.extend(unheard.map(|names| {
                HealthClause::new(Severity::Unknown, "The state of ", &names, " is unknown")
                    .about(HealthSubject::Nodes)
            }));
            health.problems.extend(of_store(report));
            health.notes = notes(report);
        }
        if 0 < report.lost {
            let lost = format!("{} lost", were(report.lost, "answered write"));
            health.problems.push(
                HealthClause::new(Severity::Warning, "", &lost, "").about(HealthSubject::Failovers),
            );
        }
        health.problems.extend(unreported(report));
        health.problems.extend(report.definitions_notice.as_ref().map(|_| {
            let after = " brought the application in force";
            HealthClause::new(Severity::Warning, "", "No running node", after)
                .about(HealthSubject::Nodes)
        }));
        health.problems.extend(report.nodes.iter().filter_map(|node| of_node(node, report)));
        health.problems.extend(report.source.as_ref().and_then(of_database));
        health.problems.extend(of_work(report));
        health.problems.extend(report.log.as_ref().and_then(of_compaction));
        health
    }

    pub(crate) fn level(&self) -> Severity {
        let all = self.state.iter().chain(&self.problems);
        all.map(|clause| clause.level).max().unwrap_or(Severity::Unknown)
    }

    /// Returns the state and the first problems, and says how many more there are.
    pub(crate) fn sentence(&self) -> Vec<HealthClause> {
        let named = if self.problems.len() <= MAX_NAMED_PROBLEMS {
            MAX_NAMED_PROBLEMS
        } else {
            MAX_NAMED_PROBLEMS - 1
        };
        let mut all: Vec<_> =
            self.state.iter().chain(self.problems.iter().take(named)).cloned().collect();
        if let Some(more) = self.problems.len().checked_sub(named).filter(|more| 0 < *more) {
            let more = HealthClause::new(
                Severity::Warning,
                "There are ",
                &format!("{more} more problems"),
                "",
            );
            all.push(more.about(HealthSubject::Nodes));
        }
        all
    }

    /// Returns the most urgent clause, for the title of the tab.
    pub(crate) fn headline(&self) -> String {
        let level = self.level();
        let urgent = self.problems.iter().chain(&self.state).find(|clause| clause.level == level);
        urgent.map_or_default(HealthClause::text)
    }
}

/// Returns true if an error is that of a proxy without a node behind it. A node's own errors have a code.
pub(crate) const fn is_from_proxy(status: u16, code: &str) -> bool {
    500 <= status && code.is_empty()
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

fn refused(events: u64, first: Option<u64>, by: &str) -> HealthClause {
    let key = format!("{} refused", were(events, "event"));
    HealthClause::new(Severity::Warning, "", &key, by).about(HealthSubject::Refused(first))
}

fn running(report: &StatusReport) -> HealthClause {
    let running = having(report, Liveness::Running).count();
    let all = report.nodes.len();
    let clause = if report.store.is_none() {
        HealthClause::new(Severity::Fine, "", "The server", " runs")
    } else {
        let key = format!("{running} of {}", counted(all as u64, "node"));
        HealthClause::new(Severity::Fine, "", &key, if running == 1 { " runs" } else { " run" })
    };
    clause.about(HealthSubject::Nodes)
}

fn writes(report: &StatusReport) -> HealthClause {
    let writers = || having(report, Liveness::Running).filter(|node| is_writer(node));
    if writers().any(|node| node.write_trouble.is_none()) {
        HealthClause::new(Severity::Fine, "Writes are ", "accepted", "")
    } else if writers().next().is_some() {
        HealthClause::new(Severity::Outage, "The log ", "takes no writes", "")
            .about(HealthSubject::Nodes)
    } else if having(report, Liveness::Unknown).any(is_writer) {
        HealthClause::new(Severity::Unknown, "Writes ", "may wait", "")
    } else if having(report, Liveness::Running).any(|node| node.role == MemberRole::Standby) {
        HealthClause::new(Severity::Outage, "", "Writes wait", " for a new leader")
    } else {
        HealthClause::new(Severity::Outage, "", "No node takes writes", "")
    }
}

fn down(report: &StatusReport) -> Option<HealthClause> {
    let names = names(report, Liveness::Down)?;
    let clause = match having(report, Liveness::Down).collect::<Vec<_>>()[..] {
        [node] => {
            let key = format!("down for {}", age(node.silent_ms));
            HealthClause::new(Severity::Warning, &format!("{names} has been "), &key, "")
        }
        _ => HealthClause::new(Severity::Warning, &format!("{names} are "), "down", ""),
    };
    Some(clause.about(if report.is_limited {
        HealthSubject::Nodes
    } else {
        HealthSubject::Followers
    }))
}

fn lost_zones(report: &StatusReport) -> Option<HealthClause> {
    let zones = zones(report);
    let lost: Vec<_> = zones.iter().filter(|it| it.is_lost()).filter_map(|it| it.name).collect();
    let names = listed(&lost)?;
    let (key, after) = match lost.len() {
        1 => (format!("Zone {names}"), " is lost"),
        _ => (format!("Zones {names}"), " are lost"),
    };
    Some(HealthClause::new(Severity::Warning, "", &key, after).about(HealthSubject::Nodes))
}

fn unreported(report: &StatusReport) -> Option<HealthClause> {
    let after = format!(": {}", unreported_text(&report.unreported)?);
    let clause = HealthClause::new(Severity::Warning, "Writes ", "may have been lost", &after);
    Some(clause.about(HealthSubject::Failovers))
}

/// Says that nodes have not reported since a promotion, if there are any.
pub(crate) fn unreported_text(nodes: &[String]) -> Option<String> {
    let names = listed(&nodes.iter().map(String::as_str).collect::<Vec<_>>())?;
    let verb = if nodes.len() == 1 { "has" } else { "have" };
    Some(format!("{names} {verb} not reported since the promotion"))
}

fn of_store(report: &StatusReport) -> Vec<HealthClause> {
    let servers = report.store.as_ref().map_or(&[][..], |store| &store.servers);
    let with = |state| servers.iter().filter(move |server| server.state == state);
    let deposed = with(ServerState::Deposed).map(|server| {
        let before = format!("The old primary {} ", server.name);
        HealthClause::new(Severity::Warning, &before, "still takes writes", "")
    });
    let counted = |state, word: &str| {
        let count = with(state).count();
        let key = format!("{count} of the log's {} servers", servers.len());
        let after = format!(" {} {word}", if count == 1 { "is" } else { "are" });
        (0 < count).then(|| HealthClause::new(Severity::Warning, "", &key, &after))
    };
    deposed
        .chain(counted(ServerState::Down, "down"))
        .chain(counted(ServerState::Behind, "behind"))
        .map(|clause| clause.about(HealthSubject::Nodes))
        .collect()
}

fn of_node(node: &NodeStatus, report: &StatusReport) -> Option<HealthClause> {
    let name = if report.store.is_some() { &node.node } else { "The server" };
    // Otherwise the sentence has said it already.
    let has_other_writer = || writes(report).level == Severity::Fine;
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
    Some(HealthClause::new(Severity::Warning, &before, &key, "").about(HealthSubject::Nodes))
}

/// Returns the failure of the database whose tables the nodes read.
fn of_database(source: &SourceStatus) -> Option<HealthClause> {
    let clause = match source.phase {
        SourcePhase::Stopped => {
            HealthClause::new(Severity::Outage, "Reading the database has ", "stopped", "")
        }
        SourcePhase::Connecting => {
            HealthClause::new(Severity::Warning, "The database is ", "not being read", "")
        }
        SourcePhase::Copying => HealthClause::new(
            Severity::Warning,
            "Tables are ",
            "being copied",
            " from the database",
        ),
        _ if !source.is_current() || source.problem.is_some() => {
            HealthClause::new(Severity::Warning, "The views are ", "behind", " the database")
        }
        _ if source.notices.is_empty() => return None,
        _ => HealthClause::new(Severity::Warning, "Some values ", "differ", " from the database"),
    };
    Some(clause.about(HealthSubject::Nodes))
}

fn of_compaction(log: &LogStatus) -> Option<HealthClause> {
    log.compaction_failure.as_ref()?;
    let reason = match &log.blocking_views[..] {
        [] => String::new(),
        [view] => format!(": the view {view} would change"),
        views => format!(": {} views would change", views.len()),
    };
    let clause = HealthClause::new(Severity::Warning, "The last ", "compaction failed", &reason);
    Some(clause.about(HealthSubject::Nodes))
}

/// Returns the problems of regions, views and reactions.
fn of_work(report: &StatusReport) -> Vec<HealthClause> {
    let mut all = Vec::new();
    let mut add = |count: u64, key: String, after: &str, subject| {
        if 0 < count {
            all.push(HealthClause::new(Severity::Warning, "", &key, after).about(subject));
        }
    };
    add(
        report.is_apart.into(),
        "The other region".into(),
        " is not heard",
        HealthSubject::Conflicts,
    );
    if let Some(what) = &report.region_difference {
        add(1, "The regions".into(), &format!(" have different {what}"), HealthSubject::Conflicts);
    }
    let open = report.open_conflicts;
    add(open, counted(open, "open conflict"), " between the regions", HealthSubject::Conflicts);
    let failed = report.failed_views;
    add(failed, format!("{} failed", counted(failed, "view")), "", HealthSubject::Views);
    let stopped = report.reactions.iter().filter(|reaction| reaction.is_stopped).count() as u64;
    add(stopped, format!("{} stopped", counted(stopped, "reaction")), "", HealthSubject::Reactions);
    let failing: Vec<_> =
        report.reactions.iter().filter(|it| 0 < it.failed + it.retrying).collect();
    let words = match failing[..] {
        [reaction] => format!("Reaction {} is failing", reaction.name),
        _ => format!("{} reactions are failing", failing.len()),
    };
    add(failing.len() as u64, words, "", HealthSubject::Reactions);
    if 0 < report.refused {
        let by = if report.refused == 1 { " by a view" } else { " by views" };
        all.push(refused(report.refused, report.first_refused, by));
    }
    all
}

/// Says whether writes were lost, and what the next loss of a node would do.
fn notes(report: &StatusReport) -> Vec<HealthClause> {
    let note = |level, words: &str| HealthClause::new(level, words, "", "");
    let mut all = Vec::new();
    if report.is_limited {
        return all;
    }
    if report.store.is_none() {
        return vec![note(Severity::Unknown, "It runs alone: if it fails, nobody takes over")];
    }
    let is_degraded = having(report, Liveness::Down).next().is_some();
    if is_degraded && report.lost == 0 && report.unreported.is_empty() {
        all.push(note(Severity::Fine, "No write was lost"));
    }
    let with = |role| {
        let able =
            |it: &&NodeStatus| it.role == role && it.write_trouble.is_none() && !it.is_stopping;
        let nodes = having(report, Liveness::Running).filter(able);
        nodes.map(|node| node.node.as_str()).collect::<Vec<_>>()
    };
    let standbys = with(MemberRole::Standby);
    let too = if is_degraded { " too" } else { "" };
    all.extend(match (&with(MemberRole::Leader)[..], &with(MemberRole::Active)[..]) {
        ([], []) => None,
        ([], [one]) if standbys.is_empty() => {
            Some(note(Severity::Warning, &format!("If {one} fails{too}, no node takes writes")))
        }
        ([one], []) if standbys.is_empty() => {
            Some(note(Severity::Warning, &format!("If {one} fails{too}, nobody takes over")))
        }
        ([leader], _) if !standbys.is_empty() => {
            let heirs = standbys.join(" or ");
            Some(note(Severity::Fine, &format!("If {leader} fails{too}, {heirs} takes over")))
        }
        _ => Some(note(Severity::Fine, &format!("If a node fails{too}, the rest carry on"))),
    });
    let zone = &report.nodes[0].zone;
    if let Some(name) = zone
        && having(report, Liveness::Running).all(|node| node.zone == *zone)
    {
        all.push(note(Severity::Warning, &format!("All running nodes are in zone {name}")));
    }
    all.extend(match report.store.as_ref().and_then(|store| store.has_second_copy) {
        Some(true) => Some(note(Severity::Fine, "Writes have a second copy")),
        Some(false) => {
            Some(note(Severity::Warning, "Writes have no second copy when they are answered"))
        }
        None => None,
    });
    all
}
