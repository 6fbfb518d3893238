use super::{Cell, Dictionary};
use crate::Value;
use alloc::vec::Vec;

fn decimal(text: &str) -> Value {
    Value::Decimal(text.parse().unwrap())
}

#[test]
fn a_cell_has_the_value_that_it_was_made_from() {
    let mut dictionary = Dictionary::default();
    let values = [
        Value::Null,
        false.into(),
        true.into(),
        0.into(),
        (-1).into(),
        i64::MAX.into(),
        i64::MIN.into(),
        ((1 << 60) - 1).into(),
        (1 << 60).into(),
        decimal("1.0"),
        decimal("0.5"),
        decimal("-12.34"),
        decimal("36028797018963967.5"),
        decimal("0.000000000000000001"),
        "".into(),
        "a".into(),
        "2026-01-02T03:04:05.678Z".into(),
        "2026-01-02T03:04:05.678900Z".into(),
        "2026-01-02T03:04:05.678001Z".into(),
        "2026-01-02T03:04:05Z".into(),
        "2026-01-02T03:04:60.000Z".into(),
        "2026-01-02t03:04:05.678Z".into(),
        "2026-01-02 03:04:05".into(),
        "2026-01-02T04:04:05.678+01:00".into(),
        "2026-01-02T03:04:05.678000001Z".into(),
    ];
    let cells: Vec<Cell> = values.iter().map(|value| dictionary.cell(value)).collect();
    for (index, (cell, value)) in cells.iter().zip(&values).enumerate() {
        let back = dictionary.value(*cell);
        assert_eq!((back.kind(), &back), (value.kind(), value));
        assert_eq!(dictionary.cell(value), *cell);
        assert_eq!(dictionary.find(value), Some(*cell));
        assert_eq!(cells.iter().position(|other| other == cell), Some(index), "{value}");
        let mut encoded = Vec::new();
        let mut expected = Vec::new();
        dictionary.encode(*cell, &mut encoded);
        value.encode(&mut expected);
        assert_eq!(encoded, expected);
    }
    for (a, x) in cells.iter().zip(&values) {
        for (b, y) in cells.iter().zip(&values) {
            assert_eq!(dictionary.compare(*a, *b), x.cmp(y), "{x} and {y}");
        }
    }
}

#[test]
fn entries_after_a_mark_are_removed() {
    let mut dictionary = Dictionary::default();
    let kept = [dictionary.text("a"), dictionary.integer(i64::MAX)];
    let mark = dictionary.mark();
    for number in 0..100 {
        dictionary.text(&alloc::format!("text {number}"));
        dictionary.integer(i64::MIN + number);
    }
    dictionary.forget_since(mark);
    assert_eq!(dictionary.find(&"text 7".into()), None);
    assert_eq!(dictionary.find(&i64::MIN.into()), None);
    let found = [&"a".into(), &i64::MAX.into()].map(|value| dictionary.find(value));
    assert_eq!(found, kept.map(Some));
    let next = dictionary.text("b");
    assert_eq!(dictionary.value(next), "b".into());
}

#[test]
fn a_value_that_no_table_has_is_not_found() {
    let dictionary = Dictionary::default();
    assert_eq!(dictionary.find(&"a".into()), None);
    assert_eq!(dictionary.find(&i64::MAX.into()), None);
    assert_eq!(dictionary.find(&1.into()), Some(Dictionary::default().integer(1)));
}

#[test]
fn equal_values_have_one_common_cell() {
    let mut dictionary = Dictionary::default();
    let mut common = |value: Value| {
        let cell = dictionary.cell(&value);
        let common = dictionary.common(cell);
        dictionary.value(common)
    };
    for (value, expected) in [
        (true.into(), 1.into()),
        ("42".into(), 42.into()),
        ("-0.5".into(), decimal("-0.5")),
        ("042".into(), "042".into()),
        ("1.10".into(), "1.10".into()),
        ("-0".into(), "-0".into()),
        ("2026-01-02T03:04:05Z".into(), "2026-01-02T03:04:05.000Z".into()),
        ("2026-01-02 04:04:05+01:00".into(), "2026-01-02T03:04:05.000Z".into()),
        ("2026-01-02T03:04:05.1234567Z".into(), "2026-01-02T03:04:05.123456700Z".into()),
        ("a".into(), "a".into()),
    ] {
        let found = common(Value::clone(&value));
        assert_eq!((found.kind(), &found), (Value::kind(&expected), &expected), "{value}");
    }
}

#[test]
fn equal_numbers_have_one_canonical_cell() {
    let mut dictionary = Dictionary::default();
    let one = dictionary.integer(1);
    let decimal = dictionary.cell(&decimal("1.0"));
    assert_ne!(decimal, one);
    assert_eq!(dictionary.canonical(decimal), one);
    assert!(dictionary.compare(decimal, one).is_eq());
}
