//! Names the forms of other databases that views do not have, with what to write instead.

use alloc::format;
use alloc::string::String;

use super::lexer::{Token, TokenKind};
use crate::sql::error::{NO_CLOCK, SqlError, SqlProblem};

/// Each line has the words that show a form, and after a colon what to write instead.
const FORMS: &str = "\
INSERT UPDATE DELETE MERGE DROP ALTER CREATE EXPLAIN PRAGMA: a view is one SELECT, so write that alone
LATERAL APPLY: write a JOIN, or the SELECT as a column
ASOF: write a JOIN, and QUALIFY ROW_NUMBER() OVER (…) = 1 for the nearest row
SEMI ANTI: write WHERE EXISTS (SELECT …) or WHERE NOT EXISTS (SELECT …)
STRAIGHT_JOIN: write JOIN
TABLE: write SELECT * FROM
INDEX INDEXED: the engine chooses how to join, so leave it out
MINUS: write EXCEPT
PIVOT: write an aggregate with FILTER (WHERE …) for each column
UNPIVOT: write a SELECT for each column, with UNION ALL between them
TABLESAMPLE SAMPLE: write a condition such as id % 10 = 0
GROUPING ROLLUP CUBE: write a SELECT for each grouping, with UNION ALL between them
EXCLUDE REPLACE RENAME: write the columns that are wanted
IGNORE RESPECT: write a SELECT in FROM that leaves out NULL
TIES: write RANK() OVER (…) as a column, and compare it in an outer SELECT
PERCENT: write LIMIT with a number of rows
INTO: the result is the view, so leave it out
DIV: write /, which gives an integer for two integers
MOD: write %
XOR: write (a) <> (b)
RLIKE: write LIKE with % and _
SYMMETRIC: write BETWEEN least(a, b) AND greatest(a, b)
OVERLAPS: write a_start < b_end AND b_start < a_end
ARRAY: write IN (…), json_array(…) or json_group_array(…)
COLLATE: write it in ORDER BY, and compare with ILIKE
MATCH_RECOGNIZE: write a table view with a clause for each step
EMIT: a view is always up to date, so leave it out";

/// Unsupported functions, in the format of [`FORMS`].
const FUNCTIONS: &str = "\
to_char date_format format_date format_timestamp: write strftime('%Y-%m-%d', moment)
datediff date_diff julianday timestampdiff age: write later - earlier for days, or extract(epoch FROM later - earlier) for seconds
dateadd date_add date_sub timestampadd adddate: write moment + days, or moment + INTERVAL '1 hour'
to_timestamp from_unixtime: write datetime(seconds, 'unixepoch')
convert_tz convert_timezone from_utc_timestamp to_utc_timestamp: write moment AT TIME ZONE 'Europe/Berlin'
unix_timestamp epoch: write unixepoch(moment)
to_date str_to_date strptime make_date: write CAST('2026-01-31' AS DATE)
dayofweek weekday dayofyear quarter: write extract(dow FROM moment), or doy or quarter
time_bucket date_bin tumble_start tumble_end: write tumble(moment, '5 minutes')
hop_start hop_end: write hop(moment, '1 minute', '5 minutes')
total: write coalesce(SUM(…), 0)
arg_max arg_min max_by min_by first last: write QUALIFY ROW_NUMBER() OVER (PARTITION BY … ORDER BY …) = 1
approx_quantile approx_percentile: write quantile_cont(x, 0.95), which is exact
row_to_json struct_pack: write json_object('name', column, …)
json_arrayagg json_objectagg list collect_list: write json_group_array or json_group_object
mode: write GROUP BY the value, ORDER BY COUNT(*) DESC and LIMIT 1
json_each json_array_elements jsonb_array_elements unnest: write FROM orders, json_each(orders.items)
approx_count_distinct: write COUNT(DISTINCT …)
ntile percent_rank cume_dist: compute it from RANK() OVER (…) and COUNT(*) OVER ()
rollup cube grouping: write a SELECT for each grouping, with UNION ALL between them
regexp_like regexp_matches regexp_match glob: write LIKE with % and _
regexp_replace regexp_extract regexp_substr translate overlay: write replace, split_part, instr or substr
split_index substring_index split string_split string_to_array: write split_part(text, ',', 1)
try_cast safe_cast convert: write CAST(… AS type)
printf format: write ||, with round or lpad
decode: write CASE
any all: write a condition for each value, with OR or AND between them
isnull: write IS NULL, or coalesce(a, b)
pow power sqrt exp ln log log10 log2: numbers are exact, so write products, or compute it outside of the view
random rand uuid gen_random_uuid: views follow from events alone, so put the value into the event";

