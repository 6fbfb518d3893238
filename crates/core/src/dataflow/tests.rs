mod forms;

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use crate::{
    Clause, Definitions, Engine, Epoch, NewEvent, Position, TableDefinition, ViewDefinition,
};

/// Returns an engine with one query and the tables `l` and `r`, each with the columns `id`, `g`,
/// `n` and `t`.
fn engine(sql: &str) -> Engine {
    define(&[("q", sql)]).unwrap()
}

fn define(queries: &[(&str, &str)]) -> Result<Engine, crate::DefineError> {
    let table = |name: &str| {
        let set = ["g", "n", "t"].map(|column| (column.into(), format!("data.{column}")));
        let put = Clause { set: set.into(), ..Clause::default() };
        let drop = Clause { delete: true, ..Clause::default() };
        let on = [(format!("{name}+"), put), (format!("{name}-"), drop)];
        let definition = TableDefinition {
            key: ["data.id".to_string()].into(),
            on: on.into(),
            ..TableDefinition::default()
        };
        (name.to_string(), ViewDefinition::Table(definition))
    };
    let query = |(name, sql): &(&str, &str)| {
        ((*name).to_string(), ViewDefinition::Query((*sql).to_string()))
    };
    let mut views: Vec<_> = ["l", "r"].map(table).into();
    views.extend(queries.iter().map(query));
    let mut engine = Engine::default();
    engine.define(&Definitions { views, ..Definitions::default() })?;
    Ok(engine)
}

/// Appends an event for each line, such as `l+ a {"g":1}` or `l- a`.
fn feed(engine: &mut Engine, lines: &[&str]) {
    for line in lines {
        let mut words = line.splitn(3, ' ');
        let mut word = || words.next().unwrap_or("{}").to_string();
        let event_type = word();
        let subject = word();
        let data = word();
        let comma = if data == "{}" { "" } else { "," };
        let data = format!("{{\"id\":\"{subject}\"{comma}{}", &data[1..]);
        let id = engine.head().next().get().to_string();
        let event = NewEvent {
            id,
            source: "/test".into(),
            event_type,
            subject,
            time: None,
            data,
            attributes: Vec::new(),
        };
        engine.append(Epoch::new(1), &event).unwrap();
    }
}

fn rows(engine: &Engine, view: &str) -> Vec<String> {
    let line = |row: crate::Row| row.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ");
    engine.view(view).unwrap().rows().map(line).collect()
}

/// Checks the rows of the query after each step. The lines of a step are separated by `;`. Then
/// rewinds through all steps and checks the digests.
fn steps(sql: &str, steps: &[(&str, &[&str])]) {
    let mut engine = engine(sql);
    let mut seen = Vec::new();
    for (lines, expected) in steps {
        feed(&mut engine, &lines.split("; ").collect::<Vec<_>>());
        assert_eq!(rows(&engine, "q"), *expected, "after {lines}");
        seen.push((engine.position(), engine.digest()));
    }
    for (position, digest) in seen.into_iter().rev() {
        engine.rewind(position);
        assert_eq!(engine.digest(), digest, "back at {position}");
    }
}

