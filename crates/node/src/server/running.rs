//! A node that listens, and its regular tasks.

use std::fmt;
use std::net::SocketAddr;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use tokio::sync::{oneshot, watch};

use super::ServeError;
use super::embedded::EmbeddedNode;
use super::runtime::{NodeRuntime, outside_runtime};
use crate::auth::AccessControl;
use crate::cluster::CopyProgress;
use crate::http::routes::starting;
use crate::http::{
    self, AccessGuard, AllowedOrigins, Forwarder, Listener, NodeService, ServiceOwner,
};
use crate::node::{AuditAction, EndedPart, Node, NodePhase};
use crate::platform::file_watch::CHECK_INTERVAL;
use crate::platform::logging;
use crate::platform::os::stop_signal;
use crate::platform::tls::{Certificate, ReloadingAcceptor};
use crate::services::Services;
use crate::services::reactions::{ReactionFunctions, WorkerHandle};
use crate::writer::ClusterJob;

use everview_sync::wire::NodeHeartbeat;

/// The maximum number of connections at once, and the number of files that the log and the rest need.
const MAX_CONNECTIONS: usize = 15_000;
const FILES: usize = 64;

/// The time until a node that starts says how far it is, and between two such lines.
const PROGRESS_DELAYS: [Duration; 2] = [Duration::from_secs(1), Duration::from_secs(5)];

/// The addresses at which a program may serve the routes of its node.
#[derive(Clone, Copy)]
pub(super) enum ServiceScope {
    Anywhere,
    /// Nothing authenticates the clients.
    Loopback,
    /// Clients need certificates, which only the node's own listener checks.
    Nowhere,
}

/// Puts the files of a page before the routes of a node.
pub(super) type SiteLayer = Arc<dyn Fn(Router) -> Router + Send + Sync>;

/// The address of a node, and the checks for all who come in there.
pub(crate) struct ListenerSetup {
    pub(super) address: Option<SocketAddr>,
    pub(super) allowed: AllowedOrigins,
    pub(super) site: Option<SiteLayer>,
    pub(super) access: Option<Arc<AccessControl>>,
    pub(super) certificate: Option<Arc<Certificate>>,
    pub(super) tls: Option<Arc<ReloadingAcceptor>>,
    pub(super) forwarder: Forwarder,
    pub(super) service_scope: ServiceScope,
    pub(super) functions: Arc<ReactionFunctions>,
    pub(super) drain: Duration,
    /// None until it listens.
    pub(super) socket: Option<BoundSocket>,
}

/// A socket that a node listens on before it can answer. Without a port, only its runtime works.
pub(super) struct BoundSocket {
    address: SocketAddr,
    /// Takes the routes of the node.
    ready: Box<dyn FnOnce(Router) + Send>,
    stop: oneshot::Sender<()>,
    serving: tokio::task::JoinHandle<()>,
    runtime: NodeRuntime,
}

impl ListenerSetup {
    /// Listens before the node has its log. Returns where to report the progress of the copy.
    pub(super) fn listen_while_copying(
        &mut self,
    ) -> Result<watch::Sender<CopyProgress>, ServeError> {
        let (progress, copied) = watch::channel(CopyProgress::default());
        self.socket = Some(self.listen(Some(copied))?);
        Ok(progress)
    }

