use super::*;

/// Plays frames of 20 ms, and returns the position after each.
fn played(pace: Pace, frames: u32, gap: impl Fn(u64) -> Option<i64>) -> Vec<u64> {
    let mut playback = Playback::default();
    let mut at = 0;
    let mut frame = |_| {
        at += playback.advance(20, at, pace, &gap);
        at
    };
    (0..frames).map(&mut frame).collect()
}

#[test]
fn a_second_of_frames_plays_exactly_the_speed() {
    for speed in [1, 20, 100, 10_000] {
        assert_eq!(played(Pace::Count(speed), 50, |_| None).last(), Some(&u64::from(speed)));
    }
}

#[test]
fn events_are_played_as_far_apart_as_they_happened() {
    // The first after 10 ms, one after 100 ms, and three at once after 40 ms.
    let gap = |position: u64| {
        [10, 100, 40, 0, 0, 9_999].get(usize::try_from(position).ok()? - 1).copied()
    };
    assert_eq!(played(Pace::RealTime(100), 8, gap), [1, 1, 1, 1, 1, 2, 2, 5]);
    assert_eq!(played(Pace::RealTime(200), 4, gap), [1, 1, 2, 5]);
    assert_eq!(played(Pace::RealTime(50), 2, gap), [1, 1]);
}

#[test]
fn idle_time_is_half_a_second_unless_it_is_wanted() {
    let gap = |position: u64| Some(if position == 1 { 3_600_000 } else { 2_000 });
    let shortened = played(Pace::Time(100), 125, gap);
    assert_eq!((shortened[23], shortened[24], shortened[123], shortened[124]), (0, 1, 1, 2));
    assert_eq!(played(Pace::RealTime(5_000), 125, gap).last(), Some(&0));
}

#[test]
fn an_event_without_a_time_and_one_that_steps_back_do_not_stop_it() {
    assert_eq!(played(Pace::RealTime(100), 25, |_| None).last(), Some(&1));
    let back = |position: u64| Some(if position == 3 { 1_000 } else { -50 });
    assert_eq!(played(Pace::Time(100), 1, back), [2]);
}

#[test]
fn a_tab_that_slept_does_not_jump() {
    let mut playback = Playback::default();
    assert_eq!(playback.advance(60_000, 0, Pace::Count(100), |_| None), 25);
    assert_eq!(playback.advance(60_000, 25, Pace::RealTime(100), |_| Some(10)), 25);
    assert_eq!(playback.advance(250, 0, Pace::RealTime(100), |_| Some(0)), MAX_EVENTS);
}

#[test]
fn time_due_at_one_position_is_not_played_at_another() {
    let mut playback = Playback::default();
    let gap = |_| Some(100);
    assert_eq!(playback.advance(99, 0, Pace::Time(100), gap), 0);
    assert_eq!(playback.advance(99, 7, Pace::Time(100), gap), 0);
    assert_eq!(playback.advance(1, 7, Pace::Time(100), gap), 1);
}

#[test]
fn paces_end_at_the_slowest_and_the_fastest() {
    assert_eq!(other_pace(Pace::Count(20), true), Pace::Count(100));
    assert_eq!(other_pace(Pace::Count(1), false), Pace::Time(100));
    assert_eq!(other_pace(Pace::Time(100), false), Pace::Time(100));
    assert_eq!(other_pace(Pace::Count(10_000), true), Pace::Count(10_000));
}

#[test]
fn a_choice_is_read_back() {
    for pace in PACES {
        assert_eq!(pace_from_value(&pace_value(pace)), Some(pace));
    }
    assert_eq!(pace_from_value("count:3"), None);
}

#[test]
fn a_replay_takes_half_a_minute_at_most_and_a_short_one_a_second_for_each_event() {
    let seconds = |events: u64| {
        let frames = played(fitting_pace(events), 50 * 60, |_| None);
        frames.iter().position(|played| events <= *played).unwrap().div_ceil(50)
    };
    assert_eq!([1, 5, 30].map(seconds), [1, 5, 30]);
    for events in [31, 59, 1_000, 6_870, 1_000_000] {
        assert!((15..=30).contains(&seconds(events)), "{events}");
    }
}
