//! The cursor from which a client resumes, as text.

use alloc::string::String;
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

use everview_cluster::{Cursor, History, Lineage};
use everview_core::Position;

use super::decode::bits;

/// The maximum number of terms in a cursor, so that it fits into a URL.
const MAX_TERMS: usize = 64;

/// The cursor of a client. It is written as `LINEAGE.POSITION` for each term of which the client
/// has events, the latest first, separated by commas. A server that does not know the latest term
/// uses the earlier ones to find where the client's log differs. A number alone is a position in
/// the server's own log.
///
/// ```
/// use everview_cluster::History;
/// use everview_core::Position;
/// use everview_sync::wire::Resume;
///
/// let resume: Resume = "120".parse()?;
/// assert_eq!(resume.position(), Position::new(120));
/// assert_eq!(resume.shared(&History::default(), Position::new(500)), Position::new(120));
/// # Ok::<(), everview_sync::wire::ResumeError>(())
/// ```
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Resume {
    /// For each term, the last position that the client has, the latest term first.
    terms: Vec<(Lineage, Position)>,
    /// The client's last position.
    position: Position,
}

/// The error for a text that is not a cursor.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("expected a position such as 120, or a cursor as a server gave it, found `{found}`")]
pub struct ResumeError {
    /// The beginning of the text.
    pub found: String,
}

impl Resume {
    /// Returns the client's last position.
    pub const fn position(&self) -> Position {
        self.position
    }

    /// Returns the last position that the client shares with a log that has this history and ends
    /// at `head`.
    pub fn shared(&self, history: &History, head: Position) -> Position {
        if self.terms.is_empty() {
            return self.position.min(head);
        }
        let terms = history.terms();
        let known = self.terms.iter().find_map(|(lineage, last)| {
            let at = terms.iter().rposition(|term| term.lineage == *lineage)?;
            let end = terms.get(at + 1).map_or(head, |next| next.first.previous());
            Some(end.min(*last))
        });
        known.unwrap_or_default().min(head)
    }
}

impl From<&Cursor> for Resume {
    fn from(cursor: &Cursor) -> Self {
        let mut last = cursor.position;
        let mut terms = Vec::new();
        for term in cursor.history.terms().iter().rev().take(MAX_TERMS) {
            terms.push((term.lineage, last));
            last = last.min(term.first.previous());
        }
        Self { terms, position: cursor.position }
    }
}

impl fmt::Display for Resume {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.terms.is_empty() {
            return write!(f, "{}", self.position.get());
        }
        for (number, (lineage, last)) in self.terms.iter().enumerate() {
            let comma = if number == 0 { "" } else { "," };
            write!(f, "{comma}{lineage}.{}", last.get())?;
        }
        Ok(())
    }
}

impl FromStr for Resume {
    type Err = ResumeError;

    fn from_str(text: &str) -> Result<Self, ResumeError> {
        let error = || ResumeError { found: text.chars().take(60).collect() };
        let number = |digits: &str| {
            let is_number = !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit());
            is_number.then(|| digits.parse().ok()).flatten().map(Position::new)
        };
        if let Some(position) = number(text) {
            return Ok(Self { terms: Vec::new(), position });
        }
        let terms: Option<Vec<_>> = text
            .split(',')
            .take(MAX_TERMS + 1)
            .map(|term| {
                let (lineage, last) = term.split_once('.')?;
                Some((Lineage::new(bits(lineage)?), number(last)?))
            })
            .collect();
        let terms = terms.filter(|terms| terms.len() <= MAX_TERMS).ok_or_else(error)?;
        let position = terms.first().ok_or_else(error)?.1;
        Ok(Self { terms, position })
    }
}
