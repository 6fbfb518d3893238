//! The versions of the definitions: who chose each, when and why.
//!
//! They are numbered metadata records, written after their definitions are in use. So a text that
//! differs from the last metadata record's is the next version, also if its node stopped before the
//! metadata record, or is of a release without versions. It is recorded before another text replaces
//! it.

use std::time::Duration;

use everview_core::Position;
use everview_protocol::release::{DefinitionsVersion, Releases, check_keeps_hidden, removed_parts};
use everview_sync::definitions::DefinitionsError;

use super::{DefinitionsText, Node, ReplaceError};
use crate::log::metadata::{
    VERSIONS, last_definitions_version, read_definitions_version, text_metadata,
};
use crate::log::program::AT_START;
use crate::platform::{clock, logging};
use crate::writer::{ClusterJob, VersionSet, WriteError};

/// The maximum size of a text that is kept. A longer one is listed, but cannot be rolled back to.
pub(crate) const MAX_STORED_TEXT_BYTES: usize = 1 << 20;

/// The maximum number of versions in a response.
const PAGE: u64 = 100;

/// How long another node gets to record the definitions that it has just shared.
const RECORD_DELAY: Duration = Duration::from_secs(1);

/// How long a reader of the definitions waits for their number. The writer may wait for its store.
const NUMBER_TIMEOUT: Duration = Duration::from_millis(500);

/// The origin of new definitions, and the versions that they may replace.
#[derive(Debug, Clone)]
pub(crate) struct Publication {
    pub(crate) by: Option<String>,
    /// One of the words of [`DefinitionsVersion::via`].
    pub(crate) via: &'static str,
    pub(crate) reason: String,
    pub(crate) expected: Option<VersionSet>,
    /// True if its author has read the expected version without the reactions and tables.
    pub(crate) has_read_part: bool,
    /// True for a program's own definitions. They get no file, so that an edit of them applies at the next start.
    pub(crate) is_of_program: bool,
    /// True if it must not even end a release whose views are built, and that only waits to be stored.
    pub(crate) gives_way: bool,
}

impl Publication {
    /// Creates one that may replace any version.
    pub(crate) fn new(by: Option<String>, via: &'static str, reason: impl Into<String>) -> Self {
        Self {
            by,
            via,
            reason: reason.into(),
            expected: None,
            has_read_part: false,
            is_of_program: false,
            gives_way: false,
        }
    }

    /// Creates that of the definitions with which a program begins.
    pub(crate) fn at_start() -> Self {
        Self { is_of_program: true, ..Self::new(None, AT_START, "In use when the node started") }
    }

    /// Returns an error if a text removes something that its author was not shown.
    pub(super) fn check_seen(&self, current: &str, next: &str) -> Result<(), DefinitionsError> {
        check_keeps_hidden(current, next)?;
        let mut lost = if self.has_read_part { removed_parts(current, next) } else { Vec::new() };
        lost.retain(|place| {
            ["reactions.", "tables.", "events."].iter().any(|part| place.starts_with(part))
        });
        if lost.is_empty() {
            return Ok(());
        }
        let problem = "would be lost, and If-Match has the ETag of a text that leaves parts out. \
                       Make your change to /definitions?original=true, and send it with that ETag";
        Err(DefinitionsError::Meaning { place: lost.join(", "), problem: problem.into() })
    }

    /// Returns true if it may replace only some versions.
    pub(super) const fn is_conditional(&self) -> bool {
        matches!(self.expected, Some(VersionSet::Listed(_)))
    }
}

/// The definitions in use and their versions, at one moment of the log.
struct InUse {
    /// The text, unless the node has only proposed one.
    text: Option<String>,
    version: u64,
    /// The last version that is recorded, or 0.
    last: u64,
}

impl InUse {
    /// Returns the text if it lacks its record.
    fn unrecorded(&self) -> Option<&str> {
        self.text.as_deref().filter(|_| self.last < self.version)
    }
}

fn hash_of(text: &str) -> String {
    blake3::hash(text.as_bytes()).to_string()
}

