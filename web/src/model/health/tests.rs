use everview_sync::wire::{ReactionStatus, StoreServer, StoreStatus};

use super::*;

fn node(name: &str, role: MemberRole) -> NodeStatus {
    let mut node = NodeStatus::default();
    node.node = name.into();
    node.role = role;
    node.state = Liveness::Running;
    node
}

/// Returns the health of the standby B, its leader A and the standby C, after a change.
fn cluster(change: impl FnOnce(&mut StatusReport)) -> Health {
    let mut report = StatusReport::default();
    report.store = Some(StoreStatus::default());
    let roles = [("B", MemberRole::Standby), ("A", MemberRole::Leader), ("C", MemberRole::Standby)];
    report.nodes = roles.map(|(name, role)| node(name, role)).into();
    change(&mut report);
    Health::of_server(&LastContact::Reported(report.into()))
}

fn alone(change: impl FnOnce(&mut StatusReport)) -> Health {
    cluster(|report| {
        report.store = None;
        report.nodes = vec![node("everview", MemberRole::Leader)];
        change(report);
    })
}

fn kill(node: &mut NodeStatus, silent_ms: u64) {
    node.state = Liveness::Down;
    node.silent_ms = silent_ms;
}

fn texts(clauses: &[HealthClause]) -> String {
    clauses.iter().map(HealthClause::text).collect::<Vec<_>>().join(". ")
}

fn said(health: &Health) -> (Severity, String) {
    (health.level(), texts(&health.sentence()))
}

#[test]
fn a_single_node_speaks_of_no_cluster() {
    let fine = alone(|_| {});
    let full = alone(|it| it.nodes[0].write_trouble = Some("full".into()));

    assert_eq!(said(&fine), (Severity::Fine, "The server runs. Writes are accepted".into()));
    assert_eq!(said(&full), (Severity::Outage, "The server runs. The log takes no writes".into()));
    assert_eq!(full.headline(), "The log takes no writes");
}

#[test]
fn a_healthy_cluster_says_who_would_take_over() {
    let health = cluster(|_| {});

    assert_eq!(said(&health), (Severity::Fine, "3 of 3 nodes run. Writes are accepted".into()));
    assert_eq!(texts(&health.notes), "If A fails, B or C takes over");
    assert_eq!(health.headline(), "3 of 3 nodes run");
}

#[test]
fn a_standby_that_is_down_is_named_and_leads_to_its_followers() {
    let health = cluster(|it| kill(&mut it.nodes[2], 12_400));

    let sentence = "2 of 3 nodes run. Writes are accepted. C has been down for 12 s";
    assert_eq!(said(&health), (Severity::Warning, sentence.into()));
    assert_eq!(texts(&health.notes), "No write was lost. If A fails too, B takes over");
    assert_eq!(health.problems[0].subject, Some(HealthSubject::Followers));
    assert_eq!(health.headline(), "C has been down for 12 s");
}

#[test]
fn writes_wait_while_a_killed_leader_has_no_successor() {
    let killed = cluster(|it| kill(&mut it.nodes[1], 1_200));
    let last = cluster(|it| {
        it.nodes[1..].iter_mut().for_each(|node| kill(node, 5_000));
        it.nodes[0].role = MemberRole::Leader;
        it.nodes[1].role = MemberRole::Standby;
    });
    let reader = cluster(|it| {
        it.nodes[1..].iter_mut().for_each(|node| kill(node, 5_000));
        it.nodes[0].role = MemberRole::Reader;
    });

    let sentence = "2 of 3 nodes run. Writes wait for a new leader. A has been down for 1 s";
    assert_eq!(said(&killed), (Severity::Outage, sentence.into()));
    assert_eq!(said(&last).1, "1 of 3 nodes runs. Writes are accepted. A and C are down");
    assert_eq!(last.notes[1].text(), "If B fails too, nobody takes over");
    assert_eq!(reader.headline(), "No node takes writes");
}

#[test]
fn active_nodes_have_no_leader_whatever_their_states() {
    let states = [Liveness::Running, Liveness::Down, Liveness::Unknown];
    for second in states {
        for third in states {
            let health = cluster(|it| {
                it.nodes.iter_mut().for_each(|node| node.role = MemberRole::Active);
                it.nodes[1].state = second;
                it.nodes[2].state = third;
            });

            let all = texts(&[health.state, health.problems, health.notes].concat());
            assert!(all.contains("Writes are accepted"), "{all}");
            assert!(!all.contains("lead") && !all.contains("takes over"), "{all}");
        }
    }
}

#[test]
fn no_node_is_blamed_while_the_store_is_down() {
    let health = cluster(|it| {
        it.store.as_mut().unwrap().silent_ms = Some(4_000);
        it.nodes[0].write_trouble = Some("the connection was lost".into());
        it.nodes[1..].iter_mut().for_each(|node| node.state = Liveness::Unknown);
    });

    let sentence =
        "The shared log has not answered B for 4 s. Writes wait there, and B still answers reads";
    assert_eq!(said(&health), (Severity::Outage, sentence.into()));
    assert_eq!(texts(&health.notes), "A and C cannot be heard without the log");
}

#[test]
fn writes_are_not_promised_while_the_leader_is_not_heard() {
    let health = cluster(|it| it.nodes[1].state = Liveness::Unknown);

    let sentence = "2 of 3 nodes run. Writes may wait. The state of A is unknown";
    assert_eq!(said(&health), (Severity::Unknown, sentence.into()));
}

