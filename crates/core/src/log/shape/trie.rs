//! Finds the shape of a record in one pass over its bytes.

use alloc::vec::Vec;
use core::ops::ControlFlow::{self, Break, Continue};

use super::HoleKind;
use super::learn::DEEPEST;
use crate::json::{MAX_DEPTH, Scanner, is_inside_of_string, plain_ascii, plain_bytes, starts_with};
use crate::simd::{self, LANES, Lanes};

/// Shapes by the pieces of their text. Common beginnings are stored once.
#[derive(Debug, Clone, Default)]
pub(super) struct Trie {
    nodes: Vec<TrieNode>,
    /// The node to try first.
    first: NodeIndex,
    text: Vec<u8>,
    shapes: usize,
}

/// The index of a node. The default leads to none.
#[derive(Debug, Clone, Copy)]
struct NodeIndex(usize);

impl Default for NodeIndex {
    fn default() -> Self {
        Self(usize::MAX)
    }
}

/// A piece of text and what follows it.
#[derive(Debug, Clone)]
struct TrieNode {
    /// The first bytes of the piece, and a bit for each that it has.
    head: ([Lanes; 2], u32),
    start: usize,
    len: usize,
    after: PieceEnd,
    /// The node to try after this piece.
    next: NodeIndex,
    /// The node to try if this one does not fit.
    other: NodeIndex,
}

/// Most pieces are not longer, and are compared without a loop.
const HEAD_BYTES: usize = 2 * LANES;

/// A short piece and a short value behind it are read with one check of bounds.
const WINDOW_BYTES: usize = HEAD_BYTES + VALUE_BYTES;

/// A short value and its quote have so many bytes at most. A UUID fits.
const VALUE_BYTES: usize = 3 * LANES;

fn head_of(piece: &[u8]) -> ([Lanes; 2], u32) {
    let (mut head, len) = ([[0; LANES]; 2], piece.len().min(HEAD_BYTES));
    head.as_flattened_mut()[..len].copy_from_slice(&piece[..len]);
    (head, (0..len).map(|bit| 1 << bit).sum())
}

/// The part of a record after a piece of text.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum PieceEnd {
    /// More text.
    Text,
    Hole(HoleKind),
    /// The end of a record of this shape.
    End(usize),
}

/// The value in a hole, by its offsets in the record.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct HoleSpan {
    pub(crate) kind: HoleKind,
    pub(crate) start: usize,
    pub(crate) end: usize,
    /// True if it has escapes.
    pub(crate) escaped: bool,
}

impl HoleSpan {
    #[inline]
    pub(crate) fn of(self, bytes: &[u8]) -> &[u8] {
        &bytes[self.start..self.end]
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
        let end = PieceEnd::End(shape);
        let (mut at, before) = (None, self.nodes.len());
        for (piece, hole) in pieces {
            at = Some(self.step(at, piece, hole.map_or(end, PieceEnd::Hole)));
        }
        let is_new = self.nodes.len() > before;
        self.shapes += usize::from(is_new);
        is_new
    }

    /// Returns the nodes that are tried after one, or at the start, in that order.
    fn following(&self, from: Option<usize>) -> impl Iterator<Item = usize> {
        let first = from.map_or(self.first, |node| self.nodes[node].next);
        let links = core::iter::successors(Some(first), |link| Some(self.nodes.get(link.0)?.other));
        links.map(|link| link.0).filter(|node| *node < self.nodes.len())
    }

