//! The definitions of a node's views: their text, and where it is stored.
//!
//! Until somebody chooses definitions, the node proposes them from its events.

use std::path::Path;
use std::sync::Arc;
use std::{fs, io};

use everview_core::{DefineError, Definitions, Digest, Position};
use everview_protocol::proposal::propose;
use everview_protocol::release::{DefinitionsVersion, HiddenPart};
use everview_sync::definitions::slices::is_about_rights;
use everview_sync::definitions::{
    self, ANY_STREAM, DefinitionsError, ParsedDefinitions, ViewRole, reactions, sources, to_toml,
};

use super::{Node, Publication};
use crate::cluster::Cluster;
use crate::log::{CHOSEN, LogError, LogKeys, PROPOSED};
use crate::platform::logging;
use crate::platform::text::{stored_text, written_text};
use crate::rules::RulesError;
use crate::views::NodeStopped;
use crate::writer::{ClusterJob, WriteError};

/// The text of the definitions, with its comments.
#[derive(Debug, Default)]
pub(crate) struct DefinitionsText {
    pub(crate) parsed: Arc<ParsedDefinitions>,
    /// True if nobody chose them, or has begun to replace them.
    pub(super) are_proposed: bool,
    /// True if somebody chose this text.
    is_chosen: bool,
    /// Their version, once it was looked up.
    pub(super) version: Option<u64>,
    /// The texts that followers get, each with its digest: of the whole log, and of a slice.
    follower_texts: [(String, Digest); 2],
}

