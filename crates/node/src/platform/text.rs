//! The texts of files with definitions.

use std::io;

use encoding_rs::{Encoding, UTF_8, UTF_16BE, UTF_16LE, WINDOWS_1252};

/// Returns the text of a file that somebody has written, in UTF-8 unless it has a byte order mark.
///
/// # Errors
///
/// Returns an error that names the first line with other bytes.
pub fn written_text(bytes: &[u8]) -> io::Result<String> {
    let (text, encoding, has_errors) = UTF_8.decode(bytes);
    if !has_errors {
        return Ok(text.into_owned());
    }
    let line = 1 + text.lines().take_while(|it| !it.contains(char::REPLACEMENT_CHARACTER)).count();
    Err(io::Error::other(format!("line {line} is not {}: save the file as UTF-8", encoding.name())))
}

/// Returns the text of a file in a data folder. Releases have read one that somebody had put there in UTF-16 and
/// Windows-1252 too, so those are stored data.
///
/// # Errors
///
/// Returns an error if it is no text, such as an encrypted file.
pub fn stored_text(bytes: &[u8]) -> io::Result<String> {
    let unmarked: &Encoding = match bytes {
        [_, 0, ..] => UTF_16LE,
        [0, ..] => UTF_16BE,
        _ if str::from_utf8(bytes).is_ok() => UTF_8,
        _ => WINDOWS_1252,
    };
    let (text, encoding, has_errors) = unmarked.decode(bytes);
    let is_binary = |it: char| it.is_control() && !it.is_ascii_whitespace();
    if has_errors || encoding != UTF_8 && text.contains(is_binary) {
        return Err(io::Error::other("it is not text"));
    }
    Ok(text.into_owned())
}

#[cfg(test)]
mod tests {
    use super::{stored_text, written_text};

    #[test]
    fn only_a_data_folder_has_definitions_in_windows_1252() {
        let old = b"# views\n# K\xf6ln";
        assert_eq!(stored_text(old).unwrap(), "# views\n# Köln");
        assert!(written_text(old).unwrap_err().to_string().starts_with("line 2 is not UTF-8"));
        for marked in [&b"\xff\xfeK\0\xf6\0"[..], b"\xef\xbb\xbfK\xc3\xb6"] {
            assert_eq!([stored_text(marked).unwrap(), written_text(marked).unwrap()], ["Kö"; 2]);
        }
        assert!(stored_text(b"\x9c\x01\xf3\x17").is_err());
    }
}
