//! Decodes texts in UTF-16 and Windows-1252.

use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;

use super::BYTE_ORDER_MARK;

/// A byte in the place of half a character. It is not valid UTF-8, so the record is refused.
const BROKEN: u8 = 0xff;

/// Turns UTF-16 into UTF-8, in chunks of any size.
#[derive(Debug, Clone)]
pub(super) struct Utf16Decoder {
    is_big_endian: bool,
    /// The first byte of a unit whose second byte has not come yet.
    half_unit: Option<u8>,
    /// The first unit of a surrogate pair whose second unit has not come yet.
    half_character: Option<u16>,
}

impl Utf16Decoder {
    /// Returns a decoder if an input is UTF-16: it begins with a byte order mark, or every other
    /// byte of its first two characters is 0.
    pub(super) fn of(start: &[u8]) -> Option<Self> {
        let is_big_endian = match start {
            [0xff, 0xfe, ..] => false,
            [0xfe, 0xff, ..] => true,
            [a, 0, b, 0, ..] if *a != 0 && *b != 0 => false,
            [0, a, 0, b, ..] if *a != 0 && *b != 0 => true,
            _ => return None,
        };
        Some(Self { is_big_endian, half_unit: None, half_character: None })
    }

    /// Returns the next bytes as UTF-8.
    pub(super) fn decode(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut out = Vec::with_capacity(bytes.len());
        for byte in bytes {
            let Some(first) = self.half_unit.take() else {
                self.half_unit = Some(*byte);
                continue;
            };
            let unit = [first, *byte];
            self.unit(
                if self.is_big_endian {
                    u16::from_be_bytes(unit)
                } else {
                    u16::from_le_bytes(unit)
                },
                &mut out,
            );
        }
        out
    }

    fn unit(&mut self, unit: u16, out: &mut Vec<u8>) {
        let pair = self.half_character.take().map(|first| [first, unit]);
        let decoded = match &pair {
            Some(pair) => char::decode_utf16(pair.iter().copied()).next(),
            None if (0xd800..0xdc00).contains(&unit) => {
                self.half_character = Some(unit);
                return;
            }
            None => char::decode_utf16([unit]).next(),
        };
        match decoded {
            Some(Ok(character)) => {
                out.extend_from_slice(character.encode_utf8(&mut [0; 4]).as_bytes());
            }
            _ => out.push(BROKEN),
        }
    }

    /// Ends the input. Returns an invalid byte if the input ends within a character.
    pub(super) fn finish(&mut self) -> &'static [u8] {
        let is_broken = self.half_unit.take().is_some_and(|half| half != b'\n')
            | self.half_character.take().is_some();
        if is_broken { &[BROKEN] } else { &[] }
    }
}

/// The characters of Windows-1252 from 0x80 on that differ from Latin-1. A space marks an unused
/// byte.
const WINDOWS_1252: [char; 32] = [
    '€', ' ', '‚', 'ƒ', '„', '…', '†', '‡', 'ˆ', '‰', 'Š', '‹', 'Œ', ' ', 'Ž', ' ', ' ', '‘', '’',
    '“', '”', '•', '–', '—', '˜', '™', 'š', '›', 'œ', ' ', 'ž', 'Ÿ',
];

/// Returns the text of a record. If it is not UTF-8, it is decoded as Windows-1252, of which
/// Latin-1 is a part.
///
/// # Errors
///
/// Returns the offset of the first byte that is not UTF-8, if the record is not Windows-1252
/// either: it also has characters in UTF-8, or bytes that are not used in texts.
pub(super) fn text(bytes: &[u8]) -> Result<Cow<'_, str>, usize> {
    let offset = match core::str::from_utf8(bytes) {
        Ok(text) => return Ok(Cow::Borrowed(text)),
        Err(error) => error.valid_up_to(),
    };
    let has_utf8 =
        !bytes[..offset].is_ascii() || bytes.utf8_chunks().any(|chunk| !chunk.valid().is_ascii());
    let character = |byte: &u8| match *byte {
        // Hardly any text has this byte, and many binary files do.
        BROKEN => None,
        0x80..=0x9f => {
            Some(WINDOWS_1252[usize::from(byte - 0x80)]).filter(|character| *character != ' ')
        }
        byte => Some(char::from(byte)),
    };
    let text =
        if has_utf8 { None } else { bytes.iter().map(character).collect::<Option<String>>() };
    text.map(Cow::Owned).ok_or(offset)
}

/// Returns the text of a whole file in UTF-8, UTF-16 or Windows-1252, or none if it is not a text.
/// Use it for files of definitions: a [`crate::Reader`] decodes events by itself.
///
/// ```
/// use everview_core::text_of;
///
/// assert_eq!(text_of(b"K\xf6ln").as_deref(), Some("Köln"));
/// assert_eq!(text_of(b"\xff\xfeK\0\xf6\0").as_deref(), Some("K\u{f6}"));
/// ```
pub fn text_of(bytes: &[u8]) -> Option<String> {
    let decoded = Utf16Decoder::of(bytes).map_or(Cow::Borrowed(bytes), |mut utf16| {
        let mut text = utf16.decode(bytes);
        text.extend_from_slice(utf16.finish());
        Cow::Owned(text)
    });
    let decoded = decoded.strip_prefix(BYTE_ORDER_MARK).unwrap_or(&decoded);
    text(decoded).ok().map(Cow::into_owned)
}

#[cfg(test)]
mod tests {
    use alloc::borrow::Cow;
    use alloc::vec::Vec;

    use super::{Utf16Decoder, text};

    #[test]
    fn utf16_is_decoded_in_chunks_of_any_size() {
        let text = "{\"city\":\"Łódź 🚲\"}\r\n";
        for is_big_endian in [false, true] {
            let bytes: Vec<u8> = text
                .encode_utf16()
                .flat_map(
                    |unit| if is_big_endian { unit.to_be_bytes() } else { unit.to_le_bytes() },
                )
                .collect();
            for size in 1..9 {
                let mut decoder = Utf16Decoder::of(&bytes).unwrap();
                let out: Vec<u8> =
                    bytes.chunks(size).flat_map(|chunk| decoder.decode(chunk)).collect();
                assert_eq!((out.as_slice(), decoder.finish()), (text.as_bytes(), &[][..]));
            }
        }
        assert!(Utf16Decoder::of(text.as_bytes()).is_none());
    }

    #[test]
    fn half_a_character_is_invalid() {
        let mut decoder = Utf16Decoder::of(&[0xff, 0xfe]).unwrap();
        assert_eq!(decoder.decode(&[0x3d, 0xd8, 0x41, 0]), [0xff]);
        assert_eq!((decoder.decode(&[0x3d, 0xd8]).len(), decoder.finish()), (0, &[0xff][..]));
    }

    #[test]
    fn windows_1252_is_read_unless_there_is_utf8_too() {
        assert_eq!(text(b"K\xf6ln \x80 5"), Ok(Cow::Borrowed("Köln € 5")));
        assert_eq!(text("Köln".as_bytes()), Ok(Cow::Borrowed("Köln")));
        assert_eq!(text(b"K\xc3\xb6ln K\xf6ln"), Err(7), "both at once");
        assert_eq!((text(b"a\xff"), text(b"ab\x81")), (Err(1), Err(2)));
    }
}
