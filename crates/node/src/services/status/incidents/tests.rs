use super::*;
use crate::platform::metrics::TimelineArrival;
use crate::services::status::promotions::{discard_abandoned, promotions};
use crate::services::status::recorder::{ClusterSample, ObservationRecorder, no_writes};

/// A time at which every node has settled.
const LATER: u64 = 1_000_000;

fn heard(node: &str) -> Fact {
    Fact::Heard { node: node.into() }
}

fn missed(node: &str, by: &str) -> Fact {
    Fact::Missed { node: node.into(), by: by.into() }
}

fn writing(nodes: &[&str]) -> Vec<Fact> {
    nodes.iter().flat_map(|&node| [heard(node), Fact::Writes { node: node.into() }]).collect()
}

/// Runs one process of a node, which finds some facts at each of these tenths of a second.
fn run(
    observations: &mut Observations,
    node: &str,
    tenths: impl IntoIterator<Item = u64>,
    find: impl Fn(u64) -> Vec<Fact>,
) {
    let times: Vec<u64> = tenths.into_iter().map(|tenth| tenth * 100).collect();
    observations.add(Fact::Started { node: node.into() }, TimeInterval::at(times[0]));
    let mut recorder = ObservationRecorder::new(node.into(), times[0]);
    for pair in times.windows(2) {
        let now_ms = pair[1];
        let facts = find(now_ms).into_iter().map(|fact| (fact, now_ms)).collect();
        let is_blocked = observations
            .during(TimeInterval::at(now_ms))
            .any(|it| matches!(it, Fact::Blocked { .. }));
        let heartbeat_gap_ms = if is_blocked { 5_000 } else { MAX_GAP_MS };
        let sample = ClusterSample {
            now_ms,
            elapsed_ms: now_ms - pair[0],
            head: 0,
            heartbeat_gap_ms,
            facts,
        };
        recorder.record(sample, observations);
    }
}

fn analysed(observations: &Observations, now_ms: u64) -> Vec<Incident> {
    let mut valid = observations.clone();
    let promotions = promotions(observations);
    for promotion in &promotions {
        discard_abandoned(&mut valid, promotion);
    }
    discard_false_proofs(&mut valid);
    incidents(&valid, promotions.into_iter().map(|it| it.report).collect(), now_ms)
}

/// Returns each incident as its start, its cause and the bounds of its outage.
fn stories(observations: &Observations, now_ms: u64) -> Vec<String> {
    let story = |Incident { at_ms, cause, outage, .. }| match outage {
        Some(outage) => format!("{at_ms} {cause}: {} to {}", outage.min_ms, outage.max_ms()),
        None => format!("{at_ms} {cause}"),
    };
    analysed(observations, now_ms).into_iter().map(story).collect()
}

#[test]
fn a_failover_lasts_from_the_last_heartbeat_until_another_node_leads() {
    let mut observations = Observations::default();
    run(&mut observations, "B", 100..=200, |now_ms| match now_ms {
        ..=15_000 => [writing(&["A"]), vec![heard("B")]].concat(),
        15_001..=16_000 => vec![heard("B")],
        16_001..16_400 => vec![heard("B"), missed("A", "B")],
        _ => [writing(&["B"]), vec![missed("A", "B")]].concat(),
    });
    let takeover = r#"{ "at_ms": 16390, "from": "A", "to": "B", "claimed_ms": 16350 }"#;
    observations
        .add(Fact::TookOver(serde_json::from_str(takeover).unwrap()), TimeInterval::at(16_390));

    assert_eq!(stories(&observations, 20_000), ["15000 A fell silent, B took over: 900 to 1400"]);
    let absence = &analysed(&observations, 20_000)[0].absences[0];
    assert_eq!((absence.noticed_by.as_deref(), absence.noticed_ms), (Some("B"), Some(16_100)));
}