    /// Returns the node of a piece that comes after `from`. Adds it if there is none.
    fn step(&mut self, mut from: Option<usize>, piece: &[u8], after: PieceEnd) -> usize {
        let mut rest = piece;
        loop {
            let is_it = |node: &usize| self.nodes[*node].after == after && self.text(*node) == rest;
            if let Some(node) = self.following(from).find(is_it) {
                return node;
            }
            let common = |node| {
                let text = self.text(node);
                (text.iter().zip(rest).take_while(|(a, b)| a == b).count(), node)
            };
            match self.following(from).map(common).max_by_key(|(common, _)| *common) {
                Some((common, node)) if common > 0 => {
                    let is_text = self.nodes[node].after == PieceEnd::Text;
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

    fn text(&self, node: usize) -> &[u8] {
        let TrieNode { start, len, .. } = self.nodes[node];
        &self.text[start..start + len]
    }

    /// Splits a node after `common` bytes. The second part follows the first.
    fn split(&mut self, node: usize, common: usize) {
        let (first, second) = self.text(node).split_at(common);
        let (head, whole, next) =
            (head_of(first), self.nodes[node].clone(), NodeIndex(self.nodes.len()));
        let (start, len, other) = (whole.start + common, second.len(), NodeIndex::default());
        self.nodes.push(TrieNode { head: head_of(second), start, len, other, ..whole });
        self.nodes[node] = TrieNode { head, len: common, after: PieceEnd::Text, next, ..whole };
    }

    fn add_node(&mut self, from: Option<usize>, piece: &[u8], after: PieceEnd) -> usize {
        let (node, start, len) = (self.nodes.len(), self.text.len(), piece.len());
        self.text.extend_from_slice(piece);
        // An empty piece matches everything, so it is tried last.
        let link = match (self.following(from).last().filter(|_| len == 0), from) {
            (Some(last), _) => &mut self.nodes[last].other,
            (None, Some(from)) => &mut self.nodes[from].next,
            (None, None) => &mut self.first,
        };
        let (next, other) = (NodeIndex::default(), core::mem::replace(link, NodeIndex(node)));
        self.nodes.push(TrieNode { head: head_of(piece), start, len, after, next, other });
        node
    }

    /// Returns the shape of the record at the start of `bytes`. Adds the values in its holes to
    /// `spans`.
    #[inline]
    pub(super) fn find(&self, bytes: &[u8], spans: &mut Vec<HoleSpan>) -> Option<FoundShape> {
        let mut place = (self.first, 0);
        loop {
            let step = match self.pass_usual(place, bytes, spans) {
                Continue(place) => self.pass_any(place, bytes, spans)?,
                found @ Break(_) => found,
            };
            match step {
                Continue(next) => place = next,
                Break(found) => return Some(found),
            }
        }
    }

    /// Passes short pieces with short values. It calls nothing, so its variables stay in registers.
    #[inline(never)]
    fn pass_usual(
        &self,
        (mut link, mut at): Place,
        bytes: &[u8],
        spans: &mut Vec<HoleSpan>,
    ) -> Step {
        while let Some(node) = self.nodes.get(link.0)
            && let Some(window) = bytes.get(at..).and_then(<[u8]>::first_chunk::<WINDOW_BYTES>)
            && let Some(value) = window.get(node.len..).and_then(<[u8]>::first_chunk)
        {
            let equal = |at: usize| simd::equal(&window.as_chunks().0[at], &node.head.0[at]);
            if (equal(0) | equal(1) << LANES) & node.head.1 != node.head.1 {
                link = node.other;
                continue;
            }
            let start = at + node.len;
            match node.after {
                PieceEnd::End(shape) => return Break(FoundShape { shape, len: start }),
                PieceEnd::Text => at = start,
                PieceEnd::Hole(kind) => {
                    let Some(len) = short_value(kind, value) else { break };
                    if spans.len() == spans.capacity() {
                        break;
                    }
                    at = start + len;
                    spans.push(HoleSpan { kind, start, end: at, escaped: false });
                }
            }
            link = node.next;
        }
        Continue((link, at))
    }

    /// Passes one piece with its value. Returns none if no node is left to try.
    #[inline(never)]
    fn pass_any(&self, (link, at): Place, bytes: &[u8], spans: &mut Vec<HoleSpan>) -> Option<Step> {
        let node = self.nodes.get(link.0)?;
        let (start, other) = (at + node.len, Continue((node.other, at)));
        Some(match node.after {
            _ if !starts_with(&bytes[at..], self.text(link.0)) => other,
            PieceEnd::End(shape) => Break(FoundShape { shape, len: start }),
            PieceEnd::Text => Continue((node.next, start)),
            PieceEnd::Hole(kind) => fill(kind, &bytes[start..]).map_or(other, |(len, escaped)| {
                spans.push(HoleSpan { kind, start, end: start + len, escaped });
                Continue((node.next, start + len))
            }),
        })
    }
}

/// The node to try next, and the offset in the record.
type Place = (NodeIndex, usize);

type Step = ControlFlow<FoundShape, Place>;

/// Returns the length of a plain text or a count, if it fits the hole and ends within these bytes.
#[inline]
fn short_value(kind: HoleKind, bytes: &[u8; VALUE_BYTES]) -> Option<usize> {
    if kind == HoleKind::Scalar {
        return count(bytes);
    }
    Some(plain_ascii(bytes)).filter(|len| kind != HoleKind::Array && bytes.get(*len) == Some(&b'"'))
}

/// Returns the length of the value at the start of `rest` and whether it has escapes, if it fits the
/// hole.
#[inline]
fn fill(kind: HoleKind, rest: &[u8]) -> Option<(usize, bool)> {
    Some(match kind {
        HoleKind::Text | HoleKind::Time | HoleKind::Subject => match plain_ascii(rest) {
            len if rest.get(len) == Some(&b'"') => (len, false),
            _ => unusual_text(rest).filter(|(_, escaped)| !escaped || kind != HoleKind::Subject)?,
        },
        HoleKind::Scalar => (count(rest).or_else(|| scalar(rest))?, false),
        HoleKind::Array => (any_value(rest)?, false),
    })
}

/// Returns the length of a value in the place of an array.
#[inline(never)]
fn any_value(bytes: &[u8]) -> Option<usize> {
    // An object may have fields that the envelope reads. Space before a value is part of the shape.
    if matches!(bytes.first()?, b'{' | b' ' | b'\t' | b'\r') { None } else { checked(bytes) }
}

/// Returns the length of a string's inside, and whether it has escapes.
#[cold]
#[inline(never)]
fn unusual_text(bytes: &[u8]) -> Option<(usize, bool)> {
    let plain = plain_bytes(bytes);
    let mut len = plain;
    while *bytes.get(len)? == b'\\' {
        len += 2;
        len += plain_bytes(bytes.get(len..)?);
    }
    if bytes[len] != b'"' {
        return None;
    }
    let text = core::str::from_utf8(&bytes[..len]).ok()?;
    let escaped = len > plain;
    (!escaped || is_inside_of_string(text)).then_some((len, escaped))
}

/// Returns the length of an integer without a sign.
#[inline]
fn count(bytes: &[u8]) -> Option<usize> {
    let digits = bytes.iter().take_while(|byte| byte.is_ascii_digit()).count();
    let is_end = matches!(bytes.get(digits)?, b',' | b'}' | b']');
    (is_end && digits > 0 && (bytes[0] != b'0' || digits == 1)).then_some(digits)
}

/// Returns the length of any number or literal.
fn scalar(bytes: &[u8]) -> Option<usize> {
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
