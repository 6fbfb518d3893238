//! What a log knows of the Rust program that uses it.
//!
//! Views and upcasters in Rust are in no file of the data folder. So a program records their names, and the plain
//! `everview` command then knows what it lacks: it leaves out the views that need this code, and names them.

use std::fmt;

use everview_core::{Definitions, Engine, View};
use everview_sync::definitions;
use serde::{Deserialize, Serialize};

use super::metadata::{
    MetadataReader, PROGRAMS, last_definitions_version, parse_metadata, text_metadata,
};
use super::{LogError, LogKeys, StoredDefinitions};

/// The `via` of definitions that a program has brought, instead of a file or a request.
pub(crate) const AT_START: &str = "start";

/// The last of the records `programs/N`, with the definitions that the program has brought.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct RustProgram {
    /// The code with which a node was last started.
    pub(crate) started: CodeOutline,
    /// The code that was last added to an open `Everview`.
    pub(crate) added: CodeOutline,
    /// The last definitions, if a program has brought them. They count unless the folder has chosen ones.
    #[serde(skip)]
    pub first_definitions: Option<String>,
}

/// The views and upcasters that an engine has in Rust.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CodeOutline {
    views: Vec<ViewOutline>,
    /// The types from and to which each converts, in the order of their registration.
    pub(crate) upcasters: Vec<(String, String)>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct ViewOutline {
    name: String,
    columns: Vec<String>,
    key_columns: usize,
}

impl CodeOutline {
    pub(crate) const fn has_views(&self) -> bool {
        !self.views.is_empty()
    }

    pub(crate) fn of(engine: &Engine) -> Self {
        let outline = |view: View<'_>| ViewOutline {
            name: view.name().into(),
            columns: view.columns().into(),
            key_columns: view.key_columns(),
        };
        Self {
            views: engine.rust_views().map(outline).collect(),
            upcasters: engine.rust_upcasters(),
        }
    }
}

impl RustProgram {
    /// Reads it from a log. It is empty if no program has left anything.
    pub fn read(read_metadata: &mut MetadataReader<'_>) -> Result<Self, LogError> {
        let last = PROGRAMS.last(read_metadata)?;
        let last = last.map(|(number, text)| parse_metadata(&PROGRAMS.name(number), &text));
        let version = last_definitions_version(read_metadata)?.filter(|it| it.via == AT_START);
        let text = version.map(|version| read_metadata(&text_metadata(&version.hash)));
        Ok(Self {
            first_definitions: text.transpose()?.flatten(),
            ..last.transpose()?.unwrap_or_default()
        })
    }

    /// Returns the definitions with which a node would start: chosen ones, or else the first, or else proposed ones.
    pub fn definitions_beside(
        &self,
        stored: Option<StoredDefinitions>,
        keys: Option<&LogKeys>,
    ) -> Result<Option<String>, LogError> {
        match stored.filter(|it| it.are_chosen || self.first_definitions.is_none()) {
            Some(stored) => stored.text(keys).map(Some),
            None => Ok(self.first_definitions.clone()),
        }
    }

    /// Returns true if it lists all of some code.
    pub(crate) fn has(&self, code: &CodeOutline) -> bool {
        let both = [&self.started, &self.added];
        code.views.iter().all(|view| both.iter().any(|it| it.views.contains(view)))
            && code.upcasters.iter().all(|pair| both.iter().any(|it| it.upcasters.contains(pair)))
    }

    /// Lets an engine take definitions that need this program's code, without the views that do.
    pub fn expect_in(&self, engine: &mut Engine) {
        // Earlier releases have recorded only the definitions.
        if let Some(Ok(first)) = self.first_definitions.as_deref().map(definitions::parse) {
            engine.expect_server_views(&first);
        }
        let both = [&self.added, &self.started];
        engine.expect_rust_views(both.iter().flat_map(|it| &it.views).map(|it| it.name.clone()));
        let mut upcasters: Vec<_> = both.iter().flat_map(|it| it.upcasters.clone()).collect();
        upcasters.sort_by(|one, other| one.0.cmp(&other.0));
        upcasters.dedup_by(|later, first| later.0 == first.0);
        for (from, to) in upcasters {
            engine.expect_rust_upcaster(from, to);
        }
    }

    /// Returns what a program without Rust code lacks with some definitions.
    pub fn absent_with(&self, definitions: &Definitions) -> Option<AbsentCode> {
        let mut engine = Engine::default();
        self.expect_in(&mut engine);
        // Whoever uses invalid definitions reports them.
        engine.define(definitions).or_else(|_| engine.define(&Definitions::default())).ok()?;
        AbsentCode::of(&engine)
    }
}

/// The parts of a log's program that another program lacks. It is displayed as a sentence.
#[derive(Debug)]
pub struct AbsentCode {
    /// The views in Rust, and those that read them.
    pub views: Vec<String>,
    upcasters: Vec<String>,
}

impl AbsentCode {
    pub(crate) fn of(engine: &Engine) -> Option<Self> {
        let views = engine.absent_views().to_vec();
        let upcasters: Vec<_> = engine.absent_upcasters().map(String::from).collect();
        (!views.is_empty() || !upcasters.is_empty()).then_some(Self { views, upcasters })
    }
}

impl fmt::Display for AbsentCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("this program lacks Rust code that the log's own program has")?;
        if !self.views.is_empty() {
            write!(f, ". These views are left out: `{}`", self.views.join("`, `"))?;
        }
        if !self.upcasters.is_empty() {
            write!(f, ". Events of these types are not upcast: `{}`", self.upcasters.join("`, `"))?;
        }
        Ok(())
    }
}
