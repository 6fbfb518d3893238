//! Finds the shape of a record in one pass over its bytes.

use alloc::vec::Vec;

use super::HoleKind;
use super::learn::DEEPEST;
use crate::json::{MAX_DEPTH, Scanner, is_inside_of_string, plain_text, starts_with};

/// Shapes by the pieces of their text. Common beginnings are stored once.
#[derive(Debug, Clone, Default)]
pub(super) struct Trie {
    nodes: Vec<TrieNode>,
    first: Vec<u32>,
    text: Vec<u8>,
    shapes: usize,
}

/// A piece of text and what follows it.
#[derive(Debug, Clone)]
struct TrieNode {
    start: u32,
    end: u32,
    after: PieceEnd,
    next: Vec<u32>,
}

/// The part of a record after a piece of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PieceEnd {
    /// More text.
    Text,
    Hole(HoleKind),
    /// The end of a record of this shape.
    End(u32),
}

/// The value in a hole, by its offsets in the record.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct HoleSpan {
    pub(crate) start: u32,
    pub(crate) end: u32,
    /// True if it has escapes.
    pub(crate) escaped: bool,
}

impl HoleSpan {
    pub(crate) fn of(self, bytes: &[u8]) -> &[u8] {
        &bytes[self.start as usize..self.end as usize]
    }
}

/// A record that has a known shape.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct FoundShape {
    pub(crate) shape: usize,
    /// The length of the record in bytes.
    pub(crate) len: usize,
}

/// A stream with more shapes than this has records with little in common. Shapes do not help there.
const MOST_SHAPES: usize = 256;
const MOST_TEXT: usize = 1 << 20;

impl Trie {
    pub(super) fn is_full(&self) -> bool {
        self.shapes == MOST_SHAPES || self.text.len() >= MOST_TEXT
    }

    /// Adds a shape by its pieces, each with the hole after it. Returns true if the shape is new.
    pub(super) fn add<'a>(
        &mut self,
        pieces: impl Iterator<Item = (&'a [u8], Option<HoleKind>)>,
        shape: usize,
    ) -> bool {
        let end = PieceEnd::End(narrow(shape));
        let (mut at, before) = (None, self.nodes.len());
        for (piece, hole) in pieces {
            at = Some(self.step(at, piece, hole.map_or(end, PieceEnd::Hole)));
        }
        let is_new = self.nodes.len() > before;
        self.shapes += usize::from(is_new);
        is_new
    }

    fn next_of(&mut self, node: Option<u32>) -> &mut Vec<u32> {
        match node {
            None => &mut self.first,
            Some(node) => &mut self.nodes[node as usize].next,
        }
    }

    /// Returns the node of a piece that comes after `from`. Adds it if there is none.
    fn step(&mut self, mut from: Option<u32>, piece: &[u8], after: PieceEnd) -> u32 {
        let mut rest = piece;
        loop {
            let siblings = self.next_of(from).clone();
            let is_it = |node: &&u32| {
                self.nodes[**node as usize].after == after && self.text(**node) == rest
            };
            if let Some(node) = siblings.iter().find(is_it) {
                return *node;
            }
            let common = |node: u32| {
                let text = self.text(node);
                (text.iter().zip(rest).take_while(|(a, b)| a == b).count(), node)
            };
            match siblings.iter().map(|node| common(*node)).max_by_key(|(common, _)| *common) {
                Some((common, node)) if common > 0 => {
                    let is_text = self.nodes[node as usize].after == PieceEnd::Text;
                    if common < self.text(node).len() || !is_text {
                        self.split(node, common);
                    }
                    from = Some(node);
                    rest = &rest[common..];
                }
                _ => return self.add_node(from, rest, after),
            }
        }
    }

    fn text(&self, node: u32) -> &[u8] {
        let TrieNode { start, end, .. } = self.nodes[node as usize];
        &self.text[start as usize..end as usize]
    }

    /// Splits a node after `common` bytes. The second part follows the first.
    fn split(&mut self, node: u32, common: usize) {
        let tail = narrow(self.nodes.len());
        let head = &mut self.nodes[node as usize];
        let cut = head.start + narrow(common);
        let next = core::mem::replace(&mut head.next, [tail].into());
        let after = core::mem::replace(&mut head.after, PieceEnd::Text);
        let end = core::mem::replace(&mut head.end, cut);
        self.nodes.push(TrieNode { start: cut, end, after, next });
    }

