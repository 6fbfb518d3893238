//! Random joins of up to four views in any order, and correlated subqueries with any condition.

use everview_core::Rng;

use super::dialects::Sql;
use super::generate::Statement;
use super::world::World;

/// Columns that can be compared with each other.
const KINDS: [&[&str]; 4] = [&["g", "n"], &["g", "n"], &["t", "id"], &["m"]];

struct Writer(Rng);

impl Writer {
    fn pick<T: Copy>(&mut self, among: &[T]) -> T {
        among[usize::try_from(self.0.below(among.len() as u64)).unwrap()]
    }

    /// Returns a comparison of two sources. Each is given as the prefix of its columns.
    fn comparison(&mut self, a: &str, b: &str) -> String {
        let kind = self.pick(&KINDS);
        let [own, low, high] = [(); 3].map(|()| self.pick(kind));
        let operator = self.pick(&["=", "=", "=", "<", "<=", ">", ">=", "<>", "IS"]);
        match self.0.below(12) {
            0 => format!("{a}{own} BETWEEN {b}{low} AND {b}{high}"),
            1 => format!("{a}{own} IN ({b}{low}, {b}{high})"),
            2 => format!("{a}g + {b}g {operator} 2"),
            3 => format!("{a}g {operator} 1"),
            4 => format!("{b}{own} IS NULL"),
            _ => format!("{a}{own} {operator} {b}{low}"),
        }
    }

    fn condition(&mut self, own: &[&str], others: &[&str]) -> String {
        let [a, b, c] = [(); 3].map(|()| {
            let own = self.pick(own);
            let other = self.pick(others);
            let (first, second) = self.pick(&[(own, other), (other, own)]);
            self.comparison(first, second)
        });
        match self.0.below(8) {
            0 => format!("({a} OR {b})"),
            1 => format!("({a} AND {b} OR {c} AND {a})"),
            2..5 => format!("{a} AND {b}"),
            _ => a,
        }
    }

    fn joins(&mut self) -> String {
        let all = &["a.", "b.", "c.", "d."][..self.pick(&[2, 3, 3, 4])];
        let mut from = format!("{} a", self.pick(&["l", "r"]));
        for (count, own) in all.iter().enumerate().skip(1) {
            let source = format!("{} {}", self.pick(&["l", "r"]), &own[..1]);
            let on = self.condition(&[own], &all[..count]);
            from = match self.0.below(3) {
                0 => format!("{from} CROSS JOIN {source}"),
                1 => format!("{from} JOIN {source} ON {on}"),
                _ => format!("{from} LEFT JOIN {source} ON {on}"),
            };
        }
        let filter = match self.0.below(4) {
            0 => "1 = 1".to_owned(),
            1 => self.question(all, "s", true),
            _ => self.condition(&all[1..], all),
        };
        let last = all[all.len() - 1];
        if self.0.below(3) == 0 {
            format!(
                "SELECT a.g, COUNT(*) AS c, SUM({last}g) AS s FROM {from} WHERE {filter} GROUP BY a.g"
            )
        } else {
            format!("SELECT a.id, {last}id AS other FROM {from} WHERE {filter}")
        }
    }

    fn value(&mut self, around: &[&str], name: &str) -> String {
        let own = format!("{name}.");
        let outer = self.pick(around);
        let filter = match self.0.below(5) {
            0 => format!("{own}g > 0"),
            _ => self.condition(&[&own], around),
        };
        let from = format!("FROM {} {name} WHERE {filter}", self.pick(&["l", "r"]));
        match self.0.below(6) {
            0 => format!("(SELECT COUNT(*) {from})"),
            1 => format!("(SELECT SUM({own}g * {outer}g) + {outer}g {from})"),
            2 => format!("(SELECT {own}g - {outer}g {from} ORDER BY {own}n DESC, {own}id LIMIT 1)"),
            3 => format!("(SELECT COUNT(*) + {outer}g {from} HAVING COUNT(*) < 2)"),
            _ => format!("(SELECT {}({own}n) {from})", self.pick(&["MAX", "MIN", "SUM"])),
        }
    }

    fn question(&mut self, around: &[&str], name: &str, may_nest: bool) -> String {
        let own = format!("{name}.");
        let outer = self.pick(around);
        let mut filter = self.condition(&[&own], around);
        if may_nest && self.0.below(4) == 0 {
            filter = match self.0.below(2) {
                0 => format!("{filter} AND {}", self.question(&[&own], "u", false)),
                _ => format!(
                    "{filter} AND NOT EXISTS (SELECT 1 FROM r u WHERE u.g = {own}g AND u.t = {outer}t)"
                ),
            };
        }
        let from = format!("FROM {} {name} WHERE {filter}", self.pick(&["l", "r"]));
        let not = self.pick(&["", "NOT "]);
        match self.0.below(8) {
            0..3 => format!("{not}EXISTS (SELECT * {from})"),
            3 => {
                format!("{not}EXISTS (SELECT 1 {from} GROUP BY {own}g HAVING COUNT(*) > {outer}g)")
            }
            4 => format!("{outer}g {not}IN (SELECT {own}n {from})"),
            5 => format!("{outer}n {not}IN (SELECT MAX({own}n) {from})"),
            _ => format!("{outer}n {} {}", self.pick(&["=", "<", ">="]), self.value(around, name)),
        }
    }

    fn statement(&mut self) -> String {
        // The columns of this source have names of their own, so they need no qualifier.
        let renamed = "(SELECT id AS o_id, g AS o_g, n AS o_n, t AS o_t, m AS o_m FROM l) x";
        let (from, outer) = self.pick(&[("l a", "a."), (renamed, "o_")]);
        match self.0.below(8) {
            0..4 => self.joins(),
            4 => format!("SELECT {outer}id, {} AS c FROM {from}", self.value(&[outer], "s")),
            5 => format!(
                "SELECT a.g, (SELECT COUNT(*) FROM r WHERE r.n > a.g) AS c FROM l a GROUP BY a.g \
                 HAVING SUM(n) {} (SELECT MIN(n) FROM r)",
                self.pick(&["=", ">", "<="])
            ),
            _ => format!(
                "SELECT {outer}id FROM {from} WHERE {}",
                self.question(&[outer], "s", outer != "o_")
            ),
        }
    }
}

#[test]
fn joins_in_any_order_and_correlated_subqueries_have_the_rows_that_sqlite_returns() {
    for seed in 0..u64::from(crate::sample(2_000)) {
        let mut writer = Writer(Rng::new(seed));
        let statements = [(); 4].map(|()| Statement {
            sql: Sql::same(writer.statement()),
            kinds: Vec::new(),
            is_ordered: false,
        });
        let world = World { statements: statements.into(), ..World::generate(seed) };
        if let Err(failure) = world.check() {
            panic!("seed {seed}: {}", world.shrunk(failure));
        }
    }
}
