//! Finds the files that get a new name when they change, so that browsers may keep them for a year.
//!
//! A file that is taken for one wrongly stays outdated for that year, while one that is missed only costs a
//! revalidation. Vite copies `public/assets` into the folder of its own files, and only its manifest tells the two
//! apart. Without a manifest, a name therefore counts only for code, which people rarely copy there.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use serde::Deserialize;
use tokio::sync::Mutex;

use super::file_tags::FileStamp;

/// The folders in which `SvelteKit` and Next.js have only such files.
const IMMUTABLE_FOLDERS: [&str; 2] = ["_app/immutable/", "_next/static/"];

#[derive(Debug)]
pub(super) struct HashedNames {
    manifest: PathBuf,
    /// The files that the manifest listed when it had this stamp.
    listed: Mutex<Option<(FileStamp, BTreeSet<String>)>>,
}

/// An entry of Vite's manifest.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ManifestChunk {
    file: String,
    css: Vec<String>,
    assets: Vec<String>,
}

impl HashedNames {
    pub(super) fn new(root: &Path) -> Self {
        Self { manifest: root.join(".vite/manifest.json"), listed: Mutex::default() }
    }

    /// Returns true if the name of a file, relative to the site's folder, has a hash of its content.
    pub(super) async fn contains(&self, name: &str) -> bool {
        let (stem, extension) = name.rsplit_once('.').unwrap_or_default();
        let is_code = ["js", "mjs", "css", "wasm"].contains(&extension);
        if IMMUTABLE_FOLDERS.iter().any(|it| name.starts_with(it))
            || is_code && has_trunk_hash(stem)
        {
            return true;
        }
        // A manifest also lists the files of a build that is set to leave out hashes.
        let Some(hash) = vite_hash(stem).filter(|_| name.starts_with("assets/")) else {
            return false;
        };
        self.is_in_manifest(name).await.unwrap_or_else(|| is_code && !has_word(hash))
    }

    /// Returns none if the site has no manifest. One that cannot be read lists nothing.
    async fn is_in_manifest(&self, name: &str) -> Option<bool> {
        let stamp = FileStamp::of(&self.manifest).await.ok()?;
        let mut listed = self.listed.lock().await;
        if listed.as_ref().is_none_or(|(known, _)| *known != stamp) {
            let json = tokio::fs::read(&self.manifest).await.unwrap_or_default();
            let chunks: BTreeMap<String, ManifestChunk> =
                serde_json::from_slice(&json).unwrap_or_default();
            let files = chunks.into_values().flat_map(|it| [vec![it.file], it.css, it.assets]);
            *listed = Some((stamp, files.flatten().collect()));
        }
        listed.as_ref().map(|(_, files)| files.contains(name))
    }
}

/// Returns the end of `app-Bq3_xZ-a`, but not that of `team-portrait` or `photo-20270101`.
fn vite_hash(stem: &str) -> Option<&[u8; 8]> {
    let [b'-', hash @ ..] = stem.as_bytes().last_chunk::<9>()? else { return None };
    hash.iter().any(u8::is_ascii_uppercase).then_some(hash)
}

/// Returns true for `DarkMode`, `Spring27` and `v2-Light`, which a person has more likely written.
fn has_word(hash: &[u8]) -> bool {
    let lower_case_runs = hash.split(|it| !it.is_ascii_lowercase()).filter(|run| !run.is_empty());
    lower_case_runs.map(<[u8]>::len).min().is_some_and(|shortest| 3 <= shortest)
}

/// Returns true for `app-5f0c1e9a7b3d2c48` and `app-5f0c1e9a7b3d2c48_bg`. The hash may lack a leading zero.
fn has_trunk_hash(stem: &str) -> bool {
    let (_, hash) = stem.trim_end_matches("_bg").rsplit_once('-').unwrap_or_default();
    (15..=16).contains(&hash.len())
        && hash.bytes().all(|it| it.is_ascii_hexdigit())
        && !hash.bytes().all(|it| it.is_ascii_digit())
}
