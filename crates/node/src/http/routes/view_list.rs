//! The route that lists the views.

use std::sync::Arc;

use axum::extract::{Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use everview_core::{Progress, View};
use everview_sync::definitions::public;
use serde::{Deserialize, Serialize};
use utoipa::{IntoParams, ToSchema};

use crate::http::Problem;
use crate::http::middleware::authorization::WithinScope;
use crate::reads::group_column;
use crate::services::Services;
use crate::services::sources::SyncScope;
use crate::slices::matches;
use crate::views::notices;

/// The views of a node. A limited key gets only `position` and `views`.
#[derive(Default, Serialize, ToSchema)]
pub(super) struct ViewList {
    /// The position of the last event that the views have.
    position: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    digest: Option<String>,
    views: Vec<ListedView>,
    /// Null unless new definitions are being built.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<BuildProgress>)]
    #[expect(clippy::option_option, reason = "the field may be absent or null")]
    building: Option<Option<BuildProgress>>,
    /// Sentences about what may be wrong.
    #[serde(skip_serializing_if = "Option::is_none")]
    notices: Option<Vec<String>>,
}

/// A view. A limited key gets only `name` and `columns`.
#[derive(Default, Serialize, ToSchema)]
struct ListedView {
    name: String,
    columns: Vec<String>,
    /// The number of its rows.
    #[serde(skip_serializing_if = "Option::is_none")]
    rows: Option<usize>,
    #[serde(skip_serializing_if = "Option::is_none")]
    digest: Option<String>,
    /// The reason why it has failed, or null.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[schema(value_type = Option<String>)]
    #[expect(clippy::option_option, reason = "the field may be absent or null")]
    failure: Option<Option<String>>,
}

/// The progress of new definitions, in events.
#[derive(Serialize, ToSchema)]
pub(super) struct BuildProgress {
    pub(crate) done: u64,
    pub(super) total: u64,
}

#[derive(Deserialize, IntoParams)]
#[into_params(parameter_in = Query)]
pub(super) struct ViewListQuery {
    /// True waits until the views have all that the database of `--source` has committed so far.
    source: Option<bool>,
}

/// Returns the names, columns and sizes of all views, the progress of new definitions, and notices
/// about what may be wrong. A key or token with a slice gets the names and columns of its views.
#[utoipa::path(get, path = "/views", params(ViewListQuery), responses((status = 200, description = "All views", body = ViewList)))]
pub(super) async fn list(
    State(services): State<Arc<Services>>,
    Query(query): Query<ViewListQuery>,
    WithinScope(scope): WithinScope,
) -> Result<Response, Problem> {
    if query.source == Some(true) && !services.sync_with_source(SyncScope::AllTables).await {
        let detail = "the node lacks the latest changes of its database: /status says why";
        return Err(Problem::new(StatusCode::SERVICE_UNAVAILABLE, "source-behind", detail)
            .for_limited(None));
    }
    let source = services.source_status().unwrap_or_default();
    let of_source =
        source.problem.into_iter().chain(source.notices).chain(services.compaction_advice());
    let of_source =
        of_source.chain(services.compaction.notices()).chain(services.node.definitions_notice());
    let slices = Arc::clone(&services.node.views.slices);
    // Asking for a slice makes the node keep an index, which a key for views alone does not need.
    let with_streams = scope.clone().filter(|it| it.user.is_some() || !it.streams.is_empty());
    let slice =
        with_streams.filter(|_| services.node.region.is_none()).map(|scope| slices.of(scope));
    let of_reactions = services.reactions.summary().notices().into_iter().map(|(_, text)| text);
    let events = services.node.writer.rules.borrow().events.clone();
    let awaited_copy = services.node.awaited_copy();
    let views = services.node.views.run_on_latest(move |engine| {
        let position = engine.position().get();
        let named = |view: View<'_>| ListedView {
            name: view.name().into(),
            columns: view.columns().to_vec(),
            ..ListedView::default()
        };
        if let Some(scope) = scope {
            let open = engine.views().filter(|view| {
                matches(&scope.views, view.name())
                    || engine.view(&public::marker_of(view.name())).is_some()
                    || scope.user.is_some() && group_column(engine, view.name()).is_some()
            });
            return ViewList { position, views: open.map(named).collect(), ..ViewList::default() };
        }
        let describe = |view: View<'_>| ListedView {
            rows: Some(view.len()),
            digest: Some(view.digest().to_string()),
            failure: Some(view.failure().map(|reason| reason.to_string())),
            ..named(view)
        };
        let progress = |Progress { done, total }| BuildProgress { done, total };
        let of_views = notices(engine, &slices, &events);
        ViewList {
            position,
            digest: Some(engine.digest().to_string()),
            views: engine.views().map(describe).collect(),
            building: Some(awaited_copy.or(engine.building()).map(progress)),
            notices: Some(of_source.chain(of_reactions).chain(of_views).collect()),
        }
    });
    let views = axum::Json(views.await?);
    let advice = match slice {
        Some(slice) if slice.gains_from_snapshot(&services.node.views).await => {
            Some([("everview-start", "snapshot")])
        }
        _ => None,
    };
    Ok((advice, views).into_response())
}
