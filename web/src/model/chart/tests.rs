use everview_protocol::board::{Figure, Series, Unit};
use everview_protocol::session::{Bar, ChartPage};

use super::{Chart, LabelStyle, curve, sentence};
use crate::model::date::DAY_MS;

const OCTOBER: i64 = 1_569_888_000_000;

fn days(values: &[i32]) -> ChartPage {
    let bar = |(day, value): (i64, &i32)| Bar {
        key: day.to_string(),
        label: day.to_string(),
        time_ms: Some(OCTOBER + day * DAY_MS),
        value: f64::from(*value),
        text: value.to_string(),
    };
    ChartPage {
        column: "revenue_eur_cents".into(),
        unit_ms: Some(DAY_MS),
        bars: (0..).zip(values).map(bar).collect(),
        rest: 0,
    }
}

#[test]
fn the_largest_bar_is_pointed_out_unless_a_row_is_chosen() {
    let page = days(&[10, 40, 20, 0]);
    let chart = Chart::new(&page, None, None);
    let pointed = chart.pointed.unwrap();
    assert_eq!((pointed.name.as_str(), pointed.value.as_str()), ("Wed 2 Oct 2019", "€0.40"));
    assert_eq!((pointed.at, pointed.is_late), (37.5, false));
    assert_eq!(chart.here, "M28.00 100.0V0.0H47.00V100.0z");
    assert_eq!(chart.bars.matches('z').count(), 3);
    assert_eq!(Chart::new(&page, None, Some("2")).pointed.unwrap().value, "€0.20");
    assert_eq!(sentence(&page).unwrap().0, "Wed 2 Oct 2019 has the most revenue:");
}

#[test]
fn what_the_log_has_still_to_tell_is_left_open() {
    let page = days(&[10, 40]);
    let chart = Chart::new(&page, Some(OCTOBER + 3 * DAY_MS + 1), None);
    assert_eq!(chart.not_yet, Some(50.0));
    assert_eq!(Chart::new(&page, None, None).not_yet, None);
    assert_eq!(Chart::bar_at(&page, None, 80.0), Some("1".into()));
}

#[test]
fn values_below_zero_hang_down() {
    let chart = Chart::new(&days(&[-1_000, 1_000]), None, None);
    assert!(chart.bars.starts_with("M6.00 50.0V100.0"));
    assert_eq!(
        chart.values,
        [
            (100.0, "−€10".into()),
            (75.0, "−€5".into()),
            (50.0, "€0".into()),
            (25.0, "€5".into()),
            (0.0, "€10".into())
        ]
    );
}

#[test]
fn a_month_of_days_has_an_average() {
    let chart = Chart::new(&days(&[7; 31]), None, None);
    assert!(chart.average.unwrap().starts_with("M20.97 0.0L"));
}

#[test]
fn nothing_gives_an_empty_chart() {
    let chart = Chart::new(&ChartPage::default(), None, None);
    assert_eq!((chart.pointed, chart.bars.as_str()), (None, ""));
}

#[test]
fn the_step_to_a_period_that_has_not_ended_is_drawn_apart() {
    let line = |value: f64| Series {
        figure: Figure { value: Some(value), ..Figure::default() },
        points: vec![(OCTOBER, 0.0), (OCTOBER + DAY_MS / 2, value)],
    };
    let look = LabelStyle { unit: Unit::Plain, apart: 9.0, ahead: 0 };
    let day = (OCTOBER, OCTOBER + DAY_MS);
    let noon = OCTOBER + DAY_MS / 2;
    let chart = Chart::of_lines(&[line(4.0)], day, noon - 1, look);
    assert_eq!(chart.lines, [["M0.00 100.0h0", "M0.00 100.0L50.00 0.0"]]);
    assert_eq!((chart.names.len(), &chart.names[1]), (8, &(12.5, "03:00".into())));
}

#[test]
fn a_curve_goes_in_steps() {
    let (line, area) = curve(&[(0.0, 1.0), (1.0, 2.0), (4.0, 4.0)]).unwrap();
    assert_eq!(line, "M0.0 75.0H25.0V50.0H100.0V0.0");
    assert!(area.ends_with("V100.0H0z"));
    assert_eq!(curve(&[(0.0, 1.0), (1.0, 2.0)]), None);
}

#[test]
fn a_tie_has_no_single_winner() {
    let (text, _) = sentence(&days(&[10, 40, 40])).unwrap();
    assert_eq!(text, "Wed 2 Oct 2019 ties for the most revenue:");
}
