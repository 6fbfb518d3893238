//! Finds similar names among many, without a comparison with each.
//!
//! The names are sorted by their letters, so those with a common start are neighbours, as in a trie. A search
//! follows only the starts that are still near enough to the wanted name.

use alloc::vec::Vec;

use super::{MAX_DISTANCE, add_letter, letters, max_distance};
use crate::collections::sort;

/// The letters of a name, and its number in the order in which the names were given.
type Entry = (Vec<char>, usize);

pub(crate) struct SpellingIndex(Vec<Entry>);

impl SpellingIndex {
    pub(crate) fn new<'a>(names: impl Iterator<Item = &'a str>) -> Self {
        let mut entries: Vec<Entry> = names.map(letters).zip(0..).collect();
        sort::sort(&mut entries, Ord::cmp);
        Self(entries)
    }

    /// Returns the numbers of the names that are [alike](super::is_alike).
    pub(crate) fn alike(&self, name: &str) -> impl Iterator<Item = usize> {
        let wanted = letters(name);
        let first = self.0.partition_point(|(known, _)| *known < wanted);
        self.0[first..].iter().take_while(move |(known, _)| *known == wanted).map(|entry| entry.1)
    }

    /// Returns the number of the [closest](super::closest) name among those that pass a test.
    pub(crate) fn closest(&self, name: &str, passes: &dyn Fn(usize) -> bool) -> Option<usize> {
        let wanted = letters(name);
        let row: Vec<usize> = (0..=wanted.len()).collect();
        (0..=MAX_DISTANCE).find_map(|distance| {
            NearSearch { wanted: &wanted, distance, passes }.first(&self.0, &row)
        })
    }
}

/// A search for names at one distance.
struct NearSearch<'a> {
    wanted: &'a [char],
    distance: usize,
    passes: &'a dyn Fn(usize) -> bool,
}

impl NearSearch<'_> {
    /// Returns the least number among entries with a common start. `row` has the distances from that start
    /// to each start of the wanted name.
    fn first(&self, mut entries: &[Entry], row: &[usize]) -> Option<usize> {
        let depth = row[0];
        let mut found = None;
        while let Some((known, _)) = entries.first() {
            let letter = known.get(depth);
            let same;
            (same, entries) =
                entries.split_at(entries.partition_point(|it| it.0.get(depth) == letter));
            let number = match letter {
                Some(letter) => {
                    let mut row = row.to_vec();
                    add_letter(&mut row, *letter, self.wanted);
                    let is_near = row.iter().any(|distance| *distance <= self.distance);
                    is_near.then(|| self.first(same, &row)).flatten()
                }
                None if row[self.wanted.len()] == self.distance
                    && self.distance <= max_distance(known, self.wanted) =>
                {
                    same.iter().map(|entry| entry.1).find(|number| (self.passes)(*number))
                }
                None => None,
            };
            found = found.into_iter().chain(number).min();
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::String;
    use alloc::vec::Vec;

    use super::SpellingIndex;
    use crate::Rng;
    use crate::suggest::{closest, is_alike};

    #[test]
    fn it_finds_what_a_comparison_with_each_name_finds() {
        let mut rng = Rng::new(1);
        let mut name = || -> String {
            let letter = |draw: u64| ['a', 'b', 'c', 'A', '_'][usize::try_from(draw).unwrap()];
            (0..rng.below(13)).map(|_| letter(rng.below(5))).collect()
        };
        let names: Vec<String> = (0..300).map(|_| name()).collect();
        let index = SpellingIndex::new(names.iter().map(String::as_str));
        let mut found_count = 0;
        for wanted in (0..300).map(|_| name()) {
            let passes = |number: usize| !number.is_multiple_of(3) && names[number] != wanted;
            let candidates = (0..names.len()).filter(|it| passes(*it)).map(|it| &*names[it]);
            let found = index.closest(&wanted, &passes).map(|number| &*names[number]);
            assert_eq!(found, closest(&wanted, candidates), "{wanted}");
            found_count += usize::from(found.is_some());
            let alike = (0..names.len()).filter(|number| is_alike(&names[*number], &wanted));
            assert!(index.alike(&wanted).eq(alike), "{wanted}");
        }
        assert!((100..300).contains(&found_count), "{found_count}");
    }
}
