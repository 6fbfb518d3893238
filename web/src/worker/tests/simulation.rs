//! The simulated cluster: its scenarios, its commands and its study.

use everview_protocol::session::{
    CommandResult, NodeRole, ObserverCondition, Reply, Request, Standing, StudyQuery, Update,
    WorkerMessage,
};

use super::{Session, cluster, empty, file, orders, page, reply, simulated};

#[test]
fn a_scenario_is_played_and_told_as_a_script_that_comes_to_the_same() {
    let mut session = simulated(1);
    let text = "# Mine\nseed 7\norders 40 times as fast\nat 2 s kill leader for 3 s\n";
    assert_eq!(reply(&mut session, Request::Scenario { text: text.into() }), Reply::Done);
    for _ in 0..30 {
        session.advance(100);
    }
    let answer = reply(&mut session, Request::Inject { text: "slow A B by 40 for 1 s".into() });
    assert_eq!(answer, Reply::Done);
    for _ in 0..50 {
        session.advance(100);
    }
    let cluster = cluster(&mut session);
    let done: Vec<_> = cluster.chaos.done.iter().map(|one| &*one.step.text).collect();
    assert_eq!(done, ["slow A B by 40 for 1 s", "kill leader for 3 s"]);
    assert!(cluster.chaos.done.iter().all(|one| one.until_position.is_some()));
    let Reply::Script(Some(script)) = reply(&mut session, Request::Script) else {
        panic!("a script")
    };
    assert!(script.contains("at 3 s slow A B by 40 for 1 s"), "{script}");

    let script: everview_cluster::sim::Script = script.parse().expect("a script");
    let mut again = script.simulation(None);
    script.play(&mut again).expect("no promise is broken");
    again.check_settled().expect("all agree");
    assert_eq!(again.failovers().len(), cluster.failovers.len());

    let wrong = reply(&mut session, Request::Inject { text: "kill A\nat 3 s mend".into() });
    assert!(matches!(wrong, Reply::Invalid(_)), "{wrong:?}");
    let wrong = reply(&mut session, Request::Scenario { text: "places".into() });
    assert_eq!(wrong, Reply::Invalid("line 1: expected a place such as 1.2, found ``".into()));
}

#[test]
fn servers_are_told_of_beside_the_databases_and_drained() {
    let mut session = simulated(1);
    assert!(cluster(&mut session).balancer.is_none());
    let text = "servers 1.1 1.2\nbalance affinity capacity 7\norders 40 times as fast\n";
    assert_eq!(reply(&mut session, Request::Scenario { text: text.into() }), Reply::Done);
    for _ in 0..30 {
        session.advance(100);
    }
    let asked = reply(&mut session, Request::Inject { text: "drain S1".into() });
    assert_eq!(asked, Reply::Done);
    reply(&mut session, Request::Inject { text: "kill S2".into() });

    let balancer = cluster(&mut session).balancer.expect("a balancer");
    assert_eq!(balancer.strategy, "affinity");
    let [first, second] = &*balancer.servers else { panic!("{balancer:?}") };
    assert_eq!((&*first.name, &*first.zone, first.capacity), ("S1", "1", 7));
    assert!(matches!(first.standing, Standing::Drained | Standing::Draining), "{first:?}");
    assert_eq!((first.condition, second.condition), {
        (ObserverCondition::Running, ObserverCondition::Down)
    });
    assert!(first.picked + second.picked > 0);
    assert_eq!(cluster(&mut session).nodes.len(), 3);
}

#[test]
fn a_study_is_run_in_chunks_and_can_be_given_up() {
    let mut session = empty();
    assert_eq!(
        reply(&mut session, Request::Study(StudyQuery { years: 2, ..StudyQuery::default() })),
        Reply::Done
    );
    let mut turns = 0;
    let mut told = Vec::new();
    while session.work(&mut || {
        turns += 1;
        turns % 2 == 0
    }) {
        told.extend(studies(&mut session));
    }
    told.extend(studies(&mut session));
    let last = told.last().expect("news of the study");
    assert!(2 < told.len(), "it is told as it goes");
    assert_eq!((last.done, last.total, last.is_running), (8, 8, false));
    assert_eq!(last.designs.len(), 4);
    assert!(last.rows.iter().all(|row| row.figures.len() == 4));

    reply(&mut session, Request::Study(StudyQuery { years: 10_000, ..StudyQuery::default() }));
    let mut turns = 0;
    session.work(&mut || {
        turns += 1;
        3 < turns
    });
    reply(&mut session, Request::CancelStudy);
    assert!(!session.work(&mut || false));
    let last = studies(&mut session).pop().expect("what was found");
    assert!(!last.is_running && last.done < 10, "{} years", last.done);
}

fn studies(session: &mut Session) -> Vec<everview_protocol::session::StudyState> {
    let told = session.drain().into_iter();
    told.filter_map(|told| match told {
        WorkerMessage::Update(Update::Study(study)) => Some(study),
        _ => None,
    })
    .collect()
}

