use everview_core::Rng;

use super::*;

#[test]
fn bytes_come_back_from_their_letters() {
    let mut rng = Rng::new(5);
    for length in 0..200_usize {
        let bytes: Vec<u8> = (0..length).map(|_| rng.next_u64().to_le_bytes()[0]).collect();
        assert_eq!(bytes_from_text(&text_from_bytes(&bytes)), Some(bytes), "{length} bytes");
    }
}

#[test]
fn letters_are_those_of_base64_in_addresses() {
    assert_eq!(text_from_bytes(b"\xfb\xff\xfe~?"), "-__-fj8");
    for wrong in ["A", "AAAAA", "A+B=", "é123"] {
        assert_eq!(bytes_from_text(wrong), None, "{wrong}");
    }
}

#[test]
fn a_link_is_no_longer_than_links_are_passed_on() {
    let short = link("https://example.org/x?y#/views", b"abc");
    assert_eq!(short.as_deref(), Some("https://example.org/x?y#/?src=capsule:YWJj"));
    assert_eq!(link("https://example.org/", &[0; 4_500]), None);
}

#[test]
fn a_capsule_is_offered_where_a_link_cannot_carry_the_place() {
    let is_link = |length: usize, source: &Source, has_commands| {
        matches!(LinkOffer::of("x".repeat(length), source, has_commands), LinkOffer::Link { .. })
    };
    let server = Source::Server { url: "http://localhost:4300".into() };
    let simulation = Source::Simulation { seed: 1 };
    assert!(is_link(MAX_LINK_LENGTH, &server, true) && is_link(9, &simulation, false));
    assert!(!is_link(MAX_LINK_LENGTH + 1, &server, false));
    assert!(!is_link(9, &simulation, true));
    assert!(!is_link(9, &Source::of_page("http://localhost:5173"), false));
}

#[test]
fn only_the_senders_digest_is_reproduced() {
    let log = || Some(Verdict::Reproduced { digest: "00".into(), positions: 10 });
    let is_reproduced = |place: &str, position, digest: &str, capsule| {
        let found = SeenDigest { position, digest: digest.into() };
        Comparison::of(&place.into(), &found, capsule).map(|it| it.is_reproduced)
    };
    for capsule in [None, log()] {
        assert_eq!(is_reproduced("#/?fork=1&seen=9:ab", 9, "ab", capsule.clone()), Some(true));
        assert_eq!(is_reproduced("#/?fork=1&seen=9:ab", 9, "cd", capsule.clone()), Some(false));
        assert_eq!(is_reproduced("#/?fork=1&seen=9:ab", 8, "ab", capsule), Some(false));
    }
    let other = Verdict::Diverged { after: 2, at: 3, reason: String::new() };
    assert_eq!(is_reproduced("#/?seen=1:ab", 1, "ab", Some(other)), Some(false));
    assert_eq!(is_reproduced("#/?at=3", 3, "ab", log()), Some(true));
    assert_eq!(is_reproduced("#/?at=3", 3, "ab", None), None);
}
