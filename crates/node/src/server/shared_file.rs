//! Lets definitions that came from a file yield to the file that all running nodes share.
//!
//! A node with an empty disk cannot tell a rollback from an old container that is started again, so at its start,
//! a file that the cluster has used before replaces nothing. The difference shows later: after a rollback, no node
//! with another file is left. Definitions that were published by a request stay, since no file has them.

use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_sync::wire::{Liveness, MemberRole};

use super::{app_file, views_file};
use crate::cluster::{Cluster, PeerState};
use crate::node::{DefinitionsText, FileContent, Node, OwnDefinitions, ReplaceError};
use crate::platform::logging::{self, printable};
use crate::rules::RulesError;
use crate::writer::VersionSet;

const POLL_INTERVAL: Duration = Duration::from_millis(250);

/// The time without a node that has another file after which that one is not just being restarted.
const RESTART_GRACE: Duration = Duration::from_secs(2);

/// A time in which the node's file is not in force, and no running node is known to have another one.
struct Mismatch {
    version: u64,
    content: FileContent,
    since: Instant,
    /// True if nothing is left to try.
    is_settled: bool,
}

/// Returns the digest of a node's file. A node without one has no say.
fn file_of(peer: &PeerState) -> Option<&str> {
    peer.gossip.as_ref()?.0.own_definitions.as_deref().filter(|digest| !digest.is_empty())
}

/// Publishes the node's file whenever all running nodes share it, and the one in force was another file.
pub(super) async fn keep_in_force(node: Arc<Node>, cluster: Arc<Cluster>) {
    let mut mismatch: Option<Mismatch> = None;
    loop {
        tokio::select! {
            () = tokio::time::sleep(POLL_INTERVAL) => {}
            () = node.stopping() => return,
        }
        let Some(own) = node.own_definitions.borrow().clone() else { return };
        let (in_force, version) = node.versioned_definitions(true, false).await;
        let now = Instant::now();
        let mut peers = cluster.members().peer_states(now);
        peers.retain(|peer| peer.state != Liveness::Down);
        let digest = own.content.digest();
        let version = version.filter(|_| peers.iter().filter_map(file_of).all(|it| it == digest));
        mismatch.take_if(|it| Some(it.version) != version || it.content != own.content);
        if mismatch.is_none() {
            set_notice(&node, None);
            mismatch = version.map(|version| Mismatch {
                version,
                is_settled: own.content.is_in(&in_force),
                content: own.content.clone(),
                since: now,
            });
        }
        let Some(found) = mismatch.as_mut().filter(|it| !it.is_settled) else { continue };
        // An earlier message may be from before a restart with another file.
        let has_confirmed = |peer: &PeerState| {
            peer.state == Liveness::Running
                && peer.gossip.as_ref().is_some_and(|(_, at)| found.since < *at)
        };
        let is_releasing = node.views.state().building.is_some() || node.awaited_copy().is_some();
        if RESTART_GRACE <= now - found.since
            && peers.iter().all(has_confirmed)
            && node.is_in_sync()
            && !is_releasing
        {
            let is_turn = is_first_writer(&cluster, &peers);
            found.is_settled = settle(&node, &own, found.version, is_turn).await;
            found.since = Instant::now();
        }
    }
}

/// Returns true for one of the nodes that have the file, so that the others build its views only once.
fn is_first_writer(cluster: &Cluster, peers: &[PeerState]) -> bool {
    let members = cluster.members();
    let mut writers =
        peers.iter().filter(|it| it.report.role != MemberRole::Reader && file_of(it).is_some());
    members.role() != MemberRole::Reader && writers.all(|it| members.own.node < it.report.node)
}

/// Replaces a version by the shared file, or says why that stays unused. Returns false if this has to be repeated.
async fn settle(node: &Node, own: &OwnDefinitions, version: u64, is_turn: bool) -> bool {
    let Ok(releases) = node.definitions_versions(version + 1).await else { return false };
    // A source only adds the order of enums to the version before.
    let origin = releases.versions.iter().find(|it| it.via != "source");
    if !origin.is_some_and(views_file::is_from_file) {
        // Whoever publishes by a request expects the files of the running nodes to be outdated.
        if own.was_passed_over {
            set_notice(node, Some(unused(own, &remedy(node, own))));
        }
        return true;
    }
    if !is_turn {
        return false;
    }
    match publish(node, own, version).await {
        Ok(is_published) => is_published,
        Err(
            ReplaceError::Share(_)
            | ReplaceError::Stale(_)
            | ReplaceError::Overtaken
            | ReplaceError::App(RulesError::Unavailable(_)),
        ) => false,
        Err(error) => {
            set_notice(node, Some(unused(own, &format!("It cannot replace them: {error}"))));
            true
        }
    }
}

/// Returns false if the file has changed since the node read it, so that it is no longer the shared one.
async fn publish(node: &Node, own: &OwnDefinitions, version: u64) -> Result<bool, ReplaceError> {
    let text = match &own.content {
        FileContent::Views(known) => {
            DefinitionsText::of_file(&own.path, node.keys.as_deref()).ok().filter(|it| it == known)
        }
        FileContent::Module(hash) => match app_file::read(&own.path) {
            Ok(module) if module.hash == *hash => Some(node.prepare_app(module).await?),
            _ => None,
        },
    };
    let Some(text) = text else { return Ok(false) };
    let replaced = node.definitions().await;
    // The source may have corrected the file's order of enums.
    if node.parse_draft(&text).await?.text == replaced {
        return Ok(true);
    }
    let is_module = matches!(own.content, FileContent::Module(_));
    let mut publication = views_file::publication(&own.path, is_module, node);
    publication.reason += ", which all running nodes have";
    publication.expected = Some(VersionSet::Listed(vec![version]));
    publication.gives_way = true;
    node.define(&text, publication).await?;
    views_file::log_replacement(&own.path, &replaced, &text);
    Ok(true)
}

fn unused(own: &OwnDefinitions, advice: &str) -> String {
    let file = own.path.file_name().unwrap_or_default().display();
    format!("no running node brought the definitions in force, and {file} is not used. {advice}")
}

fn remedy(node: &Node, own: &OwnDefinitions) -> String {
    let route = if matches!(own.content, FileContent::Module(_)) { "app" } else { "definitions" };
    let file = own.path.file_name().unwrap_or_default().display();
    let url = node.cluster.as_ref().and_then(|it| it.members().own.address.clone());
    let url = url.unwrap_or_default();
    format!(
        "To go back to that file, run `curl -T {file} {url}/{route}`, with an operator's key if the nodes \
         have --access"
    )
}

fn set_notice(node: &Node, notice: Option<String>) {
    if let Some(notice) = &notice {
        logging::warn!("{}", printable(notice));
    }
    node.own_definitions.send_modify(|own| {
        if let Some(own) = own {
            own.notice = notice;
        }
    });
}
