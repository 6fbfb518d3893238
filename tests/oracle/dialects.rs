//! SQL texts in two dialects.

/// The same SQL in both dialects.
#[derive(Debug, Clone)]
pub(super) struct Sql {
    pub(super) ours: String,
    pub(super) theirs: String,
}

impl Sql {
    pub(super) fn same(text: impl Into<String>) -> Self {
        let text = text.into();
        Self { ours: text.clone(), theirs: text }
    }

    /// Lets the macro accept values and references.
    pub(super) fn this(&self) -> &Self {
        self
    }
}

/// Replaces the placeholders of a text, in both dialects.
macro_rules! sql {
    ($text:literal $(, $part:expr)* $(,)?) => {
        $crate::oracle::dialects::fill($text, &[$($part.this()),*])
    };
}

pub(super) use sql;

pub(super) fn fill(text: &str, parts: &[&Sql]) -> Sql {
    let mut pieces = text.split("{}");
    let mut filled = Sql::same(pieces.next().unwrap());
    assert_eq!(pieces.clone().count(), parts.len(), "{text}");
    for (part, piece) in parts.iter().zip(pieces) {
        filled.ours += &part.ours;
        filled.ours += piece;
        filled.theirs += &part.theirs;
        filled.theirs += piece;
    }
    filled
}

pub(super) fn wrapped(sql: &Sql) -> Sql {
    sql!("({})", sql)
}

pub(super) fn named(items: &[Sql]) -> Sql {
    let named: Vec<Sql> = items
        .iter()
        .enumerate()
        .map(|(index, item)| {
            // Every other alias is written without AS.
            let name = Sql::same(format!("c{index}"));
            if index % 2 == 0 { sql!("{} AS {}", item, name) } else { sql!("{} {}", item, name) }
        })
        .collect();
    join(&named, ", ")
}

pub(super) fn join(parts: &[Sql], between: &str) -> Sql {
    let ours: Vec<&str> = parts.iter().map(|part| part.ours.as_str()).collect();
    let theirs: Vec<&str> = parts.iter().map(|part| part.theirs.as_str()).collect();
    Sql { ours: ours.join(between), theirs: theirs.join(between) }
}
