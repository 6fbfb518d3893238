//! The file of definitions that a node has brought, which it tells the other nodes.

use std::path::{Path, PathBuf};

use everview_sync::definitions::enums;

use super::Node;
use crate::log::metadata::module_of;

/// The file of `--views` or `--app`, as the node has last read it.
#[derive(Debug, Clone)]
pub(crate) struct OwnDefinitions {
    pub(crate) path: PathBuf,
    pub(crate) content: FileContent,
    /// True if the node started with other definitions, since the cluster had replaced these.
    pub(crate) was_passed_over: bool,
    /// A sentence with the remedy, while all nodes have this file and it cannot take effect.
    pub(crate) notice: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum FileContent {
    /// Definitions as they are written.
    Views(String),
    /// The hash of a module. Its definitions depend on the release that derives them.
    Module(String),
}

impl FileContent {
    /// Returns a digest that is equal for equal files.
    pub(crate) fn digest(&self) -> String {
        match self {
            Self::Views(text) => blake3::hash(text.as_bytes()).to_string(),
            Self::Module(hash) => hash.clone(),
        }
    }

    /// Returns true if some definitions are those of this file.
    pub(crate) fn is_in(&self, definitions: &str) -> bool {
        match self {
            Self::Views(text) => {
                text == definitions || enums::carry_over(text, definitions) == definitions
            }
            Self::Module(hash) => module_of(definitions).as_ref() == Some(hash),
        }
    }
}

impl OwnDefinitions {
    pub(crate) fn new(path: &Path, content: FileContent) -> Self {
        Self { path: path.into(), content, was_passed_over: false, notice: None }
    }
}

impl Node {
    /// Notes the present content of the file. The other nodes have to learn it before it takes effect, or they
    /// would go back to their own.
    pub(crate) fn note_own_file(&self, content: FileContent) {
        self.own_definitions.send_modify(|own| {
            if let Some(own) = own.as_mut().filter(|own| own.content != content) {
                *own = OwnDefinitions::new(&own.path, content);
            }
        });
    }

    pub(crate) fn definitions_notice(&self) -> Option<String> {
        self.own_definitions.borrow().as_ref()?.notice.clone()
    }
}
