//! The patterns of keys and tokens whose streams the index has, once for all their followers.
//!
//! A pattern is loaded when a request first needs it. A plain name is looked up in the log. The streams
//! of a pattern with `*` are counted in a scan of the log's event index, block by block, together with those
//! of all other waiting patterns. A stream that gets an event meanwhile takes its version from that
//! event, and the scan skips it.
//!
//! These streams never count against the budget of the views. They get the memory that the views leave,
//! and the largest patterns are refused when that is too little.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::mem::take;
use std::sync::Arc;
use std::time::{Duration, Instant};

use everview_core::Position;
use tokio::sync::watch;

use super::{SliceIndex, start_of};
use crate::slices::matches;

/// How long a pattern stays loaded without users. A page makes several requests before it follows,
/// and connects again to compare its events.
const UNUSED_TIMEOUT: Duration = Duration::from_secs(10);

/// The reason why the streams of a key or token cannot be listed now. A later request tries again.
#[derive(Debug, Clone, thiserror::Error)]
pub(crate) enum PatternError {
    #[error(
        "the streams of `{pattern}` do not fit into the {} MiB that the views leave: narrow the \
         pattern, or raise --memory",
        .free_bytes >> 20
    )]
    TooLarge { pattern: String, free_bytes: u64 },
    #[error("the streams of the log cannot be listed: {0}")]
    Unreadable(String),
    #[error("the views are not current")]
    NotReady,
}

/// None while a pattern is being loaded.
type LoadResult = Option<Result<(), PatternError>>;

/// Keeps some patterns in the index until it is dropped, unless they outgrow their memory.
#[derive(Debug, Default)]
pub(crate) struct PatternLease(Vec<watch::Receiver<LoadResult>>);

impl PatternLease {
    /// Waits until the index has all streams of the patterns.
    pub(crate) async fn loaded(mut self) -> Result<Self, PatternError> {
        for pattern in &mut self.0 {
            let result = pattern.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
            result.unwrap_or(Err(PatternError::NotReady))?;
        }
        Ok(self)
    }
}

#[derive(Debug, Default)]
pub(super) struct StreamPatterns {
    all: BTreeMap<String, StreamPattern>,
    /// The number of patterns with `*` for each length of the part before it.
    start_lengths: BTreeMap<usize, usize>,
    /// The patterns whose loading has not begun.
    waiting: BTreeSet<String>,
    /// The patterns of the scan that is under way, and its next block.
    scanned: BTreeSet<String>,
    next_block: usize,
}

#[derive(Debug)]
struct StreamPattern {
    /// Each lease has a receiver.
    result: watch::Sender<LoadResult>,
    unused_since: Option<Instant>,
}

impl StreamPatterns {
    /// Returns true if a name matches any pattern, loaded or not.
    pub(super) fn has_match(&self, name: &str) -> bool {
        let mut starts = self.start_lengths.keys().filter_map(|length| name.get(..*length));
        self.all.contains_key(name) || starts.any(|it| self.all.contains_key(&format!("{it}*")))
    }

    fn subscribe(&mut self, text: &str) -> watch::Receiver<LoadResult> {
        let pattern = self.all.entry(text.into()).or_insert_with(|| {
            self.waiting.insert(text.into());
            if let Some(start) = text.strip_suffix('*') {
                *self.start_lengths.entry(start.len()).or_default() += 1;
            }
            StreamPattern { result: watch::Sender::new(None), unused_since: None }
        });
        pattern.unused_since = None;
        pattern.result.subscribe()
    }

    fn remove(&mut self, text: &str) -> Option<StreamPattern> {
        let pattern = self.all.remove(text)?;
        self.waiting.remove(text);
        self.scanned.remove(text);
        if let Some(start) = text.strip_suffix('*')
            && let Some(count) = self.start_lengths.remove(&start.len()).filter(|it| 1 < *it)
        {
            self.start_lengths.insert(start.len(), count - 1);
        }
        Some(pattern)
    }

    fn mark_loaded(&mut self, text: &str) {
        self.waiting.remove(text);
        if let Some(pattern) = self.all.get(text) {
            pattern.result.send_replace(Some(Ok(())));
        }
    }

    /// Makes the scan begin again, since the event index has changed.
    pub(super) fn restart_scan(&mut self) {
        self.waiting.append(&mut self.scanned);
    }
}

/// Loading.
impl SliceIndex {
    /// Begins to load those of some patterns that the index lacks.
    pub(crate) fn lease(&mut self, patterns: &[String]) -> PatternLease {
        PatternLease(patterns.iter().map(|text| self.patterns.subscribe(text)).collect())
    }

    /// Returns a lease only if all patterns are loaded.
    pub(crate) fn lease_loaded(&mut self, patterns: &[String]) -> Option<PatternLease> {
        let is_loaded =
            |text| self.patterns.all.get(text).is_some_and(|it| it.result.borrow().is_some());
        patterns.iter().all(is_loaded).then(|| self.lease(patterns))
    }

    pub(crate) fn has_patterns(&self) -> bool {
        !self.patterns.all.is_empty()
    }

    pub(crate) fn is_loading(&self) -> bool {
        !self.patterns.waiting.is_empty() || !self.patterns.scanned.is_empty()
    }