    /// Listens. Until the node is there, requests are told the progress of its copy, or else wait.
    fn listen(
        &self,
        copied: Option<watch::Receiver<CopyProgress>>,
    ) -> Result<BoundSocket, ServeError> {
        let tls = self.tls.clone();
        let runtime = NodeRuntime::new().map_err(ServeError::System)?;
        let bind = |address| {
            let listener = runtime.block_on(Listener::bind(address, connections()));
            listener.map_err(|error| ServeError::Listen { address, error })
        };
        let listener = self.address.map(bind).transpose()?;
        let address = listener.as_ref().map_or(Ok(([0, 0, 0, 0], 0).into()), Listener::address);
        let address = address.map_err(ServeError::System)?;
        let (stop, stopped) = oneshot::channel::<()>();
        let (begin, first) = oneshot::channel();
        let routes = Arc::new(OnceLock::new());
        let site = self.site.clone();
        let with_site = move |node| site.iter().fold(node, |node, site| site(node));
        let ready: Box<dyn FnOnce(Router) + Send> = if let Some(copied) = copied {
            runtime.spawn(print_progress(copied.clone()));
            let progress = (copied, self.access.clone());
            let routes = Arc::clone(&routes);
            let starting = starting::routes(progress, self.allowed.clone(), Arc::clone(&routes));
            drop(begin.send(starting));
            Box::new(move |own| drop(routes.set(with_site(own))))
        } else {
            Box::new(move |own| drop(begin.send(with_site(own))))
        };
        let serving = runtime.spawn(async move {
            let Some(listener) = listener else { return };
            let Ok(first) = first.await else { return };
            // `RunningNode` may be dropped without `stop`, which also ends the server.
            let stopped = async { _ = stopped.await };
            listener.serve(move || routes.get().unwrap_or(&first).clone(), tls, stopped).await;
        });
        Ok(BoundSocket { address, ready, stop, serving, runtime })
    }

    /// Listens, and answers requests from this node.
    pub(crate) fn open(mut self, embedded: EmbeddedNode) -> Result<RunningNode, ServeError> {
        let socket = self.socket.take().map_or_else(|| self.listen(None), Ok)?;
        let Self { allowed, access, tls, forwarder, service_scope, functions, drain, .. } = self;
        let BoundSocket { address, ready, stop, serving, runtime } = socket;
        let services = embedded.services();
        let node = &services.node;
        let supervisor = &node.supervisor;
        node.set_phase(NodePhase::Serving);
        if let Some(cluster) = &node.cluster {
            let scheme = if tls.is_some() { "https" } else { "http" };
            let mut members = cluster.members();
            let own = &mut members.own;
            if own.address.is_none() && address.ip().is_unspecified() {
                return Err(ServeError::Unadvertised { address });
            }
            let url = own.address.get_or_insert_with(|| format!("{scheme}://{address}"));
            // Paths are appended to it.
            url.truncate(url.trim_end_matches('/').len());
            if own.node.is_empty() {
                own.node = url.rsplit("://").next().unwrap_or(url).into();
            }
            drop(members);
            cluster.meet_others()?;
            let membership = Arc::clone(node).watch_cluster(Arc::clone(cluster));
            runtime.spawn(supervisor.watch("membership", membership));
            let erasures = Arc::clone(node).prepare_erasures_of_others(Arc::clone(cluster));
            runtime.spawn(supervisor.watch("erasures", erasures));
        }
        let starting = Arc::clone(node);
        let digest = access.as_deref().map(AccessControl::digest);
        let recording = runtime.spawn(async move { starting.record_start(digest).await });
        // Reads must not wait for a store that is away.
        if node.is_in_sync() {
            drop(runtime.block_on(recording));
        }
        spawn_regular_tasks(&runtime, services);
        let guard = AccessGuard {
            access: access.clone(),
            is_encrypted: tls.is_some(),
            max_connections: connections(),
        };
        let (reloads, reloaded) = watch::channel(());
        let reloading = read_again(access, tls, Arc::clone(node), reloaded);
        runtime.spawn(supervisor.watch("access file", reloading));
        let working = WorkerHandle::start(&runtime, Arc::clone(services));
        let forwarder = Arc::new(forwarder);
        let probing = http::probe_peers(Arc::clone(node), Arc::clone(&forwarder));
        runtime.spawn(supervisor.watch("peer probes", probing));
        let routes = http::router(Arc::clone(services), allowed.clone(), guard, forwarder);
        let mounted = ServiceOwner::new(routes.clone(), allowed, runtime.clone());
        if services.awaits_source() {
            // Only requests wait. The rest of the start must not fall behind a first copy.
            let services = Arc::clone(services);
            runtime.spawn(async move {
                services.wait_for_overdue_tables().await;
                ready(routes);
            });
        } else {
            ready(routes);
        }
        // The listener is older than the node and its supervisor.
        let supervisor = supervisor.clone();
        let serving = runtime.spawn(async move {
            if serving.await.is_err_and(|error| error.is_panic()) {
                supervisor.report(EndedPart::Task("listener"));
            }
        });
        Ok(RunningNode {
            address,
            stop,
            serving,
            mounted,
            service_scope,
            drain,
            working,
            reloads,
            runtime,
            _functions: functions,
            embedded,
        })
    }
}

