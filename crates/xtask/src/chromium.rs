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

/// Returns the path of Chromium. On Debian it is installed when missing.
pub(crate) fn browser() -> Result<PathBuf> {
    if let Some(found) = find() {
        return Ok(found);
    }
    packages::install(&["chromium-headless-shell"])?;
    find().context("Chromium was installed but is not on the PATH")
}

/// Returns [`browser`], and makes sure that a headless shell has the whole browser beside it. Some tests of pages
/// start that, since the shell hides no tabs and has no back/forward cache.
pub(crate) fn for_pages() -> Result<PathBuf> {
    let found = browser()?;
    if found.ends_with(NAMES[0]) {
        packages::require("chromium", "chromium")?;
    }
    Ok(found)
}

/// Returns the path of its driver. Debian's package brings the whole browser, which the driver needs.
pub(crate) fn driver() -> Result<PathBuf> {
    packages::require("chromedriver", "chromium-driver")
}

fn find() -> Option<PathBuf> {
    let installed = || PLACES.into_iter().map(PathBuf::from).find(|place| place.is_file());
    NAMES.into_iter().find_map(shell::find).or_else(installed)
}
