//! The streams to which a decider or a view is limited.

/// Names of streams, or beginnings of names before a `*`. No patterns stand for all streams.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct StreamPatterns(pub(crate) &'static [&'static str]);

impl StreamPatterns {
    #[inline]
    pub(crate) const fn is_all(self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn has(self, stream: &str) -> bool {
        self.is_all() || self.0.iter().any(|pattern| matches(pattern, stream))
    }

    /// Returns true if some stream is among both.
    pub(crate) fn overlaps(self, other: Self) -> bool {
        // Of two patterns with a common stream, one matches the other as if that were a name.
        let meets = |own: &&str| other.0.iter().any(|it| matches(own, it) || matches(it, own));
        self.is_all() || other.is_all() || self.0.iter().any(meets)
    }

    /// Returns a pattern whose `*` would be taken for a letter.
    pub(crate) fn invalid(self) -> Option<&'static str> {
        self.0.iter().copied().find(|it| it.strip_suffix('*').unwrap_or(it).contains('*'))
    }
}

fn matches(pattern: &str, stream: &str) -> bool {
    pattern.strip_suffix('*').map_or(pattern == stream, |start| stream.starts_with(start))
}

#[cfg(test)]
mod tests {
    use super::StreamPatterns;

    #[test]
    fn patterns_overlap_if_a_stream_matches_both() {
        let all: [&[&str]; 7] = [&[], &["*"], &["a"], &["a*"], &["ab*"], &["ab", "b*"], &["b"]];
        let streams = ["a", "aa", "ab", "abc", "b", "bb", "c"];
        for one in all.map(StreamPatterns) {
            for other in all.map(StreamPatterns) {
                let is_shared = streams.iter().any(|it| one.has(it) && other.has(it));
                assert_eq!(one.overlaps(other), is_shared, "{one:?} {other:?}");
            }
        }
    }
}
