//! Definitions that are newer than a node, as during a rolling upgrade.
//!
//! Such definitions may have withdrawn any permission. So a node that cannot read them is not ready, and gives
//! users and visitors nothing, until it has built the views of later ones. The same holds for a node that lacks the
//! memory or a view in Rust for them, unless they only add views. A release warns of the nodes that may be too old.

use std::time::Instant;

use everview_core::{DefineProblem, Definitions, SqlProblem, UpcasterProblem};
use everview_protocol::release::Mistake;
use everview_sync::definitions::{ParsedDefinitions, ViewRole};
use everview_sync::wire::{MemberReport, MemberRole};

use super::{Node, ReplaceError};
use crate::cluster::Cluster;
use crate::log::metadata::module_of;
use crate::platform::logging;
use crate::platform::version::EverviewVersion;
use crate::rules::AppModule;
use crate::writer::ClusterJob;

impl Node {
    /// Returns true from definitions that the node cannot use until it has the views of later ones.
    pub(crate) fn has_unreadable_definitions(&self) -> bool {
        *self.unreadable_definitions.borrow()
    }

    /// Waits until [`Node::has_unreadable_definitions`], or until the node is dropped.
    pub(crate) fn definitions_become_unreadable(&self) -> impl Future<Output = ()> + use<> {
        let mut unreadable = self.unreadable_definitions.subscribe();
        async move { drop(unreadable.wait_for(|it| *it).await) }
    }

    /// Takes over the definitions in the shared log.
    pub(crate) async fn follow_definitions(&self, cluster: &Cluster) {
        let mut shared = cluster.definitions.subscribe();
        shared.mark_changed();
        while shared.changed().await.is_ok() {
            let mut text = None;
            let latest = || {
                text.clone_from(&shared.borrow_and_update());
                text.clone()
            };
            let error = self.take_over(latest).await;
            let Some(text) = text else { continue };
            let is_closed = match error {
                Some(error) if self.is_unreadable(&error) => Some(true),
                Some(_) => self.has_outdated_permissions(&text, true).await,
                // The old views, with their permissions, serve reads until the new ones are complete.
                None => tokio::select! {
                    biased;
                    _ = shared.changed() => {
                        shared.mark_changed();
                        None
                    }
                    () = self.build_ends() => self.has_outdated_permissions(&text, false).await,
                },
            };
            if let Some(is_closed) = is_closed {
                self.unreadable_definitions.send_replace(is_closed);
            }
        }
    }

    /// Returns true if definitions that another node has accepted fail here for their text, and not for a
    /// lack of memory or of code in Rust.
    fn is_unreadable(&self, error: &ReplaceError) -> bool {
        let ReplaceError::Define(error) = error else {
            return matches!(error, ReplaceError::Parse(_));
        };
        match &error.problem {
            DefineProblem::Sql(sql) => match sql.problem {
                SqlProblem::UnknownView { .. } => false,
                SqlProblem::UnknownColumn { .. } => !self.has_projectors(),
                _ => true,
            },
            DefineProblem::Cold(_)
            | DefineProblem::OverBudget(_)
            | DefineProblem::HistoryMissing { .. }
            | DefineProblem::RustType { .. }
            | DefineProblem::SameView
            | DefineProblem::UnknownView { .. }
            | DefineProblem::UnknownColumn { .. }
            | DefineProblem::Upcaster(UpcasterProblem::Gap { .. }) => false,
            _ => true,
        }
    }

    /// Waits for the end of a build of views.
    async fn build_ends(&self) {
        // After this task, the state shows a build that has begun before.
        let _ = self.views.run_on_latest(|_| ()).await;
        let _ = self.views.states().wait_for(|state| state.building.is_none()).await;
    }

    /// Returns true if the views of a text could not be built, and those that serve may grant something else. Returns
    /// none if a later release has taken their place, which then decides.
    async fn has_outdated_permissions(&self, text: &str, is_refused: bool) -> Option<bool> {
        let Ok(wanted) = ParsedDefinitions::new(text) else { return Some(true) };
        let compared = self.views.run_on_latest(move |engine| {
            let has_failed = is_refused || engine.build_error().is_some();
            (has_failed || *engine.definitions() == wanted.views)
                .then(|| !only_adds_views(engine.definitions(), &wanted.views))
        });
        compared.await.unwrap_or(Some(true))
    }

    /// Lets a newer standby lead if this node leads and cannot read the definitions. Otherwise all nodes would go
    /// on sending the commands of users here, where they are refused.
    pub(super) async fn hand_over_if_too_old(&self) {
        let Some(cluster) = self.cluster.as_ref().filter(|_| self.has_unreadable_definitions())
        else {
            return;
        };
        let newest = {
            let members = cluster.members();
            let standbys =
                members.alive(Instant::now()).filter(|it| it.role == MemberRole::Standby);
            let newest = standbys.max_by_key(|it| version_of(it));
            newest.filter(|_| members.role() == MemberRole::Leader).cloned()
        };
        if let Some(standby) = newest.filter(|it| Some(EverviewVersion::own()) < version_of(it))
            && let Err(error) = self.writer.in_cluster(ClusterJob::Lead(standby.node)).await
        {
            logging::warn!("this node cannot hand over to a newer one: {error}");
        }
    }

    /// Returns the version that has built the stored module of some definitions. If the module cannot be read,
    /// the release itself reports that.
    pub(crate) async fn module_version(&self, definitions: &str) -> Option<EverviewVersion> {
        let hash = module_of(definitions)?;
        let module = self
            .writer
            .with_metadata_records(move |read| AppModule::of_metadata_records(&hash, read));
        module.await.ok()??.built_with()
    }

    /// Returns a warning for each running node that is older than the module of a release, or than this node,
    /// which has checked the release.
    pub(crate) fn old_node_warnings(&self, module: Option<EverviewVersion>) -> Vec<Mistake> {
        let own = EverviewVersion::own();
        let needed = module.unwrap_or(own).max(own);
        let others = self.report().nodes.into_iter().skip(1).filter(|it| !it.is_down);
        let others = others.filter_map(|it| Some((version_of(&it)?, it.node)));
        let all = [(own, self.node_heartbeat().node)].into_iter().chain(others);
        let warning = |(version, node)| {
            let mut warning = Mistake::default();
            warning.line = 1;
            warning.column = 1;
            warning.message = format!(
                "the node `{node}` runs Everview {version}, and may be too old for these definitions: \
                 upgrade it to {needed}"
            );
            warning
        };
        all.filter(|(version, _)| *version < needed).map(warning).collect()
    }
}

/// Returns true if definitions grant exactly what earlier ones did, since they differ only in further ordinary views.
fn only_adds_views(old: &Definitions, new: &Definitions) -> bool {
    let is_harmless = |name| old.view(name).is_some() || ViewRole::of(name) == ViewRole::Declared;
    old.upcasters == new.upcasters
        && old.views.iter().all(|(name, view)| new.view(name) == Some(view))
        && new.views.iter().all(|(name, _)| is_harmless(name))
}

fn version_of(node: &MemberReport) -> Option<EverviewVersion> {
    EverviewVersion::parse(node.version.as_deref()?)
}
