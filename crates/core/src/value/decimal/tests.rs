use super::Decimal;
use alloc::string::ToString as _;

fn decimal(text: &str) -> Decimal {
    text.parse().unwrap()
}

#[test]
fn a_number_is_printed_without_needless_zeros() {
    for (text, printed) in [
        ("1.50", "1.5"),
        ("-0.05", "-0.05"),
        ("1e3", "1000"),
        ("12.5E-3", "0.0125"),
        ("0.000", "0"),
        ("-0", "0"),
        ("170141183460469231731687303715884105727", "170141183460469231731687303715884105727"),
    ] {
        assert_eq!(decimal(text).to_string(), printed);
    }
}

#[test]
fn a_text_that_is_not_a_number_or_too_large_is_refused() {
    for text in ["", "-", "--1", "1e400", "-1e309", "1e99999999999", "x", "1.2.3", "1.x"] {
        assert!(text.parse::<Decimal>().is_err(), "{text}");
    }
    for text in ["1e", "1e-", "1e+-1", "1e-99999999999x", "1e-9.9", "xe-99999999999"] {
        assert!(text.parse::<Decimal>().is_err(), "{text}");
    }
}

#[test]
fn a_number_with_more_digits_than_fit_is_rounded_half_to_even() {
    for (text, printed) in [
        ("0.1234567890123456789", "0.123456789012345679"),
        ("0.0000000000000000005", "0"),
        ("0.0000000000000000015", "0.000000000000000002"),
        ("-0.00000000000000000050000001", "-0.000000000000000001"),
        ("1.2345678901234567e-5", "0.000012345678901235"),
        ("5e-324", "0"),
        ("1e-400", "0"),
        ("1e-2147483648", "0"),
        ("1e-99999999999", "0"),
        ("0.99999999999999999999", "1"),
        ("923456789012345678901234567890.123456789", "923456789012345678901234567890.12345679"),
        (
            "1234567890123456789012345678901234567891234",
            "1.2345678901234567890123456789012345679e42",
        ),
        ("1.7976931348623157e308", "1.7976931348623157e308"),
        ("-1e300", "-1e300"),
        ("1e21", "1000000000000000000000"),
    ] {
        assert_eq!(decimal(text).to_string(), printed, "{text}");
        assert_eq!(decimal(printed), decimal(text), "{text}");
    }
}

#[test]
fn numbers_of_more_than_38_digits_can_be_calculated_with() {
    let large = decimal("1.5e300");
    assert_eq!(large.checked_add(decimal("0.1")), Some(large));
    assert_eq!(decimal("0.1").checked_sub(large), Some(decimal("-1.5e300")));
    assert_eq!(large.checked_add(large), Some(decimal("3e300")));
    assert_eq!(large.checked_mul(decimal("1e200")), None);
    assert_eq!(decimal("1e30").checked_add(decimal("1e-18")), Some(decimal("1e30")));
    assert!(
        large > decimal("1.4e300") && large > decimal("7") && decimal("-1e299") > decimal("-1e300")
    );
    assert!(
        decimal("-1.5e300") < decimal("0.5") && large.trunc() == large && large.round(2) == large
    );
}

#[test]
fn arithmetic_is_exact() {
    assert_eq!(decimal("0.1").checked_add(decimal("0.2")), Some(decimal("0.3")));
    assert_eq!(decimal("1").checked_sub(decimal("0.01")), Some(decimal("0.99")));
    assert_eq!(decimal("-1.5").checked_mul(decimal("2.5")), Some(decimal("-3.75")));
    assert_eq!(decimal("7.5").checked_rem(decimal("2")), Some(decimal("1.5")));
    assert_eq!(Decimal::new(i128::MAX, 0).unwrap().checked_add(decimal("1")), None);
}

#[test]
fn a_quotient_is_rounded_half_to_even_and_none_by_zero() {
    assert_eq!(decimal("1").checked_div(decimal("3")), Some(decimal("0.333333333333333333")));
    assert_eq!(decimal("-2").checked_div(decimal("3")), Some(decimal("-0.666666666666666667")));
    assert_eq!(decimal("5").checked_div(decimal("2")), Some(decimal("2.5")));
    assert_eq!(decimal("1").checked_div(Decimal::ZERO), None);
}

