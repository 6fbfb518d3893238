//! The `SELECT` parser refuses any text with a place in it, or the view is maintained without a
//! panic and has the same rows after any seek.

use everview_core::{Definitions, ViewDefinition};

use super::scene;

/// Uses the input as a derived view over the table view of the scene, with another view over it.
pub fn check(bytes: &[u8]) {
    let Ok(text) = std::str::from_utf8(bytes) else { return };
    let over = "SELECT COUNT(*) AS n FROM v";
    let views = vec![
        scene::base(),
        ("v".to_owned(), ViewDefinition::Query(text.to_owned())),
        ("over".to_owned(), ViewDefinition::Query(over.to_owned())),
    ];
    if let Err(error) = scene::play(&Definitions { views, ..Definitions::default() }) {
        assert!(!error.to_string().is_empty());
    }
}
