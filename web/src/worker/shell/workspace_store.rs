//! The stored workspaces. They are in `IndexedDB`, whose writes are whole even if the tab is closed meanwhile.

use everview_protocol::session::Source;
use js_sys::{Array, Uint8Array};
use wasm_bindgen::prelude::*;

use super::cipher::Cipher;
use super::database::{Database, exclusively};
use super::record_store::RecordStoreError;
use crate::worker::workspace::{Workspace, WorkspaceChange, WorkspaceRecord, key_of};

/// The name of the database, and of the lock for changing it.
const DATABASE: &str = "everview-workspaces";

const STORE: &str = "workspaces";

/// The workspaces of this browser.
pub(super) struct WorkspaceStore {
    database: Database,
    cipher: Cipher,
}

impl WorkspaceStore {
    pub(super) async fn open() -> Result<Self, RecordStoreError> {
        Ok(Self { cipher: Cipher::open().await?, database: Database::open(DATABASE, STORE).await? })
    }

    pub(super) async fn get(
        &self,
        source: &Source,
    ) -> Result<Option<WorkspaceRecord>, RecordStoreError> {
        let key = JsValue::from(key_of(source));
        self.decode(self.database.transact(&|store| store.get(&key)).await?).await
    }

    /// Returns all workspaces that this release can read.
    pub(super) async fn all(&self) -> Result<Vec<WorkspaceRecord>, RecordStoreError> {
        let mut records = Vec::new();
        // The lock waits for a save that is under way.
        let read = async { Ok(self.database.transact(&web_sys::IdbObjectStore::get_all).await?) };
        for value in Array::from(&exclusively(DATABASE, read).await?) {
            match self.decode(value).await {
                Err(RecordStoreError::Workspace(_)) => {}
                record => records.extend(record?),
            }
        }
        Ok(records)
    }

    /// Merges a change into its workspace, and returns that. `used_ms` is the time since 1970.
    pub(super) async fn merge(
        &self,
        change: &WorkspaceChange,
        used_ms: i64,
        notices: &mut Vec<String>,
    ) -> Result<Option<Workspace>, RecordStoreError> {
        exclusively(DATABASE, async {
            let stored = self.get(&change.source).await?;
            let stored = stored.as_ref().map(|record| &record.workspace);
            let Some(merged) = change.apply(stored, notices) else { return Ok(None) };
            let record = WorkspaceRecord::new(change.source.clone(), used_ms, merged);
            let value = Uint8Array::from(&*self.cipher.encrypt(&record.to_bytes()?).await?);
            let key = JsValue::from(key_of(&change.source));
            self.database.transact(&|store| store.put_with_key(&value, &key)).await?;
            Ok(Some(record.workspace))
        })
        .await
    }

    pub(super) async fn remove(&self, source: &Source) -> Result<(), RecordStoreError> {
        let key = JsValue::from(key_of(source));
        exclusively(DATABASE, async {
            self.database.transact(&|store| store.delete(&key)).await?;
            Ok(())
        })
        .await
    }

    /// Decodes a value. One whose key the browser has lost counts as absent, since nobody can read it.
    async fn decode(&self, value: JsValue) -> Result<Option<WorkspaceRecord>, RecordStoreError> {
        let Ok(bytes) = value.dyn_into::<Uint8Array>() else { return Ok(None) };
        match self.cipher.decrypt(bytes.to_vec()).await {
            Err(RecordStoreError::Unreadable) => Ok(None),
            content => Ok(Some(WorkspaceRecord::from_bytes(&content?)?)),
        }
    }
}
