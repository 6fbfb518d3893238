mod forms;

use alloc::format;
use alloc::string::{String, ToString as _};

use super::{
    EvalScope, EvaluateError, InnerSelect, Leaf, NumberType, SourceKind, parse_expr, parse_select,
};
use crate::value::cell::{Cell, Dictionary};

/// Evaluates an expression and returns the value or the error as a text. `n` is 5, `t` is 'Text',
/// and every other name is NULL.
fn eval(text: &str) -> String {
    let mut expr = match parse_expr(text) {
        Ok(expr) => expr,
        Err(error) => return error.to_string(),
    };
    expr.mark_integer_divisions(&|_| NumberType::Unknown);
    let mut names = Names(Dictionary::default());
    match expr.evaluate(&mut names) {
        Ok(cell) => names.0.value(cell).to_string(),
        Err(error) => error.to_string(),
    }
}

struct Names(Dictionary);

impl EvalScope<Leaf> for Names {
    fn leaf(&mut self, leaf: &Leaf) -> Result<Cell, EvaluateError> {
        Ok(match leaf {
            Leaf::Name(name) if name.to_string() == "n" => self.0.integer(5),
            Leaf::Name(name) if name.to_string() == "t" => self.0.text("Text"),
            _ => Cell::NULL,
        })
    }

    fn dictionary(&mut self) -> &mut Dictionary {
        &mut self.0
    }
}

#[test]
fn operators_bind_as_in_sql() {
    for (text, value) in [
        ("1 + 2 * 3", "7"),
        ("(1 + 2) * 3", "9"),
        ("7 / 2", "3"),
        ("7 / 2.0", "3.5"),
        ("-7 % 4", "-3"),
        ("0.1 + 0.2 = 0.3", "true"),
        ("NOT 1 = 2 AND 2 < 3 OR FALSE", "true"),
        ("n BETWEEN 1 AND 5", "true"),
        ("n NOT IN (1, 2)", "true"),
        ("'a' || 1 || 'b'", "a1b"),
        ("'it''s' <> \"t\"", "true"),
        ("- - 2 -- a comment", "2"),
        ("6 /* divided\nby */ / 2 /**/", "3"),
    ] {
        assert_eq!(eval(text), value, "{text}");
    }
}

#[test]
fn null_is_unknown() {
    for (text, value) in [
        ("x + 1", "NULL"),
        ("x = x", "NULL"),
        ("x IS NULL", "true"),
        ("n IS NOT NULL", "true"),
        ("x AND FALSE", "false"),
        ("x OR TRUE", "true"),
        ("x AND TRUE", "NULL"),
        ("n IN (1, NULL)", "NULL"),
        ("n IN (5, NULL)", "true"),
        ("COALESCE(x, NULL, n)", "5"),
        ("CASE WHEN x THEN 1 WHEN n = 5 THEN 2 END", "2"),
        ("CASE n WHEN 4 THEN 'four' ELSE 'other' END", "other"),
        ("data.group.\"odd name\"[0]", "NULL"),
        ("x IS UNKNOWN AND x IS NOT TRUE AND n IS TRUE AND n IS NOT FALSE", "true"),
        ("x IS FALSE", "false"),
        ("x IS NOT DISTINCT FROM NULL AND n IS DISTINCT FROM x AND n IS 5", "true"),
        ("n IS NOT 5 OR x IS n", "false"),
    ] {
        assert_eq!(eval(text), value, "{text}");
    }
}

