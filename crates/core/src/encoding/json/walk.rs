//! Iteration over an object or array whose text was checked before.

use super::scan::plain_bytes;

/// Steps from value to value. The text is known to be valid, so nothing is checked again. With an
/// invalid text, the iteration would merely end early.
#[derive(Debug, Clone)]
pub(super) struct JsonWalker<'a> {
    text: &'a str,
    at: usize,
}

impl<'a> JsonWalker<'a> {
    /// Creates a walker after the first byte of `text` if that is the bracket `open`, otherwise at
    /// the end.
    pub(super) fn inside(text: &'a str, open: u8) -> Self {
        let is_open = text.as_bytes().first() == Some(&open);
        Self { text, at: if is_open { 1 } else { text.len() } }
    }

    fn separators(&mut self) {
        let bytes = self.text.as_bytes();
        while matches!(bytes.get(self.at), Some(b' ' | b'\t' | b'\n' | b'\r' | b',' | b':')) {
            self.at += 1;
        }
    }

    /// Returns the next value or, in an object, the next name or value. Returns none at the closing
    /// bracket.
    pub(super) fn next_value(&mut self) -> Option<&'a str> {
        self.separators();
        let bytes = self.text.as_bytes();
        let start = self.at;
        match bytes.get(start)? {
            b'"' => self.string(),
            b'{' | b'[' => self.nested(),
            b'}' | b']' => return None,
            _ => self.scalar(),
        }
        self.text.get(start..self.at)
    }

    fn string(&mut self) {
        let bytes = self.text.as_bytes();
        self.at += 1;
        while self.at < bytes.len() {
            self.at += plain_bytes(&bytes[self.at..]);
            if bytes.get(self.at) != Some(&b'\\') {
                self.at += 1;
                return;
            }
            self.at += 2;
        }
    }

    fn nested(&mut self) {
        let mut depth = 0_usize;
        while let Some(byte) = self.text.as_bytes().get(self.at) {
            match byte {
                b'"' => {
                    self.string();
                    continue;
                }
                b'{' | b'[' => depth += 1,
                b'}' | b']' => depth -= 1,
                _ => {}
            }
            self.at += 1;
            if depth == 0 {
                return;
            }
        }
    }

    fn scalar(&mut self) {
        let ends = |byte: &u8| matches!(byte, b',' | b'}' | b']' | b' ' | b'\t' | b'\n' | b'\r');
        let rest = &self.text.as_bytes()[self.at..];
        self.at += rest.iter().position(ends).unwrap_or(rest.len());
    }
}