fn dispatch(session: &mut Session, key: &str, command_type: &str, data: &str) -> CommandResult {
    let request = Request::Dispatch {
        key: key.into(),
        stream: "my-order".into(),
        command_type: command_type.into(),
        data: data.into(),
    };
    session.handle(9, request);
    for _ in 0..200 {
        session.advance(100);
        for told in session.drain() {
            if let WorkerMessage::Reply { id: 9, reply: Reply::Command(outcome) } = told {
                return outcome.result;
            }
        }
    }
    panic!("every command is answered within 20 s");
}

#[test]
fn a_command_is_done_once_and_a_refusal_says_why() {
    let mut session = simulated(1);
    let place = r#"{"customer":"ada","region":"north"}"#;
    let CommandResult::Accepted { first, last } = dispatch(&mut session, "k1", "PlaceOrder", place)
    else {
        panic!("expected it to be accepted");
    };
    assert_eq!(first, last);
    let again = dispatch(&mut session, "k1", "PlaceOrder", place);
    assert_eq!(again, CommandResult::Repeated { first, last });
    let refused = dispatch(&mut session, "k2", "PlaceOrder", place);
    assert!(matches!(refused, CommandResult::Rejected { .. }), "{refused:?}");
}

#[test]
fn files_and_the_past_take_no_commands() {
    let command = || Request::Dispatch {
        key: "k".into(),
        stream: "s".into(),
        command_type: "PayOrder".into(),
        data: "{}".into(),
    };
    let answer = reply(&mut file(&orders(2)), command());
    assert!(matches!(answer, Reply::Impossible(_)), "{answer:?}");
    let mut session = simulated(1);
    reply(&mut session, Request::Seek { position: 5 });
    let answer = reply(&mut session, command());
    assert!(matches!(answer, Reply::Impossible(_)), "{answer:?}");
}

#[test]
fn a_killed_leader_is_followed_by_another_one_and_the_views_stay_those_of_the_log() {
    let mut session = simulated(3);
    let before = cluster(&mut session);
    let leader = before.leader.clone().expect("a leader");
    reply(&mut session, Request::Inject { text: format!("kill {leader}") });
    let after = (0..100)
        .map(|_| cluster(&mut session))
        .find(|now| now.failovers.first().is_some_and(|failover| failover.total_ms.is_some()))
        .expect("a failover within 10 s");
    assert!(before.epoch < after.epoch);
    assert_ne!(after.leader.as_ref(), Some(&leader));
    let dead = after.nodes.iter().find(|node| node.name == leader);
    assert_eq!(dead.map(|node| node.role), Some(NodeRole::Down));
    let failover = &after.failovers[0];
    let parts: u64 = failover.phases.iter().map(|phase| phase.ms).sum();
    // Each part is cut to whole milliseconds.
    assert!(failover.total_ms.is_some_and(|total| total.abs_diff(parts) <= 5));
    assert!(after.check.is_some_and(|check| check.is_equal()));

    reply(&mut session, Request::Inject { text: format!("restart {leader}") });
    let back = (0..100).map(|_| cluster(&mut session)).last().expect("a hundred of them");
    let node = back.nodes.iter().find(|node| node.name == leader);
    assert_eq!(node.map(|node| node.role), Some(NodeRole::Standby));
    assert!(back.check.is_some_and(|check| check.is_equal()));
    assert_eq!(back.violation, None);
}

#[test]
fn what_a_failover_costs_is_measured_and_taken_from_the_budget() {
    let mut session = simulated(3);
    let before = cluster(&mut session);
    assert_eq!((before.sla.outages, before.sla.down_ms), (0, 0), "the start is no outage");
    assert_eq!(before.sla.availability.as_deref(), Some("100.0000 %"));
    assert_eq!(before.sla.left_ms, 3_153_600, "52 min 33.6 s");

    let leader = before.leader.expect("a leader");
    reply(&mut session, Request::Inject { text: format!("kill {leader}") });
    let after = (0..60).map(|_| cluster(&mut session)).last().expect("sixty of them");
    let sla = after.sla;
    assert_eq!(sla.outages, 1);
    assert_eq!(Some(sla.down_ms), crate::model::incident::led_after(&after.failovers[0]));
    assert_eq!(sla.left_ms, 3_153_600 - sla.down_ms);
    assert_eq!(sla.to_repair_ms, Some(sla.down_ms));
    assert_eq!(sla.measured_ms - before.sla.measured_ms, 6_000);
}

#[test]
fn whoever_looks_at_the_past_stays_there_while_events_arrive() {
    let mut session = simulated(1);
    let Reply::Place(Some(place)) = reply(&mut session, Request::RowOf { position: u64::MAX })
    else {
        panic!("a simulation has a past");
    };
    let head = place + 1;
    reply(&mut session, Request::Seek { position: head });
    for _ in 0..50 {
        session.advance(100);
    }
    assert_eq!(page(&mut session, "orders", None, "").position, head);
    let last = reply(&mut session, Request::RowOf { position: u64::MAX });
    assert!(matches!(last, Reply::Place(Some(last)) if head <= last), "{last:?}");
}
