//! Records in IndexedDB, which they reach through `localStorage`.
//!
//! `localStorage` takes a record at once, but may write it to disk a minute later. A transaction of IndexedDB is on
//! disk when it ends, but a reload may come before that. So a record is staged in the first, and then moved to the
//! second. A page that opens moves all staged records, and with them those of earlier releases. A removal is staged
//! too, or a reload would bring back a command that has ended.
//!
//! A tab that has changed the database sets a new revision in `localStorage`, and the others then read it again.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::rc::Rc;

use js_sys::{Array, Math, Object};
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::spawn_local;

use crate::follow::indexed_db::{Database, ObjectStore, message};
use crate::follow::store::WITHDRAWN;

const DATABASE: &str = "everview-commands";
const PREFIX: &str = "everview-commands/";
const REMOVED_PREFIX: &str = "everview-commands-removed/";
const REVISION: &str = "everview-commands-revision";

/// Texts by their names.
type Records = BTreeMap<String, String>;

/// The new text of each name, or none to remove it.
type RecordChanges = BTreeMap<String, Option<String>>;

#[derive(Clone)]
pub(crate) struct RecordStorage(Rc<SharedStorage>);

struct SharedStorage {
    staging: web_sys::Storage,
    cache: RefCell<RecordCache>,
    on_change: Box<dyn Fn()>,
}

#[derive(Default)]
struct RecordCache {
    /// The records of the database and the staged ones, with this tab's changes.
    records: Records,
    /// The names that the database had when it was read last.
    durable: BTreeSet<String>,
    /// This tab's changes that the database lacks.
    changes: RecordChanges,
    /// The revision before the last transaction.
    revision: Option<String>,
    activity: DatabaseActivity,
    is_loaded: bool,
    failure: Option<String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum DatabaseActivity {
    #[default]
    Idle,
    Running,
    /// There are changes that the running transaction lacks.
    Behind,
}

impl RecordStorage {
    /// Returns `None` in a worker, and if the user has blocked the site's storage.
    pub(crate) fn open(on_change: Box<dyn Fn()>) -> Option<Self> {
        let staging = web_sys::window()?.local_storage().ok()??;
        let storage = Self(SharedStorage { staging, cache: RefCell::default(), on_change }.into());
        let removed = storage.staged(REMOVED_PREFIX).map(|(name, _)| (name, None));
        let written = storage.staged(PREFIX).map(|(name, text)| (name, Some(text)));
        storage.0.cache.borrow_mut().changes = removed.chain(written).collect();
        storage.synchronize();
        Some(storage)
    }

    /// Returns false until the database has been read, or has failed.
    pub(crate) fn is_loaded(&self) -> bool {
        self.0.cache.borrow().is_loaded
    }

    pub(crate) fn is_durable(&self, name: &str) -> bool {
        self.0.cache.borrow().durable.contains(name)
    }

    /// Returns the error of the last transaction. Its records stay staged, and the next change tries again.
    pub(crate) fn failure(&self) -> Option<String> {
        self.0.cache.borrow().failure.clone()
    }

    #[expect(clippy::unnecessary_wraps, reason = "listing a folder can fail")]
    pub(crate) fn names(&self) -> io::Result<Vec<String>> {
        let mut cache = self.0.cache.borrow_mut();
        for (name, text) in self.staged(PREFIX) {
            cache.records.entry(name).or_insert(text);
        }
        let names = cache.records.keys().cloned().collect();
        let is_outdated =
            cache.activity == DatabaseActivity::Idle && cache.revision != self.revision();
        drop(cache);
        if is_outdated {
            self.synchronize();
        }
        Ok(names)
    }

    #[expect(clippy::unnecessary_wraps, reason = "reading a file can fail")]
    pub(crate) fn read(&self, name: &str) -> io::Result<Option<String>> {
        Ok(self.0.cache.borrow().records.get(name).cloned())
    }

    pub(crate) fn write(&self, name: &str, text: &str) -> io::Result<()> {
        // The next page must not remove the new record. Taking an item away works even in a full `localStorage`.
        let _ = self.unstage(REMOVED_PREFIX, name);
        // A full `localStorage` matters only if the database fails too.
        if let Err(exception) = self.0.staging.set_item(&[PREFIX, name].concat(), text)
            && self.failure().is_some()
        {
            self.synchronize();
            return Err(io::Error::other(message(exception)));
        }
        self.change(name, Some(text.into()));
        Ok(())
    }

