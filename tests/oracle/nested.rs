//! Random statements with a nested SELECT, and joins without a condition or with USING.

use super::dialects::{Sql, sql, wrapped};
use super::generate::{Columns, Generator, Kind, Statement, View, has};

/// The kinds of values that can be compared with others of the same kind.
const COMPARED: [Kind; 4] = [Kind::Integer, Kind::Number, Kind::Text, Kind::Moment];

impl Generator<'_> {
    /// Returns a limit, some with an offset.
    pub(super) fn cut(&mut self, most: usize) -> Sql {
        let limit = self.below(most);
        let cut = match self.below(4) {
            0 => format!("{limit} OFFSET {}", self.below(4)),
            1 => format!("{}, {limit}", self.below(3)),
            _ => limit.to_string(),
        };
        Sql::same(cut)
    }

    /// Returns a statement that reads a SELECT from its WITH clause.
    pub(super) fn with(&mut self) -> Statement {
        let (inner, kinds) = self.select(None, &mut Vec::new());
        let columns = kinds.iter().enumerate().map(|(index, kind)| (format!("c{index}"), *kind));
        let view = View { name: "w".into(), columns: columns.collect() };
        let mut views = vec![view.clone(), view];
        views.extend_from_slice(self.views);
        let (outer, kinds) =
            Generator { rng: &mut *self.rng, views: &views }.select(None, &mut Vec::new());
        Statement { sql: sql!("WITH w AS ({}) {}", inner, outer), kinds, is_ordered: false }
    }

    /// Returns a nested SELECT for a FROM clause.
    pub(super) fn inner(&mut self) -> (Sql, Columns) {
        let (inner, kinds) = self.select(None, &mut Vec::new());
        let columns = kinds.iter().enumerate().map(|(index, kind)| (format!("x.c{index}"), *kind));
        (sql!("({}) x", inner), columns.collect())
    }

    /// Returns a join of a view with a table: of all rows, or of those that are equal in a column.
    pub(super) fn other_join(&mut self, first: &View) -> (Sql, Columns) {
        let second = self.pick(&self.views[..2]);
        let qualified = |view: &View, alias: char| -> Columns {
            view.columns.iter().map(|(name, kind)| (format!("{alias}.{name}"), *kind)).collect()
        };
        let mut columns = qualified(first, 'x');
        columns.extend(qualified(&second, 'y'));
        let is_shared = |column: &&(String, Kind)| {
            ["g", "t"].contains(&&*column.0) && second.columns.contains(column)
        };
        let shared = first.columns.iter().find(is_shared);
        let first = Sql::same(&*first.name);
        let second = Sql::same(&*second.name);
        let from = match (self.below(3), shared) {
            (0, Some((name, _))) => {
                sql!("{} x LEFT JOIN {} y USING ({})", first, second, Sql::same(&**name))
            }
            (1, _) => sql!("{} AS x, {} AS y", first, second),
            _ => sql!("{} x CROSS JOIN {} y", first, second),
        };
        (from, columns)
    }

    /// Returns a condition with a nested SELECT.
    pub(super) fn question(&mut self, columns: &Columns) -> Sql {
        let view = self.pick(self.views);
        let own: Columns =
            view.columns.iter().map(|(name, kind)| (format!("s.{name}"), *kind)).collect();
        let name = Sql::same(format!("{} AS s", view.name));
        let shared: Vec<Kind> =
            COMPARED.into_iter().filter(|kind| has(columns, *kind) && has(&own, *kind)).collect();
        let condition = self.truth(&own, 1);
        if shared.is_empty() {
            return sql!("EXISTS (SELECT 1 FROM {} WHERE {})", name, condition);
        }
        let kind = self.pick(&shared);
        let outside = self.column(kind, columns);
        let inside = self.column(kind, &own);
        // The nested SELECT can use a column of the outer one only by its qualified name.
        let is_named = outside.ours.contains('.');
        let other = self.truth(columns, 1);
        let question = match self.below(6) {
            0 if is_named => {
                sql!(
                    "EXISTS (SELECT * FROM {} WHERE {} = {} AND {})",
                    name,
                    inside,
                    outside,
                    condition
                )
            }
            1 if is_named && has(&own, Kind::Integer) => {
                let counted = self.column(Kind::Integer, &own);
                let aggregate = Sql::same(self.pick(&["COUNT", "SUM", "MAX"]));
                let having = ["", " HAVING COUNT(*) < 2", " HAVING COUNT(*) > 0"];
                let having = Sql::same(self.pick(&having));
                sql!(
                    "2 > (SELECT {}({}) FROM {} WHERE {} = {}{})",
                    aggregate,
                    counted,
                    name,
                    outside,
                    inside,
                    having
                )
            }
            2 => sql!("{} >= (SELECT MAX({}) FROM {} WHERE {})", outside, inside, name, condition),
            3 => sql!("{} NOT IN (SELECT {} FROM {} WHERE {})", outside, inside, name, condition),
            4 => sql!("({} IN (SELECT {} FROM {})) IS NULL", outside, inside, name),
            _ => sql!("{} IN (SELECT {} FROM {} WHERE {})", outside, inside, name, condition),
        };
        match self.below(4) {
            0 => sql!("{} AND {}", wrapped(&question), wrapped(&other)),
            1 => sql!("{} OR {}", wrapped(&question), wrapped(&other)),
            2 => sql!("NOT {}", wrapped(&question)),
            _ => question,
        }
    }
}