#[test]
fn a_page_that_is_cut_off_says_nothing_of_the_nodes() {
    let lost = |ms, is_offline| {
        said(&Health::of_server(&LastContact::Lost { host: "shop:4300".into(), ms, is_offline })).1
    };

    let sentence = "This page cannot reach shop:4300. Health has been unknown for 1 m";
    assert_eq!(lost(Some(61_000), false), sentence);
    assert_eq!(lost(None, true), "This browser is offline. Health is unknown");
}

#[test]
fn without_a_status_health_is_unknown() {
    for contact in
        [LastContact::Asking, LastContact::Unreported, LastContact::Reported(Box::default())]
    {
        let (level, sentence) = said(&Health::of_server(&contact));
        assert!(
            level == Severity::Unknown && sentence.starts_with("Health is unknown"),
            "{sentence}"
        );
    }
}

#[test]
fn every_problem_is_named_or_counted() {
    let health = cluster(|it| {
        let server = |state| StoreServer { name: String::new(), state };
        let servers = [ServerState::Leads, ServerState::Down, ServerState::Current].map(server);
        it.store.as_mut().unwrap().servers = servers.into();
        it.nodes[0].lag = Lag { events: 40, ms: Some(9_000) };
        it.nodes[2].trouble = Some("the rules cannot be loaded".into());
        it.reactions = vec![ReactionStatus {
            name: "notify".into(),
            failed: 1,
            retrying: 2,
            ..ReactionStatus::default()
        }];
        it.lost = 2;
        it.refused = 1;
        it.first_refused = Some(7);
        it.failed_views = 1;
        it.is_apart = true;
        it.region_difference = Some("rows".into());
        it.open_conflicts = 2;
    });

    assert_eq!(
        texts(&health.problems),
        "1 of the log's 3 servers is down. 2 answered writes were lost. The views of B are 9.0 s \
         behind. C is not ready. The other region is not heard. The regions have different \
         rows. 2 open conflicts between the regions. 1 view failed. Reaction notify is \
         failing. 1 event was refused by a view"
    );
    assert_eq!(health.problems[9].subject, Some(HealthSubject::Refused(Some(7))));
    assert!(said(&health).1.ends_with("servers is down. There are 9 more problems"));
}

#[test]
fn a_file_has_a_sentence_only_if_a_view_has_refused_events() {
    let of = |troubles: &[u64]| said(&Health::of_file(troubles)).1;

    assert_eq!(of(&[0, 0]), "");
    assert_eq!(of(&[0, 3]), "3 events were refused by a view");
    assert_eq!(of(&[1, 1]), "2 views have refused events");
}

#[test]
fn a_database_is_a_problem_unless_the_views_have_its_changes() {
    let problems = |phase, lag_ms| {
        let mut source = SourceStatus::default();
        source.phase = phase;
        source.lag_ms = lag_ms;
        texts(&cluster(|it| it.source = Some(source)).problems)
    };

    assert_eq!(problems(SourcePhase::Following, 20), "");
    assert_eq!(problems(SourcePhase::Following, 5_000), "The views are behind the database");
    assert_eq!(problems(SourcePhase::Stopped, 0), "Reading the database has stopped");
}

#[test]
fn a_refused_compaction_names_its_view() {
    let mut log = LogStatus::default();
    assert_eq!(alone(|it| it.log = Some(log.clone())).level(), Severity::Fine);

    log.compaction_failure = Some("the log stays as it is".into());
    log.blocking_views = vec!["totals".into()];

    let health = alone(|it| it.log = Some(log));
    assert_eq!(health.headline(), "The last compaction failed: the view totals would change");
}

#[test]
fn a_lost_zone_is_named_and_no_loss_is_denied_before_its_nodes_report() {
    let health = cluster(|it| {
        for (node, zone) in it.nodes.iter_mut().zip(["a", "a", "b"]) {
            node.zone = Some(zone.into());
        }
        kill(&mut it.nodes[2], 9_000);
        it.unreported = vec!["C".into()];
        it.store.as_mut().unwrap().has_second_copy = Some(false);
    });

    assert_eq!(
        texts(&health.problems),
        "C has been down for 9 s. Zone b is lost. Writes may have been lost: C has not reported \
         since the promotion"
    );
    assert_eq!(
        texts(&health.notes),
        "If A fails too, B takes over. All running nodes are in zone a. Writes have no second \
         copy when they are answered"
    );
}

#[test]
fn a_replica_that_is_behind_and_an_old_primary_are_not_healthy() {
    let problem_of = |state| {
        let health = cluster(|it| {
            let server = |state| StoreServer { name: "db1".into(), state };
            it.store.as_mut().unwrap().servers = [ServerState::Leads, state].map(server).into();
        });
        (health.level() == Severity::Warning).then(|| health.headline())
    };

    assert_eq!(problem_of(ServerState::Current), None);
    assert_eq!(problem_of(ServerState::Behind).unwrap(), "1 of the log's 2 servers is behind");
    assert_eq!(problem_of(ServerState::Deposed).unwrap(), "The old primary db1 still takes writes");
}

#[test]
fn any_server_error_without_a_code_is_that_of_a_proxy() {
    assert!([502, 503, 504, 521].into_iter().all(|status| is_from_proxy(status, "")));
    assert!(!is_from_proxy(503, "unavailable") && !is_from_proxy(404, ""));
}
