//! Opening a file with the setup of a link, apart from the person's own work on it.

use std::cell::RefCell;
use std::rc::Rc;

use everview_protocol::session::Source;

use super::record_store::{self, RecordStoreError};
use super::{EXAMPLE, NOT_KEPT, Shell, ask_for_file, fail, open_example, place, workspaces};
use crate::worker::opening::{FileOpener, OpenedLog};
use crate::worker::saved_session::{self, ReopenError};
use crate::worker::setup::Setup;
use crate::worker::workspace::Workspace;

/// The reason why cached events cannot be shown for a link.
#[derive(Debug, thiserror::Error)]
enum CachedEventsError {
    #[error(transparent)]
    Store(#[from] RecordStoreError),
    #[error(transparent)]
    Reopen(#[from] ReopenError),
    #[error("the link reads it with other fields or in another order. Your own work on it stays")]
    ReadOtherwise,
}

/// Returns the source that gets the setup of a link: its own, unless that would replace some work.
async fn source_for(source: Source, setup: &Setup) -> Source {
    let is_reusable = |stored: &Workspace| setup.leaves_intact(stored);
    match (workspaces::read(&source).await, &source) {
        (Some(stored), Source::File { name, .. }) if !is_reusable(&stored) => {
            workspaces::free_name(name, &is_reusable).await
        }
        _ => source,
    }
}

/// Gives a file the setup of a link, before it is read.
pub(super) async fn prepare(opening: &RefCell<FileOpener>, setup: &Setup) {
    let source = opening.borrow().source();
    let source = source_for(source, setup).await;
    opening.borrow_mut().open_as(source);
    opening.borrow_mut().use_workspace(setup.to_workspace());
}

/// Opens the cached events of a file with the setup of a link. `number` is that of the opening.
pub(super) async fn reopen(shell: &Rc<Shell>, number: u32, name: &str, setup: &Setup) {
    match cached(name, setup).await {
        _ if *shell.opening.borrow() != number => {}
        Ok(opened) => place(shell, opened),
        Err(_) if name == EXAMPLE => open_example(shell),
        Err(CachedEventsError::Store(RecordStoreError::Unknown)) => {
            ask_for_file(shell, name, NOT_KEPT);
        }
        Err(error @ CachedEventsError::ReadOtherwise) => {
            ask_for_file(shell, name, &error.to_string());
        }
        Err(error) => fail(shell, name, &error),
    }
}

async fn cached(name: &str, setup: &Setup) -> Result<OpenedLog, CachedEventsError> {
    let named = saved_session::source_named(name.into());
    let source = source_for(named.clone(), setup).await;
    // An earlier visit of the link may have left its events under the other name.
    let is_known = workspaces::read(&source).await.is_some();
    let holder = if is_known { &source } else { &named };
    let Source::File { name, .. } = holder else { return Err(RecordStoreError::Unknown.into()) };
    let (about, events) = record_store::read(name).await?;
    if workspaces::read(holder).await.is_some_and(|stored| !setup.has_mappings_of(&stored)) {
        return Err(CachedEventsError::ReadOtherwise);
    }
    let opened = saved_session::reopen(&about, &events, Some(setup.to_workspace()))?;
    if opened.engine.log().disorder().is_some() != setup.keeps_order {
        return Err(CachedEventsError::ReadOtherwise);
    }
    if opened.source == source {
        return Ok(opened);
    }
    Ok(OpenedLog { source, is_stored: false, forks: Vec::new(), ..opened })
}