#[test]
fn an_outage_has_no_known_start_until_the_lost_leader_reports() {
    let mut observations = Observations::default();
    run(&mut observations, "B", 200..=300, |now_ms| match now_ms {
        ..20_900 => vec![heard("B")],
        _ => writing(&["B"]),
    });
    let takeover = r#"{ "at_ms": 20890, "from": "A", "to": "B", "claimed_ms": 20850 }"#;
    observations
        .add(Fact::TookOver(serde_json::from_str(takeover).unwrap()), TimeInterval::at(20_890));
    assert!(analysed(&observations, LATER)[0].outage.unwrap().has_unknown_start);

    run(&mut observations, "A", 100..=105, |_| writing(&["A"]));
    observations.add(no_writes(), TimeInterval::new(10_500, 30_000));

    let outage = analysed(&observations, LATER)[0].outage.unwrap();
    assert_eq!((outage.has_unknown_start, outage.max_ms()), (false, 10_400));
}

#[test]
fn a_frozen_node_blames_nobody_and_learns_that_the_others_carried_on() {
    let mut observations = Observations::default();
    run(&mut observations, "A", (100..=120).chain(220..=240), |_| writing(&["A", "B"]));
    assert_eq!(stories(&observations, 24_000), [""; 0]);

    run(&mut observations, "B", 100..=240, |now_ms| match now_ms {
        12_001..22_000 => writing(&["B"]),
        _ => writing(&["A", "B"]),
    });

    assert_eq!(stories(&observations, LATER), ["12000 A fell silent, B carried on"]);
    assert_eq!(analysed(&observations, LATER)[0].absences[0].reason, AbsenceReason::Frozen);
}

#[test]
fn the_bounds_of_a_time_without_nodes_narrow_as_the_nodes_report() {
    let mut observations = Observations::default();
    run(&mut observations, "A", 100..=120, |_| writing(&["A", "B"]));
    run(&mut observations, "C", 460..=500, |_| writing(&["C"]));
    observations.add(no_writes(), TimeInterval::new(12_000, 46_000));
    assert_eq!(stories(&observations, LATER), ["12000 No node is known to have run: 0 to 34100"]);

    observations.add(Fact::NotRunning { node: "A".into() }, TimeInterval::new(12_000, 60_000));
    assert_eq!(stories(&observations, LATER), ["12000 No node ran: 31100 to 34100"]);

    observations.add(Fact::NotRunning { node: "B".into() }, TimeInterval::new(12_000, 60_000));
    assert_eq!(stories(&observations, LATER), ["12000 No node ran: 32850 to 34100"]);
}

#[test]
fn the_store_is_blamed_only_when_it_has_failed_every_node() {
    let mut observations = Observations::default();
    run(&mut observations, "A", 100..=200, |now_ms| match now_ms {
        ..=12_000 => writing(&["A", "B"]),
        _ => Vec::new(),
    });
    observations.add(Fact::CutOff { node: "A".into() }, TimeInterval::new(12_000, 20_000));
    assert_eq!(stories(&observations, 20_000), ["12000 The log did not answer A: 0 to 8000"]);

    let mut broken_line = observations.clone();
    run(&mut broken_line, "B", 100..=200, |_| writing(&["B"]));
    observations.add(Fact::CutOff { node: "B".into() }, TimeInterval::new(12_000, 20_000));

    assert_eq!(stories(&broken_line, 20_000), ["12000 A fell silent, B carried on"]);
    assert_eq!(stories(&observations, 20_000), ["12000 The log did not answer: 7500 to 8000"]);
}

#[test]
fn a_clock_that_is_set_is_no_outage() {
    let mut observations = Observations::default();
    let mut recorder = ObservationRecorder::new("A".into(), 10_000);
    for now_ms in [10_100, 10_200, 900_000, 900_100, 5_000, 5_100] {
        let facts = writing(&["A"]).into_iter().map(|fact| (fact, now_ms)).collect();
        let sample =
            ClusterSample { now_ms, elapsed_ms: 100, head: 0, heartbeat_gap_ms: MAX_GAP_MS, facts };
        recorder.record(sample, &mut observations);
    }

    assert_eq!(stories(&observations, LATER), [""; 0]);
}

