//! The browser's private files, in which events are cached.
//!
//! The folder of a session is named after the digest of the session's name, so any name is allowed.
//! The description of the events is written last, so a folder without it was never finished.

use everview_core::{CapsuleError, Digest};
use everview_protocol::session::{CachedEvents, ListedWorkspace, Source};
use js_sys::{Reflect, Uint8Array};
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::JsFuture;
use web_sys::{
    DedicatedWorkerGlobalScope, File, FileSystemDirectoryHandle, FileSystemFileHandle,
    FileSystemGetDirectoryOptions, FileSystemGetFileOptions, FileSystemRemoveOptions,
    FileSystemSyncAccessHandle,
};

use super::cipher::Cipher;
use super::database::exclusively;
use super::stream::message;
use super::workspace_store::WorkspaceStore;
use crate::worker::saved_session::{
    Description, MAX_KEPT, SessionParts, TooLarge, is_log, source_named,
};
use crate::worker::workspace::{Workspace, WorkspaceChange, WorkspaceError, WorkspaceRecord};

/// The folder of all sessions.
const FOLDER: &str = "sessions";

/// The file that describes a session's events.
const ABOUT: &str = "about";

/// The file with a session's events.
const EVENTS: &str = "events";

/// The lock under which a tab reads or changes the events.
const LOCK: &str = "everview-events";

/// The maximum number of sources whose events are cached.
pub(super) const MAX_CACHED: u32 = 10;

/// The folder in which sessions are kept.
struct RecordStore {
    folder: FileSystemDirectoryHandle,
    cipher: Cipher,
}

