//! The browser of the tests, and the driver with which wasm-bindgen's test runner controls it.

use std::path::PathBuf;

use anyhow::{Context as _, Result};

use crate::{packages, shell};

/// The headless shell comes first: the whole browser builds a window for each test.
const NAMES: [&str; 5] =
    ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "chrome"];
/// The browsers of macOS and Windows, which are not on the PATH.
const PLACES: [&str; 3] = [
    "/Applications/Chromium.app/Contents/MacOS/Chromium",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    r"C:\Program Files\Google\Chrome\Application\chrome.exe",
];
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
    let installed = || PLACES.into_iter().map(PathBuf::from).find(|place| place.is_file());
    let browser = NAMES.into_iter().find_map(shell::find).or_else(installed)?;
    Some(Chromium { browser, driver: shell::find(DRIVER)? })
}
