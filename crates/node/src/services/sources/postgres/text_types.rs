//! Refuses deployments that compare `citext` or `char(n)` as they are.
//!
//! `PostgreSQL` ignores the case of the one and the padding of the other. Events have neither fact, and a view must
//! give the same rows in a page without the database. So its SQL has to say it, in a way that `PostgreSQL` agrees with.

use std::sync::Arc;
use std::time::Duration;

use everview_core::{FieldUse, Lineage, TextConversion, UseKind, quote_name};
use everview_sync::definitions::slices::{MEMBERS, READERS, STREAMS};
use everview_sync::definitions::sources::SourceTable;
use everview_sync::definitions::{DefinitionsError, ParsedDefinitions, ViewRole, enums};
use tokio::time::timeout;

use super::database::SourceDatabase;
use super::error::SourceError;
use super::meaning::uses_in;
use super::progress::{LatestRecord, SourceState};
use super::values::CatalogColumn;
use crate::cluster::store::block_on;
use crate::log::metadata::SOURCE_STATES;
use crate::platform::logging;
use crate::services::Services;
use crate::services::sources::Source;
use crate::views::event_types_of;

/// How long a deployment waits for the catalogue.
const TIMEOUT: Duration = Duration::from_secs(3);

/// The columns of permissions with users and groups, which the server compares itself.
const NAME_COLUMNS: [(&str, usize); 4] = [(MEMBERS, 0), (MEMBERS, 1), (STREAMS, 1), (READERS, 1)];

/// A type in which different texts can be equal.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum LooseText {
    Citext,
    Padded,
}

impl LooseText {
    pub(super) fn of(column: &CatalogColumn) -> Option<Self> {
        // The name has a schema if the extension is not on the search path.
        match column.type_name.rsplit('.').next().filter(|_| !column.is_array())? {
            "citext" => Some(Self::Citext),
            "character" => Some(Self::Padded),
            _ => None,
        }
    }

    /// `PostgreSQL` takes a `citext` for a text in each conversion. It also drops the padding there, which views keep.
    fn differs_after(self, conversion: Option<TextConversion>) -> bool {
        match self {
            Self::Citext => conversion.is_none(),
            Self::Padded => conversion != Some(TextConversion::Trim),
        }
    }

    pub(super) fn differs_in(self, operation: &FieldUse) -> bool {
        self.differs_after(operation.conversion)
            && (self == Self::Padded || operation.kind != UseKind::Measured)
    }

    /// Returns the end of a sentence, with the expression to write.
    pub(super) fn describe(self, column: &CatalogColumn) -> String {
        let CatalogColumn { name, .. } = column;
        let is_plain = name.chars().all(|it| it.is_ascii_lowercase() || it == '_');
        let sql = if is_plain { name.clone() } else { quote_name(name) };
        match self {
            Self::Citext => format!(
                "compares `{name}` (citext), whose case PostgreSQL ignores: write lower({sql}) and \
                 compare it with lower case, or CAST({sql} AS TEXT) if case counts"
            ),
            Self::Padded => format!(
                "compares `{name}` (char(n)), whose padding PostgreSQL ignores: write rtrim({sql})"
            ),
        }
    }
}

/// Returns a sentence for each view that compares a column of a plain table otherwise than `PostgreSQL`.
pub(super) fn problems(
    lineage: &Lineage,
    table: &SourceTable,
    column: &CatalogColumn,
) -> Vec<String> {
    let Some(loose) = LooseText::of(column) else { return Vec::new() };
    let differs_in_names = |view: &str| {
        let mut places = NAME_COLUMNS.iter().filter(|(relation, _)| *relation == view);
        places.any(|(_, at)| {
            event_types_of(table).iter().any(|event_type| {
                let mut conversions = lineage.conversions(view, *at, event_type, &column.name);
                conversions.any(|it| loose.differs_after(it))
            })
        })
    };
    // The table's own key is unique in the database, so it is unique as a text too.
    let views = lineage.views().filter(|view| *view != table.name).filter(|view| {
        differs_in_names(view)
            || uses_in(lineage, view, table, &column.name).iter().any(|it| loose.differs_in(it))
    });
    let problem = loose.describe(column);
    let sentence = |view: &str| match ViewRole::of(view) {
        ViewRole::GroupsOf(of) => {
            format!("the `group` of `{of}` {problem}. A view in SQL can select that as its `group`")
        }
        _ => format!("the view `{view}` {problem}"),
    };
    views.map(sentence).collect()
}

/// Returns an error for each column with [`problems`]. A database that does not answer refuses nothing.
async fn errors(
    source: &Source,
    tables: &[SourceTable],
    lineage: &Lineage,
    state: &SourceState,
) -> Vec<DefinitionsError> {
    if tables.iter().all(|table| table.layout.is_some()) {
        return Vec::new();
    }
    let columns = async { SourceDatabase::connect(source).await?.columns(tables, state).await };
    let columns = timeout(TIMEOUT, columns).await.unwrap_or_else(|elapsed| Err(elapsed.into()));
    let columns = columns.inspect_err(|error| {
        logging::warn!("the views are not checked against the types of their columns: {error}");
    });
    let error = |(table, column): (&SourceTable, CatalogColumn)| {
        let problem = problems(lineage, table, &column).join("; ");
        (!problem.is_empty()).then(|| DefinitionsError::Meaning { place: table.place(), problem })
    };
    columns.unwrap_or_default().into_iter().filter_map(error).collect()
}

/// Returns the errors of definitions without a log. The call blocks.
pub(crate) fn comparison_errors(
    source: &Source,
    tables: &[SourceTable],
    lineage: &Lineage,
) -> Vec<DefinitionsError> {
    let state = SourceState::default();
    let found = async { Ok::<_, SourceError>(errors(source, tables, lineage, &state).await) };
    block_on(found).unwrap_or_default()
}

/// Refuses the definitions with which a node is starting for the first of their errors. The call blocks.
pub(crate) fn check_first_comparisons(services: &Services) -> Result<(), DefinitionsError> {
    let Some(source) = &services.source.settings else { return Ok(()) };
    let parsed = Arc::clone(&services.source.definitions.borrow());
    let errors = comparison_errors(source, &parsed.tables, &services.node.views.first_lineage);
    errors.into_iter().next().map_or(Ok(()), Err)
}

/// Refuses a release for the first of its errors, unless it only gives the views in use the order of enums.
pub(crate) async fn check_comparisons(
    services: &Services,
    draft: &Arc<ParsedDefinitions>,
) -> Result<(), DefinitionsError> {
    let source = services.source.settings.as_ref().filter(|_| !draft.tables.is_empty());
    let Some(source) = source else { return Ok(()) };
    let in_use = Arc::clone(&services.source.definitions.borrow());
    let reordered = enums::write(&in_use.text, |table, column| {
        draft.tables.iter().find(|it| it.name == table.name)?.labels(column)
    });
    if reordered != in_use.text && reordered == draft.text {
        return Ok(());
    }
    // Invalid views get their own error.
    let Some(lineage) = services.node.views.lineage_of(draft).await else { return Ok(()) };
    let state = LatestRecord::<SourceState>::read(&services.node.writer, SOURCE_STATES).await;
    let state = state.map_or_default(|it| it.value);
    errors(source, &draft.tables, &lineage, &state).await.into_iter().next().map_or(Ok(()), Err)
}