/// Returns a version of which only the text is known.
fn anonymous(version: u64, text: &str) -> DefinitionsVersion {
    let mut release = DefinitionsVersion::default();
    release.via = if version == 0 { "proposal" } else { "unknown" }.into();
    release.version = version;
    release.hash = hash_of(text);
    release
}

impl Node {
    /// Looks up the definitions in use. `own` are those of a node on its own.
    async fn in_use(&self, own: Option<&str>) -> Result<InUse, WriteError> {
        let cluster = self.cluster.clone();
        let own = own.map(str::to_owned);
        let lookup = self.writer.with_metadata_records(move |read_record| {
            // The writer's thread also copies the shared log, so both are of the same entry.
            let text = cluster.map_or(own, |cluster| cluster.definitions.borrow().clone());
            let release = last_definitions_version(read_record)?;
            let last = release.as_ref().map_or(0, |release| release.version);
            let hash = release.map(|release| release.hash);
            let version = text.as_deref().map(hash_of);
            let version = version.map_or(0, |own| last + u64::from(Some(own) != hash));
            Ok(InUse { text, version, last })
        });
        lookup.await
    }

    /// Returns the version of the node's definitions, unless they are about to be replaced by those of
    /// another node, or the log does not respond.
    pub(super) async fn version_of(&self, own: &mut DefinitionsText) -> Option<u64> {
        if own.version.is_none() {
            let found = tokio::time::timeout(NUMBER_TIMEOUT, self.in_use(own.chosen())).await;
            let found = found.ok()?.ok()?;
            own.version = (found.text.as_deref() == own.chosen()).then_some(found.version);
        }
        own.version
    }

    /// Returns an error unless a publication may replace the version in use.
    pub(super) async fn check_version(
        &self,
        own: &DefinitionsText,
        publication: &Publication,
    ) -> Result<(), ReplaceError> {
        if publication.is_conditional() {
            self.writer.in_cluster(ClusterJob::CatchUp).await?;
            self.check_expected(&self.in_use(own.chosen()).await?, publication).await?;
        }
        Ok(())
    }

    async fn check_expected(
        &self,
        in_use: &InUse,
        publication: &Publication,
    ) -> Result<(), ReplaceError> {
        match &publication.expected {
            Some(VersionSet::Listed(versions)) if !versions.contains(&in_use.version) => {
                let found = self.release(in_use.version).await?;
                let unrecorded = || anonymous(in_use.version, in_use.text.as_deref().unwrap_or(""));
                Err(ReplaceError::Stale(Box::new(found.unwrap_or_else(unrecorded))))
            }
            _ => Ok(()),
        }
    }

    /// Gives new definitions to the writer and to all nodes, and returns their version, which
    /// [`Node::record_release`] must record. The same text again stays the same version.
    pub(super) async fn put_to_use(
        &self,
        own: &DefinitionsText,
        text: &str,
        publication: &Publication,
    ) -> Result<u64, ReplaceError> {
        let mut has_waited = self.cluster.is_none();
        loop {
            self.writer.in_cluster(ClusterJob::CatchUp).await?;
            let in_use = self.in_use(own.chosen()).await?;
            self.check_expected(&in_use, publication).await?;
            // This node may not have had the latest text when the build began.
            publication.check_seen(in_use.text.as_deref().unwrap_or_default(), text)?;
            let is_same = in_use.text.as_deref() == Some(text);
            if let Some(unrecorded) = in_use.unrecorded().filter(|_| !is_same) {
                if !std::mem::replace(&mut has_waited, true) {
                    tokio::time::sleep(RECORD_DELAY).await;
                    continue;
                }
                self.add_release(anonymous(in_use.version, unrecorded), unrecorded).await;
            } else if in_use.text.is_none()
                && own.chosen().is_none()
                && Position::START < self.feed.head()
            {
                self.add_release(anonymous(0, own.text()), own.text()).await;
            }
            let next = in_use.version.max(in_use.last) + 1;
            let job = ClusterJob::Replace {
                text: text.into(),
                replaced: in_use.text,
                next_metadata: VERSIONS.name(next),
            };
            match self.writer.in_cluster(job).await {
                Err(WriteError::Precondition { .. }) => has_waited = false,
                done => return Ok(done.map(|()| if is_same { in_use.version } else { next })?),
            }
        }
    }

