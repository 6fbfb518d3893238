use super::{DAY_MS, Date};

#[test]
fn a_moment_is_named_as_people_do() {
    let date = Date::of(1_570_121_998_704);
    assert_eq!((date.long().as_str(), date.clock.as_str()), ("Thu 3 Oct 2019", "16:59:58"));
    assert_eq!((date.short().as_str(), date.minute()), ("3 Oct", "16:59"));
    let leap = Date::of(951_782_400_000);
    assert_eq!((leap.long().as_str(), leap.clock.as_str()), ("Tue 29 Feb 2000", "00:00:00"));
}

#[test]
fn days_before_1970_have_names_too() {
    assert_eq!(Date::of(-1).long(), "Wed 31 Dec 1969");
    assert_eq!(Date::of(-7 * DAY_MS).long(), "Thu 25 Dec 1969");
}

#[test]
fn times_in_cells_are_readable_and_only_those_in_utc_change_their_zone() {
    let shown = |text| super::readable_time(text, |_| 3_600_000);
    for (text, expected) in [
        ("2026-12-31T23:47:41.651Z", "1 Jan 2027, 00:47:41"),
        ("2026-12-31T00:00:00-05:00", "31 Dec 2026, 00:00:00 -05:00"),
        ("2019-03-23 20:21:09", "23 Mar 2019, 20:21:09"),
        ("2026-03-02T08:00", "2 Mar 2026, 08:00"),
        ("2026-03-02T08", "2 Mar 2026, 08:00"),
        ("2026-03-02", "2 Mar 2026"),
    ] {
        assert_eq!(shown(text).as_deref(), Some(expected));
    }
    for text in ["2026-03", "2026-02-30", "2026-03-02-17", "2026-03-02 was fine", "2026-03-0ä"] {
        assert_eq!(shown(text), None, "{text}");
    }
}
