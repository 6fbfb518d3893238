//! The two ways to build WebAssembly modules.

use std::path::PathBuf;

use anyhow::Result;

use crate::tool::{self, Tool};
use crate::{project, shell};

const TARGET: &str = "wasm32-unknown-unknown";

/// The crates of a quick build. With one selection, their dependencies have one set of features, and
/// are built once for the demo and the tests.
pub(crate) const WASM_PACKAGES: &str = "--package everview-wasm --package everview-simulator \
    --package everview-dashboard --package everview-tests \
    --package seats-page --package pantry-page --package pantry-js";

/// The compiler's flags that keep one copy of each loop. The hot loops take many bytes at a time by themselves.
const SHORT_LOOPS: [&str; 4] = [
    "-Cno-vectorize-loops",
    "-Cllvm-args=-unroll-runtime=false",
    "-Cllvm-args=-unroll-allow-partial=false",
    "-Cllvm-args=-unroll-allow-peeling=false",
];

/// The purpose of a build.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Build {
    /// A demo or a test: built quickly, but larger and slower.
    Quick,
    /// A release: small and fast.
    Published,
}

impl Build {
    /// Returns the cargo profile.
    pub(crate) const fn profile(self) -> &'static str {
        match self {
            Self::Quick => "demo",
            Self::Published => "web",
        }
    }

    /// Compiles the packages and targets that these arguments of cargo select.
    pub(crate) fn compile(self, selection: &str) -> Result<()> {
        tool::require(if self == Self::Published { &[Tool::WasmOpt] } else { &[] })?;
        let profile = self.profile();
        let mut cargo =
            shell::cargo(&format!("build {selection} --target {TARGET} --profile {profile}"));
        if self == Self::Published {
            cargo.args(["--config", &format!("target.{TARGET}.rustflags={SHORT_LOOPS:?}")]);
        }
        shell::run(&mut cargo)
    }

    /// Returns the path of a compiled module.
    pub(crate) fn module(self, name: &str) -> PathBuf {
        project::target(&format!("{TARGET}/{}/{name}.wasm", self.profile()))
    }
}
