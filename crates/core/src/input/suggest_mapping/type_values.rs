//! Finds the field with the events' types by its values, whatever it is called.
//!
//! Few values alone say little, since a region or a currency has few too. Types also read like things that
//! happened, or lead each stream from the same beginning or to the same end, which shows in any language.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::{FieldSample, SampledField, words};
use crate::collections::sort;

/// The maximum number of different values.
const MAX_TYPES: usize = 50;

/// The maximum number of words in a value. A longer one is a message.
const MAX_WORDS: usize = 6;

/// The number of streams from which on their equal beginnings are no accident.
const MIN_STREAMS: usize = 5;

/// Words for things that happen, apart from those that end in `ed`.
const ACTIONS: &str = "add approve book borrow bought buy call cancel charge checkout click close comment \
    create delete deliver deposit download edit enter exit join leave like login logout open order paid pay \
    purchase read refund register reject remove return search sell send sent share ship sign signup sold start \
    stop submit subscribe transfer update upload view visit withdraw withdrawal write";

impl<'a> FieldSample<'a> {
    /// Returns the field whose values look most like types, if any does. `stream` names the streams.
    pub(super) fn type_by_values(
        &self,
        stream: Option<&SampledField<'a>>,
    ) -> Option<&SampledField<'a>> {
        // The values of complete fields line up, record by record.
        let is_complete = |field: &&SampledField<'_>| field.values.len() == self.records;
        let is_free = |field: &&SampledField<'_>| stream.is_none_or(|it| it.path != field.path);
        let score = |field: &SampledField<'_>| {
            let actions = field.percent_of_actions()?;
            let has_steps = stream.filter(is_complete).is_some_and(|it| field.has_steps_in(it));
            (40 <= actions || has_steps).then_some(actions + 50 * usize::from(has_steps))
        };
        let candidates = self.fields.iter().filter(is_complete).filter(is_free);
        let scored = candidates.filter_map(|field| Some((score(field)?, field)));
        scored.rev().max_by_key(|(score, _)| *score).map(|(_, field)| field)
    }
}

impl SampledField<'_> {
    /// Returns the share of the different values that name something that happens, or none unless the
    /// values are a few short names.
    fn percent_of_actions(&self) -> Option<usize> {
        let mut values: Vec<&str> = self.values.iter().map(|value| value.text()).collect();
        sort::sort(&mut values, Ord::cmp);
        values.dedup();
        if !(2..=MAX_TYPES).contains(&values.len()) {
            return None;
        }
        let mut actions = 0;
        for value in &values {
            let name = value.strip_prefix('"').filter(|it| it.starts_with(char::is_alphabetic))?;
            let words = Some(words(name)).filter(|words| words.len() <= MAX_WORDS)?;
            let is_past = words.last().is_some_and(|it| 4 < it.len() && it.ends_with("ed"));
            let is_action = ACTIONS.split(' ').any(|action| words.iter().any(|it| it == action));
            // Such as `order-17`.
            let is_key =
                words.iter().any(|it| it.starts_with(|first: char| first.is_ascii_digit()));
            actions += usize::from((is_past || is_action) && !is_key);
        }
        // One word may be an accident, as in `red`, `green` and `striped`.
        Some(if actions < 2 { 0 } else { 100 * actions / values.len() })
    }

    /// Returns true if nearly all streams with several records begin with one value and go on with another,
    /// or end so.
    fn has_steps_in(&self, stream: &Self) -> bool {
        let mut firsts = BTreeMap::new();
        let mut lasts = BTreeMap::new();
        for (index, stream) in stream.values.iter().enumerate() {
            firsts.entry(stream.text()).or_insert(index);
            lasts.insert(stream.text(), index);
        }
        let spans = firsts.values().zip(lasts.values()).filter(|(first, last)| first != last);
        let ends: Vec<[&str; 2]> =
            spans.map(|(first, last)| [*first, *last].map(|at| self.values[at].text())).collect();
        let is_shared = |side: usize| {
            let is_like_first = |it: &&[&str; 2]| it[0] != it[1] && it[side] == ends[0][side];
            9 * ends.len() <= 10 * ends.iter().filter(is_like_first).count()
        };
        MIN_STREAMS <= ends.len() && (is_shared(0) || is_shared(1))
    }
}