#[test]
fn an_outage_of_an_earlier_release_keeps_its_cause_and_its_unknown_time_stays_unknown() {
    let stored = r#"{
        "up": [{"from_ms":0,"to_ms":5000},{"from_ms":6400,"to_ms":9000},{"from_ms":70000,"to_ms":80000}],
        "down": [{"from_ms":5000,"to_ms":6400,"cause":"A fell silent, B took over"}]
    }"#;
    let mut observations = Observations::default();
    observations.merge(&serde_json::from_str(stored).unwrap(), LATER);

    assert_eq!(stories(&observations, LATER), ["5000 A fell silent, B took over: 900 to 1400"]);
}

#[test]
fn a_loss_that_two_nodes_notice_counts_once() {
    let mut observations = Observations::default();
    observations.add(Fact::Lost { position: 8, epoch: 2, events: 9 }, TimeInterval::at(1_000));
    observations.add(Fact::Lost { position: 8, epoch: 2, events: 10 }, TimeInterval::at(60_000));

    assert_eq!(stories(&observations, LATER), ["1000 The log lost its latest events"]);
    assert_eq!(analysed(&observations, LATER)[0].lost_events, 10);
}

#[test]
fn the_moment_between_the_first_proofs_of_two_nodes_is_no_second_outage() {
    let mut observations = Observations::default();
    for (node, back) in [("A", 160), ("B", 163)] {
        run(&mut observations, node, (100..=120).chain([back]), |_| writing(&[node]));
    }

    assert_eq!(stories(&observations, LATER), ["12000 No node ran: 3500 to 4000"]);
}

/// Returns the facts of nodes that write, each in the zone of its name.
fn writing_in_zones(nodes: &[&str]) -> Vec<Fact> {
    let in_zone = |node: &&str| Fact::InZone { node: (*node).into(), zone: node.to_lowercase() };
    [writing(nodes), nodes.iter().map(in_zone).collect()].concat()
}

fn arrive(observations: &mut Observations, node: &str, at_ms: u64, replayed_ms: u64) {
    let arrival = TimelineArrival {
        at_ms,
        node: node.into(),
        timeline: 2,
        server: Some("db2".into()),
        replayed_ms: Some(replayed_ms),
        has_earlier_copy: true,
        was_synchronous: Some(false),
    };
    observations.add(Fact::Arrived(arrival), TimeInterval::at(at_ms));
}

#[test]
fn a_zone_is_lost_with_its_last_node_however_soon_that_follows_the_other() {
    for last_ms in [12_900, 13_000, 13_100] {
        let mut observations = Observations::default();
        run(&mut observations, "A", 100..=200, |now_ms| {
            let facts_of = |(node, last_ms): (&str, u64)| match now_ms.saturating_sub(last_ms) {
                0 => vec![heard(node), Fact::InZone { node: node.into(), zone: "b".into() }],
                1..=1_000 => Vec::new(),
                _ => vec![missed(node, "A")],
            };
            let others = [("B", 12_000), ("C", last_ms)].map(facts_of).concat();
            [writing_in_zones(&["A"]), others].concat()
        });

        assert_eq!(analysed(&observations, 20_000)[0].lost_zones, ["b"], "{last_ms}");
    }
}