#[test]
fn a_product_or_quotient_overflows_only_if_it_does_not_fit_itself() {
    let most = "170141183460469231731687303715884105727";
    let finest = "-170141183460469231731.687303715884105727";
    for (a, b, product) in [
        ("3333.333333333333333333", "0.333333333333333333", "1111.11111111111111"),
        (most, most, "2.8948022309329048855892746252171976963e76"),
        (finest, finest, "2.8948022309329048855892746252171976963e40"),
        (finest, "0.00000000000000001", "-1701.411834604692317317"),
        (
            "1701411834604692317316873037158841057.27",
            "10",
            "17014118346046923173168730371588410572.7",
        ),
        ("1e30", "-1e20", "-1e50"),
    ] {
        assert_eq!(decimal(a).checked_mul(decimal(b)), Some(decimal(product)), "{a} * {b}");
    }
    for (a, b, quotient) in [
        ("1000000000000000000000000000000000", "2", "500000000000000000000000000000000"),
        ("1e33", "3", "333333333333333333333333333333333.33333"),
        ("-2e37", "3", "-6666666666666666666666666666666666666.7"),
        ("100000000000000000000000000000000000001", "2", "5e37"),
        ("100000000000000000000000000000000000003", "2", "50000000000000000000000000000000000002"),
        ("1e300", most, "5.8774717541114375398436826861112283891e261"),
    ] {
        assert_eq!(decimal(a).checked_div(decimal(b)), Some(decimal(quotient)), "{a} / {b}");
    }
    assert_eq!(decimal(most).checked_mul(decimal("1e271")), None);
    assert_eq!(decimal("1e300").checked_div(decimal("1e-9")), None);
    assert_eq!(decimal("1e300").checked_div(Decimal::ZERO), None);
}

#[test]
fn rounding_goes_away_from_zero() {
    assert_eq!(decimal("2.345").round(2), decimal("2.35"));
    assert_eq!(decimal("-2.5").round(0), decimal("-3"));
    assert_eq!(decimal("2.5").round(4), decimal("2.5"));
    let long = "170141183460469231731.687303715884105727";
    assert_eq!(decimal(long).round(1), decimal("170141183460469231731.7"));
    assert_eq!(decimal(&["-", long].concat()).round(0), decimal("-170141183460469231732"));
}

#[test]
fn numbers_far_apart_are_ordered() {
    let large = Decimal::new(i128::MAX, 0).unwrap();
    assert!(large > decimal("0.000000000000000001"));
    assert!(Decimal::new(i128::MIN + 1, 0).unwrap() < decimal("-0.5"));
    assert!(decimal("1.10") == decimal("1.1") && decimal("-1") < decimal("-0.9"));
}

#[test]
fn operators_are_exact() {
    let mut total: Decimal = ["0.1", "0.2"].map(decimal).iter().sum();
    total += decimal("1.5") * 3 - decimal("1") / 4;
    assert_eq!(
        [total, -total, (-total).abs(), total % decimal("2")],
        ["4.55", "-4.55", "4.55", "0.55"].map(decimal)
    );
}

#[test]
fn precision_width_and_sign_are_those_of_floats() {
    for text in ["200.1", "0", "-7", "-0.126", "99.999", "1e21"] {
        let shown = |it: &dyn core::fmt::Display| {
            alloc::format!("{it:.2}|{it:.0}|{it:9}|{it:<+9.1}|{it:09.3}")
        };
        assert_eq!(shown(&decimal(text)), shown(&text.parse::<f64>().unwrap()));
    }
    assert_eq!(alloc::format!("{:.2}", decimal("2.345")), "2.35");
    assert_eq!(
        alloc::format!("{:.1}", decimal("1.5e40")),
        alloc::format!("15{}.0", "0".repeat(39))
    );
}
