//! A bit set of positions that can count those up to any position.

use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct PositionSet {
    words: Vec<u64>,
    /// The number of positions up to the end of each word, as of the last [`PositionSet::count`].
    totals: Vec<u64>,
}

fn word_and_bit(position: u64) -> (usize, u64) {
    (usize::try_from(position / 64).unwrap_or(usize::MAX), position % 64)
}

impl PositionSet {
    pub(super) fn insert(&mut self, position: u64) {
        let (word, bit) = word_and_bit(position);
        self.words.resize(self.words.len().max(word + 1), 0);
        self.words[word] |= 1 << bit;
    }

    pub(super) fn remove(&mut self, position: u64) {
        let (word, bit) = word_and_bit(position);
        if let Some(word) = self.words.get_mut(word) {
            *word &= !(1 << bit);
        }
    }

    pub(super) fn contains(&self, position: u64) -> bool {
        let (word, bit) = word_and_bit(position);
        self.words.get(word).is_some_and(|word| (word >> bit) & 1 == 1)
    }

    /// Prepares [`PositionSet::count_up_to`].
    pub(super) fn count(&mut self) {
        let add = |total: &mut u64, word: &u64| {
            *total += u64::from(word.count_ones());
            Some(*total)
        };
        self.totals = self.words.iter().scan(0, add).collect();
    }

    pub(super) fn count_up_to(&self, position: u64) -> u64 {
        let (word, bit) = word_and_bit(position);
        match self.words.get(word).zip(self.totals.get(word)) {
            Some((word, total)) => total - u64::from((word >> bit >> 1).count_ones()),
            None => self.totals.last().copied().unwrap_or(0),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn it_counts_like_a_list() {
        let positions = [1, 2, 63, 64, 65, 127, 300];
        let mut set = PositionSet::default();
        positions.into_iter().chain([128]).for_each(|position| set.insert(position));
        set.remove(128);
        set.count();

        for last in 0..400 {
            let count = positions.iter().filter(|position| **position <= last).count() as u64;
            assert_eq!(
                (set.count_up_to(last), set.contains(last)),
                (count, positions.contains(&last))
            );
        }
    }
}