#[test]
fn a_zone_that_carries_on_with_the_old_primary_is_the_lost_one() {
    let mut observations = Observations::default();
    run(&mut observations, "B", 100..=400, |now_ms| match now_ms {
        ..=12_000 | 30_100.. => writing_in_zones(&["A", "B"]),
        12_001..25_100 => Vec::new(),
        25_100..28_100 => writing_in_zones(&["B"]),
        _ => [writing_in_zones(&["B"]), vec![missed("A", "B")]].concat(),
    });
    observations.add(Fact::CutOff { node: "B".into() }, TimeInterval::new(12_000, 25_000));
    arrive(&mut observations, "B", 25_000, 11_800);
    let story = ["12000 The log did not answer; zone a was lost; db2 was promoted: 12600 to 13100"];
    let before = &analysed(&observations, 40_000)[0];
    assert_eq!(
        (&before.lost_zones, &before.promotions[0].unreported),
        (&vec!["a".into()], &vec!["A".into()])
    );

    run(&mut observations, "A", 100..=400, |now_ms| match now_ms {
        ..=12_000 | 30_100.. => writing_in_zones(&["A", "B"]),
        12_001..29_900 => [writing_in_zones(&["A"]), vec![missed("B", "A")]].concat(),
        _ => Vec::new(),
    });
    arrive(&mut observations, "A", 30_000, 11_800);
    observations.add(Fact::Lost { position: 8, epoch: 2, events: 20 }, TimeInterval::at(30_000));

    assert_eq!(stories(&observations, 40_000), story);
    let after = &analysed(&observations, 40_000)[0];
    assert_eq!((after.lost_events, after.promotions[0].unreported.len()), (20, 0));
}

#[test]
fn a_promotion_keeps_the_time_in_which_only_its_first_witness_was_cut_off() {
    let mut observations = Observations::default();
    run(&mut observations, "B", 100..=600, |now_ms| match now_ms {
        ..=12_000 | 55_100.. => writing(&["B"]),
        _ => Vec::new(),
    });
    run(&mut observations, "A", 100..=600, |now_ms| match now_ms {
        ..=50_000 | 55_200.. => writing(&["A"]),
        _ => Vec::new(),
    });
    arrive(&mut observations, "B", 55_000, 50_000);
    arrive(&mut observations, "A", 55_100, 50_000);

    let outages: Vec<_> =
        analysed(&observations, 60_000).iter().filter_map(|it| it.outage).collect();
    assert_eq!((outages.len(), outages[0].from_ms, outages[0].to_ms), (1, 50_000, 55_100));
}

#[test]
fn a_short_silence_is_no_lost_zone() {
    let story_until = |back_ms| {
        let mut observations = Observations::default();
        run(&mut observations, "A", 100..=200, |now_ms| match now_ms {
            12_001.. if now_ms < back_ms => {
                [writing_in_zones(&["A"]), vec![missed("B", "A")]].concat()
            }
            _ => writing_in_zones(&["A", "B"]),
        });
        stories(&observations, 20_000)
    };

    assert_eq!(story_until(13_400), ["12000 B fell silent, A carried on"]);
    assert_eq!(story_until(15_000), ["12000 B fell silent, A carried on; zone b was lost"]);
}

fn blocked(node: &str, replicas: Option<&[&str]>) -> Fact {
    let replicas = replicas.map(|names| names.iter().map(|&name| name.into()).collect());
    Fact::Blocked { node: node.into(), replicas }
}

#[test]
fn a_store_that_waits_for_its_replica_is_one_incident_whatever_the_heartbeats_say() {
    let mut observations = Observations::default();
    observations.add(blocked("A", Some(&[])), TimeInterval::new(12_000, 14_000));
    observations.add(blocked("A", Some(&["db2"])), TimeInterval::new(12_000, 31_800));
    observations.add(blocked("B", Some(&["10.0.0.2"])), TimeInterval::new(12_500, 31_500));
    run(&mut observations, "A", 100..=400, |now_ms| match now_ms {
        ..=12_000 | 32_000.. => writing(&["A", "B", "C"]),
        // C has the write that hangs, and the others have not noticed.
        12_001..13_500 => [writing(&["A", "B"]), vec![missed("C", "A")]].concat(),
        _ if now_ms % 1_700 == 0 => ["A", "B", "C"].map(heard).into(),
        _ => Vec::new(),
    });

    let cause = "The log took no writes; its replica 10.0.0.2 did not answer";
    assert_eq!(stories(&observations, 40_000), [format!("11750 {cause}: 19750 to 20250")]);
    assert_eq!(analysed(&observations, 40_000)[0].absences, []);
}

