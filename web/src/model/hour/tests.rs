use super::*;

/// Returns the plots of an hour that ends at 2:00, with two events a second in these half minutes.
fn hour(halves: impl Iterator<Item = u64>) -> Option<HourPlots> {
    let sample = |half| {
        let mut sample = Sample::default();
        sample.at_ms = half * Sample::MS;
        sample.counted_ms = Sample::MS;
        sample.written = 60;
        sample.answer_us = Some((3_000, 12_000));
        sample.lag_ms = vec![("B".into(), 100)];
        sample
    };
    let mut report = HistoryReport::default();
    report.now_ms = 120 * MINUTE_MS;
    report.hour = halves.map(sample).collect();
    HourPlots::new(&report)
}

#[test]
fn time_without_samples_is_a_gap_that_no_line_crosses() {
    let hour = hour((120..150).chain(180..240)).unwrap();

    assert_eq!(hour.gaps, [(25.0, 25.0)]);
    assert_eq!(hour.writes.lines[0].path.matches('z').count(), 45);
    assert_eq!(hour.latency.lines[1].path.matches('M').count(), 2);
    assert_eq!([&hour.writes.levels[1].1, &hour.latency.levels[1].1], ["2 /s", "10 ms"]);
    assert_eq!((hour.latency_us, hour.ticks.len()), (Some(12_000), 7));
}

#[test]
fn a_node_that_has_just_started_shows_ten_minutes() {
    let young = hour(238..240).unwrap();

    assert_eq!(young.gaps, [(0.0, 90.0)]);
    assert_eq!((young.place(115 * MINUTE_MS), young.place(100 * MINUTE_MS)), (Some(50.0), None));
    assert_eq!(hour(0..0), None);
}

#[test]
fn small_numbers_keep_their_digits() {
    assert_eq!(
        [0.0, 0.05, 1.62, 2.0, 12_000.4].map(rate_text),
        ["0", "0.05", "1.6", "2", "12,000"]
    );
    assert_eq!([450, 12_400, 1_400_000].map(micros_text), ["0.45 ms", "12 ms", "1.4 s"]);
}
