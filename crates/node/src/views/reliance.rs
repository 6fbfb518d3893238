//! The views on which more depends than a reader's screen: permissions, visitors and reactions.
//!
//! The source, the writer, erasures and compactions all ask here, so that they protect the same views.

use std::fmt;

use everview_core::Lineage;
use everview_sync::definitions::sources::SourceTable;
use everview_sync::definitions::{ParsedDefinitions, ViewRole};

use crate::slices::closing::RELATIONS;

/// Something that relies on a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reliant<'a> {
    /// The permissions of `[slices]`.
    Permissions,
    /// The permissions that the `group` of a view's rows gives.
    Groups,
    /// The visitors of a public view.
    Visitors,
    /// The reaction with this name.
    Reaction(&'a str),
}

impl fmt::Display for Reliant<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Permissions | Self::Groups => f.write_str("permissions"),
            Self::Visitors => f.write_str("visitors"),
            Self::Reaction(name) => write!(f, "the reaction `{name}`"),
        }
    }
}

/// Returns each view that something relies on directly.
pub(crate) fn relied_views(
    parsed: &ParsedDefinitions,
) -> impl Iterator<Item = (Reliant<'_>, &str)> {
    let of_readers = parsed.views.views.iter().filter_map(|(name, _)| match ViewRole::of(name) {
        ViewRole::Permissions => {
            RELATIONS.contains(&&**name).then_some((Reliant::Permissions, &**name))
        }
        ViewRole::GroupsOf(_) => Some((Reliant::Groups, name)),
        ViewRole::MarksPublic(view) => Some((Reliant::Visitors, view)),
        ViewRole::Declared => None,
    });
    of_readers.chain(parsed.reactions.iter().map(|it| (Reliant::Reaction(&it.name), &*it.view)))
}

/// Returns those of the [`relied_views`] that depend on a column of a source's table, or for none on its rows.
pub(crate) fn relying_on<'a>(
    parsed: &'a ParsedDefinitions,
    lineage: &'a Lineage,
    table: &'a SourceTable,
    column: Option<&'a str>,
) -> impl Iterator<Item = (Reliant<'a>, &'a str)> {
    relied_views(parsed).filter(move |(reliant, view)| {
        let Some(column) = column else { return lineage.basis(view).any(|it| it == table.name) };
        event_types_of(table).iter().any(|event_type| match reliant {
            // A value that is only shown opens nothing.
            Reliant::Visitors => lineage.decides_by(view, event_type, column),
            _ => lineage.reads(view, event_type, column),
        })
    })
}

/// Returns the types of the events that have the columns of a table. Those of an event table may be any.
pub(crate) fn event_types_of(table: &SourceTable) -> Vec<String> {
    match table.layout {
        Some(_) => vec!["*".into()],
        None => ["inserted", "updated"].map(|action| format!("{}.{action}", table.name)).into(),
    }
}