/// The reason why a session cannot be kept or found.
#[derive(Debug, thiserror::Error)]
pub(super) enum RecordStoreError {
    /// The browser has no private files.
    #[error("this browser keeps no files here; it does on pages of https and of this computer")]
    Missing,
    /// There is no session of that name.
    #[error("this browser keeps no session of that name: open the file again")]
    Unknown,
    /// A workspace cannot be read.
    #[error(transparent)]
    Workspace(#[from] WorkspaceError),
    /// The session is too large.
    #[error(transparent)]
    TooLarge(#[from] TooLarge),
    /// Files would have to be deleted for the log of a server.
    #[error("the kept files leave no room for it")]
    Crowded,
    /// The kept data is damaged.
    #[error(transparent)]
    Damaged(#[from] CapsuleError),
    /// The kept data cannot be decrypted.
    #[error("the kept session is damaged, or the browser has lost its key: open the file again")]
    Unreadable,
    /// The browser refuses.
    #[error("the browser says: {0}")]
    Browser(String),
}

impl From<JsValue> for RecordStoreError {
    fn from(error: JsValue) -> Self {
        let name = Reflect::get(&error, &"name".into()).ok().and_then(|name| name.as_string());
        if name.as_deref() == Some("NotFoundError") {
            return Self::Unknown;
        }
        Self::Browser(message(&error))
    }
}

/// Returns the sources whose events are cached, each with the time of use that its workspace has.
pub(super) async fn list(
    records: &[WorkspaceRecord],
) -> Result<Vec<ListedWorkspace>, RecordStoreError> {
    match RecordStore::open().await {
        Err(RecordStoreError::Missing) => Ok(Vec::new()),
        store => store?.list(records).await,
    }
}

/// Copies the workspaces that earlier releases have stored among the events. Each is merged once,
/// and again if such a release has written it since.
pub(super) async fn migrate(workspaces: &WorkspaceStore) -> Result<(), RecordStoreError> {
    match RecordStore::open().await {
        Err(RecordStoreError::Missing) => Ok(()),
        store => store?.migrate(workspaces).await,
    }
}

/// Caches events, which replace those of the same name. If there are too many, the least recently
/// used are removed.
pub(super) async fn keep(parts: &SessionParts) -> Result<(), RecordStoreError> {
    exclusively(LOCK, async { RecordStore::open().await?.keep(parts).await }).await
}

/// Returns the description of a session's events, and the events.
pub(super) async fn read(name: &str) -> Result<(Vec<u8>, Vec<u8>), RecordStoreError> {
    // The log of a server is only for the user whom its node names.
    if is_log(name) { Err(RecordStoreError::Unknown) } else { read_log(name).await }
}

/// Does the same for the log of a server.
pub(super) async fn read_log(name: &str) -> Result<(Vec<u8>, Vec<u8>), RecordStoreError> {
    exclusively(LOCK, async { RecordStore::open().await?.read(name).await }).await
}

/// Deletes cached events.
pub(super) async fn forget(name: &str) -> Result<(), RecordStoreError> {
    exclusively(LOCK, async { RecordStore::open().await?.remove(&folder_name(name)).await }).await
}

impl RecordStore {
    async fn open() -> Result<Self, RecordStoreError> {
        Ok(Self {
            folder: folder(&root().await?, FOLDER, true).await?,
            cipher: Cipher::open().await?,
        })
    }

    async fn list(
        &self,
        records: &[WorkspaceRecord],
    ) -> Result<Vec<ListedWorkspace>, RecordStoreError> {
        let mut all = Vec::new();
        for name in names(&self.folder).await? {
            // A session that another window is writing or deleting is left out.
            if let Ok(mut cached) = self.session(&name).await {
                if let Some(record) = records.iter().find(|record| record.source == cached.source) {
                    cached.used_ms = cached.used_ms.max(record.used_ms);
                }
                all.push(cached);
            }
        }
        Ok(all)
    }

    async fn session(&self, folder_name: &str) -> Result<ListedWorkspace, RecordStoreError> {
        let folder = folder(&self.folder, folder_name, false).await?;
        let about = open(&folder, ABOUT).await?;
        let size = whole(about.size()) + whole(open(&folder, EVENTS).await?.size());
        let Description { source, events, .. } = self.describe(&about).await?;
        Ok(ListedWorkspace {
            source,
            work: String::new(),
            cached: Some(CachedEvents { events, bytes: size }),
            needs_file: false,
            used_ms: whole(about.last_modified()).cast_signed(),
        })
    }

    async fn describe(&self, about: &File) -> Result<Description, RecordStoreError> {
        Ok(Description::from_bytes(&self.cipher.decrypt(bytes(about).await?).await?)?)
    }

    async fn migrate(&self, workspaces: &WorkspaceStore) -> Result<(), RecordStoreError> {
        for name in names(&self.folder).await? {
            let read = async {
                let about = open(&folder(&self.folder, &name, false).await?, ABOUT).await?;
                Ok::<_, RecordStoreError>((self.describe(&about).await?, about.last_modified()))
            };
            // A description that cannot be read has no work that could be saved.
            let Ok((Description { source, workspace: Some(own), .. }, written)) = read.await else {
                continue;
            };
            let written_ms = whole(written).cast_signed();
            if workspaces.get(&source).await?.is_none_or(|record| record.used_ms < written_ms) {
                let base = Workspace::default();
                let change =
                    WorkspaceChange { source, given: String::new(), base, own, may_create: true };
                workspaces.merge(&change, written_ms, &mut Vec::new()).await?;
            }
        }
        Ok(())
    }

    async fn keep(&self, parts: &SessionParts) -> Result<(), RecordStoreError> {
        let name = folder_name(&parts.name);
        // Nothing is replaced or evicted before the work in it is safe.
        let workspaces = WorkspaceStore::open().await?;
        self.migrate(&workspaces).await?;
        let Some(events) = &parts.events else {
            return self.describe_again(&name, &parts.about).await;
        };
        if parts.is_renewal {
            folder(&self.folder, &name, false).await?;
        }
        let bytes = (events.len() + parts.about.len()) as u64;
        self.make_room(&parts.name, bytes, &workspaces.all().await?).await?;
        // From here on, the previous session of that name is incomplete.
        self.remove(&name).await?;
        let folder = folder(&self.folder, &name, true).await?;
        self.write(&folder, EVENTS, events).await?;
        self.write(&folder, ABOUT, &parts.about).await
    }

    /// Replaces the description of events, unless another tab has evicted or replaced those.
    async fn describe_again(
        &self,
        folder_name: &str,
        about: &[u8],
    ) -> Result<(), RecordStoreError> {
        let cached = match self.session(folder_name).await {
            Err(RecordStoreError::Unknown) => None,
            found => found?.cached.map(|cached| cached.events),
        };
        if cached != Some(Description::from_bytes(about)?.events) {
            return Ok(());
        }
        self.write(&folder(&self.folder, folder_name, false).await?, ABOUT, about).await
    }

    async fn make_room(
        &self,
        name: &str,
        bytes: u64,
        records: &[WorkspaceRecord],
    ) -> Result<(), RecordStoreError> {
        TooLarge::check(bytes)?;
        self.clear_away().await?;
        let mut others = self.list(records).await?;
        let source = source_named(name.into());
        others.retain(|other| other.source != source);
        // Logs can be loaded again, so they go first, and no file goes for them.
        others.sort_by_key(|other| (other.source.goes_on(), std::cmp::Reverse(other.used_ms)));
        let is_crowded = |others: &[ListedWorkspace]| {
            let taken: u64 =
                others.iter().filter_map(|other| other.cached).map(|it| it.bytes).sum();
            MAX_CACHED as usize <= others.len() || MAX_KEPT < bytes + taken
        };
        while is_crowded(&others)
            && let Some(Source::File { name: oldest, .. } | Source::Server { url: oldest }) =
                others.pop().map(|other| other.source)
        {
            if is_log(name) && !is_log(&oldest) {
                return Err(RecordStoreError::Crowded);
            }
            self.remove(&folder_name(&oldest)).await?;
        }
        Ok(())
    }

    /// Deletes damaged and unfinished sessions, which the user could neither open nor see.
    async fn clear_away(&self) -> Result<(), RecordStoreError> {
        for name in names(&self.folder).await? {
            use CapsuleError::{Damaged, Foreign};
            let found = self.session(&name).await;
            if let Err(
                RecordStoreError::Unknown
                | RecordStoreError::Unreadable
                | RecordStoreError::Damaged(Damaged { .. } | Foreign),
            ) = found
            {
                self.remove(&name).await?;
            }
        }
        Ok(())
    }

    async fn read(&self, name: &str) -> Result<(Vec<u8>, Vec<u8>), RecordStoreError> {
        let folder = folder(&self.folder, &folder_name(name), false).await?;
        let about = open(&folder, ABOUT).await?;
        let events = open(&folder, EVENTS).await?;
        let about = self.cipher.decrypt(bytes(&about).await?).await?;
        Ok((about, self.cipher.decrypt(bytes(&events).await?).await?))
    }

    async fn write(
        &self,
        folder: &FileSystemDirectoryHandle,
        name: &str,
        content: &[u8],
    ) -> Result<(), RecordStoreError> {
        let file = self.cipher.encrypt(content).await?;
        let handle = open_to_write(folder, name).await?;
        let written = write_all(&handle, &file);
        // Nobody else can open the file until it is closed.
        handle.close();
        written
    }

    async fn remove(&self, folder_name: &str) -> Result<(), RecordStoreError> {
        let options = FileSystemRemoveOptions::new();
        options.set_recursive(true);
        let removed = self.folder.remove_entry_with_options(folder_name, &options);
        match JsFuture::from(removed).await.map_err(RecordStoreError::from) {
            Ok(_) | Err(RecordStoreError::Unknown) => Ok(()),
            Err(error) => Err(error),
        }
    }
}

/// Returns the root of the browser's private files for this page.
pub(super) async fn root() -> Result<FileSystemDirectoryHandle, RecordStoreError> {
    let scope: DedicatedWorkerGlobalScope = js_sys::global().unchecked_into();
    let storage = scope.navigator().storage();
    // This is missing on pages that do not come over a secure connection.
    if !has(&storage, "getDirectory") {
        return Err(RecordStoreError::Missing);
    }
    Ok(JsFuture::from(storage.get_directory()).await?.unchecked_into())
}

fn folder_name(name: &str) -> String {
    Digest::of(name.as_bytes()).to_string()
}

pub(super) async fn folder(
    parent: &FileSystemDirectoryHandle,
    name: &str,
    may_create: bool,
) -> Result<FileSystemDirectoryHandle, RecordStoreError> {
    let options = FileSystemGetDirectoryOptions::new();
    options.set_create(may_create);
    let folder = parent.get_directory_handle_with_options(name, &options);
    Ok(JsFuture::from(folder).await?.unchecked_into())
}

pub(super) async fn names(
    folder: &FileSystemDirectoryHandle,
) -> Result<Vec<String>, RecordStoreError> {
    let keys = folder.keys();
    let mut names = Vec::new();
    loop {
        let next = JsFuture::from(keys.next()?).await?;
        if Reflect::get(&next, &"done".into())?.is_truthy() {
            return Ok(names);
        }
        names.extend(Reflect::get(&next, &"value".into())?.as_string());
    }
}

async fn open(folder: &FileSystemDirectoryHandle, name: &str) -> Result<File, RecordStoreError> {
    let handle: FileSystemFileHandle =
        JsFuture::from(folder.get_file_handle(name)).await?.unchecked_into();
    Ok(JsFuture::from(handle.get_file()).await?.unchecked_into())
}

async fn bytes(file: &File) -> Result<Vec<u8>, RecordStoreError> {
    Ok(Uint8Array::new(&JsFuture::from(file.array_buffer()).await?).to_vec())
}

/// Opens a file, which is created if it does not exist.
pub(super) async fn open_to_write(
    folder: &FileSystemDirectoryHandle,
    name: &str,
) -> Result<FileSystemSyncAccessHandle, RecordStoreError> {
    let options = FileSystemGetFileOptions::new();
    options.set_create(true);
    let file: FileSystemFileHandle =
        JsFuture::from(folder.get_file_handle_with_options(name, &options)).await?.unchecked_into();
    if !has(&file, "createSyncAccessHandle") {
        return Err(RecordStoreError::Missing);
    }
    Ok(JsFuture::from(file.create_sync_access_handle()).await?.unchecked_into())
}

fn write_all(handle: &FileSystemSyncAccessHandle, bytes: &[u8]) -> Result<(), RecordStoreError> {
    handle.truncate_with_u32(0)?;
    let written = handle.write_with_u8_array(bytes)?;
    handle.flush()?;
    if whole(written) < bytes.len() as u64 {
        return Err(RecordStoreError::Browser("there is no room for it".into()));
    }
    Ok(())
}

fn has(object: &JsValue, method: &str) -> bool {
    Reflect::get(object, &method.into()).is_ok_and(|method| method.is_function())
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "a whole number")]
pub(super) fn whole(number: f64) -> u64 {
    number as u64
}
