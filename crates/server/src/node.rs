//! A running node: connects the log, the writer, the views and the followers.

mod definitions;
mod readers;

use std::path::PathBuf;
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::JoinHandle;

use bytes::Bytes;
use everview_cluster::{History, Role};
use everview_core::Digest;
use everview_protocol::wire::{Frame, Pulse};
use tokio::sync::watch;

use crate::feed::Feed;
use crate::log::EventLog;
use crate::metrics::Metrics;
use crate::server::{NodeSetup, ServeError};
use crate::views::{SnapshotFile, Views, ViewsState};
use crate::writer::Writer;
pub(crate) use definitions::{DefinitionsText, ReplaceError};
pub(crate) use readers::Readers;

/// The file in the data folder with a snapshot of the views.
const VIEWS: &str = "views.snapshot";

/// The parts of a running node, which all requests share.
pub(crate) struct Node {
    pub(crate) name: String,
    pub(crate) history: History,
    pub(crate) feed: Arc<Feed>,
    pub(crate) writer: Writer,
    pub(crate) views: Views,
    pub(crate) readers: Readers,
    pub(crate) metrics: Metrics,
    folder: PathBuf,
    /// Locked while definitions are replaced.
    definitions: tokio::sync::Mutex<DefinitionsText>,
    /// The digest of the views, and the heartbeat that is sent with it.
    heartbeat: Mutex<(Digest, Bytes)>,
    stopping: watch::Sender<bool>,
}

/// The threads of a node. They end after the node is dropped.
pub(crate) type Threads = Vec<JoinHandle<()>>;

impl Node {
    /// Begins a new term of the log and starts the threads of the node.
    pub(crate) fn start(
        (name, folder): (String, PathBuf),
        mut log: Box<dyn EventLog>,
        setup: NodeSetup,
    ) -> Result<(Arc<Self>, Threads), ServeError> {
        log.lead()?;
        let (history, head) = (log.history().clone(), log.head());
        let feed = Arc::new(Feed::new(head));
        let readers = Readers::new([log.reader()?, log.reader()?]);
        let NodeSetup { register_commands, make_engine, definitions, keys } = setup;
        let kept = SnapshotFile::new(folder.join(VIEWS), history.clone(), head).with_keys(keys);
        let (views, folding) = Views::start((log.reader()?, kept), make_engine)?;
        let metrics = Metrics::default();
        let publish = {
            let (feed, views) = (Arc::clone(&feed), views.clone());
            Box::new(move |commit: &_| {
                views.fold(commit);
                feed.publish(commit);
            })
        };
        let (writer, writing) = Writer::start((log, metrics.clone()), register_commands, publish)?;
        let (stopping, _) = watch::channel(false);
        let heartbeat = Mutex::default();
        let node = Self {
            name,
            history,
            feed,
            writer,
            views,
            readers,
            metrics,
            folder,
            definitions: definitions.into(),
            heartbeat,
            stopping,
        };
        Ok((Arc::new(node), vec![writing, folding]))
    }

    /// Returns the state of the node, for heartbeats and `/cluster`.
    pub(crate) fn pulse(&self) -> Pulse {
        let (digest, _) = &*self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner);
        Pulse {
            node: self.name.clone(),
            role: Role::Leader,
            epoch: self.history.epoch(),
            lineage: self.history.lineage(),
            head: self.feed.head(),
            position: self.views.state().position,
            digest: *digest,
        }
    }

    /// Returns the latest heartbeat as server-sent event.
    pub(crate) fn heartbeat(&self) -> Bytes {
        self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner).1.clone()
    }

    /// Reads the digest of the views and prepares the next heartbeat.
    pub(crate) async fn refresh_heartbeat(&self) {
        let latest = self.views.run_on_latest(|engine| (engine.position(), engine.digest()));
        let mut pulse = self.pulse();
        if let Ok((position, digest)) = latest.await {
            (pulse.position, pulse.digest) = (position, digest);
        }
        let digest = pulse.digest;
        let mut text = String::new();
        Frame::Heartbeat(pulse).write(&mut text);
        let mut heartbeat = self.heartbeat.lock().unwrap_or_else(PoisonError::into_inner);
        *heartbeat = (digest, text.into());
    }

    /// Returns why the node is not ready, or None if it is.
    pub(crate) fn trouble(&self) -> Option<String> {
        let ViewsState { position, is_current, failure, .. } = self.views.state();
        self.writer.trouble().or_else(|| self.readers.damage()).or(failure).or_else(|| {
            let head = self.feed.head();
            (!is_current).then(|| format!("the views are at event {position} of {head}"))
        })
    }

    /// Ends the connections of all followers.
    pub(crate) fn stop(&self) {
        self.stopping.send_replace(true);
    }

    /// Waits until [`Node::stop`] is called.
    pub(crate) async fn stopping(&self) {
        // This cannot fail: the sender is a field of the node.
        let _ = self.stopping.subscribe().wait_for(|is_stopping| *is_stopping).await;
    }
}