#[test]
fn functions_agree_with_sqlite() {
    for (text, value) in [
        ("substr('abcdef', 2, 3)", "bcd"),
        ("substr('abcdef', -2)", "ef"),
        ("substr('abcdef', 0, 3)", "ab"),
        ("substr('abcdef', 4, -2)", "bc"),
        ("substr('abcdef', -8, 4)", "ab"),
        ("length('äöü')", "3"),
        ("upper(t) || lower(t)", "TEXTtext"),
        ("abs(-3) + abs(-0.5)", "3.5"),
        ("round(2.345, 2)", "2.35"),
        ("nullif(n, 5)", "NULL"),
        ("ceil(1.2) || floor(-1.2) || ceiling(-1.2) || floor(3)", "2-2-13"),
        ("sign(-0.5) + sign(7) * 10", "9"),
        ("mod(-7, 4)", "-3"),
        ("mod(7.5, 2)", "1.5"),
        ("max(1, n, 2.5) - least(3, n)", "2"),
        ("min(1, NULL)", "NULL"),
        (
            "trim('  a b ') || '|' || ltrim('xxaxx', 'x') || '|' || rtrim('xxaxx', 'x')",
            "a b|axx|xxa",
        ),
        ("replace('banana', 'an', 'AN')", "bANANa"),
        ("replace('banana', '', 'x')", "banana"),
        ("instr('banana', 'nan') + position('x' IN 'banana')", "3"),
        ("left('äbc', 2) || right('äbc', 1)", "äbc"),
        ("right('abc', 5) || right('abc', 0) || left('abc', 0)", "abc"),
        ("iif(n > 3, 'more', 'less')", "more"),
        ("ifnull(x, 'none')", "none"),
        ("CAST(-2.9 AS INTEGER)", "-2"),
        ("CAST('12' AS INTEGER) + CAST('0.5' AS DECIMAL)", "12.5"),
        ("CAST(1 AS TEXT) || CAST(TRUE AS TEXT)", "1true"),
        ("CAST(0 AS BOOLEAN) OR CAST('true' AS BOOLEAN)", "true"),
        ("CAST('2.345' AS DECIMAL(10, 2)) + CAST(2 AS REAL) + '0.5'::DOUBLE PRECISION", "4.85"),
        ("CAST('abcdef' AS VARCHAR(3)) || 12.9::INT", "abc13"),
        ("CAST('2026-01-02T23:00:00-02:00' AS DATE)", "2026-01-03"),
        ("'2026-01-02'::TIMESTAMP WITH TIME ZONE", "2026-01-02T00:00:00.000Z"),
        ("length(12345) || upper(n) || substr(12345, 2, 2) || replace(121, 1, 'x')", "5523x2x"),
        (
            "n LIKE '5' AND 'a_c' LIKE 'a!_c' ESCAPE '!' AND 'abc' NOT LIKE 'a!_c' ESCAPE '!'",
            "true",
        ),
        ("t ILIKE 'TE%'", "true"),
        ("concat(t, x, n) || concat_ws('-', 1, x, 2)", "Text51-2"),
        ("concat(x) || 'a'", "a"),
        ("concat_ws(x, 1, 2)", "NULL"),
        ("'{\"a\":{\"b\":[1,2.5]}}' ->> '$.a.b[1]'", "2.5"),
        ("'{\"a\":{\"b\":[1,2.5]}}' -> 'a' -> 'b' ->> -2", "1"),
        ("'{\"a b\":\"x\"}' -> '$.\"a b\"'", "\"x\""),
        ("json_extract('{\"a\":[true]}', '$.a[#-1]')", "true"),
        ("'[1]' ->> 7", "NULL"),
    ] {
        assert_eq!(eval(text), value, "{text}");
    }
}

#[test]
fn like_agrees_with_sqlite_in_bounded_time() {
    for (text, pattern, matches) in [
        ("Banana", "b%NA", true),
        ("banana", "b_n%a", true),
        ("banana", "b_n", false),
        ("", "%", true),
        ("", "_", false),
        ("äx", "_X", true),
        ("Äx", "äx", false),
        ("abcabd", "%ab%d", true),
        ("abc", "%%%c%", true),
    ] {
        let expected = matches.to_string();
        assert_eq!(eval(&format!("'{text}' LIKE '{pattern}'")), expected, "{text} {pattern}");
        let expected = (!matches).to_string();
        assert_eq!(eval(&format!("'{text}' NOT LIKE '{pattern}'")), expected, "{text} {pattern}");
    }
    let hostile = format!("'{}' LIKE '{}b'", "a".repeat(5_000), "%a".repeat(2_000));
    assert_eq!(eval(&hostile), "false");
}

