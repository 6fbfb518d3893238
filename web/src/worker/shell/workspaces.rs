//! The jobs for workspaces: saving, reading, listing and deleting them, and asking if one does not fit.

use std::rc::Rc;

use everview_protocol::session::{
    Keeping, ListedWorkspace, ListedWorkspaces, MisfitAnswer, MisfitQuestion, Reply, Source,
    Update, WorkerMessage,
};
use everview_sync::definitions;
use gloo::timers::future::TimeoutFuture;
use wasm_bindgen_futures::spawn_local;

use super::record_store::{self, MAX_CACHED, RecordStoreError, whole};
use super::workspace_store::WorkspaceStore;
use super::{EXAMPLE, Shell, fail, flush, show_file, with};
use crate::worker::opening::OpenedLog;
use crate::worker::saved_session::MAX_KEPT;
use crate::worker::workspace::{Workspace, WorkspaceRecord};

/// Stores the session's changes to workspaces until none is left.
pub(super) fn save(shell: &Rc<Shell>) {
    if *shell.is_saving.borrow() {
        return;
    }
    let now_ms = whole(js_sys::Date::now()).cast_signed();
    let Some(change) = shell.session.borrow_mut().take_workspace_change(now_ms) else { return };
    shell.is_saving.replace(true);
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let mut notices = Vec::new();
        let merge =
            async { WorkspaceStore::open().await?.merge(&change, now_ms, &mut notices).await };
        let stored = merge.await.map_err(|error| error.to_string());
        with(&shell, |session| session.receive_workspace(change, stored, &notices));
        flush(&shell);
        shell.is_saving.replace(false);
        save(&shell);
    });
}

/// Opens the workspaces, which then include those in the sessions of earlier releases.
async fn open() -> Result<WorkspaceStore, RecordStoreError> {
    let workspaces = WorkspaceStore::open().await?;
    record_store::migrate(&workspaces).await?;
    Ok(workspaces)
}

/// Returns the stored workspace of a source. If that cannot be read, the source opens without it,
/// and its first save reports the reason.
pub(super) async fn read(source: &Source) -> Option<Workspace> {
    try_read(source).await.unwrap_or_default()
}

async fn try_read(source: &Source) -> Result<Option<Workspace>, RecordStoreError> {
    Ok(open().await?.get(source).await?.map(|record| record.workspace))
}

/// Returns a file of this name, or with a number after it, that has no workspace or a reusable one.
pub(super) async fn free_name(name: &str, is_reusable: &dyn Fn(&Workspace) -> bool) -> Source {
    let mut source = Source::File { name: name.into(), url: None };
    let mut number = 1;
    // A browser that reads no workspace at all replaces none either.
    let is_taken = |found| match found {
        Ok(Some(stored)) => !is_reusable(&stored),
        Err(RecordStoreError::Workspace(_)) => true,
        Ok(None) | Err(_) => false,
    };
    while is_taken(try_read(&source).await) {
        number += 1;
        source = Source::File { name: format!("{name} ({number})"), url: None };
    }
    source
}

/// Replies with the workspaces of this browser.
pub(in crate::worker) fn list_workspaces(shell: &Rc<Shell>, id: u32) {
    let shell = Rc::clone(shell);
    spawn_local(async move {
        let listed = list().await;
        let reply =
            listed.map_or_else(|error| Reply::Impossible(error.to_string()), Reply::Workspaces);
        shell.port.send(WorkerMessage::Reply { id, reply });
    });
}

async fn list() -> Result<ListedWorkspaces, RecordStoreError> {
    let records = open().await?.all().await?;
    let mut workspaces = record_store::list(&records).await?;
    for record in records {
        let work = record.workspace.summary();
        if let Some(cached) = workspaces.iter_mut().find(|it| it.source == record.source) {
            cached.work = work;
        } else if !work.is_empty() {
            let WorkspaceRecord { source, used_ms, .. } = record;
            let needs_file = matches!(&source, Source::File { name, url: None } if name != EXAMPLE);
            workspaces.push(ListedWorkspace { source, work, cached: None, needs_file, used_ms });
        }
    }
    workspaces.sort_by_key(|workspace| std::cmp::Reverse(workspace.used_ms));
    Ok(ListedWorkspaces { workspaces, max_cached: MAX_CACHED, max_cached_bytes: MAX_KEPT })
}

/// Deletes the workspace of a source, and its cached events.
pub(in crate::worker) fn delete_workspace(shell: &Rc<Shell>, id: u32, source: Source) {
    delete(shell, id, async move |shell| {
        // The events go first, since those of an earlier release have a workspace in them.
        if let Source::File { name, url: None } | Source::Server { url: name } = &source {
            match record_store::forget(name).await {
                Ok(()) | Err(RecordStoreError::Missing) => {}
                Err(error) => return Err(error),
            }
        }
        WorkspaceStore::open().await?.remove(&source).await?;
        with(shell, |session| session.note_deletion(&source));
        Ok(())
    });
}

/// Deletes the cached log of a server. Its workspace stays.
pub(in crate::worker) fn forget(shell: &Rc<Shell>, id: u32, name: String) {
    delete(shell, id, async move |shell| {
        record_store::forget(&name).await?;
        with(shell, |session| session.note_keeping(&name, Keeping::Deleted));
        Ok(())
    });
}

/// Runs a deletion, and replies with its result.
fn delete(
    shell: &Rc<Shell>,
    id: u32,
    deletion: impl AsyncFnOnce(&Shell) -> Result<(), RecordStoreError> + 'static,
) {
    let shell = Rc::clone(shell);
    spawn_local(async move {
        // A write that is under way would bring it back.
        while *shell.is_keeping.borrow() || *shell.is_saving.borrow() {
            TimeoutFuture::new(10).await;
        }
        let deleted = deletion(&shell).await;
        flush(&shell);
        let reply =
            deleted.map_or_else(|error| Reply::Impossible(error.to_string()), |()| Reply::Done);
        shell.port.send(WorkerMessage::Reply { id, reply });
    });
}

/// Shows a file with its workspace. If that does not fit, the file waits, and nothing is replaced.
pub(super) fn show_if_fitting(shell: &Rc<Shell>, mut opened: OpenedLog, name: String) {
    let problems = opened.workspace.try_on(&mut opened.engine);
    // The views of a link are compared by their digest instead.
    if problems.is_empty() || shell.session.borrow().linked_setup().is_some() {
        return show_file(shell, opened);
    }
    shell.port.send(WorkerMessage::Update(Update::Misfit(MisfitQuestion { name, problems })));
    shell.unfitting.replace(Some(opened));
}

/// Opens the file that waits because its workspace does not fit.
pub(in crate::worker) fn answer_misfit(shell: &Rc<Shell>, answer: MisfitAnswer) {
    let Some(mut opened) = shell.unfitting.take() else { return };
    let (MisfitAnswer::NewWorkspace, Source::File { name, .. }) = (answer, opened.source.clone())
    else {
        return show_file(shell, opened);
    };
    let shell = Rc::clone(shell);
    let number = *shell.opening.borrow();
    spawn_local(async move {
        opened.source = free_name(&name, &|_| false).await;
        opened.workspace =
            Workspace { mappings: opened.workspace.mappings, ..Workspace::default() };
        match definitions::parse(&opened.definitions).map(|parsed| opened.engine.define(&parsed)) {
            _ if *shell.opening.borrow() != number => {}
            Ok(Ok(())) => show_file(&shell, opened),
            Ok(Err(error)) => fail(&shell, &name, &error),
            Err(error) => fail(&shell, &name, &error),
        }
    });
}