#[test]
fn a_locked_table_blames_neither_a_replica_nor_the_node_that_is_late_just_now() {
    let mut observations = Observations::default();
    observations.add(blocked("A", None), TimeInterval::new(12_000, 20_000));
    run(&mut observations, "A", 100..=200, |now_ms| match now_ms {
        ..=13_000 => writing(&["A", "B"]),
        13_001..=18_500 => vec![heard("A"), heard("B")],
        _ => vec![heard("A")],
    });

    assert_eq!(stories(&observations, 20_000), ["11750 The log took no writes: 7750 to 8250"]);
    let incident = &analysed(&observations, 20_000)[0];
    assert!(incident.absences.is_empty() && incident.outage.unwrap().is_ongoing);
}

#[test]
fn a_node_whose_write_hung_before_anybody_knew_why_was_not_absent() {
    let mut observations = Observations::default();
    run(&mut observations, "A", 100..=200, |now_ms| match now_ms {
        ..=12_000 | 18_000.. => writing(&["A"]),
        12_001..15_400 => Vec::new(),
        _ => vec![heard("A")],
    });
    observations.add(Fact::CutOff { node: "A".into() }, TimeInterval::new(12_000, 15_300));
    observations.add(blocked("A", None), TimeInterval::new(12_250, 17_900));

    assert_eq!(stories(&observations, 20_000), ["12000 The log took no writes: 5500 to 6000"]);
    assert_eq!(analysed(&observations, 20_000)[0].absences, []);
}

#[test]
fn a_zone_that_is_lost_with_the_replica_is_named_with_it() {
    let mut observations = Observations::default();
    observations.add(blocked("A", Some(&["db2"])), TimeInterval::new(12_000, 19_900));
    run(&mut observations, "A", 100..=300, |now_ms| match now_ms {
        ..=11_900 => writing_in_zones(&["A", "B"]),
        11_901..13_000 => writing(&["A"]),
        13_000..15_000 => vec![heard("A")],
        15_000..20_000 => vec![heard("A"), missed("B", "A")],
        _ => [writing(&["A"]), vec![missed("B", "A")]].concat(),
    });

    let cause = "The log took no writes; zone b was lost; its replica db2 did not answer";
    assert_eq!(stories(&observations, 30_000), [format!("11750 {cause}: 7750 to 8250")]);
}

#[test]
fn a_promoted_server_that_waits_for_a_replica_continues_the_outage() {
    let mut observations = Observations::default();
    observations.add(blocked("B", Some(&[])), TimeInterval::new(20_200, 29_900));
    run(&mut observations, "B", 100..=400, |now_ms| match now_ms {
        ..=12_000 | 20_100..21_200 | 30_000.. => writing(&["B"]),
        12_001..20_100 => Vec::new(),
        _ => vec![heard("B")],
    });
    observations.add(Fact::CutOff { node: "B".into() }, TimeInterval::new(12_000, 20_000));
    arrive(&mut observations, "B", 20_000, 12_000);

    let cause = "The log did not answer; db2 was promoted; no synchronous replica answered";
    assert_eq!(stories(&observations, 40_000), [format!("12000 {cause}: 17500 to 18000")]);
}

#[test]
fn an_old_primary_that_waits_for_its_promoted_replica_is_no_outage_of_the_cluster() {
    let mut observations = Observations::default();
    observations.add(blocked("A", Some(&["db2"])), TimeInterval::new(11_900, 29_800));
    run(&mut observations, "B", 100..=400, |now_ms| match now_ms {
        ..=12_000 | 20_100.. => writing(&["B"]),
        _ => Vec::new(),
    });
    observations.add(Fact::CutOff { node: "B".into() }, TimeInterval::new(12_000, 20_000));
    arrive(&mut observations, "B", 20_000, 11_800);
    arrive(&mut observations, "A", 30_000, 11_800);

    let story = ["12000 The log did not answer; db2 was promoted: 7600 to 8100"];
    assert_eq!(stories(&observations, 40_000), story);
}
