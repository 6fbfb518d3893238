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
