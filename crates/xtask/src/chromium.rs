//! The browser of the tests, and the driver with which wasm-bindgen's test runner controls it.

use std::path::PathBuf;

use anyhow::Result;

use crate::programs::Origin::Browser;
use crate::programs::Program;
use crate::shell;

/// The headless shell comes first: the whole browser builds a window for each test.
const NAMES: [&str; 5] =
    ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome", "chrome"];
/// The browsers of macOS and Windows, which are not on the PATH.
const PLACES: [&str; 3] = [
    "/Applications/Chromium.app/Contents/MacOS/Chromium",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    r"C:\Program Files\Google\Chrome\Application\chrome.exe",
];

/// A headless shell must have the whole browser beside it. Some tests of pages start that, since the
/// shell hides no tabs and has no back/forward cache.
pub(crate) const CHROMIUM: Program = Program {
    name: "Chromium or Chrome",
    file: "chromium",
    find_installed: |file| {
        find().filter(|it| !it.ends_with(NAMES[0]) || shell::find(file).is_some())
    },
    origins: &[Browser(&["chromium", "chromium-headless-shell"])],
};

/// Debian's package brings the whole browser, which the driver needs.
pub(crate) const DRIVER: Program = Program::new("chromedriver", &[Browser(&["chromium-driver"])]);

/// Returns the path of Chromium.
pub(crate) fn browser() -> Result<PathBuf> {
    CHROMIUM.require()
}

fn find() -> Option<PathBuf> {
    let installed = || PLACES.into_iter().map(PathBuf::from).find(|place| place.is_file());
    NAMES.into_iter().find_map(shell::find).or_else(installed)
}
