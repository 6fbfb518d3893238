//! Notices that the definitions in force are those of no running node.
//!
//! A node with an empty disk cannot tell a rollback from an old container that is started again, so a file that
//! the cluster has used before replaces nothing. Only an operator can decide that, and has to be told.

use std::path::PathBuf;
use std::time::Instant;

use everview_sync::wire::Liveness;

use super::Node;
use crate::cluster::PeerState;

/// The file of `--views` or `--app`.
#[derive(Debug, Clone)]
pub(crate) struct OwnDefinitions {
    pub(crate) path: PathBuf,
    pub(crate) is_module: bool,
    /// The digest of its definitions.
    pub(crate) digest: String,
    /// True if the node started with other definitions, since the cluster had replaced these.
    pub(crate) was_passed_over: bool,
}

impl Node {
    /// Returns a sentence with the remedy, if no running node has the definitions in force in its file.
    pub(crate) async fn definitions_notice(&self) -> Option<String> {
        let cluster = self.cluster.as_ref()?;
        let own = self.own_definitions.borrow().clone()?;
        let in_force = blake3::hash(self.definitions().await.as_bytes()).to_string();
        let may_have_them = |peer: &PeerState| {
            let digest = peer.gossip.as_ref().and_then(|(it, _)| it.own_definitions.as_ref());
            peer.state != Liveness::Down
                && digest.map_or(peer.state == Liveness::Running, |digest| *digest == in_force)
        };
        if own.digest == in_force
            || cluster.members().peer_states(Instant::now()).iter().any(may_have_them)
        {
            return None;
        }
        // Whoever publishes by a request expects the files of the running nodes to be outdated.
        if !own.was_passed_over {
            let latest =
                self.definitions_versions(u64::MAX).await.ok()?.versions.into_iter().next();
            latest.filter(|it| it.hash == in_force && matches!(&*it.via, "file" | "module"))?;
        }
        let (what, route) =
            if own.is_module { ("application", "app") } else { ("definitions", "definitions") };
        let file = own.path.file_name().unwrap_or_default().display();
        let url = cluster.members().own.address.clone().unwrap_or_default();
        Some(format!(
            "no running node brought the {what} in force, and {file} is not used. To go back to that \
             file, run `curl -T {file} {url}/{route}`, with an operator's key if the nodes have --access"
        ))
    }
}