/// Unsupported signs, in the format of [`FORMS`].
const SIGNS: &str = "\
~: write LIKE with % and _
& |: write / and % for bits, AND and OR for conditions
^: write a product
!: write NOT
@: write the value of a parameter, or ->> for a part of JSON
? $: a query has parameters by name, such as :id, and a view has none
:: bind a value to this parameter, or write substr for a slice, or a comma in json_object
#: write -- before a comment, and ->> '$.a.b' for a path
{: write json_object('name', value, …)";

/// Returns the error for a word of [`FORMS`].
#[cold]
pub(super) fn no_form(word: &str, offset: usize) -> Option<SqlError> {
    let construct = format!("{}; {}", word.to_ascii_uppercase(), instead(FORMS, word)?);
    Some(SqlError::unsupported(construct, offset))
}

fn instead(table: &'static str, word: &str) -> Option<&'static str> {
    table.lines().find_map(|line| {
        let (words, instead) = line.rsplit_once(": ")?;
        words.split(' ').any(|known| known.eq_ignore_ascii_case(word)).then_some(instead)
    })
}

/// Returns the error for a function that does not exist.
#[cold]
pub(super) fn no_function(word: &str, offset: usize) -> SqlError {
    let is_clock = ["now", "getdate", "sysdate", "current_timestamp", "curdate", "proctime"]
        .iter()
        .any(|clock| word.eq_ignore_ascii_case(clock));
    let other = "compute the value before the event is written, or in a view written as code";
    let instead = if is_clock { NO_CLOCK } else { instead(FUNCTIONS, word).unwrap_or(other) };
    SqlError::unsupported(format!("the function `{word}`; {instead}"), offset)
}

/// Returns an error that names the form at which the parser stopped, if it is a known one.
#[cold]
#[inline(never)]
pub(super) fn explained(error: SqlError, tokens: &[Token]) -> SqlError {
    if !matches!(error.problem, SqlProblem::Unexpected { .. }) {
        return error;
    }
    let at = tokens.partition_point(|token| token.offset < error.offset);
    // The parser may have taken the first word of the form for a name.
    let near = tokens.iter().take(at + 1).skip(at.saturating_sub(1));
    for token in near {
        if let TokenKind::Word(word) = &token.kind
            && let Some(error) = no_form(word, token.offset)
        {
            return error;
        }
    }
    let before = at.checked_sub(1).and_then(|before| tokens.get(before)).map(|token| &token.kind);
    let is_after = |keyword| matches!(before, Some(TokenKind::Word(word)) if word.eq_ignore_ascii_case(keyword));
    let construct: String = match tokens.get(at).map(|token| &token.kind) {
        Some(TokenKind::Sign(sign)) => match instead(SIGNS, sign.encode_utf8(&mut [0; 4])) {
            Some(instead) => format!("`{sign}`; {instead}"),
            None => return error,
        },
        Some(TokenKind::Symbol("<" | ">"))
            if matches!(before, Some(TokenKind::Symbol("<" | ">"))) =>
        {
            "a shift of bits; multiply or divide by a power of 2".into()
        }
        Some(sign @ TokenKind::Symbol("*" | "/")) if before == Some(sign) => {
            "`**` or `//`; write a product, or trunc(a / b)".into()
        }
        Some(TokenKind::Symbol("=" | "<>" | "!=")) if is_after("NULL") => {
            "a row of comparisons; write AND between them, or parentheses".into()
        }
        Some(TokenKind::Symbol(")")) if matches!(tokens[..at], [.., Token { kind: TokenKind::Symbol("."), .. }, Token { kind: TokenKind::Symbol("*"), .. }, ]) => {
            "`view.*` here; write a column of that view".into()
        }
        Some(TokenKind::Word(word)) if word.eq_ignore_ascii_case("UNION") => {
            "UNION here; write its SELECTs without parentheses, or SELECT * FROM before them".into()
        }
        Some(TokenKind::Word(word)) if word.eq_ignore_ascii_case("VALUE") && matches!(before, Some(TokenKind::Text(_))) => {
            "VALUE; write json_object('name', value, …)".into()
        }
        Some(TokenKind::Word(_)) if is_after("INTERVAL") => {
            "an INTERVAL that is computed; write moment + days, or datetime(moment, hours || ' hours')".into()
        }
        Some(TokenKind::Symbol("[")) => {
            "`[` here; write a name in double quotes, a list as IN (…), and an element as ->> 0"
                .into()
        }
        _ if matches!(error.problem, SqlProblem::Unexpected { expected: "PRECEDING" | "CURRENT", .. })
            || is_after("BETWEEN") && matches!(tokens.get(at + 1), Some(Token { kind: TokenKind::Word(row), .. }) if row.eq_ignore_ascii_case("ROW")) =>
        {
            "a frame that does not end at the current row; write ROWS BETWEEN … PRECEDING AND CURRENT \
             ROW, in the opposite order for later rows, or no ORDER BY for the whole partition".into()
        }
        Some(TokenKind::Word(_)) if is_after("OVER") => {
            "a named window; write the window after OVER".into()
        }
        Some(TokenKind::Word(word)) if word.eq_ignore_ascii_case("FROM") && at == 0 => {
            "FROM without SELECT; write SELECT * FROM".into()
        }
        _ if before == Some(&TokenKind::Symbol(";")) => {
            "a second statement; write a view for each".into()
        }
        _ => return error,
    };
    SqlError::unsupported(construct, error.offset)
}
