//! Random statements, each in the dialect of Everview and in that of `SQLite`.
//!
//! The dialects differ where `SQLite` lacks a feature (`QUALIFY`, `hop`, `tumble`, `extract`, …).
//! Some statements are not generated, because the results differ on purpose: errors, for which
//! `SQLite` returns NULL; quotients and products that binary floats cannot represent; and
//! comparisons of values of different types.

use everview_core::Rng;

use super::dialects::{Sql, join, named, sql, wrapped};

/// The type of a column or expression, apart from NULL.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Integer,
    /// A number that a binary float represents exactly.
    Number,
    Text,
    Moment,
    Truth,
    /// An average. Floats only approximate it, so it is returned but not used in expressions.
    Mean,
}

/// A view that statements can read.
#[derive(Debug, Clone)]
pub(super) struct View {
    pub(super) name: String,
    pub(super) columns: Vec<(String, Kind)>,
}

/// A random statement and the types of its columns.
#[derive(Debug, Clone)]
pub(super) struct Statement {
    pub(super) sql: Sql,
    pub(super) kinds: Vec<Kind>,
    /// True if the order of its rows is defined.
    pub(super) is_ordered: bool,
}

/// Generates statements over views.
pub(super) struct Generator<'a> {
    pub(super) rng: &'a mut Rng,
    pub(super) views: &'a [View],
}

/// The columns that an expression can use, with their names as written.
pub(super) type Columns = Vec<(String, Kind)>;

const MINUTE_FORMAT: &str = "%Y-%m-%dT%H:%M:00.000Z";

