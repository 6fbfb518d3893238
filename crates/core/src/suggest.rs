//! Finds the name that was probably meant by a misspelled one.

mod index;

use alloc::string::String;
use alloc::vec::Vec;

pub(crate) use index::SpellingIndex;

/// The number of letters that are compared. The rest of a longer name is ignored.
const MAX_LETTERS: usize = 64;

/// The maximum number of letters in which similar names differ.
const MAX_DISTANCE: usize = 2;

/// Returns the known name that is most similar to `name`, if any is. They may differ in letter
/// case, in the characters between words and in up to two letters.
pub(crate) fn closest<'a>(name: &str, known: impl Iterator<Item = &'a str>) -> Option<&'a str> {
    let letters = letters(name);
    let distance = |other: &str| {
        let other = self::letters(other);
        Some(distance(&letters, &other)).filter(|it| *it <= max_distance(&letters, &other))
    };
    known
        .filter(|other| *other != name)
        .filter_map(|other| Some((distance(other)?, other)))
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, other)| other)
}

/// Returns true if two names differ only in letter case and in the characters between words.
pub(crate) fn is_alike(name: &str, other: &str) -> bool {
    letters(name) == letters(other)
}

/// Returns the letters and digits of a name in lower case.
fn letters(name: &str) -> Vec<char> {
    let lower: String = name.chars().filter(|letter| letter.is_alphanumeric()).collect();
    lower.to_lowercase().chars().take(MAX_LETTERS).collect()
}

/// Short names must be more alike than long ones.
fn max_distance(a: &[char], b: &[char]) -> usize {
    (a.len().min(b.len()) / 4).min(MAX_DISTANCE)
}

/// Returns the edit distance: the number of letters to insert, remove or replace.
fn distance(a: &[char], b: &[char]) -> usize {
    let mut row: Vec<usize> = (0..=b.len()).collect();
    for letter in a {
        add_letter(&mut row, *letter, b);
    }
    row[b.len()]
}

/// Turns the distances from a text to each start of `other` into those of the text with one more letter.
fn add_letter(row: &mut [usize], letter: char, other: &[char]) {
    let mut diagonal = row[0];
    row[0] += 1;
    for (j, to) in other.iter().enumerate() {
        let changed = diagonal + usize::from(letter != *to);
        diagonal = row[j + 1];
        row[j + 1] = changed.min(row[j] + 1).min(diagonal + 1);
    }
}

#[cfg(test)]
mod tests {
    use super::closest;

    #[test]
    fn a_misspelled_name_is_found() {
        let known = ["order_placed", "customer", "total", "id"];
        let closest = |name| closest(name, known.into_iter());
        assert_eq!(closest("OrderPlaced"), Some("order_placed"));
        assert_eq!(closest("custmer"), Some("customer"));
        assert_eq!((closest("price"), closest("ip"), closest("total")), (None, None, None));
    }
}
