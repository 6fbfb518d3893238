//! The task that starts a client from the events of its last visit, and then keeps them current.

use std::io;
use std::rc::{Rc, Weak};

use everview_driver::{Driver, now, sleep};
use everview_sync::client::{Client, Status};
use tokio::sync::watch;

use super::{WeakState, spawn_local, update_if_running, with_running};
use crate::follow::keep::{CacheChange, EncryptedStore, EventCache, KeepPlace};

/// After a write, the next one waits so many times as long, and a second at most.
const REST_FACTOR: i64 = 10;
const MAX_REST_MS: i64 = 1_000;

pub(in crate::follow) type StartKeeping = fn(KeptEvents, &Rc<Driver>);

pub(in crate::follow) struct KeptEvents {
    pub(super) state: WeakState,
    pub(super) place: KeepPlace,
    /// The name of the nodes or the backend in the store.
    pub(super) source: String,
    pub(super) new_client: Box<dyn Fn() -> Client>,
    /// Gets a value after each step, and ends with the session.
    pub(super) steps: watch::Receiver<()>,
}

impl KeptEvents {
    /// Pauses the driver until the stored events are read.
    pub(in crate::follow) fn start(self, driver: &Rc<Driver>) {
        driver.pause();
        spawn_local(self.run(Rc::downgrade(driver)));
    }

    async fn run(mut self, driver: Weak<Driver>) {
        let mut client = self.keeping_client();
        let opened = self.open(&mut client).await;
        self.note(opened.as_ref().err());
        let Some(running) = driver.upgrade() else { return };
        with_running(&self.state, |session, _| session.is_opening = false);
        running.resume(client);
        drop(running);
        let Ok((store, mut cache)) = opened else { return };
        let mut seen_count = cache.count();
        while self.steps.changed().await.is_ok() {
            // The removal is taken here, so that a step without one need not list the records.
            let Some(running) = driver.upgrade() else { return };
            let is_live = running.client().status() == Status::Live;
            let Some(kept) = running.client().kept() else { continue };
            drop(running);
            // A tab without a connection may have events that another one has removed for good. But those that it
            // has just got may stand for a command that is settled.
            let may_write = is_live || seen_count < kept.count;
            if kept.unchanged.is_none() && !(may_write && cache.lacks(&kept.head, kept.count)) {
                continue;
            }
            cache.note_removal(kept.unchanged, kept.replaces_all);
            seen_count = kept.count;
            let begun = now();
            let saved = cache.save(&store, |write| self.pass_events(&driver, write)).await;
            self.note(saved.as_ref().err());
            // Another attempt would take the room from the commands.
            if saved.is_err_and(|error| error.kind() == io::ErrorKind::StorageFull) {
                return;
            }
            let rest = (REST_FACTOR * now().millis_since(begun)).clamp(1, MAX_REST_MS);
            sleep(rest.try_into().unwrap_or_default()).await;
        }
    }

    fn keeping_client(&self) -> Client {
        let mut client = (self.new_client)();
        client.keep();
        client
    }

    async fn open(&self, client: &mut Client) -> io::Result<(EncryptedStore, EventCache)> {
        let store = EncryptedStore::open(&self.place).await?;
        let (mut cache, stored) = EventCache::load(&store, &self.source).await?;
        let Some(stored) = stored else { return Ok((store, cache)) };
        let resumed = with_running(&self.state, |_, state| {
            let blocks = &mut stored.blocks.into_iter();
            client.resume_head(&stored.head)
                && client.resume_blocks(&mut state.engine, &stored.head, blocks, None)
        });
        if resumed != Some(true) {
            *client = self.keeping_client();
            cache.note_removal(Some(0), true);
        }
        Ok((store, cache))
    }

    fn pass_events(&self, driver: &Weak<Driver>, write: &mut dyn FnMut(CacheChange<'_>)) {
        let Some(driver) = driver.upgrade() else { return };
        let Some(kept) = driver.client().kept() else { return };
        with_running(&self.state, |_, state| {
            let block = |range| driver.client().kept_block(&state.engine, range);
            write(CacheChange {
                head: kept.head,
                count: kept.count,
                unchanged: kept.unchanged,
                rank: Some(kept.rank),
                replaces_all: kept.replaces_all,
                block: &block,
            });
        });
    }

    fn note(&self, error: Option<&io::Error>) {
        let problem = error.map(|error| format!("the events are not stored: {error}"));
        if with_running(&self.state, |session, _| session.storage_problem != problem) == Some(true)
        {
            update_if_running(&self.state, |session| session.storage_problem = problem);
        }
    }
}