impl Generator<'_> {
    pub(super) fn below(&mut self, bound: usize) -> usize {
        usize::try_from(self.rng.below(bound as u64)).unwrap()
    }

    pub(super) fn chance(&mut self, percent: u64) -> bool {
        self.rng.below(100) < percent
    }

    pub(super) fn pick<T: Clone>(&mut self, among: &[T]) -> T {
        let index = self.below(among.len());
        among[index].clone()
    }

    pub(super) fn statement(&mut self) -> Statement {
        if self.chance(15) {
            return self.union();
        }
        if self.chance(10) {
            return self.with();
        }
        let mut order = Vec::new();
        let (mut sql, kinds) = self.select(None, &mut order);
        let is_ordered = self.chance(50);
        if is_ordered {
            for index in 0..kinds.len() {
                let down = self.pick(&["", " DESC", " ASC", " NULLS LAST", " DESC NULLS FIRST"]);
                let column =
                    if self.chance(20) { (index + 1).to_string() } else { format!("c{index}") };
                order.push(Sql::same(format!("{column}{down}")));
            }
            if self.chance(30) && order.len() == kinds.len() {
                order.rotate_left(1);
            }
            let order = join(&order, ", ");
            sql = sql!("{} ORDER BY {}", sql, order);
            if self.chance(60) {
                let cut = self.cut(6);
                sql = sql!("{} LIMIT {}", sql, cut);
            }
        }
        Statement { sql, kinds, is_ordered }
    }

    fn union(&mut self) -> Statement {
        let (mut sql, kinds) = self.select(None, &mut Vec::new());
        for _ in 0..=self.below(2) {
            let (other, _) = self.select(Some(&kinds), &mut Vec::new());
            let union = Sql::same(self.pick(&["UNION ALL", "UNION ALL", "UNION"]));
            sql = sql!("{} {} {}", sql, union, other);
        }
        let is_ordered = self.chance(50);
        if is_ordered {
            let columns: Vec<Sql> =
                (0..kinds.len()).map(|index| Sql::same(format!("c{index}"))).collect();
            sql = sql!("{} ORDER BY {}", sql, join(&columns, ", "));
            if self.chance(60) {
                let cut = self.cut(8);
                sql = sql!("{} LIMIT {}", sql, cut);
            }
        }
        Statement { sql, kinds, is_ordered }
    }

    /// Returns a SELECT without ORDER BY, with columns of the `wanted` kinds if there are any. Adds
    /// expressions to `order` by which it can be sorted.
    pub(super) fn select(
        &mut self,
        wanted: Option<&[Kind]>,
        order: &mut Vec<Sql>,
    ) -> (Sql, Vec<Kind>) {
        let (from, columns) = self.from();
        let filter = if self.chance(50) {
            let condition =
                if self.chance(30) { self.question(&columns) } else { self.truth(&columns, 2) };
            sql!(" WHERE {}", condition)
        } else {
            Sql::same("")
        };
        if self.chance(50) {
            return self.grouped(&from, &filter, &columns, wanted);
        }
        let kinds = match wanted {
            Some(kinds) => kinds.to_vec(),
            None => (0..=self.below(3)).map(|_| self.kind()).collect(),
        };
        let items: Vec<Sql> = kinds.iter().map(|kind| self.item(*kind, &columns)).collect();
        let list = named(&items);
        let body = sql!("{}{}", from, filter);
        if wanted.is_none() && self.chance(15) {
            return (sql!("SELECT DISTINCT {} FROM {}", list, body), kinds);
        }
        if self.chance(25) {
            let part = self.item(Kind::Integer, &columns);
            return (self.qualified(&items, &part, &body), kinds);
        }
        if self.chance(20) {
            return self.with_overs(&items, kinds, &body);
        }
        if wanted.is_none() && self.chance(30) {
            let kind = self.kind();
            let term = self.item(kind, &columns);
            // ORDER BY would take a single number for the number of a column.
            order.push(sql!("coalesce({}, NULL)", term));
        }
        (sql!("SELECT {} FROM {}", list, body), kinds)
    }

    /// Returns an expression of a kind. For a mean this is a number, since no float has a mean
    /// exactly.
    pub(super) fn item(&mut self, kind: Kind, columns: &Columns) -> Sql {
        match kind {
            Kind::Mean => self.expr(Kind::Number, columns, 1),
            kind => self.expr(kind, columns, 2),
        }
    }

    pub(super) fn kind(&mut self) -> Kind {
        self.pick(&[Kind::Integer, Kind::Number, Kind::Text, Kind::Moment, Kind::Truth])
    }

    /// Returns a FROM clause and its columns.
    fn from(&mut self) -> (Sql, Columns) {
        if self.chance(10) {
            return self.inner();
        }
        let first = self.pick(self.views);
        if self.chance(10) {
            return self.other_join(&first);
        }
        let joins = self.pick(&[0, 0, 1, 1, 2]);
        if joins == 0 {
            return (Sql::same(first.name), first.columns);
        }
        let qualified = |view: &View, alias: char| -> Columns {
            let name = |(name, kind): &(String, Kind)| (format!("{alias}.{name}"), *kind);
            view.columns.iter().map(name).collect()
        };
        let mut columns = qualified(&first, 'x');
        let mut from = Sql::same(format!("{} AS x", first.name));
        for alias in ['y', 'z'].into_iter().take(joins) {
            let view = self.pick(self.views);
            let own = qualified(&view, alias);
            let shared: Vec<Kind> = [Kind::Integer, Kind::Number, Kind::Text, Kind::Moment]
                .into_iter()
                .filter(|kind| [&columns, &own].iter().all(|all| has(all, *kind)))
                .collect();
            if shared.is_empty() {
                break;
            }
            let kind = self.pick(&shared);
            let mut left = self.column(kind, &columns);
            let right = self.column(kind, &own);
            if kind == Kind::Integer && self.chance(30) {
                left = sql!("{} + 1", left);
            }
            let mut on = if self.chance(50) {
                sql!("{} = {}", left, right)
            } else {
                sql!("{} = {}", right, left)
            };
            columns.extend(own);
            if self.chance(40) {
                on = sql!("{} AND {}", on, self.truth(&columns, 1));
            }
            let join = Sql::same(self.pick(&["JOIN", "LEFT JOIN", "INNER JOIN"]));
            let view = Sql::same(format!("{} AS {alias}", view.name));
            from = sql!("{} {} {} ON {}", from, join, view, on);
        }
        (from, columns)
    }

    fn grouped(
        &mut self,
        from: &Sql,
        filter: &Sql,
        columns: &Columns,
        wanted: Option<&[Kind]>,
    ) -> (Sql, Vec<Kind>) {
        let mut keys: Vec<(Sql, Kind)> = Vec::new();
        for _ in 0..self.below(3) {
            let kind = self.kind();
            let key = self.expr(kind, columns, 1);
            keys.push((sql!("coalesce({}, NULL)", key), kind));
        }
        let mut from = from.clone();
        let mut filter = filter.clone();
        if has(columns, Kind::Moment) && self.chance(15) {
            let moment = self.column(Kind::Moment, columns);
            let start = format!("(unixepoch({0}) / 60 - hops.k) * 60", moment.theirs);
            keys.push((
                Sql {
                    ours: format!("hop({}, '1 minute', '3 minutes')", moment.ours),
                    theirs: format!("strftime('{MINUTE_FORMAT}', {start}, 'unixepoch')"),
                },
                Kind::Moment,
            ));
            from.theirs += " JOIN (SELECT 0 AS k UNION ALL SELECT 1 UNION ALL SELECT 2) AS hops";
            let once = format!("({} IS NOT NULL OR hops.k = 0)", moment.theirs);
            filter.theirs = match filter.theirs.strip_prefix(" WHERE ") {
                Some(condition) => format!(" WHERE ({condition}) AND {once}"),
                None => format!(" WHERE {once}"),
            };
        }
        let kinds = wanted.map_or_else(|| self.grouped_kinds(&keys), <[Kind]>::to_vec);
        let items: Vec<Sql> = kinds
            .iter()
            .map(|kind| {
                let own: Vec<Sql> = keys
                    .iter()
                    .filter(|(_, own)| own == kind)
                    .map(|(key, _)| key.clone())
                    .collect();
                if !own.is_empty() && self.chance(70) {
                    return self.pick(&own);
                }
                self.aggregate(*kind, columns)
            })
            .collect();
        let mut body = sql!("{}{}", from, filter);
        let mut has_numbers = false;
        if !keys.is_empty() {
            let mut keys: Vec<Sql> = keys.iter().map(|(key, _)| key.clone()).collect();
            for key in &mut keys {
                let place = items.iter().position(|item| item.ours == key.ours);
                if let Some(place) = place.filter(|_| self.chance(30)) {
                    *key = Sql::same((place + 1).to_string());
                    has_numbers = true;
                }
            }
            body = sql!("{} GROUP BY {}", body, join(&keys, ", "));
        }
        if !keys.is_empty() && self.chance(30) {
            let first = self.aggregate(Kind::Integer, columns);
            let second = self.aggregate(Kind::Integer, columns);
            let operator = Sql::same(self.pick(&["<", ">=", "<>"]));
            body = sql!("{} HAVING {} {} {}", body, first, operator, second);
        }
        // Without GROUP BY, only an aggregate makes one group of all rows.
        let mut items = items;
        if keys.is_empty() {
            items[0] = self.aggregate(kinds[0], columns);
        } else if self.chance(15) {
            let part = self.aggregate(Kind::Integer, columns);
            return (self.qualified(&items, &part, &body), kinds);
        }
        if !keys.is_empty() && !has_numbers && self.chance(15) {
            return self.with_overs(&items, kinds, &body);
        }
        (sql!("SELECT {} FROM {}", named(&items), body), kinds)
    }

    fn grouped_kinds(&mut self, keys: &[(Sql, Kind)]) -> Vec<Kind> {
        let mut kinds: Vec<Kind> = keys.iter().map(|(_, kind)| *kind).collect();
        for _ in 0..=self.below(2) {
            let kind = if self.chance(20) { Kind::Mean } else { self.kind() };
            kinds.push(kind);
        }
        kinds
    }

    fn aggregate(&mut self, kind: Kind, columns: &Columns) -> Sql {
        let arguments = |kind: Kind, this: &mut Self| this.expr(kind, columns, 1);
        match kind {
            Kind::Integer => match self.below(7) {
                0 => Sql::same("COUNT(*)"),
                5 => sql!("SUM(DISTINCT {})", arguments(Kind::Integer, self)),
                6 => {
                    let condition = self.truth(columns, 1);
                    let counted = Sql::same(self.pick(&["COUNT(*)", "SUM(1)", "MAX(7)"]));
                    sql!("{} FILTER (WHERE {})", counted, condition)
                }
                1 => {
                    let kind = self.kind();
                    let argument = arguments(kind, self);
                    sql!("COUNT({})", argument)
                }
                2 => {
                    let kind = self.kind();
                    let argument = arguments(kind, self);
                    sql!("COUNT(DISTINCT {})", argument)
                }
                3 => sql!("SUM({})", arguments(Kind::Integer, self)),
                _ => sql!("MAX({}) - COUNT(*)", arguments(Kind::Integer, self)),
            },
            Kind::Number => {
                let name = Sql::same(self.pick(&["SUM", "MIN", "MAX"]));
                sql!("{}({})", name, arguments(Kind::Number, self))
            }
            Kind::Mean => {
                let kind = self.pick(&[Kind::Integer, Kind::Number]);
                let distinct = Sql::same(self.pick(&["", "", "DISTINCT "]));
                sql!("AVG({}{})", distinct, arguments(kind, self))
            }
            Kind::Truth => sql!("COUNT(*) > MIN({})", arguments(Kind::Integer, self)),
            Kind::Text | Kind::Moment => {
                let name = Sql::same(self.pick(&["MIN", "MAX"]));
                sql!("{}({})", name, arguments(kind, self))
            }
        }
    }

    pub(super) fn column(&mut self, kind: Kind, columns: &Columns) -> Sql {
        let names: Vec<&String> =
            columns.iter().filter(|(_, known)| *known == kind).map(|(name, _)| name).collect();
        Sql::same(self.pick(&names))
    }

    pub(super) fn leaf(&mut self, kind: Kind, columns: &Columns) -> Sql {
        if has(columns, kind) && self.chance(85) {
            return self.column(kind, columns);
        }
        Sql::same(match kind {
            Kind::Integer => self.pick(&["0", "1", "2", "7", "-3"]),
            Kind::Number | Kind::Mean => self.pick(&["0.25", "1.5", "2", "-0.75"]),
            Kind::Text => self.pick(&["''", "'a'", "'Ab'", "'it''s'"]),
            Kind::Moment => "'2026-01-02T03:04:05.000Z'",
            Kind::Truth => return self.truth(columns, 0),
        })
    }

    pub(super) fn expr(&mut self, kind: Kind, columns: &Columns, depth: usize) -> Sql {
        if depth == 0 || self.chance(30) {
            return self.leaf(kind, columns);
        }
        let sub = |this: &mut Self, kind| this.expr(kind, columns, depth - 1);
        if self.chance(25) {
            let a = sub(self, kind);
            let b = sub(self, kind);
            let condition = self.truth(columns, depth - 1);
            return match self.below(5) {
                0 => sql!("CASE WHEN {} THEN {} ELSE {} END", condition, a, b),
                1 => sql!("iif({}, {}, {})", condition, a, b),
                2 => sql!("nullif({}, {})", a, b),
                3 => sql!("ifnull({}, {})", a, b),
                _ => sql!("coalesce({}, {})", a, b),
            };
        }
        match kind {
            Kind::Integer => self.integer(columns, depth - 1),
            Kind::Number | Kind::Mean => match self.below(8) {
                6 => sql!("CAST({} AS REAL)", sub(self, kind)),
                7 => {
                    let number = sub(self, kind);
                    Sql {
                        ours: format!("CAST({} AS DECIMAL(10, 1))", number.ours),
                        theirs: format!("round({}, 1)", number.theirs),
                    }
                }
                0 => sql!("({} + {})", sub(self, kind), sub(self, kind)),
                1 => sql!(
                    "({} * {})",
                    sub(self, Kind::Number),
                    self.leaf(Kind::Integer, &Vec::new())
                ),
                2 => sql!("({} / 2.0)", self.leaf(Kind::Number, columns)),
                3 => sql!("abs({})", sub(self, kind)),
                4 => sql!("round({})", sub(self, kind)),
                _ => sql!("-({})", sub(self, kind)),
            },
            Kind::Text => self.text(columns, depth - 1),
            Kind::Moment => {
                let moment = sub(self, kind);
                self.moment(&moment)
            }
            Kind::Truth => self.truth(columns, depth),
        }
    }

    fn integer(&mut self, columns: &Columns, depth: usize) -> Sql {
        let kind = Kind::Integer;
        let mut sub = |kind| self.expr(kind, columns, depth);
        let a = sub(kind);
        let b = sub(kind);
        let text = sub(Kind::Text);
        let number = sub(Kind::Number);
        let moment = sub(Kind::Moment);
        match self.below(16) {
            12 => sql!("length({})", a),
            13 => sql!("('[1, 20, 300]' ->> {})", wrapped(&a)),
            14 => sql!("unixepoch({}, 'start of month', '-1 day')", moment),
            0 => sql!("({} + {})", a, b),
            1 => sql!("({} - {})", a, b),
            2 => sql!("({} * 2)", a),
            3 => sql!("CAST({} AS INTEGER) / 2", a),
            4 => sql!("{} % 3", wrapped(&a)),
            5 => sql!("length({})", text),
            6 => sql!("CAST({} AS INTEGER)", number),
            7 => Sql {
                ours: format!("least({}, {})", a.ours, b.ours),
                theirs: format!("coalesce(min({0}, {1}), {0}, {1})", a.theirs, b.theirs),
            },
            8 => sql!("max({}, {}, 1)", a, b),
            9 => Sql {
                ours: format!("position('b' IN {})", text.ours),
                theirs: format!("instr({}, 'b')", text.theirs),
            },
            10 => sql!("unixepoch({})", moment),
            11 => {
                let (part, format) = self.pick(&[
                    ("year", "%Y"),
                    ("month", "%m"),
                    ("day", "%d"),
                    ("hour", "%H"),
                    ("minute", "%M"),
                    ("second", "%S"),
                    ("doy", "%j"),
                    ("dow", "%w"),
                ]);
                Sql {
                    ours: format!("extract({part} FROM {})", moment.ours),
                    theirs: format!("CAST(strftime('{format}', {}) AS INTEGER)", moment.theirs),
                }
            }
            _ => sql!("sign({})", number),
        }
    }

    fn text(&mut self, columns: &Columns, depth: usize) -> Sql {
        let text = self.expr(Kind::Text, columns, depth);
        let number = Sql::same(self.pick(&["-2", "0", "1", "2"]));
        let moment = self.expr(Kind::Moment, columns, depth);
        let integer = self.expr(Kind::Integer, columns, depth);
        match self.below(16) {
            10 => sql!("concat({}, {}, 'x', {})", text, integer, text),
            11 => sql!("concat_ws({}, {}, {})", text, integer, text),
            12 => sql!("substr({}, {}, 2)", integer, number),
            13 => {
                let step =
                    self.pick(&["+1 month", "-1 day", "+90 minutes", "start of year", "weekday 1"]);
                sql!("datetime({}, '{}')", moment, Sql::same(step))
            }
            14 => Sql {
                ours: format!("CAST({} AS VARCHAR(2))", text.ours),
                theirs: format!("substr({}, 1, 2)", text.theirs),
            },
            15 => Sql {
                ours: format!("{}::DATE", wrapped(&moment).ours),
                theirs: format!("date({})", moment.theirs),
            },
            0 => sql!("upper({})", text),
            1 => sql!("lower({})", text),
            2 => sql!("trim({})", text),
            3 => sql!("ltrim({}, 'ab')", text),
            4 => sql!("substr({}, {}, 2)", text, number),
            5 => sql!("replace({}, 'b', 'xy')", text),
            6 => sql!("{} || {}", wrapped(&text), self.leaf(Kind::Integer, columns)),
            7 => Sql {
                ours: format!("left({}, 1)", text.ours),
                theirs: format!("substr({}, 1, 1)", text.theirs),
            },
            8 => {
                let function = Sql::same(self.pick(&["date", "time", "datetime"]));
                sql!("{}({})", function, moment)
            }
            _ => sql!("strftime('%d/%m %H:%M', {})", moment),
        }
    }

    fn moment(&mut self, moment: &Sql) -> Sql {
        let ours = &moment.ours;
        let theirs = &moment.theirs;
        match self.below(5) {
            3 => Sql {
                ours: format!("{} + INTERVAL '1 month'", wrapped(moment).ours),
                theirs: format!("strftime('%Y-%m-%dT%H:%M:%fZ', {theirs}, '+1 month', 'floor')"),
            },
            0 => Sql {
                ours: format!("tumble({ours}, '2 minutes')"),
                theirs: format!(
                    "strftime('{MINUTE_FORMAT}', unixepoch({theirs}) / 120 * 120, 'unixepoch')"
                ),
            },
            1 => Sql {
                ours: format!("date_trunc('hour', {ours})"),
                theirs: format!("strftime('%Y-%m-%dT%H:00:00.000Z', {theirs})"),
            },
            2 => Sql {
                ours: format!("date_trunc('month', {ours})"),
                theirs: format!("strftime('%Y-%m-01T00:00:00.000Z', {theirs})"),
            },
            _ => Sql {
                ours: format!("{} + INTERVAL '1 hour 1 second'", wrapped(moment).ours),
                theirs: format!("strftime('%Y-%m-%dT%H:%M:%fZ', {theirs}, '+3601 seconds')"),
            },
        }
    }

    pub(super) fn truth(&mut self, columns: &Columns, depth: usize) -> Sql {
        let kind = self.pick(&[Kind::Integer, Kind::Number, Kind::Text, Kind::Moment]);
        let inner = depth.saturating_sub(1);
        let a = self.expr(kind, columns, inner);
        let b = self.expr(kind, columns, inner);
        if depth > 0 && self.chance(30) {
            let p = self.truth(columns, inner);
            let q = self.truth(columns, inner);
            return match self.below(3) {
                0 => sql!("({} AND {})", p, q),
                1 => sql!("({} OR {})", p, q),
                _ => sql!("NOT {}", wrapped(&p)),
            };
        }
        match self.below(10) {
            6 => sql!("{} IS NOT DISTINCT FROM {}", wrapped(&a), wrapped(&b)),
            7 => Sql {
                ours: format!("{} IS DISTINCT FROM {}", wrapped(&a).ours, wrapped(&b).ours),
                theirs: format!("{} IS NOT {}", wrapped(&a).theirs, wrapped(&b).theirs),
            },
            8 if matches!(kind, Kind::Integer | Kind::Number) => {
                let is = Sql::same(self.pick(&["TRUE", "NOT TRUE", "FALSE", "NOT FALSE"]));
                sql!("{} IS {}", wrapped(&a), is)
            }
            9 if kind == Kind::Text => Sql {
                ours: format!("{} ILIKE 'a!_%' ESCAPE '!'", wrapped(&a).ours),
                theirs: format!("{} LIKE 'a!_%' ESCAPE '!'", wrapped(&a).theirs),
            },
            0 => sql!("{} IS NULL", wrapped(&a)),
            1 => sql!("{} IS NOT NULL", wrapped(&a)),
            2 => sql!("{} NOT IN ({}, {})", wrapped(&a), b, self.leaf(kind, columns)),
            3 => sql!("{} BETWEEN {} AND {}", wrapped(&a), wrapped(&b), self.leaf(kind, columns)),
            4 if kind == Kind::Text => {
                let pattern = Sql::same(self.pick(&["a%", "%B", "_", "%a_b%", "it''s%"]));
                let not = Sql::same(self.pick(&["", "NOT "]));
                sql!("{} {}LIKE '{}'", wrapped(&a), not, pattern)
            }
            _ => {
                let operator = Sql::same(self.pick(&["=", "<>", "<", "<=", ">", ">="]));
                sql!("{} {} {}", wrapped(&a), operator, wrapped(&b))
            }
        }
    }
}

pub(super) fn has(columns: &Columns, kind: Kind) -> bool {
    columns.iter().any(|(_, known)| *known == kind)
}