fn spawn_regular_tasks(runtime: &NodeRuntime, services: &Arc<Services>) {
    let node = &services.node;
    let supervisor = &node.supervisor;
    runtime.spawn(supervisor.watch("vitals", Arc::clone(node).monitor_health()));
    let beating = Arc::clone(node);
    runtime.spawn(supervisor.watch("heartbeat", async move {
        loop {
            beating.refresh_heartbeat().await;
            tokio::time::sleep(Duration::from_millis(500)).await;
        }
    }));
    runtime.spawn(supervisor.watch("status", Arc::clone(services).observe()));
    #[cfg(feature = "postgres")]
    runtime.spawn(
        supervisor.watch("source", crate::services::sources::postgres::run(Arc::clone(services))),
    );
    let views = node.views.clone();
    let rules = node.writer.rules.clone();
    runtime.spawn(supervisor.watch("notices", async move { views.print_notices(rules).await }));
    let sampling =
        crate::reads::slice::sampling::sample_slices(node.views.clone(), node.readers.clone());
    runtime.spawn(supervisor.watch("slice sampling", sampling));
}

/// Says now and then how far the shared log is copied, until it is.
async fn print_progress(copied: watch::Receiver<CopyProgress>) {
    tokio::time::sleep(PROGRESS_DELAYS[0]).await;
    while copied.has_changed().is_ok() {
        let now = *copied.borrow();
        if now.entries < now.total {
            logging::unpaced!(INFO, "{now}");
        }
        tokio::time::sleep(PROGRESS_DELAYS[1]).await;
    }
}

/// Reads the access file and the certificates again when they change, and records refusals.
async fn read_again(
    access: Option<Arc<AccessControl>>,
    tls: Option<Arc<ReloadingAcceptor>>,
    node: Arc<Node>,
    mut reloads: watch::Receiver<()>,
) {
    loop {
        if let Some(access) = &access {
            if access.has_lost_issuer_thread() {
                node.supervisor.report(EndedPart::Thread("issuer"));
            }
            for change in access.refresh() {
                node.audit
                    .record(&AuditAction::AccessChanged { change, access: access.digest() })
                    .await;
            }
            #[cfg(feature = "redis")]
            node.metrics.shared_rates.set((access.probe_redis().await == Some(Ok(()))).into());
        }
        if let Some(tls) = &tls {
            tls.refresh();
            node.metrics.certificate_end.set(tls.own.validity().map_or(0, |[_, last]| last));
        }
        node.audit.flush(false).await;
        if let Ok(Err(_)) = tokio::time::timeout(CHECK_INTERVAL, reloads.changed()).await {
            return;
        }
    }
}

/// Returns how many connections the system's limit for open files allows.
fn connections() -> usize {
    // The usual limit is about a thousand open files, but a process may raise it.
    let files = rlimit::increase_nofile_limit((MAX_CONNECTIONS + FILES) as u64);
    let files =
        files.map_or(MAX_CONNECTIONS, |files| usize::try_from(files).unwrap_or(MAX_CONNECTIONS));
    files.saturating_sub(FILES).clamp(1, MAX_CONNECTIONS)
}

/// A running node. Call [`RunningNode::stop`] to end it.
#[must_use = "the node stops listening when this is dropped"]
pub struct RunningNode {
    address: SocketAddr,
    stop: oneshot::Sender<()>,
    serving: tokio::task::JoinHandle<()>,
    mounted: ServiceOwner,
    service_scope: ServiceScope,
    drain: Duration,
    working: WorkerHandle,
    pub(super) reloads: watch::Sender<()>,
    pub(super) runtime: NodeRuntime,
    _functions: Arc<ReactionFunctions>,
    /// Dropped last, since it waits until no task of the runtime has the node.
    pub(super) embedded: EmbeddedNode,
}