/// Why definitions were not replaced.
#[derive(Debug, thiserror::Error)]
pub enum ReplaceError {
    /// The text is no definitions file.
    #[error(transparent)]
    Parse(#[from] DefinitionsError),
    /// A view cannot be defined.
    #[error(transparent)]
    Define(Box<DefineError>),
    /// The data folder refuses them.
    #[error("the definitions are built, but could not be stored: {0}")]
    Store(#[from] io::Error),
    /// The thread of the views has ended.
    #[error(transparent)]
    Stopped(#[from] NodeStopped),
    /// The log refuses them.
    #[error(transparent)]
    Share(#[from] WriteError),
    /// Their module cannot be loaded.
    #[error(transparent)]
    App(#[from] RulesError),
    /// Another version is in use than the request expects.
    #[error("version {} is in use", .0.version)]
    Stale(Box<DefinitionsVersion>),
    /// Later definitions have come meanwhile.
    #[error("other definitions are being built")]
    Overtaken,
}

/// A definitions file that cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum DefinitionsFileError {
    #[error("{file}: {error}")]
    Unreadable { file: String, error: io::Error },
    #[error("{file}: {error}")]
    Invalid { file: String, error: DefinitionsError },
}

impl DefinitionsText {
    pub(super) fn new(all: Arc<ParsedDefinitions>, are_proposed: bool) -> Self {
        let text = &all.text;
        let mut parsed = all.views.clone();
        // Followers need only the views that slices and tables become.
        let has_slices = parsed.views.iter().any(|(name, _)| is_about_rights(name));
        let whole = if has_slices || sources::are_in(text) || is_for_operators(text) {
            rewritten(&all, &parsed)
        } else {
            text.clone()
        };
        parsed.views.retain(|(name, _)| !is_about_rights(name));
        let toml = rewritten(&all, &parsed);
        let limited =
            if has_slices { [HiddenPart::Rights.placeholder(), &toml].join("\n") } else { toml };
        let follower_texts = [whole, limited].map(|text| {
            let digest = Digest::of(text.as_bytes());
            (text, digest)
        });
        Self { parsed: all, are_proposed, is_chosen: !are_proposed, version: None, follower_texts }
    }

    /// Returns the definitions for the start of a node: those of a given file, or else the last ones, or
    /// else `first`, or else proposed ones.
    pub(crate) fn read(
        folder: &Path,
        file: Option<(&Path, &str)>,
        first: Option<String>,
        keys: Option<&LogKeys>,
    ) -> Result<(Self, Definitions), DefinitionsFileError> {
        let chosen = folder.join(CHOSEN);
        let proposed = folder.join(PROPOSED);
        let (text, name, are_proposed) = if let Some((path, text)) = file {
            (text.into(), path.display().to_string(), false)
        } else if chosen.exists() {
            (read(&chosen, keys, stored_text)?, chosen.display().to_string(), false)
        } else if let Some(text) = first {
            (text, "the first definitions".into(), false)
        } else if proposed.exists() {
            (read(&proposed, keys, stored_text)?, proposed.display().to_string(), true)
        } else {
            (ANY_STREAM.into(), "the first definitions".into(), true)
        };
        let parsed = ParsedDefinitions::new(&text)
            .map_err(|error| DefinitionsFileError::Invalid { file: name.clone(), error })?;
        let views = parsed.views.clone();
        Ok((Self::new(parsed.into(), are_proposed), views))
    }

    /// Returns the text of a definitions file.
    pub(crate) fn of_file(
        path: &Path,
        keys: Option<&LogKeys>,
    ) -> Result<String, DefinitionsFileError> {
        read(path, keys, written_text)
    }

    /// Returns the text as it was sent.
    pub(crate) fn text(&self) -> &str {
        &self.parsed.text
    }

    /// Returns the text, unless the node has proposed it.
    pub(super) fn chosen(&self) -> Option<&str> {
        self.is_chosen.then_some(self.text())
    }

    /// Returns the text for followers, and its digest, by which they notice other definitions. A
    /// limited one receives neither the comments nor who sees what.
    pub(crate) fn for_followers(&self, is_limited: bool) -> &(String, Digest) {
        &self.follower_texts[usize::from(is_limited)]
    }

    /// Returns true if nobody chose them.
    pub(crate) const fn are_proposed(&self) -> bool {
        self.are_proposed
    }
}

/// Returns true if only operators may read a text, since it names a module or has reactions. Their
/// URLs may have secrets.
fn is_for_operators(text: &str) -> bool {
    definitions::app_of(text).is_some() || reactions::parse(text) != Ok(None)
}

/// Returns a text as it was sent, or as followers get it if it is for operators.
pub(crate) fn for_viewers(text: String) -> String {
    if !is_for_operators(&text) {
        return text;
    }
    // Nothing is shown of a text that this release cannot take apart.
    let parsed = ParsedDefinitions::new(&text);
    parsed.map_or_else(
        |_| [HiddenPart::Reactions.placeholder(), "\n"].concat(),
        |parsed| rewritten(&parsed, &parsed.views),
    )
}

/// Returns some views and upcasters as TOML, with placeholders for the reactions and tables of their file.
fn rewritten(file: &ParsedDefinitions, views: &Definitions) -> String {
    let mut toml = String::new();
    for (part, is_hidden) in [
        (HiddenPart::Reactions, !file.reactions.is_empty()),
        (HiddenPart::Tables, sources::are_in(&file.text)),
    ] {
        if is_hidden {
            toml.extend([part.placeholder(), "\n"]);
        }
    }
    toml + &to_toml(views) + if file.module.is_some() { definitions::OF_MODULE } else { "" }
}

fn has_reactions(text: &str) -> bool {
    reactions::parse(text).ok().flatten().is_some_and(|all| !all.is_empty())
}

/// Returns true if a text has a placeholder instead of its reactions or tables.
pub(crate) fn hides_parts(text: &str) -> bool {
    text.contains(HiddenPart::Reactions.placeholder()) && !has_reactions(text)
        || text.contains(HiddenPart::Tables.placeholder()) && !sources::are_in(text)
}

/// Returns an error for definitions that two regions cannot have.
pub(crate) fn check_for_regions(definitions: &Definitions) -> Result<(), DefinitionsError> {
    let problem = "two regions cannot have slices: a removal in one would not hold in the other";
    let is_of_slices =
        |name| matches!(ViewRole::of(name), ViewRole::Permissions | ViewRole::GroupsOf(_));
    match definitions.views.iter().find(|(name, _)| is_of_slices(name)) {
        Some((name, _)) => {
            Err(DefinitionsError::Meaning { place: name.clone(), problem: problem.into() })
        }
        None => Ok(()),
    }
}

/// Reads definitions that a node has encrypted, or that somebody wrote.
fn read(
    path: &Path,
    keys: Option<&LogKeys>,
    decode: fn(&[u8]) -> io::Result<String>,
) -> Result<String, DefinitionsFileError> {
    let text =
        |bytes: Vec<u8>| decode(&keys.and_then(|it| it.open_whole(0, &bytes)).unwrap_or(bytes));
    fs::read(path).and_then(text).map_err(|error| DefinitionsFileError::Unreadable {
        file: path.display().to_string(),
        error,
    })
}

impl Node {
    /// Returns the definitions as they were sent.
    pub(crate) async fn definitions(&self) -> String {
        self.definitions.lock().await.text().into()
    }

    /// Returns all parts of the definitions.
    pub(crate) async fn parsed_definitions(&self) -> Arc<ParsedDefinitions> {
        Arc::clone(&self.definitions.lock().await.parsed)
    }

    /// Returns the definitions as followers get them.
    pub(crate) async fn definitions_for_followers(&self, is_limited: bool) -> String {
        self.definitions.lock().await.for_followers(is_limited).0.clone()
    }

    /// Returns the definitions as they were sent or else as followers get them, and their version.
    /// Limited callers get neither the first nor the last.
    pub(crate) async fn versioned_definitions(
        &self,
        is_original: bool,
        is_limited: bool,
    ) -> (String, Option<u64>) {
        let mut current = self.definitions.lock().await;
        let version = if is_limited { None } else { self.version_of(&mut current).await };
        let follower_text = &current.for_followers(is_limited).0;
        (if is_original && !is_limited { current.text() } else { follower_text }.into(), version)
    }

    /// Puts the node's definitions into the shared log, if they come from a changed file or the log
    /// has none. Returns false if that fails.
    pub(crate) async fn share_definitions(
        &self,
        cluster: &Cluster,
        is_changed: bool,
        publication: Publication,
    ) -> bool {
        let shared = cluster.definitions.subscribe();
        let own = self.definitions.lock().await;
        let is_new = |known: &String| is_changed && known != own.text();
        while !own.are_proposed && shared.borrow().as_ref().is_none_or(is_new) {
            match self.put_to_use(&own, own.text(), &publication).await {
                Err(ReplaceError::Share(WriteError::Log(error)))
                    if matches!(*error, LogError::Unavailable(_)) =>
                {
                    continue;
                }
                Err(error) => {
                    logging::warn!("the definitions are not shared: {error}");
                    return false;
                }
                Ok(version) => self.record_release(version, own.text(), publication).await,
            }
            break;
        }
        true
    }

    /// Builds the views of definitions that are stored or shared already. `latest` returns them when
    /// no other change is under way. Returns the error for which the node keeps its views, if any.
    pub(crate) async fn take_over(
        &self,
        latest: impl FnOnce() -> Option<String>,
    ) -> Option<ReplaceError> {
        let mut current = self.definitions.lock().await;
        // The same text may have come back as a later version.
        current.version = None;
        let text = latest()?;
        if text == current.text() {
            current.is_chosen = true;
            return None;
        }
        let built = async {
            let parsed = Arc::new(ParsedDefinitions::new(&text)?);
            self.build(&parsed).await?;
            Ok::<_, ReplaceError>((parsed, self.hooks()?))
        };
        match built.await {
            Ok((parsed, hooks)) => {
                if self.cluster.is_none() {
                    // It fails only if the node is stopping.
                    let _ = self.writer.in_cluster(ClusterJob::Define(text.clone())).await;
                }
                hooks.definitions_published(&parsed).await;
                let digest = blake3::hash(text.as_bytes()).to_hex();
                logging::info!(digest = &digest[..16], "the node takes the stored definitions");
                *current = DefinitionsText::new(parsed, false);
                None
            }
            Err(error) => {
                logging::error!(
                    "this node keeps its views, since the stored or shared ones fail: {error}"
                );
                Some(error)
            }
        }
    }

    /// Returns true if the folder or the cluster has definitions that a program's first ones do not replace.
    pub(crate) fn has_stored_definitions(&self) -> bool {
        match &self.cluster {
            Some(cluster) => cluster.definitions.borrow().is_some(),
            None => self.folder.as_ref().is_some_and(|folder| folder.join(CHOSEN).exists()),
        }
    }

    /// Stores definitions that were chosen at the start for the next start.
    pub(crate) async fn store_definitions(&self) -> io::Result<()> {
        self.store(CHOSEN, &self.definitions().await)
    }

    /// Proposes views each time the log has become ten times as long, until somebody chooses others
    /// or the node stops.
    pub(crate) async fn propose_views(&self) {
        let mut states = self.views.states();
        let is_new = self.folder.as_ref().is_none_or(|folder| !folder.join(PROPOSED).exists());
        let mut next = if is_new { 1 } else { next_proposal(self.feed.head()) };
        loop {
            tokio::select! {
                _ = states.wait_for(|state| next <= state.position.get()) => {}
                () = self.stopping() => return,
            }
            let mut current = self.definitions.lock().await;
            if !current.are_proposed {
                return;
            }
            let proposed = self.views.run_with_archive(|engine, archive| {
                let sample = archive.sample(engine.log());
                let text = propose(sample.as_ref().unwrap_or(engine).log(), 1);
                let parsed = ParsedDefinitions::new(&text).ok();
                (parsed.filter(|it| engine.begin_define_or_await(&it.views).is_ok()), engine.head())
            });
            let Ok((parsed, head)) = proposed.await else { return };
            if let Some(parsed) = parsed {
                self.views.note_definitions();
                logging::info!(events = head.get(), "the node has proposed definitions");
                // If they cannot be stored, the next start proposes them again.
                let _ = self.store(PROPOSED, &parsed.text);
                *current = DefinitionsText::new(parsed.into(), true);
            }
            next = next_proposal(head);
        }
    }

    /// Stores definitions. The old file is replaced as a whole.
    pub(super) fn store(&self, name: &str, text: &str) -> io::Result<()> {
        // A cluster has them in its log.
        let (Some(folder), None) = (&self.folder, &self.cluster) else { return Ok(()) };
        // Proposed definitions have the names of event types and fields.
        let sealed = self.keys.as_ref().map(|keys| keys.seal_whole(0, text.as_bytes()));
        let sealed = sealed.transpose().map_err(io::Error::other)?;
        let bytes = sealed.as_deref().unwrap_or(text.as_bytes());
        crate::platform::os::replace_for_owner(&folder.join(name), bytes)
    }
}

/// Returns the length of the log at which views are proposed again: the next power of ten.
fn next_proposal(head: Position) -> u64 {
    head.get().checked_ilog10().map_or(1, |digits| 10_u64.saturating_pow(digits + 1))
}
