//! Random statements with OVER.

use super::dialects::{Sql, join, named, sql};
use super::generate::{Generator, Kind};

impl Generator<'_> {
    /// Returns a SELECT with QUALIFY.
    pub(super) fn qualified(&mut self, items: &[Sql], part: &Sql, body: &Sql) -> Sql {
        let limit = Sql::same((1 + self.below(2)).to_string());
        let list = named(items);
        // The order decides between all rows that differ in the items. Others are interchangeable.
        let order: Vec<Sql> =
            items.iter().map(|item| sql!("coalesce({}, NULL) DESC", item)).collect();
        let window = sql!(
            "ROW_NUMBER() OVER (PARTITION BY coalesce({}, NULL) ORDER BY {})",
            part,
            join(&order, ", ")
        );
        let columns: Vec<String> = (0..items.len()).map(|index| format!("c{index}")).collect();
        Sql {
            ours: format!(
                "SELECT {} FROM {} QUALIFY {} <= {}",
                list.ours, body.ours, window.ours, limit.ours
            ),
            theirs: format!(
                "SELECT {} FROM (SELECT {}, {} AS place FROM {}) WHERE place <= {}",
                columns.join(", "),
                list.theirs,
                window.theirs,
                body.theirs,
                limit.theirs
            ),
        }
    }

    /// Replaces items by window functions where the kinds allow it.
    pub(super) fn with_overs(
        &mut self,
        items: &[Sql],
        kinds: Vec<Kind>,
        body: &Sql,
    ) -> (Sql, Vec<Kind>) {
        // The order decides between all rows that differ in the items. Others are interchangeable.
        let order: Vec<Sql> = items.iter().map(|item| sql!("coalesce({}, NULL)", item)).collect();
        let mut overs = items.to_vec();
        for (place, kind) in kinds.iter().enumerate() {
            let item = sql!("coalesce({}, NULL)", items[place]);
            let part = sql!("coalesce({}, NULL)", self.pick(items));
            let partition =
                if self.chance(50) { sql!("PARTITION BY {} ", part) } else { Sql::same("") };
            let frame = self.pick(&["", "", " ROWS 1 PRECEDING", " ROWS UNBOUNDED PRECEDING"]);
            let down = Sql::same(self.pick(&["", " DESC"]));
            let sorted = sql!("ORDER BY {}{}{}", join(&order, ", "), down, Sql::same(frame));
            let loose = sql!("ORDER BY {}", part);
            let over = match (kind, self.below(5)) {
                (Kind::Integer, 0) => sql!("ROW_NUMBER() OVER ({}{})", partition, sorted),
                (Kind::Integer, 1) => sql!("RANK() OVER ({}{})", partition, loose),
                (Kind::Integer, 2) => sql!("DENSE_RANK() OVER ({}{})", partition, loose),
                (Kind::Integer, 3) => sql!("COUNT(*) OVER ({}{})", partition, sorted),
                (Kind::Integer | Kind::Number, 4) => {
                    let by = if self.chance(50) { &loose } else { &sorted };
                    sql!("SUM({}) OVER ({}{})", item, partition, by)
                }
                (Kind::Mean, _) => sql!("AVG({}) OVER ({}{})", item, partition, sorted),
                (_, 0) => sql!("LAG({}) OVER ({}{})", item, partition, sorted),
                (_, 1) => sql!("LEAD({}, 2) OVER ({}{})", item, partition, sorted),
                (_, 2) => sql!("MIN({}) OVER ({}{})", item, partition, sorted),
                (_, 3) => sql!("LAST_VALUE({}) OVER ({}{})", item, partition, sorted),
                _ => continue,
            };
            overs[place] = over;
        }
        (sql!("SELECT {} FROM {}", named(&overs), body), kinds)
    }
}
