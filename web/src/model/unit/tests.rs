use everview_protocol::board::Unit;

use super::{amount, cell, change, parts, read, rounded_column, short, words};

#[test]
fn money_is_money() {
    assert_eq!(parts(46_139_040.0, Unit::EuroCents), ("€461,390".into(), ".40".into()));
    assert_eq!(change(-258.0, Unit::DollarCents), "−$2.58");
    assert_eq!(amount(-0.001, Unit::Money), "0.00");
    assert_eq!(short(2_000_000.0, 3_000_000.0, Unit::EuroCents), "€20k");
    assert_eq!(cell("970770", Unit::of_column("SUM(total_cents)")), "9,707.70");
    assert_eq!(words("revenue_usd_cents"), "revenue");
}

#[test]
fn other_numbers_have_the_digits_that_suit_them() {
    assert_eq!(amount(1_200.0, Unit::Plain), "1,200");
    assert_eq!(amount(0.0, Unit::Plain), "0");
    assert_eq!(amount(0.125, Unit::Share), "12.5 %");
    assert_eq!(amount(3_816.0, Unit::Seconds), "63.6 min");
    assert_eq!(cell("9007199254740993", Unit::Plain), "9,007,199,254,740,993");
    assert_eq!(cell("–", Unit::Euro), "–");
}

#[test]
fn a_limit_is_read_as_it_is_shown() {
    let read = |text, unit| read(text, unit).map(|number| number.to_string());
    assert_eq!(read("€1,000.50", Unit::EuroCents).as_deref(), Some("100050"));
    assert_eq!(read("5 %", Unit::Share).as_deref(), Some("0.05"));
    assert_eq!((read("1,5", Unit::Plain), read("many", Unit::Plain)), (None, None));
}

#[test]
fn a_column_has_equal_decimals() {
    assert_eq!(
        rounded_column(&["91866.1", "26594.45", "7", "–"].map(String::from), Unit::Plain),
        ["91,866.10", "26,594.45", "7.00", "–"]
    );
    assert_eq!(
        rounded_column(&["8.666666666666666667", "3"].map(String::from), Unit::Plain),
        ["8.67", "3.00"]
    );
}
