//! The browser of the tests, and the driver with which wasm-bindgen's test runner controls it.

use std::path::PathBuf;

use anyhow::{Context as _, Result};

use crate::{packages, shell};

/// The headless shell comes first: the whole browser builds a window for each test.
const NAMES: [&str; 5] =
    ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "chrome"];
const DRIVER: &str = "chromedriver";

/// An installed Chromium.
#[derive(Debug)]
pub(crate) struct Chromium {
    /// Its executable.
    pub(crate) browser: PathBuf,
    /// The executable of its driver.
    pub(crate) driver: PathBuf,
}

/// Finds Chromium and its driver. On Debian they are installed when missing.
pub(crate) fn require() -> Result<Chromium> {
    if let Some(found) = find() {
        return Ok(found);
    }
    packages::install(&["chromium", "chromium-driver", "chromium-headless-shell"])?;
    find().context("Chromium was installed but is not on the PATH")
}

fn find() -> Option<Chromium> {
    let browser = NAMES.into_iter().find_map(shell::find)?;
    Some(Chromium { browser, driver: shell::find(DRIVER)? })
}
