use super::*;

const NOW: u64 = 100 * DAY_MS + 3_600_000;

/// Returns a report whose periods begin and end so many milliseconds ago.
fn report(up: &[(u64, u64)], down: &[(u64, u64)]) -> HistoryReport {
    let period = |(from, to): &(u64, u64)| Period {
        from_ms: NOW - from,
        to_ms: NOW - to,
        cause: String::new(),
    };
    let mut report = HistoryReport::default();
    report.up = up.iter().map(period).collect();
    report.down = down.iter().map(period).collect();
    report.now_ms = NOW;
    report
}

#[test]
fn time_that_was_not_observed_is_never_up() {
    let nothing = Uptime::of_month(&report(&[], &[]));
    let short = Uptime::of_month(&report(&[(100_000, 1_000)], &[(1_000, 0)]));

    assert_eq!((nothing.share(), nothing.is_met()), (None, None));
    assert_eq!((short.share().as_deref(), short.is_met()), (Some("99.000 %"), None));
    assert_eq!(short.unknown_ms(), DAYS * DAY_MS - 100_000);
}

#[test]
fn the_objective_is_met_up_to_the_allowed_time_and_an_outage_is_never_rounded_away() {
    let with = |down| Uptime::of_month(&report(&[(40 * DAY_MS, down)], &[(down, 0)]));

    assert_eq!([0, 1].map(|more| with(ALLOWED_MS + more).is_met()), [Some(true), Some(false)]);
    assert_eq!(
        [0, 1, 96_500].map(|down| with(down).share().unwrap()),
        ["100 %", "99.999 %", "99.996 %"]
    );
}

#[test]
fn an_outage_belongs_to_the_days_of_the_time_zone() {
    let report = report(&[], &[(3_601_000, 3_598_000)]);
    let last_two = |ahead| {
        Uptime::of_days(&report, ahead)[28..].iter().map(|day| day.down_ms).collect::<Vec<_>>()
    };

    assert_eq!([last_two(0), last_two(7_200_000)], [[1_000, 2_000], [0, 3_000]]);
}

#[test]
fn the_objective_is_surely_missed_only_by_downtime_that_is_certain() {
    let mut report = report(&[(40 * DAY_MS, DAY_MS)], &[(DAY_MS, 0)]);
    assert!(Uptime::of_month(&report).is_surely_missed());

    report.uncertain_ms = DAY_MS - ALLOWED_MS;
    assert!(!Uptime::of_month(&report).is_surely_missed());
}
