//! The terms of the cluster's leaders along the log.

use everview_protocol::session::TermState;

#[cfg(test)]
mod tests;

/// Returns each term with the position at which the next one began; `None` for the last.
pub(crate) fn bands(terms: &[TermState]) -> Vec<(TermState, Option<u64>)> {
    let ends = terms.iter().skip(1).map(|next| Some(next.position)).chain([None]);
    terms.iter().cloned().zip(ends).collect()
}

/// Returns the term in which an event arrived. The position of a term is the last event before it.
pub(crate) fn term_at(terms: &[TermState], position: u64) -> Option<&TermState> {
    let next = terms.partition_point(|term| term.position < position);
    terms.get(next.saturating_sub(1))
}
