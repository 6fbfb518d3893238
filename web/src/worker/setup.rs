//! The setup of a place: what turns a source into the rows that a person sees.
//!
//! Its text is JSON, compressed with zlib and written in base64 for URLs. The checksum of zlib shows
//! a link that was cut short.

use std::io::{self, Read as _};
use std::str::FromStr;

use everview_core::{Capsule, Digest, ForkPlan, Log, Position};
use everview_protocol::session::ChosenMapping;
use flate2::Compression;
use flate2::read::{ZlibDecoder, ZlibEncoder};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::workspace::Workspace;
use crate::model::share::{bytes_from_text, text_from_bytes};

#[cfg(test)]
mod tests;

/// The maximum number of bytes that a setup unpacks to.
const MAX_BYTES: u64 = 16 << 20;

/// The mapping, the definitions, the boards and the what-if, as far as the source does not bring them.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Setup {
    /// The mappings with which the files were read.
    pub(super) mappings: Vec<ChosenMapping>,
    /// True if the files were not sorted, although they are not in the order of their times.
    pub(super) keeps_order: bool,
    /// The text of the definitions; none for those of a server or a simulation.
    pub(super) definitions: Option<String>,
    /// The boards as JSON; empty if there are none, or if a server has them.
    pub(super) boards: String,
    /// The fork that is shown, after those that it was made from.
    #[serde(serialize_with = "write_forks", deserialize_with = "read_forks")]
    pub(super) forks: Vec<(u64, ForkPlan)>,
    /// For the what-if of a file, the result of [`anchors`].
    pub(super) anchors: Option<String>,
}

/// Returns a digest of the events on which forks rest: those that the first one edits, and the last
/// one before it was made. Edits name positions, which a newer file may give to other events.
pub(super) fn anchors(forks: &[(u64, ForkPlan)], log: &Log) -> Option<String> {
    let (_, plan) = forks.first()?;
    let edited = plan.edits.iter().map(|edit| Position::new(edit.after.get() + edit.dropped));
    let events = edited.chain([plan.head]).filter_map(|position| log.get(position));
    let texts = events.map(|event| {
        let time = event.time.map_or_default(|time| time.to_string());
        [&time, event.event_type, event.subject, &event.data].join("\n")
    });
    Some(Digest::of(texts.collect::<Vec<_>>().join("\n").as_bytes()).to_string())
}

/// A text that is no setup.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the link was cut short or changed")]
pub(super) struct DamagedSetup;

impl Setup {
    /// Returns it as the workspace of a file.
    pub(super) fn to_workspace(&self) -> Workspace {
        let text = self.definitions.clone().unwrap_or_default();
        Workspace {
            mappings: self.mappings.clone(),
            ..Workspace::of_file(text, self.boards.clone())
        }
    }

    /// Returns true if it reads a file as a workspace does. Without mappings, any reading will do.
    pub(super) fn has_mappings_of(&self, workspace: &Workspace) -> bool {
        self.mappings.is_empty() || self.mappings == workspace.mappings
    }

    /// Returns true if it would replace nothing in the workspace of a file.
    pub(super) fn leaves_intact(&self, workspace: &Workspace) -> bool {
        let own = workspace.definitions.as_ref().map(|own| &own.text);
        self.has_mappings_of(workspace)
            && (own.is_none() || own == self.definitions.as_ref())
            && (workspace.boards.is_empty() || workspace.boards == self.boards)
    }

    /// Returns the text for a URL, which is empty for an empty setup.
    pub(super) fn to_text(&self) -> io::Result<String> {
        let mut packed = Vec::new();
        if *self != Self::default() {
            let json = serde_json::to_vec(self)?;
            ZlibEncoder::new(json.as_slice(), Compression::best()).read_to_end(&mut packed)?;
        }
        Ok(text_from_bytes(&packed))
    }
}

impl FromStr for Setup {
    type Err = DamagedSetup;

    fn from_str(text: &str) -> Result<Self, DamagedSetup> {
        if text.is_empty() {
            return Ok(Self::default());
        }
        let packed = bytes_from_text(text).ok_or(DamagedSetup)?;
        let mut json = Vec::new();
        let mut decoder = ZlibDecoder::new(packed.as_slice()).take(MAX_BYTES);
        decoder.read_to_end(&mut json).map_err(|_| DamagedSetup)?;
        serde_json::from_slice(&json).map_err(|_| DamagedSetup)
    }
}

/// Writes forks as a capsule that has nothing else, so that their plans have one versioned layout.
fn write_forks<S: Serializer>(forks: &[(u64, ForkPlan)], out: S) -> Result<S::Ok, S::Error> {
    let capsule = || Capsule { forks: forks.into(), ..Capsule::default() }.to_bytes();
    (!forks.is_empty()).then(|| text_from_bytes(&capsule())).serialize(out)
}

fn read_forks<'de, D: Deserializer<'de>>(input: D) -> Result<Vec<(u64, ForkPlan)>, D::Error> {
    use serde::de::Error as _;
    let Some(text) = Option::<String>::deserialize(input)? else { return Ok(Vec::new()) };
    let bytes = bytes_from_text(&text).ok_or_else(|| D::Error::custom(DamagedSetup))?;
    Ok(Capsule::from_bytes(&bytes, MAX_BYTES).map_err(D::Error::custom)?.forks)
}
