//! The past of the cluster.

use everview_protocol::session::{ClusterState, Reply, Request};
use leptos::prelude::*;

use super::Store;
use crate::reactive::react;

impl Store {
    /// Returns true if the page shows the past of the cluster, because it shows that of its log.
    pub(crate) fn is_past(self) -> bool {
        self.session.with(|session| {
            session.as_ref().is_some_and(|open| {
                open.source.is_simulated() && !open.is_following && open.fork.is_none()
            })
        })
    }

    /// Returns the present cluster, or the one at the playhead.
    pub(crate) fn shown_cluster(self) -> Memo<Option<ClusterState>> {
        let is_past = Memo::new(move |_| self.is_past());
        Memo::new(move |_| {
            let simulated = self.simulated();
            if is_past.get() {
                simulated.past.with(|past| past.as_ref().map(|past| past.state.clone()))
            } else {
                simulated.cluster.get()
            }
        })
    }

    /// Goes to a moment of the cluster at which the client had an event. The browser's Back returns
    /// to the playhead's last position.
    pub(crate) fn jump_to_moment(self, position: u64, at_ms: u64) {
        self.is_playing.set(false);
        self.simulated().moment.set(Some((position, at_ms)));
        self.jump(position);
    }

    /// Loads the cluster at the playhead while the past is shown, one request at a time.
    pub(super) fn keep_past(self) {
        let is_asked = RwSignal::new(false);
        let wanted = Memo::new(move |_| {
            let position = self.playhead.get();
            let moment = self.simulated().moment.get().filter(|(of, _)| *of == position);
            self.is_past().then_some((position, moment.map(|(_, at_ms)| at_ms)))
        });
        // After a rewind, or in another cluster, the same position is another event.
        let history = self.history();
        let last_requested = StoredValue::new(None);
        react(move || {
            let now = (wanted.get(), history.get());
            let Some((position, at_ms)) = now.0 else {
                last_requested.set_value(None);
                return self.simulated().past.set(None);
            };
            if is_asked.get() || last_requested.get_value() == Some(now) {
                return;
            }
            is_asked.set(true);
            last_requested.set_value(Some(now));
            self.ask(Request::ClusterAt { position, at_ms }, move |reply| {
                if let Reply::Cluster(past) = reply {
                    self.simulated().past.set(past.map(|past| *past));
                }
                is_asked.set(false);
            });
        });
    }
}