impl fmt::Debug for RunningNode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("RunningNode").field("address", &self.address).finish_non_exhaustive()
    }
}

impl RunningNode {
    /// Returns the address that the node listens on, or `0.0.0.0:0` if it has no port.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Returns the routes of the node as a tower service, for a program that listens at `address`.
    pub fn service(&self, address: SocketAddr) -> Result<NodeService, ServeError> {
        match self.service_scope {
            ServiceScope::Nowhere => Err(ServeError::ServiceWithMutualTls),
            ServiceScope::Loopback if !address.ip().is_loopback() => {
                Err(ServeError::ServiceExposed { address })
            }
            _ => Ok(self.mounted.service.clone()),
        }
    }

    /// Starts a task that the node cannot work without.
    pub(super) fn spawn(
        &self,
        name: &'static str,
        task: impl Future<Output = ()> + Send + 'static,
    ) {
        self.runtime.spawn(self.embedded.node().supervisor.watch(name, task));
    }

    /// Returns the handle by which the program sends commands and reads views itself.
    pub fn embedded(&self) -> EmbeddedNode {
        self.embedded.clone()
    }

    /// Returns the head and the epoch of the node, as its heartbeats have them.
    pub fn node_heartbeat(&self) -> NodeHeartbeat {
        self.embedded.node().node_heartbeat()
    }

    /// Reads the files of the node again.
    pub fn reload(&self) {
        if let Some(Err(error)) = self.embedded.node().keys.as_ref().map(|keys| keys.read_added()) {
            logging::warn!("the keys of the log stay as they are: {error}");
        }
        self.embedded.services().reactions.settings.reload_secrets();
        self.reloads.send_replace(());
    }

    /// Blocks until the process is asked to end.
    pub fn wait_for_signal(&self) {
        outside_runtime(|| self.runtime.block_on(self.wait_for_signal_async()));
    }

    /// Waits like [`RunningNode::wait_for_signal`], without blocking. It needs a Tokio runtime with I/O.
    pub async fn wait_for_signal_async(&self) {
        match stop_signal() {
            Ok(stop) => stop.await,
            Err(error) => logging::warn!("signals cannot be received: {error}"),
        }
    }

    /// Drains, answers the current requests, and ends the node.
    pub fn stop(self) {
        let node = self.embedded.node();
        let stopping = async {
            node.set_phase(NodePhase::Draining);
            tokio::join!(self.embedded.services().leave_roster(), drain(node, self.drain));
            self.working.stop().await;
            self.embedded.services().record_shutdown().await;
            hand_over(node).await;
            node.set_phase(NodePhase::Stopping);
            // The server may have ended already.
            let _ = self.stop.send(());
            let _ = tokio::join!(self.serving, self.mounted.stop());
            finish_audit(node).await;
        };
        outside_runtime(|| self.runtime.block_on(stopping));
    }
}

/// Goes on serving while balancers notice the failed probes, and then while the followers move.
async fn drain(node: &Node, time: Duration) {
    if time.is_zero() {
        return;
    }
    logging::info!(seconds = time.as_secs(), "the node drains");
    let phases = async {
        tokio::time::sleep(time / 2).await;
        node.set_phase(NodePhase::Dismissing);
        tokio::time::sleep(time / 2).await;
    };
    // Otherwise a standby might forward a write here just as the port closes.
    tokio::join!(hand_over(node), phases);
}

/// Lets a standby lead, if this node leads. If that fails, one takes over when the lease has expired.
async fn hand_over(node: &Node) {
    if node.is_in_sync() {
        let _ = node.writer.in_cluster(ClusterJob::HandOver).await;
    }
}

/// Writes the rest of the audit. A store that is away is not waited for: whoever stops the node
/// would kill it meanwhile.
async fn finish_audit(node: &Node) {
    let flushed = node.audit.flush(true);
    if node.is_in_sync() {
        flushed.await;
    } else if tokio::time::timeout(Duration::from_secs(1), flushed).await.is_err() {
        logging::warn!("the last events of the audit may be lost, since the shared log is away");
    }
}
