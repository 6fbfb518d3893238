use super::{difference, figure};

#[test]
fn numbers_are_grouped_and_padded() {
    for (text, places, shown) in [
        ("0", 0, "0"),
        ("-1234567", 0, "−1,234,567"),
        ("49789.75", 0, "49,789.75"),
        ("49789.5", 2, "49,789.50"),
        ("100", 2, "100.00"),
        ("north", 2, "north"),
        ("–", 2, "–"),
        ("2026-03-02", 0, "2026-03-02"),
    ] {
        assert_eq!(figure(text, places), shown);
    }
}

#[test]
fn a_difference_is_exact() {
    for (before, after, shown) in [
        ("48605.76", "49789.75", Some("+1,183.99")),
        ("0.3", "0.1", Some("−0.2")),
        ("–", "7", Some("+7")),
        ("7", "7", Some("+0")),
        ("-1.5", "2", Some("+3.5")),
        ("9007199254740993", "9007199254740994", Some("+1")),
        ("placed", "paid", None),
    ] {
        assert_eq!(difference(before, after).as_deref(), shown, "{before} {after}");
    }
}
