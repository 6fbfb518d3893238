use super::Quorum;

#[test]
fn a_majority_is_needed() {
    let words = |all, running| {
        let quorum = Quorum { all, running, needed: all / 2 + 1 };
        (quorum.is_met(), quorum.words())
    };
    assert_eq!(words(3, 3), (true, "One may fail".into()));
    assert_eq!(words(3, 2), (true, "None may fail".into()));
    assert_eq!(words(3, 1), (false, "1 of 3 run, 2 are needed".into()));
    assert_eq!(words(5, 5), (true, "2 may fail".into()));
}

#[test]
fn writing_takes_a_majority_and_a_leader() {
    let verdict = |running, leader| Quorum { all: 3, running, needed: 2 }.verdict(leader);

    assert_eq!(verdict(2, Some("A")), "Yes.");
    assert_eq!(verdict(3, None), "Not until a leader is chosen.");
    assert_eq!(verdict(1, Some("A")), "No.");
}