    pub(crate) fn remove(&self, name: &str) -> io::Result<()> {
        // Without a database that works, nothing would ever take staged removals away.
        let may_be_durable = self.is_durable(name)
            || self.failure().is_none() && self.0.cache.borrow().records.contains_key(name);
        self.change(name, None);
        self.unstage(PREFIX, name).map_err(|exception| io::Error::other(message(exception)))?;
        if may_be_durable {
            // If this fails, the transaction still removes the record.
            let _ = self.0.staging.set_item(&[REMOVED_PREFIX, name].concat(), "");
        }
        Ok(())
    }

    fn change(&self, name: &str, text: Option<String>) {
        let mut cache = self.0.cache.borrow_mut();
        apply(&mut cache.records, name, text.as_ref());
        cache.changes.insert(name.into(), text);
        drop(cache);
        self.synchronize();
    }

    fn staged(&self, prefix: &'static str) -> impl Iterator<Item = (String, String)> {
        Object::keys::<JsValue>(&self.0.staging).into_iter().filter_map(move |key| {
            let key = key.as_string()?;
            Some((key.strip_prefix(prefix)?.into(), self.0.staging.get_item(&key).ok()??))
        })
    }

    fn unstage(&self, prefix: &str, name: &str) -> Result<(), JsValue> {
        self.0.staging.remove_item(&[prefix, name].concat())
    }

    fn revision(&self) -> Option<String> {
        self.0.staging.get_item(REVISION).ok()?
    }

    /// Writes the changes and reads all records, now or after the running transaction.
    fn synchronize(&self) {
        let activity = &mut self.0.cache.borrow_mut().activity;
        if std::mem::replace(activity, DatabaseActivity::Behind) == DatabaseActivity::Idle {
            spawn_local(self.clone().run_transactions());
        }
    }

    async fn run_transactions(self) {
        let mut is_behind = true;
        while is_behind {
            let revision = self.revision();
            self.0.cache.borrow_mut().activity = DatabaseActivity::Running;
            let changes = self.0.cache.borrow().changes.clone();
            let read = write_and_read(&changes).await;
            let is_outdated = revision != self.revision();
            let failure = read.map(|records| self.take(&changes, records, is_outdated)).err();
            let mut cache = self.0.cache.borrow_mut();
            (cache.revision, cache.is_loaded, cache.failure) =
                (revision, true, failure.map(message));
            is_behind = cache.activity == DatabaseActivity::Behind;
            if !is_behind {
                cache.activity = DatabaseActivity::Idle;
            }
            drop(cache);
            (self.0.on_change)();
        }
    }

    /// Takes the records that a transaction has read after writing some changes.
    fn take(&self, written: &RecordChanges, records: Records, is_outdated: bool) {
        let cache = &mut *self.0.cache.borrow_mut();
        cache.durable = records.keys().cloned().collect();
        // Meanwhile another tab may have moved records that were seen here as staged.
        if !is_outdated {
            cache.records.clear();
        }
        cache.records.extend(records);
        cache.changes.retain(|name, text| written.get(name) != Some(text));
        for (name, text) in &cache.changes {
            apply(&mut cache.records, name, text.as_ref());
        }
        // If these fail, other tabs read the database later, and the next page moves the records again.
        if !written.is_empty() {
            let _ = self.0.staging.set_item(REVISION, &Math::random().to_string());
        }
        for (name, text) in written.iter().filter(|(name, _)| !cache.changes.contains_key(*name)) {
            let _ = match text {
                // A withdrawal stays, since a tab that wakes up sends its commands before it has read the database.
                Some(_) if name.ends_with(WITHDRAWN) => continue,
                Some(_) => self.unstage(PREFIX, name),
                None => self.unstage(REMOVED_PREFIX, name),
            };
        }
    }
}

fn apply(records: &mut Records, name: &str, text: Option<&String>) {
    match text {
        Some(text) => records.insert(name.into(), text.clone()),
        None => records.remove(name),
    };
}

/// Makes some changes, waits until they are on disk, and returns all records. Its connection ends with it, so that
/// none outlives the user's clearing of the site's data.
async fn write_and_read(changes: &RecordChanges) -> Result<Records, JsValue> {
    let make = |store: &ObjectStore| {
        for (name, text) in changes {
            text.as_ref()
                .map_or_else(|| store.delete(name), |text| store.put(&text.into(), name))?;
        }
        Ok(vec![store.keys("")?, store.values("")?])
    };
    let lists =
        Database::open(DATABASE, 1, true).await?.transact(!changes.is_empty(), &make).await?;
    let [names, texts] = [0, 1].map(|at| Array::from(&lists[at]));
    let record = |(name, text): (JsValue, JsValue)| {
        Some((name.as_string()?, text.as_string().unwrap_or_default()))
    };
    Ok(names.iter().zip(texts.iter()).filter_map(record).collect())
}
