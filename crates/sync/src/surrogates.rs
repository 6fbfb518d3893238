//! Halves of surrogate pairs, as in a text that a service has cut off within an emoji. JSON allows their
//! escapes, but no event or command can hold them.

use alloc::string::String;

/// Replaces each half of a surrogate pair that is alone in a JSON text, as encoding in UTF-8 does.
pub fn without_lone_surrogates(mut json: &str) -> String {
    let unit = |text: &str| u16::from_str_radix(text.strip_prefix("\\u")?.get(..4)?, 16).ok();
    let mut out = String::with_capacity(json.len());
    while let Some(at) = json.find('\\') {
        out.push_str(&json[..at]);
        json = &json[at..];
        let (len, is_lone) = match (unit(json), json.get(6..).and_then(unit)) {
            (Some(0xd800..0xdc00), Some(0xdc00..0xe000)) => (12, false),
            (Some(0xd800..0xe000), _) => (6, true),
            _ => (if json.starts_with("\\\\") { 2 } else { 1 }, false),
        };
        out.push_str(if is_lone { "\u{fffd}" } else { &json[..len] });
        json = &json[len..];
    }
    out + json
}
