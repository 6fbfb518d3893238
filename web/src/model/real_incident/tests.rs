use super::*;

#[test]
fn bounds_are_rounded_outwards() {
    assert_eq!(bounds_text(987, 1_401), "0.9 s to 1.5 s");
    assert_eq!(bounds_text(59_499, 59_999), "59.4 s to 1 m 0 s");
    assert_eq!(bounds_text(0, 3_600_001), "at most 1 h 1 m");
}

#[test]
fn a_link_finds_its_incident_after_the_start_has_moved_a_little() {
    let incidents = [90_000, 21_000, 20_000].map(|at_ms| {
        let mut incident = Incident::default();
        incident.at_ms = at_ms;
        incident
    });

    let found = [Some(20_200), Some(50), None].map(|ms| linked(&incidents, ms).unwrap().at_ms);

    assert_eq!(found, [20_000, 90_000, 90_000]);
}
