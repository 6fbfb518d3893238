//! Binary data as one line of UTF-8, for server-sent events.
//!
//! Each byte becomes the character with its number, as in Latin-1. The two line ends become U+010A and U+010D.
//! Unlike base64, this leaves equal runs of bytes equal, so gzip still finds them, and texts stay readable.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

/// Returns the line for some bytes.
pub(crate) fn encode(bytes: &[u8]) -> String {
    let mut text = String::with_capacity(2 * bytes.len());
    text.extend(bytes.iter().map(|byte| match byte {
        b'\n' => '\u{10a}',
        b'\r' => '\u{10d}',
        _ => char::from(*byte),
    }));
    text.shrink_to_fit();
    text
}

/// Returns the bytes of a line. Any other text gives bytes too, so these need a checksum.
pub(crate) fn decode(text: &[u8]) -> Vec<u8> {
    let mut bytes = vec![0; text.len()];
    let mut len = 0;
    let mut high_bits = 0;
    for word in text.chunks(8) {
        if let Ok(ascii) = <&[u8; 8]>::try_from(word)
            && u64::from_le_bytes(*ascii) & 0x8080_8080_8080_8080 | u64::from(high_bits) == 0
        {
            bytes[len..len + 8].copy_from_slice(ascii);
            len += 8;
            continue;
        }
        // There is no branch, since processors could not predict it. A first byte of two is overwritten by the second.
        for byte in word {
            let is_first = byte >> 6 == 0b11;
            bytes[len] = high_bits | byte & 0x7f;
            high_bits = (byte << 6) * u8::from(is_first);
            len += usize::from(!is_first);
        }
    }
    bytes.truncate(len);
    bytes
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    #[test]
    fn any_two_bytes_come_back_from_one_line() {
        let mut bytes: Vec<u8> = (0..=u16::MAX).flat_map(u16::to_le_bytes).collect();
        bytes.extend(b"a text of 17 in \xe4".repeat(9));

        let text = super::encode(&bytes);

        assert!(!text.contains(['\n', '\r']));
        assert!(super::decode(text.as_bytes()) == bytes);
    }
}
