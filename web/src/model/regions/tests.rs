use everview_protocol::session::{
    ConflictState, ObserverCondition, RegionState, RegionsState, VersionState,
};

use super::{accepting, conflict_text, conflicts};

fn regions(conditions: &[ObserverCondition]) -> RegionsState {
    let region = |(number, condition): (u8, &ObserverCondition)| RegionState {
        name: char::from(b'A' + number).to_string(),
        region: number + 1,
        condition: *condition,
        clock_off_ms: 0,
        changes: 0,
        knows: Vec::new(),
        held_back: 0,
        digest: String::new(),
        links: Vec::new(),
    };
    let regions = (0..).zip(conditions).map(region).collect();
    RegionsState { regions, ..RegionsState::default() }
}

#[test]
fn regions_that_stand_still_or_are_down_take_no_writes() {
    use ObserverCondition::{Down, Frozen, Running};
    assert_eq!(accepting(&regions(&[Running, Running])), "2 regions, all accept");
    assert_eq!(accepting(&regions(&[Running, Frozen, Down])), "3 regions, 1 of them accepts");
    assert_eq!(accepting(&regions(&[Down])), "1 region, none accepts");
}

#[test]
fn open_conflicts_are_told_apart() {
    let with = |conflicts, open| RegionsState { conflicts, open, ..RegionsState::default() };
    assert_eq!(conflicts(&with(0, 0)), "No conflict yet");
    assert_eq!(conflicts(&with(1, 0)), "1 conflict, none of them open");
    assert_eq!(conflicts(&with(4, 2)), "4 conflicts, 2 of them open");
}

#[test]
fn a_conflict_is_told_by_who_wrote_what() {
    let version = |(region, value, is_overruled): (u8, &str, bool)| VersionState {
        value: value.into(),
        region,
        number: 1,
        time: String::new(),
        knew: String::new(),
        is_overruled,
    };
    let conflict = |versions: &[(u8, &str, bool)], is_open| ConflictState {
        row: "mine".into(),
        field: Some("note".into()),
        versions: versions.iter().copied().map(version).collect(),
        rule: String::new(),
        reason: String::new(),
        is_open,
        settled: None,
    };
    let won = conflict(&[(2, "n14", true), (1, "n17", false)], false);
    assert_eq!(conflict_text(&won), "Region 2 wrote n14; region 1 wrote n17 later and won.");
    let open = conflict(&[(1, "10", false), (2, "12", false)], true);
    assert_eq!(
        conflict_text(&open),
        "Region 1 wrote 10; region 2 wrote 12. Nobody has decided yet."
    );
}