#[test]
fn date_functions_work_in_utc() {
    for (text, value) in [
        ("date('2011-10-12T01:45:40+02:00')", "2011-10-11"),
        ("time('2011-10-11 13:45:40.276')", "13:45:40"),
        ("datetime('2011-10-11T13:45Z')", "2011-10-11 13:45:00"),
        ("unixepoch('1969-12-31T23:59:59.5Z')", "-1"),
        (
            "strftime('%Y/%m/%d %H-%M-%f %j %w %s%%', '2024-02-29T23:59:59.999Z')",
            "2024/02/29 23-59-59.999 060 4 1709251199%",
        ),
        ("extract(YEAR FROM '2024-02-29') + month('2024-02-29')", "2026"),
        ("date_part('quarter', '2024-05-01') || extract(dow FROM '2024-05-05')", "20"),
        ("date_trunc('hour', '2024-02-29T23:59:59.999Z')", "2024-02-29T23:00:00.000Z"),
        ("date_trunc('week', '2024-03-03')", "2024-02-26T00:00:00.000Z"),
        ("date_trunc('quarter', '2024-03-03')", "2024-01-01T00:00:00.000Z"),
        ("date_trunc('month', '1969-12-31')", "1969-12-01T00:00:00.000Z"),
        ("tumble('2024-02-29T23:59:59Z', INTERVAL '15 minutes')", "2024-02-29T23:45:00.000Z"),
        ("'2024-02-28T23:00:00Z' + INTERVAL '1 day 2 hours'", "2024-03-01T01:00:00.000Z"),
        ("'2024-03-01' - INTERVAL '1 millisecond'", "2024-02-29T23:59:59.999"),
        ("date(x)", "NULL"),
        ("date('2026-01-31', '+1 month')", "2026-03-03"),
        ("date('2026-01-31' + INTERVAL '1 month')", "2026-02-28"),
        ("'2024-02-29' - INTERVAL '1 year' + INTERVAL 2 DAYS", "2023-03-02T00:00:00.000"),
        ("'2026-01-02' + INTERVAL '1' QUARTER", "2026-04-02T00:00:00.000"),
        ("datetime('2026-03-15T10:00:00Z', 'start of month', '-1.5 days')", "2026-02-27 12:00:00"),
        (
            "date('2026-01-02', 'weekday 0') || date('2026-01-02', 'WEEKDAY 5')",
            "2026-01-042026-01-02",
        ),
        ("datetime(1767323045.5, 'unixepoch')", "2026-01-02 03:04:05"),
        ("strftime('%Y-%m', '2026-01-02', '-1 month')", "2025-12"),
        ("unixepoch('1970-01-01', '+1 hour')", "3600"),
        ("date('2026-01-02', '+' || n || ' days')", "2026-01-07"),
    ] {
        assert_eq!(eval(text), value, "{text}");
    }
}

#[test]
fn a_text_that_grows_too_long_is_an_error() {
    let mut text = "'xxxxxxxx'".to_string();
    for _ in 0..18 {
        text = format!("replace({text}, 'x', 'xx')");
    }
    assert_eq!(eval(&text), "`replace` makes a text of more than 1048576 bytes");
}

#[test]
fn errors_of_evaluation_name_the_operation_and_the_reason() {
    for (text, message) in [
        ("n / 0", "`/` by zero"),
        ("n % 0.0", "`%` by zero"),
        ("9223372036854775807 + 1", "`+` overflows"),
        ("'12.75' * 2", "`*` expected a number, found text; write CAST(… AS DECIMAL)"),
        ("'$12.75' * 2", "`*` expected a number, found text that is no plain number"),
        ("t AND TRUE", "`AND` expected a condition, found text"),
        ("'{' ->> 'a'", "`->>` expected JSON, found '{'"),
        ("'{}' ->> '$a'", "`->>` expected a path such as $.items[0].price, found '$a'"),
        (
            "date('2026-01-01', 'next ' || t)",
            "`date` expected '+1 day' and the like, 'start of month', 'weekday 1' and 'unixepoch', \
             all in UTC, found 'next Text'",
        ),
        ("date('9999-12-31', '+1 day')", "`date` overflows"),
        ("CAST('12a' AS INTEGER)", "`CAST` expected an integer, found '12a'"),
        ("CAST(1e30 AS INTEGER)", "`CAST` overflows"),
        ("year('today')", "`extract` expected a time such as 2026-11-22T10:00:00Z, found 'today'"),
        ("hour(n)", "`extract` expected a time, found integer"),
        ("'9999-12-31' + INTERVAL '1 day'", "`INTERVAL` overflows"),
        (
            "strftime('%' || 'Q', '2026-01-01')",
            "`strftime` expected %Y %m %d %H %M %S %f %j %w %s %F %T or %%, found '%Q'",
        ),
    ] {
        assert_eq!(eval(text), message, "{text}");
    }
}