    /// Returns the waiting patterns without `*`. [`SliceIndex::load_name`] must follow for each.
    pub(crate) fn waiting_names(&self) -> Vec<Arc<str>> {
        let names = self.patterns.waiting.iter().filter(|text| !text.ends_with('*'));
        names.map(|name| name.as_str().into()).collect()
    }

    pub(crate) fn load_name(&mut self, name: &str, version: u64, last: Position) {
        if 0 < version {
            self.set_version(name, version, last);
        }
        self.patterns.mark_loaded(name);
    }

    /// Returns the block of the event index that is needed next. If no scan is under way, one begins for
    /// the waiting patterns with `*`.
    pub(crate) fn next_block(&mut self) -> Option<usize> {
        if self.patterns.scanned.is_empty() {
            let waiting = take(&mut self.patterns.waiting).into_iter();
            (self.patterns.scanned, self.patterns.waiting) =
                waiting.partition(|text| text.ends_with('*'));
            self.patterns.next_block = 0;
            // An earlier scan may have counted a part of their events.
            for number in self.scanned_streams() {
                self.streams[number].version = 0;
            }
        }
        (!self.patterns.scanned.is_empty()).then_some(self.patterns.next_block)
    }

    /// Counts the events that streams have in that block, which ends at `last`.
    pub(crate) fn scan_block(&mut self, streams: &[(String, u64)], last: Position) {
        for (name, events) in streams {
            if self.patterns.has_match(name)
                && let Some(stream) = self.stream_without_version(name)
            {
                stream.version += events;
                stream.last = last;
            }
        }
        self.patterns.next_block += 1;
    }

    /// Returns the streams of rows that the scan has counted, with their versions.
    pub(crate) fn scanned_rows(&self) -> Vec<(Arc<str>, u64)> {
        let streams = self.scanned_streams().into_iter().map(|number| &self.streams[number]);
        let rows = streams.filter(|stream| self.is_row(&stream.name));
        rows.map(|stream| (Arc::clone(&stream.name), stream.version)).collect()
    }

    /// Ends the scan after its last block.
    pub(crate) fn finish_scan(&mut self) {
        for number in self.scanned_streams() {
            self.streams[number].lacks_version = false;
        }
        for text in take(&mut self.patterns.scanned) {
            self.patterns.mark_loaded(&text);
        }
    }

    /// Returns the streams whose events the scan counts.
    fn scanned_streams(&self) -> Vec<usize> {
        let matching = self.patterns.scanned.iter().flat_map(|text| self.matching(text));
        matching.filter(|number| self.streams[*number].lacks_version).collect()
    }

    /// Refuses all patterns that are not loaded yet.
    pub(crate) fn cancel_loading(&mut self, error: &PatternError) {
        self.patterns.restart_scan();
        for text in take(&mut self.patterns.waiting) {
            self.unload(&text, error.clone());
        }
    }
}

/// Unloading.
impl SliceIndex {
    /// Unloads the patterns that have had no lease for a while.
    pub(crate) fn unload_unused(&mut self, now: Instant) {
        let mut expired = Vec::new();
        for (text, pattern) in &mut self.patterns.all {
            let since = pattern.unused_since.unwrap_or(now);
            pattern.unused_since = pattern.result.is_closed().then_some(since);
            if pattern.unused_since.is_some_and(|since| since + UNUSED_TIMEOUT <= now) {
                expired.push(text.clone());
            }
        }
        for text in expired {
            self.unload(&text, PatternError::NotReady);
        }
    }

    /// Unloads patterns until their streams fit into so many bytes: those without a lease first, and
    /// then the largest. Returns the number of those that had a lease.
    pub(crate) fn limit_patterns(&mut self, free_bytes: u64) -> usize {
        if self.pattern_bytes <= free_bytes {
            return 0;
        }
        let mut candidates = Vec::new();
        for (text, pattern) in &self.patterns.all {
            let bytes: u64 = self.matching(text).map(|it| self.streams[it].pattern_bytes()).sum();
            candidates.push((!pattern.result.is_closed(), Reverse(bytes), text.clone()));
        }
        candidates.sort_unstable();
        let mut refused = 0;
        for (is_leased, _, pattern) in candidates {
            if self.pattern_bytes <= free_bytes {
                break;
            }
            self.unload(&pattern.clone(), PatternError::TooLarge { pattern, free_bytes });
            refused += usize::from(is_leased);
        }
        refused
    }

    /// Ends the followers of a pattern, and removes the streams that only this pattern needed.
    fn unload(&mut self, text: &str, error: PatternError) {
        let Some(pattern) = self.patterns.remove(text) else { return };
        pattern.result.send_replace(Some(Err(error)));
        let has_pattern = |number: &usize| {
            let follower = self.followers.get(number);
            follower.is_some_and(|it| it.scope.streams.iter().any(|own| own == text))
        };
        for number in self.by_start.get(start_of(text)).filter(has_pattern).collect::<Vec<_>>() {
            self.end_follower(number);
        }
        for number in self.matching(text).collect::<Vec<_>>() {
            self.retain_if_needed(number);
        }
    }

    /// Returns the streams in the index that match a pattern.
    pub(super) fn matching(&self, pattern: &str) -> impl Iterator<Item = usize> + use<'_> {
        let later = self.numbers.range(Arc::<str>::from(start_of(pattern))..);
        let patterns = [pattern.to_owned()];
        later.take_while(move |(name, _)| matches(&patterns, name)).map(|(_, number)| *number)
    }
}
