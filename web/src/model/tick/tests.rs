use everview_protocol::session::Moment;

use super::{Tick, ticks};
use crate::model::axis::Axis;
use crate::model::line::TimeScale;

const HOUR_MS: i64 = 3_600_000;

const WIDTH_PX: f64 = 1_000.0;

fn line(head: u64) -> TimeScale {
    TimeScale::new(Axis::even((0, head)), None)
}

fn moments(times: impl IntoIterator<Item = i64>) -> Vec<Moment> {
    (1..).zip(times).map(|(position, time_ms)| Moment { position, time_ms }).collect()
}

fn texts(ticks: &[Tick]) -> Vec<&str> {
    ticks.iter().map(|tick| tick.text.as_str()).collect()
}

#[test]
fn days_are_named_at_the_place_where_they_begin() {
    // Four days from 30 December 2019, 12:00, with an event each hour.
    let start = 1_577_707_200_000;
    let found =
        ticks(&moments((0..96).map(|hour| start + hour * HOUR_MS)), &line(96), WIDTH_PX, |_| 0);
    assert_eq!(texts(&found), ["31 Dec", "12:00", "1 Jan", "12:00", "2 Jan", "12:00", "3 Jan"]);
    assert!((found[0].percent - 13.5).abs() < 0.01, "{}", found[0].percent);
}

#[test]
fn a_time_zone_moves_the_dates() {
    let start = 1_577_707_200_000;
    let times = moments((0..96).map(|hour| start + hour * HOUR_MS));
    let [utc, local] = [0, HOUR_MS].map(|ahead| ticks(&times, &line(96), WIDTH_PX, |_| ahead));
    assert_eq!(utc[0].text, local[0].text);
    assert!(local[0].percent < utc[0].percent);
}

#[test]
fn seconds_are_named_only_if_their_texts_have_room() {
    let found = ticks(&moments((1..290).map(|second| second * 1_000)), &line(289), WIDTH_PX, |_| 0);
    assert_eq!(texts(&found), ["00:01", "00:02", "00:03", "00:04"]);
}

#[test]
fn every_month_names_its_year() {
    let day = 24 * HOUR_MS;
    let found = ticks(
        &moments((0..200).map(|at| 1_569_888_000_000 + at * day)),
        &line(200),
        WIDTH_PX,
        |_| 0,
    );
    assert_eq!(texts(&found), ["Nov ’19", "Dec ’19", "Jan ’20", "Feb ’20", "Mar ’20", "Apr ’20"]);
}

#[test]
fn a_quiet_stretch_shows_the_date_after_it() {
    // An hour of events, then three days of nothing, then another hour.
    let times = (0..60).chain((72 * 60)..(73 * 60)).map(|minute| minute * 60_000);
    let found = ticks(&moments(times), &line(120), WIDTH_PX, |_| 0);
    assert_eq!(texts(&found), ["4 Jan"]);
    assert!((49.0..51.0).contains(&found[0].percent));
}

#[test]
fn events_without_times_are_numbered() {
    assert_eq!(texts(&ticks(&[], &line(1_000), WIDTH_PX, |_| 0)), ["200", "400", "600", "800"]);
    assert!(ticks(&[], &line(0), WIDTH_PX, |_| 0).is_empty());
}

#[test]
fn equal_times_give_no_tick() {
    assert!(ticks(&moments([5; 40]), &line(40), WIDTH_PX, |_| 0).is_empty());
}

#[test]
fn a_narrow_line_has_fewer_ticks() {
    let times = moments((0..96).map(|hour| 1_577_707_200_000 + hour * HOUR_MS));
    assert_eq!(texts(&ticks(&times, &line(96), 300.0, |_| 0)), ["31 Dec ’19", "2 Jan ’20"]);
    assert_eq!(texts(&ticks(&[], &line(1_000_000), 200.0, |_| 0)), ["200,000", "600,000"]);
}