#[test]
fn an_unsupported_expression_is_refused_by_name_and_place() {
    for (text, message) in [
        ("", "expected a value, found the end at byte 0"),
        ("1 +", "expected a value, found the end at byte 3"),
        ("(1", "expected `)`, found the end at byte 2"),
        ("1 2", "expected the end, found `2` at byte 2"),
        ("'abc", "expected a closing `'`, found the end at byte 0"),
        ("n GLOB 'a*'", "GLOB is not supported at byte 2; write LIKE with % and _"),
        (
            "hash(n)",
            "the function `hash` is not supported at byte 0; compute the value before the event is \
 written, or in a view written as code",
        ),
        ("substr(t)", "substr takes 2 or 3 arguments, found 1 at byte 0"),
        (
            "strftime('%W', t)",
            "`%W` in strftime is not supported at byte 9; \
             there are %Y %m %d %H %M %S %f %j %w %s %F %T or %%",
        ),
        (
            "date(t, 'tomorrow')",
            "the modifier 'tomorrow' is not supported at byte 5; there are '+1 day' and the like, \
             'start of month', 'weekday 1' and 'unixepoch', all in UTC",
        ),
        (
            "date('now')",
            "'now' is not supported at byte 5; \
             views follow from events alone, so write the `time` of an event",
        ),
        ("date_trunc('century', t)", "the part `century` of a date is not supported at byte 11"),
        ("extract(week FROM t)", "the part `week` of a date is not supported at byte 8"),
        (
            "tumble(t, '0 hours')",
            "expected a length of time such as '5 minutes' or '1 hour 30 seconds', found '0 hours' at byte 10",
        ),
        (
            "hop(t, '2 minutes', '5 minutes')",
            "hop with a size that is not 1 to 1000 times its step is not supported at byte 0",
        ),
        ("(SELECT 1)", "a SELECT here is not supported at byte 1; write it in the `sql` of a view"),
        (
            "CAST(n AS BLOB)",
            "CAST AS BLOB is not supported at byte 10; \
             there are INTEGER, DECIMAL, REAL, TEXT, BOOLEAN, DATE and TIMESTAMP",
        ),
        (
            "tumble(t, '1 month')",
            "expected a length of time such as '5 minutes' or '1 hour 30 seconds', found '1 month' at byte 10",
        ),
        (
            "n ? 1",
            "`?` is not supported at byte 2; a query has parameters by name, such as :id, and a view has none",
        ),
        (
            "1234567890123456789012345678901234567891",
            "the number 1234567890123456789012345678901234567891 is beyond 38 digits, 18 of them after the point at byte 0",
        ),
        ("n + group", "the keyword group as a name is not supported at byte 4; write \"group\""),
    ] {
        assert_eq!(eval(text), message, "{text}");
    }
}

#[test]
fn deep_nesting_does_not_overflow_the_stack() {
    for text in [
        "(".repeat(100_000),
        "NOT ".repeat(100_000),
        "-".repeat(99_999) + "1",
        format!("1{}", " * 1".repeat(100_000)),
        "CASE ".repeat(100_000),
    ] {
        assert!(eval(&text).contains("nested deeper") || eval(&text).contains("found the end"));
    }
}

#[test]
fn nesting_that_repeats_operands_is_bounded() {
    let nested = |levels: usize, around: [&str; 2]| {
        (0..levels).fold("n".to_string(), |inner, _| around.join(&inner))
    };
    let message = "more than 10000 values and operators repeated by BETWEEN, CASE and IN at byte ";
    for around in [
        ["(", " BETWEEN 0 AND 1)"],
        ["CASE ", " WHEN 0 THEN 1 WHEN 1 THEN 0 END"],
        ["SUM(", " BETWEEN 0 AND 1)"],
    ] {
        assert!(parse_expr(&nested(8, around)).is_ok(), "{around:?}");
        let error = parse_expr(&nested(20, around)).map(drop).unwrap_err().to_string();
        assert!(error.starts_with(message), "{around:?}: {error}");
    }
    let select = |levels| {
        let filter = nested(levels, ["(", " IN (SELECT id FROM w))"]);
        parse_select(&format!("SELECT id FROM v WHERE {filter}")).map(drop)
    };
    assert!(select(8).is_ok());
    assert!(select(60).unwrap_err().to_string().starts_with(message));
    let arms = " WHEN 'a' THEN 1".repeat(5_000);
    assert_eq!(eval(&format!("CASE n{arms} ELSE 2 END")), "2");
}

