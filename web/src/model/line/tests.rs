use proptest::prelude::*;

use super::*;
use crate::model::axis::tests::some_axis;

#[test]
fn both_ends_of_the_line_are_the_ends_of_the_log() {
    let line = TimeScale::new(Axis::even((0, 8_577)), None);
    assert_eq!([-0.1, 0.0, 1.0, 9.0].map(|share| line.position(share)), [0, 0, 8_577, 8_577]);
    assert_eq!([0, 8_577].map(|position| line.percent(position)), [0.0, 100.0]);
}

#[test]
fn a_leap_is_a_hundredth_of_the_line_and_stays_on_it() {
    let line = TimeScale::new(Axis::even((0, 10_000)), None);
    assert_eq!(line.leapt("PageUp", 500), Some(600));
    assert_eq!(line.leapt("PageDown", 50), Some(0));
    assert_eq!(line.leapt("x", 7), None);
    let line = TimeScale::new(Axis::even((0, 7)), None);
    assert_eq!([line.leapt("PageUp", 3), line.leapt("PageUp", 7)], [Some(4), Some(7)]);
    assert_eq!([line.leapt("PageDown", 3), line.leapt("PageDown", 0)], [Some(2), Some(0)]);
}

#[test]
fn a_line_is_zoomed_panned_and_fits_again() {
    let shown = |from, to| Some(LogRange { from, to });
    let whole = TimeScale::new(Axis::even((0, 1_000)), None);
    let half = whole.range_after(ViewportChange::Zoom { at: 1.0, times: 0.5 });
    assert_eq!(half, shown(500.0, 1_000.0));
    let line = TimeScale::new(Axis::even((0, 1_000)), half);
    assert_eq!([line.percent(750), line.percent(3), line.percent(5_000)], [50.0, 0.0, 100.0]);
    assert!(!line.shows(499) && line.shows(500) && line.meets(3, 500) && !line.meets(3, 499));
    assert_eq!(line.range_after(ViewportChange::Pan(-0.5)), shown(250.0, 750.0));
    assert_eq!(line.range_after(ViewportChange::Pan(9.0)), half);
    assert_eq!(line.range_after(ViewportChange::Zoom { at: 0.5, times: 2.0 }), None);
    assert_eq!(
        line.range_after(ViewportChange::At(LogRange { from: 30.0, to: 90.0 })),
        shown(30.0, 90.0)
    );
    assert_eq!(line.range_after(ViewportChange::Fit), None);
    assert_eq!(line.revealing(0), shown(0.0, 500.0));
    assert_eq!(line.revealing(490), shown(440.0, 940.0));
}

#[test]
fn no_fewer_than_a_few_events_are_shown() {
    let zoom = ViewportChange::Zoom { at: 0.5, times: 0.5 };
    assert_eq!(TimeScale::new(Axis::even((0, 15)), None).range_after(zoom), None);
    let shown = Some(LogRange { from: 3.0, to: 15.0 });
    assert_eq!(TimeScale::new(Axis::even((0, 1_000)), shown).range_after(zoom), shown);
    // The shown part may be gone after the log was rewound.
    assert!(TimeScale::new(Axis::even((0, 12)), shown).is_whole());
}

fn some_line() -> impl Strategy<Value = TimeScale> {
    (some_axis(), 0.0_f64..1.0, 0.0_f64..1.0).prop_map(|(axis, from, to)| {
        let place = |share: f64| axis.base() + (axis.head() - axis.base()) * share;
        let shown = LogRange { from: place(from.min(to)), to: place(from.max(to)) };
        TimeScale::new(axis, Some(shown))
    })
}

proptest! {
    #[test]
    fn a_line_that_fits_shows_all(axis in some_axis(), share in 0.0_f64..=1.0) {
        let (base, head) = LogRange { from: axis.base(), to: axis.head() }.rounded();
        let line = TimeScale::new(axis, None);
        let position = line.position(share);
        prop_assert!(line.is_whole() && line.shows(base) && line.shows(head) && line.shows(position));
        prop_assert_eq!(line.position(line.percent(position) / 100.0), position);
        prop_assert_eq!((line.position(0.0), line.position(1.0)), (base, head));
    }

    #[test]
    fn a_position_is_found_where_it_is_drawn(line in some_line(), share in 0.0_f64..=1.0) {
        let position = line.position(share);
        if line.shows(position) {
            prop_assert_eq!(line.position(line.percent(position) / 100.0), position);
        }
    }

    #[test]
    fn zooming_keeps_the_position_under_the_pointer(line in some_line(), at in 0.0_f64..=1.0, times in 0.1_f64..1.0) {
        let shown = line.range_after(ViewportChange::Zoom { at, times });
        let zoomed = TimeScale::new(line.axis.clone(), shown);
        let before = line.position(at);
        prop_assert!(zoomed.position(at).abs_diff(before) <= 1);
        prop_assert!(zoomed.shown().to - zoomed.shown().from <= line.shown().to - line.shown().from);
    }

    #[test]
    fn a_revealed_position_is_on_the_line(line in some_line(), share in 0.0_f64..=1.0) {
        let position = line.position(share * 3.0 - 1.0);
        let revealed = TimeScale::new(line.axis.clone(), line.revealing(position));
        prop_assert!(revealed.shows(position));
    }
}
