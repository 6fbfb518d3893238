//! Tests for the expressions of other databases that `SQLite` does not have.

use alloc::format;

use super::eval;

#[test]
fn literals_and_functions_agree_with_postgresql() {
    for (text, value) in [
        ("DATE '2026-02-01'", "2026-02-01"),
        ("timestamp '2026-02-01 10:00'", "2026-02-01T10:00:00.000"),
        ("TIMESTAMP WITH TIME ZONE '2026-02-01 10:00:00+01:00'", "2026-02-01T09:00:00.000Z"),
        ("INTERVAL '1' YEAR + DATE '2024-02-29' = DATE '2025-02-28'", "true"),
        ("TIME '10:00' || DECIMAL '1.5'", "10:00:001.5"),
        ("split_part('a,b,,c', ',', 2) || split_part('a,b,,c', ',', -1)", "bc"),
        ("split_part('a,b', ',', 3) || split_part('a,b', ',', -3) || split_part('a', ',', 0)", ""),
        ("split_part('a::b', '::', 1) || split_part('xy', '', 1) || split_part('z', '', 2)", "axy"),
        ("split_part(x, ',', 1)", "NULL"),
        ("lpad(n, 3, '0') || rpad('ä', 4, 'xy') || lpad('abc', 2) || lpad('a', 2)", "005äxyxab a"),
        ("lpad('a', 3, '') || rpad('a', -1)", "a"),
        ("lpad('a', 9000000000)", "`lpad` makes a text of more than 1048576 bytes"),
        ("repeat('ab', 2) || repeat('c', -1) || reverse('äb')", "ababbä"),
        ("repeat(t, 9000000000)", "`repeat` makes a text of more than 1048576 bytes"),
        ("starts_with(t, 'Te') AND ends_with(t, 'xt') AND NOT contains(t, 'X')", "true"),
        ("strpos(t, 'x') + locate('e', t) + if(n > 1, len(t), 0)", "9"),
        ("trunc(2.7) = 2 AND trunc(-2.78, 1) = -2.7 AND trunc(2.71, 1) = 2.7", "true"),
        ("trunc(-0.6) = 0 AND trunc(-0.4) = 0 AND trunc(0.6) = 0 AND trunc(n) = 5", "true"),
        ("trim(BOTH 'T' FROM t) || coalesce(trim(both), date)", "NULL"),
        ("lower('ÉİΣМ') || upper('éßǆм')", "éiσмÉßǄМ"),
        ("left('äbc', -1) || right('äbc', -1) || left('a', -5) || right('a', -5)", "äbbc"),
        (
            "round(1250, -2) || ' ' || round(-149.9, -2) || ' ' || trunc(1999.9, -3)",
            "1300 -100 1000",
        ),
        ("greatest(x, 1, n) || least(n, x) || coalesce(least(x, x), max(x, 1), '!')", "55!"),
        ("2.5::INT || (-2.5)::BIGINT || '7'::INT || CAST(2.5 AS INT)", "3-372"),
        ("'2026-01-05 08:00:00.6'::TIMESTAMP(0)", "2026-01-05T08:00:01.000"),
        (r"'a_c' LIKE 'a\_c' AND 'abc' NOT LIKE 'a\_c' AND 'a\c' LIKE 'a\_' ESCAPE ''", "true"),
        (r#"'{"a":true}' ->> 'a' = 'true' AND 'f' = FALSE AND TRUE <> 'off'"#, "true"),
        ("2.5 = '2.50' AND 7 IN ('a', '007') AND '7' <> '007' AND 1 <> 'true'", "true"),
        (
            "iif(t < 1e30, CAST(t AS DECIMAL), 0) + iif('1.50' < 1e30, CAST('1.50' AS DECIMAL), 0)",
            "1.5",
        ),
        ("n IN ('007', NULL)", "NULL"),
        ("'2026-01-05' - '2026-01-02' > '2 days'", "true"),
        (r#"'{"a": 1, "b": 2}' || '{"a":[3]}'"#, r#"{"b":2,"a":[3]}"#),
        (r#"'[1]' || '[]' || '{"a":2}' || '[3]'"#, r#"[1,{"a":2},3]"#),
        ("'[1]' || '[x]'", "[1][x]"),
        ("substr('abcd', trunc(n / 2))", "bcd"),
    ] {
        assert_eq!(eval(text), value, "{text}");
    }
}

#[test]
fn a_row_of_operators_may_have_any_length() {
    assert_eq!(eval(&format!("0{}", " + 3 - 1 - 1".repeat(30_000))), "30000");
    assert_eq!(eval(&format!("length(''{})", " || 'a'".repeat(50_000))), "50000");
    // The terms after the one that decides are not computed.
    assert_eq!(eval(&format!("{}TRUE{}", "x OR ".repeat(777), " OR 1 / 0".repeat(777))), "true");
    let high = (0..60).fold("1".into(), |inner, _| format!("({inner}{})", " + 1".repeat(60)));
    assert!(eval(&high).starts_with("nested deeper than 256"));
}
