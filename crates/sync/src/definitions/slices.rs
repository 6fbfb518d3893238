//! The parts of a definitions file that say who sees what.
//!
//! Each becomes an ordinary view, named after its place in the file. So an engine checks it,
//! keeps it up, and replaces it in the same instant as the views that it reads.

mod owned;

use alloc::format;
use alloc::string::{String, ToString as _};
use alloc::vec;
use alloc::vec::Vec;

use everview_core::{
    Definitions, Engine, IndexDefinition, TableDefinition, ViewDefinition, sql_paths,
};

use super::ViewRole;
use super::tree::{TreeNode, UnplacedError};
pub(super) use owned::STREAMS_QUERY;
#[doc(hidden)]
pub use owned::{OWNED, PERSONAL_GROUP_PREFIX};

/// The view whose rows are a stream and its group.
pub const STREAMS: &str = "slices.streams";

/// The view whose rows are a user and one of their groups.
pub const MEMBERS: &str = "slices.members";

/// The view whose rows are a stream and a group that may read it.
pub const READERS: &str = "slices.readers";

/// The view whose rows are the streams that all users may read. It is a relation of its own, so that no
/// value in a column of groups can mean all users.
pub const EVERYONE: &str = "slices.everyone";

/// Returns the name of the view that has the groups of another view's rows. Its one column has the
/// name of that view's column of groups.
pub fn groups_of(view: &str) -> String {
    format!("views.{view}.group")
}

/// Returns true if a view says who sees what.
pub fn is_about_rights(view: &str) -> bool {
    ViewRole::of(view) != ViewRole::Declared
}

/// Returns a name as SQL quotes it.
pub fn quoted(name: &str) -> String {
    everview_core::quote_name(name)
}

/// Returns a sentence for each view whose rows differ between a slice and the whole log, also for
/// the streams of the slice.
pub fn notices(definitions: &Definitions) -> Vec<String> {
    let notice = |(name, view): &(String, ViewDefinition)| {
        let ViewDefinition::Table(table) = view else { return None };
        let reason = if table.retain.time.is_some() || table.retain.rows.is_some() {
            "`retain` goes by the events of the slice"
        } else if expressions(table).any(|expression| names_position(expression)) {
            "`position` counts the events of the slice"
        } else if reads_upcast_position(table, definitions) {
            "`position` in an upcaster counts the events of the slice"
        } else {
            return None;
        };
        Some(format!("the view `{name}` has other rows in a slice than on the server: {reason}"))
    };
    definitions.views.iter().filter_map(notice).collect()
}

/// Returns true if a view reads events that have passed an upcaster which uses `position`.
fn reads_upcast_position(table: &TableDefinition, definitions: &Definitions) -> bool {
    let upcasters = &definitions.upcasters;
    let is_read = |version: &String| {
        let mut types = table.on.iter().flat_map(|(types, _)| types.split(',')).map(str::trim);
        types.any(|name| name == "*" || name == version)
    };
    upcasters.iter().any(|(_, upcaster)| {
        let computed = upcaster.default.iter().chain(&upcaster.compute).map(|(_, text)| text);
        let chain = core::iter::successors(Some(&upcaster.to), |version| {
            upcasters.iter().find(|(from, _)| from == *version).map(|(_, next)| &next.to)
        });
        computed.chain(&upcaster.version).any(|expression| names_position(expression))
            // Definitions that no engine has checked may have a cycle.
            && chain.take(upcasters.len()).any(is_read)
    })
}

pub(crate) fn expressions(table: &TableDefinition) -> impl Iterator<Item = &String> {
    let mut all: Vec<&String> = table.key.iter().collect();
    for (_, clause) in &table.on {
        all.extend(&clause.when);
        for pairs in [&clause.set, &clause.add, &clause.max, &clause.min] {
            all.extend(pairs.iter().map(|(_, expression)| expression));
        }
        all.extend(clause.append.iter().map(|(_, append)| &append.value));
    }
    all.into_iter()
}

fn names_position(expression: &str) -> bool {
    sql_paths(expression)
        .iter()
        .any(|it| it.has_root("position") && it.steps.len() == 1 && !it.is_call)
}

/// Adds the index by which the rows of groups are found, and returns the view of these groups.
pub(super) fn group(
    view: &str,
    column: String,
    definitions: &mut Definitions,
) -> (String, ViewDefinition) {
    let sql = format!("SELECT {} FROM {} GROUP BY 1", quoted(&column), quoted(view));
    let index = IndexDefinition { view: view.into(), columns: vec![column], is_unique: false };
    definitions.indexes.push(index);
    (groups_of(view), ViewDefinition::Query(sql))
}