    /// Records a version, unless it has its record.
    pub(super) async fn record_release(&self, version: u64, text: &str, publication: Publication) {
        let mut release = anonymous(version, text);
        release.by = publication.by;
        release.reason = publication.reason;
        release.via = publication.via.into();
        release.time = Some(clock::now().to_string());
        release.position = Some(self.feed.head().get());
        self.add_release(release, text).await;
        // A release from a file has no response that could carry them.
        for warning in self.old_node_warnings(self.module_version(text).await) {
            logging::warn!("{}", warning.message);
        }
    }

    /// Records the definitions that a node on its own has started with, after those that they replace.
    pub(crate) async fn record_first_version(
        &self,
        replaced: Option<&str>,
        publication: Publication,
    ) {
        let mut own = self.definitions.lock().await;
        if let Ok(before) = self.in_use(replaced).await
            && let Some(text) = before.unrecorded()
        {
            self.add_release(anonymous(before.version, text), text).await;
        }
        if let Ok(in_use) = self.in_use(own.chosen()).await
            && let Some(text) = in_use.unrecorded()
        {
            self.record_release(in_use.version, text, publication).await;
        }
        own.version = None;
    }

    /// Stores a version and its text. A full disk must not keep definitions from being replaced, so a
    /// failure is only printed.
    async fn add_release(&self, release: DefinitionsVersion, text: &str) {
        let record = serde_json::to_string(&release).unwrap_or_default();
        let record = (VERSIONS.name(release.version), record);
        let text = (text.len() <= MAX_STORED_TEXT_BYTES)
            .then(|| (text_metadata(&release.hash), text.to_owned()));
        let adding = async {
            let both = text.into_iter().chain([record.clone()]).collect();
            // An earlier version may have the same text.
            Ok::<_, WriteError>(
                self.writer.add_metadata_records(both).await?
                    || self.writer.add_metadata_records(vec![record]).await?,
            )
        };
        if let Err(error) = adding.await {
            let version = release.version;
            logging::warn!("version {version} of the definitions is not recorded: {error}");
        }
    }

    async fn release(&self, version: u64) -> Result<Option<DefinitionsVersion>, WriteError> {
        let record =
            self.writer.metadata_records(vec![VERSIONS.name(version)]).await?.pop().flatten();
        Ok(record.as_deref().map(read_definitions_version).transpose()?)
    }

    async fn now_in_use(&self) -> Result<InUse, WriteError> {
        let own = self.definitions.lock().await;
        self.in_use(own.chosen()).await
    }

    /// Returns the latest versions before one, as far as this node has the log.
    pub(crate) async fn definitions_versions(&self, before: u64) -> Result<Releases, WriteError> {
        let in_use = self.now_in_use().await?;
        let end = before.min(in_use.last + 1);
        let names =
            (end.saturating_sub(PAGE)..end).rev().map(|version| VERSIONS.name(version)).collect();
        let metadata_records = self.writer.metadata_records(names).await?;
        let unrecorded = in_use.unrecorded().filter(|_| in_use.version < before);
        let unrecorded = unrecorded.map(|text| Ok(anonymous(in_use.version, text)));
        let recorded =
            metadata_records.iter().flatten().map(|record| read_definitions_version(record));
        let mut releases = Releases::default();
        releases.in_use = in_use.version;
        releases.versions = unrecorded.into_iter().chain(recorded).collect::<Result<_, _>>()?;
        Ok(releases)
    }

    /// Returns the text of a version, if it is kept.
    pub(crate) async fn text_of_version(&self, version: u64) -> Result<Option<String>, WriteError> {
        let in_use = self.now_in_use().await?;
        if in_use.version == version && in_use.text.is_some() {
            return Ok(in_use.text);
        }
        let Some(release) = self.release(version).await? else { return Ok(None) };
        Ok(self.writer.metadata_records(vec![text_metadata(&release.hash)]).await?.pop().flatten())
    }
}
