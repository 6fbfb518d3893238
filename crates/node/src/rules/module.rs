//! The module of an application: its text, its metadata records in the log, and the places in its
//! sources.

#[cfg(feature = "quickjs")]
use std::sync::OnceLock;

#[cfg(feature = "quickjs")]
use base64::Engine as _;
#[cfg(feature = "quickjs")]
use base64::engine::general_purpose::STANDARD;
#[cfg(feature = "quickjs")]
use oxc_sourcemap::SourceMap;
#[cfg(feature = "quickjs")]
use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};

use crate::log::LogError;
use crate::log::metadata::head_metadata;
use crate::platform::version::EverviewVersion;

/// The maximum number of bytes of a metadata record. NATS takes 1 MiB at once, unless it is set to
/// less.
const PART_BYTES: usize = 60 << 10;

/// The name under which `QuickJS` knows the module.
pub(super) const SCRIPT: &str = "$module";

/// The beginning of the line in which `npx everview build` names its version.
const VERSION_BANNER: &str = "// Built with Everview ";

const LOOPS: [&str; 5] = ["for (", "for(", "while (", "while(", "do {"];
const DECLARATIONS: [&str; 3] = ["const ", "let ", "var "];

/// A line and a column of the module, from 1.
pub(super) type ModulePlace = (u32, u32);

/// One ES module whose default export is an application.
#[derive(Debug)]
pub(crate) struct AppModule {
    /// The name of its file.
    pub(crate) name: String,
    pub(crate) hash: String,
    pub(super) text: String,
    /// The inline source map. It is read at the first error.
    #[cfg(feature = "quickjs")]
    map: OnceLock<Option<SourceMap<'static>>>,
}

/// The metadata record that is stored last, when all parts are there.
#[derive(Serialize, Deserialize)]
struct ModuleManifest {
    name: String,
    parts: usize,
}

impl AppModule {
    pub(crate) fn new(name: String, text: String) -> Self {
        Self {
            name,
            hash: blake3::hash(text.as_bytes()).to_string(),
            text,
            #[cfg(feature = "quickjs")]
            map: OnceLock::new(),
        }
    }

    /// Returns the version of the package that has built it. That says nothing about the age of its sources.
    pub(crate) fn built_with(&self) -> Option<EverviewVersion> {
        let first = self.text.lines().find(|line| !line.starts_with("#!"))?;
        EverviewVersion::parse(first.strip_prefix(VERSION_BANNER)?)
    }

    /// Returns the names and texts of its metadata records, in the order in which they must be stored.
    pub(crate) fn metadata_records(&self) -> Vec<(String, String)> {
        let name = head_metadata(&self.hash);
        let mut metadata_records = Vec::new();
        let mut rest = self.text.as_str();
        while !rest.is_empty() {
            let (part, later) = rest.split_at(rest.floor_char_boundary(PART_BYTES));
            metadata_records.push((format!("{name}/{}", metadata_records.len()), part.to_owned()));
            rest = later;
        }
        let head = ModuleManifest { name: self.name.clone(), parts: metadata_records.len() };
        metadata_records.push((name, serde_json::json!(head).to_string()));
        metadata_records
    }

    /// Reads a module from its metadata records. Returns none if the log does not have it.
    pub(crate) fn of_metadata_records(
        hash: &str,
        mut read_metadata: impl FnMut(&str) -> Result<Option<String>, LogError>,
    ) -> Result<Option<Self>, LogError> {
        let damaged = || LogError::Corrupt { detail: format!("the module {hash} is not whole") };
        let Some(head) = read_metadata(&head_metadata(hash))? else { return Ok(None) };
        let ModuleManifest { name, parts } = serde_json::from_str(&head).map_err(|_| damaged())?;
        let part = |number| {
            read_metadata(&format!("{}/{number}", head_metadata(hash)))?.ok_or_else(damaged)
        };
        let module = Self::new(name, (0..parts).map(part).collect::<Result<_, _>>()?);
        if module.hash == hash { Ok(Some(module)) } else { Err(damaged()) }
    }

    /// Returns the file and line of an error: the innermost place of its stack that is in no library.
    /// `around` is the function that was called, for errors without a stack.
    pub(super) fn locate(&self, stack: &str, around: Option<ModulePlace>) -> String {
        self.locate_by(stack, around, |place| place)
    }

    /// Returns the file and line at which rules were stopped. `QuickJS` names the place before a
    /// loop if it stops at the jump to its beginning, so a loop that follows at once is taken.
    pub(super) fn locate_loop(&self, stack: &str, around: Option<ModulePlace>) -> String {
        let is_loop = |text: &str| LOOPS.iter().any(|begin| text.contains(begin));
        let declares = |text: &str| DECLARATIONS.iter().any(|begin| text.trim().starts_with(begin));
        self.locate_by(stack, around, |(line, column)| {
            let mut lines = (line..).zip(self.lines_from(line));
            let next = lines.find(|(at, text)| is_loop(text) || *at != line && !declares(text));
            next.filter(|(at, text)| *at != line && is_loop(text))
                .map_or((line, column), |it| (it.0, 1))
        })
    }

    #[cfg(not(feature = "quickjs"))]
    fn source_of(&self, (line, _): ModulePlace) -> String {
        format!("{}:{line}", self.name)
    }

    fn lines_from(&self, line: u32) -> impl Iterator<Item = &str> {
        self.text.lines().skip(line.saturating_sub(1) as usize)
    }

    fn locate_by(
        &self,
        stack: &str,
        around: Option<ModulePlace>,
        adjust: impl Fn(ModulePlace) -> ModulePlace,
    ) -> String {
        let place = |frame: &str| {
            let (line, column) = frame.rsplit_once(SCRIPT)?.1.strip_prefix(':')?.split_once(':')?;
            Some((line.parse().ok()?, column.trim_end_matches(')').parse().ok()?))
        };
        let places = stack.lines().filter_map(place).chain(around.filter(|(line, _)| 0 < *line));
        let mut places = places.map(|place| self.source_of(adjust(place))).peekable();
        let first = places.peek().unwrap_or(&self.name).clone();
        places.find(|place| !place.contains("node_modules/")).unwrap_or(first)
    }

    #[cfg(feature = "quickjs")]
    fn source_of(&self, (line, column): ModulePlace) -> String {
        let mapped = self.map.get_or_init(|| self.read_map()).as_ref().and_then(|map| {
            // Bundlers map the blanks of a line to the end of the line before.
            let blanks = self.lines_from(line).next()?.find(|it: char| !it.is_whitespace())?;
            let column = column.saturating_sub(1).max(blanks.try_into().ok()?);
            let line = line.saturating_sub(1);
            let token = map.lookup_token_approx(&map.generate_lookup_table(), line, column)?;
            // A source is a URL.
            let source = percent_decode_str(map.get_source(token.get_source_id()?)?);
            let source = source.decode_utf8_lossy();
            Some(format!("{source}:{}", token.get_src_line().saturating_add(1)))
        });
        mapped.unwrap_or_else(|| format!("{}:{line}", self.name))
    }

    #[cfg(feature = "quickjs")]
    fn read_map(&self) -> Option<SourceMap<'static>> {
        let (_, address) = self.text.rsplit_once("//# sourceMappingURL=data:")?;
        let encoded = address.lines().next()?.split_once(";base64,")?.1;
        let json = String::from_utf8(STANDARD.decode(encoded.trim()).ok()?).ok()?;
        SourceMap::from_json_string(&json).ok().map(SourceMap::into_owned)
    }
}