/// Adds the relations of `[slices]`.
pub(super) fn read(
    node: &TreeNode<'_>,
    definitions: &mut Definitions,
) -> Result<(), UnplacedError> {
    let fields = node.fields(&["streams", "members", "readers", "everyone", "owned"])?;
    let streams = if let Some(patterns) = fields.get("owned") {
        definitions.views.push((OWNED.into(), owned::owners(patterns)?));
        if let Some(sql) = fields.text("streams")? {
            definitions.views.push((STREAMS_QUERY.into(), ViewDefinition::Query(sql)));
            owned::all_streams()
        } else {
            owned::owned_streams()
        }
    } else {
        fields.need("streams")?.text()?
    };
    definitions.views.push((STREAMS.into(), ViewDefinition::Query(streams)));
    for (field, name) in [("members", MEMBERS), ("readers", READERS), ("everyone", EVERYONE)] {
        if let Some(sql) = fields.text(field)? {
            definitions.views.push((name.into(), ViewDefinition::Query(sql)));
        }
    }
    // Other errors are reported when the views are defined, where those written in Rust are known too.
    let mut engine = Engine::default();
    if engine.define(definitions).is_err() {
        return Ok(());
    }
    wrong_columns(&engine)
        .map_or(Ok(()), |(name, problem)| Err(UnplacedError::meaning(name.into(), problem)))
}

/// Returns a relation with the wrong number of columns, and the problem in words.
pub fn wrong_columns(engine: &Engine) -> Option<(&'static str, String)> {
    let relations = [
        (STREAMS, 2, "two columns, the stream and its group"),
        (MEMBERS, 2, "two columns, the user and its group"),
        (READERS, 2, "two columns, the stream and a group (for all users, use `everyone`)"),
        (EVERYONE, 1, "one column, the stream"),
    ];
    relations.into_iter().find_map(|(name, count, expected)| {
        let found = engine.view(name)?.columns().len();
        (found != count)
            .then(|| (name, ["expected ", expected, "; found ", &found.to_string()].concat()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::definitions::{parse, to_toml};

    const VIEWS: &str =
        "[views.issues]\nkey = 'subject'\non.Created.set.project = 'data.project'\n";

    fn error(more: &str) -> String {
        let defined = parse(&[VIEWS, more].concat()).map(|it| Engine::default().define(&it));
        defined.map_or_else(|error| error.to_string(), |it| it.unwrap_err().to_string())
    }

    #[test]
    fn slices_and_groups_become_plain_views() {
        let more = "group = 'project'\nindexes = ['subject']\nunique = ['subject']\n\
                    [slices]\nstreams = 'SELECT subject, project FROM issues'";
        let definitions = parse(&[VIEWS, more].concat()).unwrap();
        let names: Vec<_> = definitions.views.iter().map(|(name, _)| name).collect();
        assert_eq!(names, ["issues", "views.issues.group", STREAMS]);
        Engine::default().define(&definitions).unwrap();
        let written = to_toml(&definitions);
        assert!(!written.contains("[slices]") && !written.contains("group ="), "{written}");
        assert_eq!(parse(&written).unwrap(), definitions);
    }

    #[test]
    fn bad_slices_are_refused_with_their_place() {
        let streams = "[slices]\nstreams = 'SELECT subject, project FROM issues'\n";
        for (more, told) in [
            ("[slices]\nstreams = 'SELECT subject FROM issues'", "slices.streams: expected two"),
            ("[slices]\nstreams = 'SELECT subject, team FROM issues'", "`slices.streams`"),
            ("[slices]\nmembers = 'SELECT subject, project FROM issues'", "line 4"),
            (&[streams, "members = 'SELECT 1, 2, 3 FROM issues'"].concat(), "slices.members: "),
            (&[streams, "users = ''"].concat(), "line 6"),
            ("[slices]\nowned = ['a-*-b']", "found `a-*-b`"),
            ("group = 'team'", "no column `team`"),
        ] {
            assert!(error(more).contains(told), "{more}: {}", error(more));
        }
    }

    #[test]
    fn views_that_differ_in_a_slice_are_told() {
        for (more, count) in [
            ("", 0),
            ("on.Moved.set.at = 'data.position + previous.position_2'", 0),
            ("on.Moved.when = \"data.kind = 'a position here'\"", 0),
            ("on.Moved.max.at = 'abs(position)'", 1),
            ("retain.rows = 5", 1),
            ("[upcasters.A]\nto = 'B'\ncompute.at = 'position'", 0),
            ("on.C = {}\n[upcasters]\nA = { to = 'B', compute.at = 'position' }\nB.to = 'C'", 1),
        ] {
            assert_eq!(notices(&parse(&[VIEWS, more].concat()).unwrap()).len(), count, "{more}");
        }
    }
}
