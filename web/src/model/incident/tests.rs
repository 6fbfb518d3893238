use everview_protocol::session::{
    FailoverState, FaultState, IncidentMoment, IncidentState, Phase, StepState,
};

use super::{Lanes, Quorum, cause, deed, story};

fn failover(to: Option<&str>) -> FailoverState {
    let phase = |name: &str, ms| Phase { name: name.into(), ms };
    FailoverState {
        at_ms: 5_000,
        position: 7,
        from: "A".into(),
        to: to.map(Into::into),
        epoch: to.map(|_| 2),
        total_ms: to.map(|_| 1_417),
        phases: match to {
            Some(_) => vec![
                phase("detect", 610),
                phase("elect", 770),
                phase("catch up", 7),
                phase("reroute", 30),
            ],
            None => vec![phase("detect", 610)],
        },
    }
}

fn fault(at_ms: u64, text: &str, mends: bool) -> FaultState {
    FaultState {
        step: StepState { at_ms, text: text.into() },
        position: 7,
        until_ms: None,
        until_position: None,
        mends,
        is_write: false,
    }
}

fn words(parts: &[(String, bool)]) -> String {
    parts.iter().map(|(words, _)| words.as_str()).collect()
}

#[test]
fn the_last_fault_before_a_failover_is_its_cause() {
    let faults = [
        fault(6_000, "kill B", false),
        fault(4_990, "mend", true),
        fault(4_980, "kill leader for 5 s", false),
        fault(1_000, "freeze A", false),
    ];
    assert_eq!(cause(&failover(Some("C")), &faults), "A was killed");
    assert_eq!(cause(&failover(None), &faults[..1]), "A was lost");
    assert_eq!(deed("zone-outage 1 for 20 s", "A"), "Zone 1 lost its power");
}

#[test]
fn the_story_says_who_led_and_what_was_lost() {
    let of = |to, lost| words(&story(&failover(to), "A was killed", lost, None));
    assert_eq!(of(Some("C"), 0), "A was killed. C led after 1.4 s. Nothing was lost.");
    assert_eq!(of(Some("A"), 2), "A was killed. A led again after 1.4 s. 2 writes were lost.");
    assert_eq!(of(None, 0), "A was killed. Nobody leads yet.");
}

#[test]
fn the_story_says_when_too_few_machines_run_to_choose_a_leader() {
    let with = |running| {
        let quorum = Quorum { all: 3, running, needed: 2 };
        words(&story(&failover(None), "A was frozen", 0, Some(quorum)))
    };
    assert_eq!(with(1), "A was frozen. No leader can be chosen: 1 of 3 run, 2 are needed.");
    assert_eq!(with(2), "A was frozen. Nobody leads yet.");
}

#[test]
fn lanes_show_who_led_and_what_waited() {
    let moment = |at_ms, leader: Option<&str>, committed, waiting, stale_ms| IncidentMoment {
        at_ms,
        position: committed,
        leader: leader.map(Into::into),
        committed,
        waiting,
        stale_ms,
    };
    let moments = vec![
        moment(0, Some("A"), 10, 0, 0),
        moment(100, None, 12, 0, 0),
        moment(200, None, 12, 4, 100),
        moment(300, Some("C"), 12, 4, 200),
        moment(400, Some("C"), 16, 0, 0),
    ];
    let lanes = Lanes::new(&IncidentState { moments, lost: 0 }).unwrap();
    let leaders: Vec<_> =
        lanes.leaders.iter().map(|span| (span.at, span.width, span.words.as_deref())).collect();
    assert_eq!(leaders, [(0.0, 25.0, Some("A")), (25.0, 50.0, None), (75.0, 25.0, Some("C"))]);
    assert_eq!((lanes.max_waiting, lanes.oldest_ms), (4, 200));
    assert_eq!(lanes.committed.matches('z').count(), 2, "2 writes before, and 4 after");
    assert_eq!(lanes.waited.matches('z').count(), 1, "a write that waits is drawn once");
    assert_eq!(lanes.ticks(100), [(75.0, "+200 ms".into())]);
    assert_eq!((lanes.place(100), lanes.place(500), lanes.moment(0.25)), (Some(25.0), None, 100));
    assert_eq!(Lanes::new(&IncidentState::default()), None);
}
