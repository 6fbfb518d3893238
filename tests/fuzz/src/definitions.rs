//! Any text is refused as a definitions file with a message, or its views work and can be written
//! and read again.

use everview_sync::definitions::{parse, to_toml};

use super::scene;

/// Reads the input as a definitions file.
pub fn check(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    match parse(text) {
        Ok(definitions) => {
            let written = to_toml(&definitions);
            assert_eq!(parse(&written).as_ref(), Ok(&definitions), "written as\n{written}");
            // Views without a meaning are refused when they are defined.
            let _ = scene::play(&definitions);
        }
        Err(error) => assert!(!error.to_string().is_empty()),
    }
}
