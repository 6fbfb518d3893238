//! Compares letters of all scripts without their case, and sorts texts as a dictionary does.
//!
//! The collation of a system or browser would give other rows on another platform, and the data of
//! ICU is larger than the engine. This order agrees with Unicode's for the usual letters of Latin,
//! Greek and Cyrillic; other characters are in the order of their code points.

use alloc::string::String;
use core::cmp::Ordering;

/// The letter without its accents for each character from U+00C0 on, or a dot.
const LATIN: &[u8] = b"\
aaaaaa.ceeeeiiiidnooooo.ouuuuy..aaaaaa.ceeeeiiiidnooooo.ouuuuy.yaaaaaaccccccccddddeeeeeeeeeegggg\
gggghhhhiiiiiiiiii..jjkk.llllllllllnnnnnn.nnoooooo..rrrrrrssssssssttttttuuuuuuuuuuuuwwyyyzzzzzzs\
...............e.ff.............oo.............uu............................aaiioouuuuuuuuuu.aa\
aa....ggkkoooo..j...gg..nnaa..ooaaaaeeeeiiiioooorrrruuuusstt..hh......aaeeooooooooyy";

/// The same from U+1E00 on.
const MORE_LATIN: &[u8] = b"\
aabbbbbbccddddddddddeeeeeeeeeeffgghhhhhhhhhhiiiikkkkkkllllllllmmmmmmnnnnnnnnoooooooopppprrrrrrrr\
ssssssssssttttttttuuuuuuuuuuvvvvwwwwwwwwwwxxxxyyzzzzzzhtwy.s....aaaaaaaaaaaaaaaaaaaaaaaaeeeeeeee\
eeeeeeeeiiiioooooooooooooooooooooooouuuuuuuuuuuuuuyyyyyyyy";

/// Follows a letter in the place of one that comes after all words with that letter.
const AFTER: char = char::MAX;

/// Returns a character that is the same for all cases of a letter.
pub(crate) fn folded(letter: char) -> char {
    match letter {
        _ if letter.is_ascii() => letter.to_ascii_lowercase(),
        'ς' => 'σ',
        _ => letter.to_lowercase().next().unwrap_or(letter),
    }
}

/// Returns true if only ASCII is [`folded`] to the same. `İ` and the sign for kelvin are not ASCII.
pub(crate) const fn has_only_ascii_cases(letter: char) -> bool {
    letter.is_ascii() && !matches!(letter, 'i' | 'I' | 'k' | 'K')
}

/// Returns what a folded letter counts as before accents are looked at.
fn base(letter: char) -> [Option<char>; 2] {
    let pair = |first, second| [Some(first), Some(second)];
    let latin = |table: &[u8], first: usize| {
        let base = table.get((letter as usize).checked_sub(first)?)?;
        base.is_ascii_alphabetic().then_some(char::from(*base))
    };
    let one = match letter {
        _ if letter.is_ascii() => letter,
        // These accents are characters of their own.
        '\u{300}'..='\u{36f}' => return [None; 2],
        'ß' => return pair('s', 's'),
        'æ' => return pair('a', 'e'),
        'œ' => return pair('o', 'e'),
        'ĳ' => return pair('i', 'j'),
        'ђ' => return pair('д', AFTER),
        'є' => return pair('е', AFTER),
        'і' | 'ї' => return pair('и', AFTER),
        'ј' => return pair('й', AFTER),
        'љ' => return pair('л', AFTER),
        'њ' => return pair('н', AFTER),
        'ћ' => return pair('т', AFTER),
        'џ' => return pair('ч', AFTER),
        'ґ' | 'ѓ' => 'г',
        'ё' => 'е',
        'ќ' => 'к',
        'ў' => 'у',
        'ά' => 'α',
        'έ' => 'ε',
        'ή' => 'η',
        'ί' | 'ϊ' | 'ΐ' => 'ι',
        'ό' => 'ο',
        'ύ' | 'ϋ' | 'ΰ' => 'υ',
        'ώ' => 'ω',
        _ => latin(LATIN, 0xc0).or_else(|| latin(MORE_LATIN, 0x1e00)).unwrap_or(letter),
    };
    [Some(one), None]
}

/// Returns the characters that a text is sorted by: its letters without accents, then with them,
/// then with their cases, of which the lower comes first.
fn key(text: &str) -> impl Iterator<Item = char> {
    let lower = text.chars().map(folded);
    let cases = text.chars().map(|letter| if folded(letter) == letter { 'a' } else { 'b' });
    let bases = lower.clone().flat_map(base).flatten();
    bases.chain(['\0']).chain(lower).chain(['\0']).chain(cases)
}

/// Returns a text whose bytes are in the order of [`compare`].
pub(crate) fn sort_key(text: &str) -> String {
    key(text).collect()
}

/// Returns the order of two texts in a dictionary.
pub(crate) fn compare(a: &str, b: &str) -> Ordering {
    key(a).cmp(key(b))
}
