//! Finds the views whose rows get other keys when a joined row comes or goes.

use everview_core::{Definitions, ViewDefinition};

/// Returns true if the key of a view has that of an outer join. Only a notice depends on it, so the
/// words of the queries are enough.
pub(super) fn has_outer_join(definitions: &Definitions, view: &str) -> bool {
    let mut open = vec![view.to_lowercase()];
    let mut unread: Vec<_> = definitions.views.iter().collect();
    while let Some(name) = open.pop() {
        let view = unread.extract_if(.., |(known, _)| known.to_lowercase() == name).next();
        let Some((_, ViewDefinition::Query(sql))) = view else { continue };
        let code = sql.to_lowercase().split('\'').step_by(2).collect::<Vec<_>>().join(" ");
        let code = code.replace('(', " ( ").replace(')', " ) ");
        let words = code.split(|it: char| !it.is_alphanumeric() && !"_()".contains(it));
        let words: Vec<_> = words.filter(|word| !word.is_empty()).collect();
        if is_grouped(&words) {
            continue;
        }
        for pair in words.windows(2) {
            match pair {
                ["left" | "right" | "full" | "outer", "join"] => return true,
                ["from" | "join", source] => open.push((*source).into()),
                _ => {}
            }
        }
    }
    false
}

fn is_grouped(words: &[&str]) -> bool {
    let mut depth = 0;
    words.windows(2).any(|pair| {
        depth += i32::from(pair[0] == "(") - i32::from(pair[0] == ")");
        depth == 0 && matches!(pair, ["group", "by"] | ["select", "distinct"])
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outer_join_counts_through_other_views_but_not_through_a_group() {
        for (sql, expected) in [
            ("SELECT * FROM Joined WHERE n > 1", true),
            ("SELECT * FROM a LEFT OUTER JOIN (SELECT k FROM b GROUP BY k) USING (k)", true),
            ("SELECT k FROM joined GROUP BY k", false),
            ("SELECT 'left join' FROM a JOIN v USING (k)", false),
        ] {
            let mut definitions = Definitions::default();
            for (name, sql) in [("joined", "select * from a left join b using (k)"), ("v", sql)] {
                definitions.views.push((name.into(), ViewDefinition::Query(sql.into())));
            }
            assert_eq!(has_outer_join(&definitions, "v"), expected, "{sql}");
        }
    }
}