    fn add_node(&mut self, from: Option<u32>, piece: &[u8], after: PieceEnd) -> u32 {
        let start = narrow(self.text.len());
        self.text.extend_from_slice(piece);
        let node = narrow(self.nodes.len());
        self.nodes.push(TrieNode { start, end: narrow(self.text.len()), after, next: Vec::new() });
        let next = self.next_of(from);
        // An empty piece matches everything, so it is tried last.
        let place = if piece.is_empty() { next.len() } else { 0 };
        next.insert(place, node);
        node
    }

    /// Returns the shape of the record at the start of `bytes`. Adds the values in its holes to
    /// `spans`.
    #[inline]
    pub(super) fn find(&self, bytes: &[u8], spans: &mut Vec<HoleSpan>) -> Option<FoundShape> {
        let mut next = &self.first;
        let mut at = 0;
        'pieces: loop {
            for node in next {
                let node = &self.nodes[*node as usize];
                let piece = &self.text[node.start as usize..node.end as usize];
                if !starts_with(&bytes[at..], piece) {
                    continue;
                }
                let end = at + piece.len();
                match node.after {
                    PieceEnd::End(shape) => {
                        return Some(FoundShape { shape: shape as usize, len: end });
                    }
                    PieceEnd::Text => at = end,
                    PieceEnd::Hole(kind) => {
                        let Some(span) = fill(kind, bytes, end) else { continue };
                        at = span.end as usize;
                        spans.push(span);
                    }
                }
                next = &node.next;
                continue 'pieces;
            }
            return None;
        }
    }
}

/// The pieces are far smaller than 4 GiB, and there are far fewer of them.
fn narrow(size: usize) -> u32 {
    u32::try_from(size).unwrap_or(u32::MAX)
}

/// Returns the value at `start`, if it fits the hole.
#[inline]
fn fill(kind: HoleKind, bytes: &[u8], start: usize) -> Option<HoleSpan> {
    let rest = &bytes[start..];
    let (len, escaped) = match kind {
        HoleKind::Text | HoleKind::Time => text(rest)?,
        HoleKind::Subject => text(rest).filter(|(_, escaped)| !escaped)?,
        HoleKind::Scalar => (scalar(rest)?, false),
        // An object may have fields that the envelope reads. Space before a value is part of the
        // shape.
        HoleKind::Array if matches!(rest.first()?, b'{' | b' ' | b'\t' | b'\r') => return None,
        HoleKind::Array => (checked(rest)?, false),
    };
    // A record that goes on after 4 GiB is read the slow way.
    let end = u32::try_from(start + len).ok()?;
    Some(HoleSpan { start: narrow(start), end, escaped })
}

/// Returns the length of a string's inside, and whether it has escapes.
#[inline]
fn text(bytes: &[u8]) -> Option<(usize, bool)> {
    let (len, is_ascii) = plain_text(bytes);
    if is_ascii && bytes.get(len) == Some(&b'"') {
        return Some((len, false));
    }
    unusual_text(bytes, len)
}

#[cold]
fn unusual_text(bytes: &[u8], plain: usize) -> Option<(usize, bool)> {
    let mut len = plain;
    while *bytes.get(len)? == b'\\' {
        len += 2;
        len += plain_text(bytes.get(len..)?).0;
    }
    if bytes[len] != b'"' {
        return None;
    }
    let text = core::str::from_utf8(&bytes[..len]).ok()?;
    let escaped = len > plain;
    (!escaped || is_inside_of_string(text)).then_some((len, escaped))
}

/// Returns the length of a number or literal.
#[inline]
fn scalar(bytes: &[u8]) -> Option<usize> {
    let digits = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let is_end = matches!(bytes.get(digits)?, b',' | b'}' | b']');
    if is_end && digits > 0 && (bytes[0] != b'0' || digits == 1) {
        return Some(digits);
    }
    let is_end = |byte: &u8| matches!(byte, b',' | b'}' | b']' | b' ' | b'\t' | b'\n' | b'\r');
    let len = bytes.iter().position(is_end)?;
    match &bytes[..len] {
        b"true" | b"false" | b"null" => Some(len),
        [b'-' | b'0'..=b'9', ..] => checked(&bytes[..len]).filter(|found| *found == len),
        _ => None,
    }
}

/// Returns the length of the JSON value at the start of `bytes`, which ends within the line.
/// Returns none if the value could make the record nested too deep.
fn checked(bytes: &[u8]) -> Option<usize> {
    let line = memchr::memchr(b'\n', bytes).unwrap_or(bytes.len());
    let mut scanner = Scanner::new(core::str::from_utf8(&bytes[..line]).ok()?);
    scanner.value_within(MAX_DEPTH - DEEPEST).ok()?;
    Some(scanner.position())
}