#[test]
fn all_clauses_of_a_select_are_parsed() {
    let selects = parse_select(
        "SELECT DISTINCT region, t total, c.* FROM orders o LEFT JOIN customers AS c \
         ON o.customer = c.id WHERE o.status <> 'x' UNION ALL SELECT SUM(a), b, c FROM more \
         GROUP BY b, c HAVING b > 1 QUALIFY ROW_NUMBER() OVER (PARTITION BY b ORDER BY c DESC) < 3 \
         ORDER BY total DESC, 1 LIMIT 3 OFFSET 2;",
    )
    .unwrap();
    let [InnerSelect { statement, .. }] = selects.as_slice() else { panic!("one statement") };
    let [select, more] = statement.selects.as_slice() else { panic!("two SELECTs") };
    assert!(matches!(&select.from.reads, SourceKind::View(view) if view == "orders"));
    assert_eq!((select.from.qualifier.as_str(), select.items.len()), ("o", 3));
    assert_eq!((statement.limit, statement.skipped), (Some(3), 2));
    assert!(select.is_distinct && select.filter.is_some() && select.joins[0].is_left);
    assert!(more.having.is_some() && more.group.len() == 2);
    assert_eq!(more.qualify.as_ref().map(|qualify| qualify.limit), Some(2));
    let downwards: alloc::vec::Vec<_> =
        statement.order.iter().map(|term| term.is_downwards).collect();
    assert_eq!(downwards, [true, false]);
}

#[test]
fn a_select_outside_the_subset_is_refused_by_name_and_place() {
    for (text, message) in [
        (
            "SELECT a FROM v ORDER BY 1.5",
            "a constant in ORDER BY is not supported at byte 25; write a column or an expression",
        ),
        (
            "SELECT a FROM v WHERE a > now()",
            "the function `now` is not supported at byte 26; \
             views follow from events alone, so write the `time` of an event",
        ),
        (
            "SELECT a FROM v JOIN w ON a IN (SELECT b FROM v)",
            "a SELECT in ON is not supported at byte 32; write it in WHERE",
        ),
        (
            "SELECT a FROM v WHERE a IN (SELECT b FROM w WHERE w.b < v.a LIMIT 2)",
            "the outer column `v.a` in a SELECT with UNION, LIMIT, OFFSET, QUALIFY or OVER is not \
             supported at byte 56; write a JOIN, with QUALIFY ROW_NUMBER() OVER (PARTITION BY … ORDER BY …) <= n for the first rows of each",
        ),
        (
            "SELECT a FROM v WHERE EXISTS (SELECT 1 FROM w WHERE EXISTS (SELECT 1 FROM x WHERE b < v.a))",
            "`v.a` from two levels out in a SELECT that is not correlated by equalities alone is \
             not supported at byte 86; write a JOIN",
        ),
        (
            "SELECT (SELECT SUM(v.a) FROM w) FROM v",
            "an aggregate of outer columns alone is not supported at byte 15; write it in the outer SELECT",
        ),
        (
            "WITH RECURSIVE x AS (SELECT 1) SELECT 1",
            "RECURSIVE is not supported at byte 5; a view cannot read itself",
        ),
        ("SELECT a FROM v /* of", "expected a closing `*/`, found the end at byte 16"),
        ("SELECT a FROM v LIMIT x", "expected a whole number, found `x` at byte 22"),
        (
            "SELECT a FROM v WHERE RANK() OVER (ORDER BY a) < 3",
            "a window function outside of the columns is not supported at byte 22; name it there, and \
             use the name in an outer SELECT",
        ),
        ("SELECT RANK() FROM v", "expected OVER, found `FROM` at byte 14"),
        ("SELECT a b c FROM v", "expected FROM, found `c` at byte 11"),
        ("SELEKT a", "expected SELECT, found `SELEKT` at byte 0"),
    ] {
        assert_eq!(parse_select(text).unwrap_err().to_string(), message, "{text}");
    }
    let deep = "SELECT a FROM (".repeat(1_000);
    assert!(parse_select(&deep).unwrap_err().to_string().contains("nested deeper than 8"));
}