#[test]
fn a_left_join_keeps_rows_without_a_partner() {
    steps(
        "SELECT l.id, r.id AS other, l.n + r.n AS n FROM l LEFT JOIN r ON l.g = r.g AND r.n < l.n",
        &[
            (r#"l+ a {"g":1,"n":5}"#, &["a NULL NULL"]),
            (r#"r+ x {"g":1,"n":5}"#, &["a NULL NULL"]),
            (r#"r+ x {"g":1,"n":4}"#, &["a x 9"]),
            (r#"r+ y {"g":1.0,"n":3}; l+ b {"n":1}"#, &["a x 9", "a y 8", "b NULL NULL"]),
            ("r- x; l- b", &["a y 8"]),
            (r#"l+ a {"g":2,"n":5}"#, &["a NULL NULL"]),
            ("l- a; r- y", &[]),
        ],
    );
}

#[test]
fn joins_can_be_chained_and_a_view_can_join_itself() {
    steps(
        "SELECT a.id, b.id AS next, r.n FROM l AS a JOIN l AS b ON a.n + 1 = b.n \
         JOIN r ON r.g = b.g AND r.n > a.n",
        &[
            (r#"l+ a {"g":1,"n":1}; l+ b {"g":2,"n":2}"#, &[]),
            (r#"r+ x {"g":2,"n":9}"#, &["a b 9"]),
            (r#"l+ c {"g":2,"n":3}"#, &["a b 9", "b c 9"]),
            (r#"r+ x {"g":2,"n":2}"#, &["a b 2"]),
            (r#"l+ b {"g":2,"n":0}"#, &[]),
            (r#"r+ y {"g":1,"n":7}"#, &["b a 7"]),
        ],
    );
}

#[test]
fn aggregates_subtract_removed_rows() {
    steps(
        "SELECT g, MIN(n) AS low, MAX(n) AS high, COUNT(DISTINCT t) AS kinds, AVG(n) AS mean, \
         COUNT(*) AS rows_ FROM l GROUP BY g HAVING rows_ > 1",
        &[
            (r#"l+ a {"g":1,"n":5,"t":"x"}"#, &[]),
            (r#"l+ b {"g":1,"n":2,"t":"x"}"#, &["1 2 5 1 3.5 2"]),
            (r#"l+ c {"g":1,"n":0.5,"t":"y"}"#, &["1 0.5 5 2 2.5 3"]),
            (r#"l+ c {"g":1}"#, &["1 2 5 1 3.5 3"]),
            (r#"l+ d {"g":1,"n":0}"#, &["1 0 5 1 2.333333333333333333 4"]),
            ("l- a; l- d", &["1 2 2 1 2 2"]),
            ("l- b", &[]),
        ],
    );
}

#[test]
fn qualify_replaces_removed_rows_with_the_next_ones() {
    steps(
        "SELECT g, id, n FROM l QUALIFY ROW_NUMBER() OVER (PARTITION BY g ORDER BY n DESC) <= 2 \
         ORDER BY g, n DESC LIMIT 3",
        &[
            (r#"l+ a {"g":1,"n":5}; l+ b {"g":1,"n":7}; l+ c {"g":1,"n":6}"#, &["1 b 7", "1 c 6"]),
            (r#"l+ d {"g":2,"n":1}; l+ e {"g":2,"n":2}"#, &["1 b 7", "1 c 6", "2 e 2"]),
            ("l- b", &["1 c 6", "1 a 5", "2 e 2"]),
            (r#"l- c; l+ e {"g":1.0,"n":5.5}"#, &["1 e 5.5", "1 a 5", "2 d 1"]),
        ],
    );
}

#[test]
fn window_functions_follow_the_rows_of_their_partition() {
    steps(
        "SELECT id, RANK() OVER (PARTITION BY g ORDER BY n DESC) AS place, SUM(n) OVER (PARTITION BY g \
         ORDER BY n) AS running, trunc(n * 100 / SUM(n) OVER ()) AS share, \
         n - LAG(n) OVER (PARTITION BY g ORDER BY n) AS more FROM l",
        &[
            (r#"l+ a {"g":1,"n":1}; l+ b {"g":1,"n":3}"#, &["a 2 1 25 NULL", "b 1 4 75 2"]),
            (r#"l+ c {"g":1.0,"n":1}"#, &["a 2 2 20 NULL", "b 1 5 60 2", "c 2 2 20 0"]),
            (r#"l+ b {"g":2,"n":2}"#, &["a 1 2 25 NULL", "b 1 2 50 NULL", "c 1 2 25 0"]),
            ("l- a", &["b 1 2 66 NULL", "c 1 1 33 NULL"]),
        ],
    );
    steps(
        "SELECT g, SUM(n) AS n, ROW_NUMBER() OVER (ORDER BY SUM(n) DESC) AS place, \
         AVG(SUM(n)) OVER (ORDER BY g ROWS BETWEEN 1 PRECEDING AND CURRENT ROW) AS mean \
         FROM l GROUP BY g ORDER BY place LIMIT 2",
        &[
            (
                r#"l+ a {"g":1,"n":1}; l+ b {"g":2,"n":3}; l+ c {"g":3,"n":2}"#,
                &["2 3 1 2", "3 2 2 2.5"],
            ),
            (r#"l+ d {"g":1,"n":5}"#, &["1 6 1 6", "2 3 2 4.5"]),
        ],
    );
}

#[test]
fn equal_rows_of_different_union_parts_stay_separate() {
    steps(
        "SELECT id, n FROM l WHERE n > 1 UNION ALL SELECT id, g FROM r UNION ALL \
         SELECT 'all', COUNT(*) FROM l ORDER BY n DESC, id LIMIT 3",
        &[
            (r#"l+ a {"n":5}; r+ a {"g":5}"#, &["a 5", "a 5", "all 1"]),
            (r#"l+ a {"n":1}"#, &["a 5", "all 1"]),
            ("r- a; l- a", &["all 0"]),
        ],
    );
}

#[test]
fn a_late_event_updates_its_window() {
    steps(
        "SELECT tumble(t, '1 minute') AS start, SUM(n) AS n FROM l GROUP BY start",
        &[
            (
                r#"l+ a {"n":1,"t":"2026-01-01T00:00:59Z"}; l+ b {"n":2,"t":"2026-01-01T01:01:00+01:00"}"#,
                &["2026-01-01T00:00:00.000Z 1", "2026-01-01T00:01:00.000Z 2"],
            ),
            (
                r#"l+ late {"n":4,"t":"2026-01-01"}"#,
                &["2026-01-01T00:00:00.000Z 5", "2026-01-01T00:01:00.000Z 2"],
            ),
        ],
    );
    steps(
        "SELECT hop(t, '1 minute', '2 minutes') AS start, COUNT(*) AS n FROM l \
         GROUP BY hop(t, '1 minute', '2 minutes')",
        &[
            (
                r#"l+ a {"t":"2026-01-01T00:01:59Z"}; l+ b {"t":"2026-01-01T00:02:00Z"}; l+ c {}"#,
                &[
                    "NULL 1",
                    "2026-01-01T00:00:00.000Z 1",
                    "2026-01-01T00:01:00.000Z 2",
                    "2026-01-01T00:02:00.000Z 1",
                ],
            ),
            ("l- a; l- c", &["2026-01-01T00:01:00.000Z 1", "2026-01-01T00:02:00.000Z 1"]),
        ],
    );
}

#[test]
fn a_select_can_read_nested_selects() {
    steps(
        "WITH big AS (SELECT id, n FROM l WHERE n > 1), all_ (k, v) AS (SELECT id, g FROM r) \
         SELECT b.id, v FROM big b, all_ WHERE b.id = k AND v IN (SELECT g FROM l) ORDER BY 1 DESC",
        &[
            (r#"l+ a {"g":7,"n":5}; r+ a {"g":7}; r+ b {"g":1}"#, &["a 7"]),
            (r#"l+ b {"g":1,"n":2}"#, &["b 1", "a 7"]),
            (r#"l+ a {"g":1,"n":5}"#, &["b 1"]),
            ("r- b", &[]),
        ],
    );
    steps(
        "SELECT id, n * 100 / (SELECT SUM(n) FROM l) AS share, \
         (SELECT COUNT(*) FROM r WHERE r.g = l.g) AS others FROM l WHERE n NOT IN (SELECT n FROM r)",
        &[
            (r#"l+ a {"g":1,"n":1}; l+ b {"g":2,"n":3}"#, &["a 25 0", "b 75 0"]),
            (r#"r+ x {"g":1,"n":3}; r+ y {"g":1,"n":4}"#, &["a 25 2"]),
            (r#"r+ z {"g":9}"#, &[]),
            ("r- z; r- x", &["a 25 1", "b 75 0"]),
        ],
    );
}

#[test]
fn a_name_means_a_column_of_the_innermost_select_that_has_it() {
    steps(
        "WITH wanted AS (SELECT t AS kind, n FROM r), again AS (SELECT * FROM wanted) \
         SELECT id FROM l WHERE NOT EXISTS (SELECT 1 FROM again WHERE n > 1 AND NOT EXISTS \
         (SELECT 1 FROM (SELECT * FROM l) AS x (k, owner, m, has) WHERE owner = g AND has = kind))",
        &[
            (
                r#"l+ a {"g":1,"t":"x","n":9}; l+ b {"g":2,"t":"y"}; r+ p {"t":"x","n":1}"#,
                &["a", "b"],
            ),
            (r#"r+ q {"t":"y","n":2}"#, &["b"]),
            (r#"l+ c {"g":1,"t":"y"}"#, &["a", "b", "c"]),
        ],
    );
}

#[test]
fn a_subquery_about_a_group_is_a_column_or_a_key() {
    for keys in ["g", "g, others", "g, 2"] {
        steps(
            &format!(
                "SELECT g, (SELECT COUNT(*) FROM r WHERE r.g < l.g) AS others, SUM(n) FROM l \
                 GROUP BY {keys}"
            ),
            &[
                (r#"l+ a {"g":1,"n":2}; l+ b {"g":1,"n":3}"#, &["1 0 5"]),
                (r#"r+ x {"g":0}"#, &["1 1 5"]),
            ],
        );
    }
}

#[test]
fn using_merges_columns() {
    steps(
        "SELECT * FROM l LEFT JOIN (SELECT id, n AS other FROM r) x USING (id) ORDER BY id",
        &[
            (r#"l+ a {"g":1,"n":5,"t":"x"}; l+ b {}"#, &["a 1 5 x NULL", "b NULL NULL NULL NULL"]),
            (r#"r+ b {"n":2}"#, &["a 1 5 x NULL", "b NULL NULL NULL 2"]),
        ],
    );
    steps(
        "SELECT id FROM l NATURAL JOIN r",
        &[(r#"l+ a {"g":1,"n":5,"t":"x"}; r+ a {"g":1,"n":5,"t":"x"}; r+ b {}"#, &["a"])],
    );
}

#[test]
fn errors_of_a_nested_select_are_reported() {
    let mut engine = engine("SELECT id FROM (SELECT id, 1 / n AS part FROM l) WHERE part > 0");
    feed(&mut engine, &[r#"l+ a {"n":0}"#, r#"l+ b {"n":1}"#]);
    let errors = |engine: &Engine| engine.view("q").unwrap().errors().count();
    assert_eq!((rows(&engine, "q"), errors(&engine)), (["b".to_string()].into(), 1));
    assert_eq!(engine.views().map(crate::View::name).collect::<Vec<_>>(), ["l", "r", "q"]);
    let why = engine.why("q", &["b".into()], "id", 9).unwrap();
    assert_eq!(why.causes.iter().map(|cause| &*cause.view).collect::<Vec<_>>(), ["l"]);
}

#[test]
fn distinct_merges_equal_rows() {
    steps(
        "SELECT DISTINCT g, n % 2 AS odd FROM l ORDER BY odd, g",
        &[
            (r#"l+ a {"g":1,"n":5}; l+ b {"g":1,"n":7}; l+ c {"g":1,"n":6}"#, &["1 0", "1 1"]),
            ("l- a", &["1 0", "1 1"]),
            ("l- b", &["1 0"]),
        ],
    );
}

#[test]
fn a_row_that_cannot_be_computed_is_left_out_with_its_reason() {
    let mut engine =
        engine("SELECT l.id, r.id AS other FROM l JOIN r ON l.g = 6 / r.g AND l.n / r.n > 0");
    let errors = |engine: &Engine| -> Vec<String> {
        let view = engine.view("q").unwrap();
        view.errors().map(|(key, error)| format!("{key:?} {error}")).collect()
    };
    feed(&mut engine, &[r#"l+ a {"g":2,"n":4}"#, r#"r+ x {"g":0,"n":0}"#]);
    assert_eq!(errors(&engine), [r#"[Text("x")] `/` by zero"#]);
    feed(&mut engine, &[r#"r+ x {"g":3,"n":0}"#]);
    assert_eq!(errors(&engine), [r#"[Text("a"), Text("x")] `/` by zero"#]);
    feed(&mut engine, &[r#"r+ x {"g":3,"n":1}"#]);
    assert_eq!((errors(&engine), rows(&engine, "q")), (Vec::new(), ["a x".to_string()].into()));
    engine.seek(Position::new(3));
    assert_eq!(errors(&engine), [r#"[Text("a"), Text("x")] `/` by zero"#]);
}

#[test]
fn an_invalid_name_is_refused_with_its_position() {
    for (sql, message) in [
        (
            "SELECT id FROM l JOIN r ON l.g = r.g",
            "column `id` is in several views; write it with the name of one at byte 7",
        ),
        (
            "SELECT l.id FROM l JOIN l ON l.g = l.g",
            "a second view called `l`; give it another name with AS at byte 24",
        ),
        (
            "SELECT l.id FROM l JOIN r ON l.g = x.g JOIN r AS x ON x.g = r.g",
            "expected the name or alias of a view in FROM, found `x` at byte 35",
        ),
        (
            "SELECT * FROM l JOIN r ON l.g = r.g",
            "a second column `id`; name one of them with AS at byte 7",
        ),
        (
            "SELECT id FROM l WHERE EXISTS (SELECT 1 FROM (SELECT n AS m FROM r) WHERE m = gg)",
            "no column `gg`; there are m at byte 78",
        ),
        ("SELECT x.* FROM l", "no column `x.*`; there are l at byte 7"),
        (
            "SELECT id FROM l UNION ALL SELECT id, n FROM r",
            "expected 1 columns as in the first SELECT, found 2 at byte 27",
        ),
        (
            "SELECT id FROM l ORDER BY 2",
            "expected the number of a column, from 1, found 2 at byte 26",
        ),
        (
            "SELECT id FROM l WHERE id IN (SELECT * FROM r)",
            "a SELECT of several columns is not supported at byte 30; name the one that is meant",
        ),
        (
            "SELECT COUNT(*), (SELECT COUNT(*) FROM r) FROM l",
            "a SELECT beside an aggregate without GROUP BY is not supported at byte 0; \
             write the aggregate in a SELECT in FROM",
        ),
        (
            "SELECT id FROM l WHERE t < CURRENT_DATE",
            "CURRENT_DATE is not supported at byte 27; \
             views follow from events alone, so write the `time` of an event",
        ),
        (
            "SELECT id FROM l WHERE hop(t, '1 day', '2 days') > 1",
            "hop outside of GROUP BY is not supported at byte 27",
        ),
        (
            "SELECT g FROM l GROUP BY g HAVING n > 1",
            "column `n` must be in GROUP BY or inside an aggregate at byte 34",
        ),
        (
            "SELECT a AS b, b AS a FROM l ORDER BY a",
            "no column `b`; there are id, g, n, t at byte 15",
        ),
        ("SELECT id FROM l WHERE COUNT(*) > 1", "an aggregate here is not supported at byte 23"),
    ] {
        let error = define(&[("q", sql)]).unwrap_err().to_string();
        assert_eq!(error, format!("view `q`, sql: {message}"), "{sql}");
    }
}

#[test]
fn a_query_with_too_many_sources_is_refused() {
    let select = "SELECT id FROM l";
    let sql = [select].repeat(21_846).join(" UNION ALL ");
    let error = define(&[("q", &sql)]).map(drop).unwrap_err().to_string();
    let offset = sql.len() - "l".len();
    let message = format!("more than 21845 views in FROM and JOIN at byte {offset}");
    assert_eq!(error, format!("view `q`, sql: {message}"));
}

#[test]
fn unknown_views_and_cycles_are_refused() {
    let error = define(&[
        ("a", "SELECT l.id FROM l JOIN b ON l.id = b.id"),
        ("b", "SELECT c.id FROM r JOIN c ON r.id = c.id"),
        ("c", "SELECT id FROM b UNION ALL SELECT id FROM l"),
    ]);
    assert_eq!(
        error.unwrap_err().to_string(),
        "view `b`, sql: it reads itself: b → c → b at byte 24"
    );
    let error = define(&[("a", "SELECT l.id FROM l JOIN b ON l.id = b.id")]);
    assert_eq!(
        error.unwrap_err().to_string(),
        "view `a`, sql: no view `b`; there are l, r at byte 24"
    );
}
