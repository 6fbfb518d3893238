//! Cells: what tables store instead of values, in eight bytes each.
//!
//! Each text and each large number is stored once in a [`Dictionary`], and its cell holds its code.
//! Two cells of one dictionary are equal if and only if their values are equal and of the same
//! kind. So rows are copied, compared and kept for undoing without decoding them.

mod common;
mod compare;
mod lists;
mod text_chunks;

use alloc::borrow::Cow;
use alloc::vec::Vec;
use core::cmp::Ordering;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::interner::{Interner, hash};
use super::time::{TEXT_BYTES, moment};
use crate::{Decimal, Timestamp, Value};
pub(crate) use common::CommonForm;
use lists::{ListTexts, ListsMark};

/// A value in a table. The lowest three bits are its kind, and the others are the value or its
/// code.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub(crate) struct Cell(u64);

const KIND_BITS: u32 = 3;
const NULL: u64 = 0;
const BOOL: u64 = 1;
/// An integer of up to 61 bits.
const INT: u64 = 2;
/// A decimal of up to 56 bits with its scale in five more.
const DECIMAL: u64 = 3;
/// A text that is a moment in the format of [`Timestamp`], as microseconds since 1970. Nearly every
/// event brings a new one, so it would be a waste to put them in the dictionary.
const MOMENT: u64 = 4;
/// The code of a text.
const TEXT: u64 = 5;
/// The code of a number that needs more bits.
const LARGE: u64 = 6;
/// A cell that no table has.
const NOTHING: u64 = 7;

const SCALE_BITS: u32 = 5;

/// This bit is set in the cell of a text that names a moment in another format than that of
/// [`Timestamp`]. It is above the bits of all codes.
const NAMES_MOMENT: u64 = 1 << 44;

/// This bit is set in the cell of a text whose code is one of [`ListTexts`].
const IS_LIST: u64 = 1 << 43;

impl Cell {
    pub(crate) const NULL: Self = Self(NULL);
    pub(crate) const TRUE: Self = Self(1 << KIND_BITS | BOOL);
    pub(crate) const FALSE: Self = Self(BOOL);

    /// Stands for a number that is too large, until a view reads it, and for an unknown value in
    /// what a quarantined event would do.
    pub(crate) const UNREADABLE: Self = Self(NOTHING);

    /// Returns the cell of a small count.
    pub(crate) fn of_count(count: usize) -> Self {
        Self::of_code(INT, count)
    }

    /// Returns the cell of an integer, if it needs no dictionary.
    pub(crate) fn of_small_integer(number: i64) -> Option<Self> {
        Self::new(INT, number)
    }

    /// Returns a number that no other cell has.
    pub(crate) const fn bits(self) -> u64 {
        self.0
    }

    const fn kind(self) -> u64 {
        self.0 & ((1 << KIND_BITS) - 1)
    }

    /// Returns the bits above the kind as a signed number.
    const fn content(self) -> i64 {
        self.0.cast_signed() >> KIND_BITS
    }

    /// Returns a cell with this content, if there is room for it.
    fn new(kind: u64, content: i64) -> Option<Self> {
        let cell = Self((content << KIND_BITS).cast_unsigned() | kind);
        (cell.content() == content).then_some(cell)
    }

    fn of_code(kind: u64, index: usize) -> Self {
        Self((index as u64) << KIND_BITS | kind)
    }

    fn code(self) -> usize {
        usize::try_from((self.0 & !(NAMES_MOMENT | IS_LIST)) >> KIND_BITS).unwrap_or(usize::MAX)
    }

    fn of_list(code: usize) -> Self {
        Self(Self::of_code(TEXT, code).0 | IS_LIST)
    }

    pub(crate) const fn is_list(self) -> bool {
        self.kind() == TEXT && self.0 & IS_LIST != 0
    }

    /// Returns true if the cell is a text that names a moment, in any format.
    fn names_moment(self) -> bool {
        self.kind() == MOMENT || self.kind() == TEXT && self.0 & NAMES_MOMENT != 0
    }

    /// Returns the difference to another cell, for [`Self::plus`].
    pub(crate) const fn minus(self, before: Self) -> i64 {
        self.0.wrapping_sub(before.0).cast_signed()
    }

    /// Returns the cell with this difference to the current one, as [`Self::minus`] returned it.
    pub(crate) const fn plus(self, difference: i64) -> Self {
        Self(self.0.wrapping_add_signed(difference))
    }

    pub(crate) fn is_null(self) -> bool {
        self == Self::NULL
    }

    /// Returns the value if it is an integer of up to 61 bits.
    pub(crate) fn small_integer(self) -> Option<i64> {
        (self.kind() == INT).then_some(self.content())
    }

    /// Returns the code of a text, unless it is a moment in the format of [`Timestamp`] or a list.
    pub(crate) fn text_code(self) -> Option<usize> {
        (self.kind() == TEXT && !self.is_list()).then(|| self.code())
    }

    /// Returns true if the cell means the same with any dictionary.
    pub(crate) const fn is_plain(self) -> bool {
        self.kind() <= MOMENT
    }

    /// Returns the microseconds of a moment in the format of [`Timestamp`].
    pub(crate) fn micros(self) -> Option<i64> {
        self.is_moment().then_some(self.content())
    }

    /// Returns true if the cell is a moment in the format of [`Timestamp`].
    pub(crate) fn is_moment(self) -> bool {
        self.kind() == MOMENT
    }

    /// Returns true if the cell is an integer or a decimal.
    pub(crate) const fn is_number(self) -> bool {
        matches!(self.kind(), INT | DECIMAL | LARGE)
    }

    /// Returns true if the cell is a text, which may name a moment.
    pub(crate) fn is_text(self) -> bool {
        matches!(self.kind(), TEXT | MOMENT)
    }
}

impl From<bool> for Cell {
    fn from(truth: bool) -> Self {
        if truth { Self::TRUE } else { Self::FALSE }
    }
}

/// The texts and large numbers of the tables, each stored once. They stay as long as the views.
#[derive(Debug, Clone, Default)]
pub(crate) struct Dictionary {
    texts: Interner,
    /// A text is here or in `texts`, wherever it came first.
    lists: ListTexts,
    numbers: Vec<Value>,
    /// The last text that looked like a moment. Reading one takes long, and it often comes again.
    last_moment: Cell,
    /// The last start of a moment that `substr` gave, after its minute and its length.
    pub(crate) last_minute: Option<((i64, usize), Cell)>,
    number_codes: HashMap<NumberName, usize, FixedState>,
    computed: u64,
    /// The bytes by which the constants of subscriptions and lists have made it grow.
    pub(crate) constants_bytes: usize,
}

/// The bytes that an entry takes beside its text, roughly.
const ENTRY_BYTES: u64 = 32;

/// The key of a number: whether it is a decimal, its mantissa and its places.
type NumberName = (bool, i128, i32);

fn number_name(number: &Value) -> NumberName {
    let decimal = number.as_decimal().unwrap_or(Decimal::ZERO);
    (matches!(number, Value::Decimal(_)), decimal.mantissa(), decimal.places())
}

/// The size of a dictionary at some time, to go back to it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct DictionaryMark {
    texts: usize,
    lists: ListsMark,
    numbers: usize,
}

impl Dictionary {
    /// Prepares for texts that are soon added, see [`Interner::touch_all`].
    pub(crate) fn expect<'a>(&self, texts: impl Iterator<Item = &'a str>) {
        self.texts.touch_all(texts.map(str::as_bytes));
    }

    /// Lets copies share the current texts.
    pub(crate) fn share(&mut self) {
        self.texts.share();
        self.lists.chunks.share();
    }

    /// Returns the number of texts.
    pub(crate) fn texts(&self) -> usize {
        self.texts.len()
    }

    /// Makes room for so many more texts.
    pub(crate) fn reserve(&mut self, texts: usize) {
        self.texts.reserve(texts);
    }

    pub(crate) fn text_at(&self, code: usize) -> &str {
        self.texts.get(code)
    }

    /// Returns true if a cell has this text, and is neither a moment nor a list.
    #[cfg(feature = "serde")]
    #[inline]
    pub(crate) fn has_text(&self, cell: Cell, text: &str) -> bool {
        cell.text_code().is_some_and(|code| self.texts.is(code, text.as_bytes()))
    }

    /// Returns the current size.
    pub(crate) fn mark(&self) -> DictionaryMark {
        DictionaryMark {
            texts: self.texts.len(),
            lists: self.lists.mark(),
            numbers: self.numbers.len(),
        }
    }

    /// Removes the entries after a mark. No table may have a cell of them.
    pub(crate) fn forget_since(&mut self, mark: DictionaryMark) {
        self.texts.truncate(mark.texts);
        self.lists.truncate(mark.lists);
        self.last_moment = Cell::NULL;
        self.last_minute = None;
        for number in self.numbers.drain(mark.numbers..) {
            self.number_codes.remove(&number_name(&number));
        }
    }

    /// Returns the cell of a value.
    pub(crate) fn cell(&mut self, value: &Value) -> Cell {
        match value {
            Value::Text(text) => self.text(text),
            Value::Null | Value::Bool(_) | Value::Int(_) | Value::Decimal(_) => {
                small(value).unwrap_or_else(|| self.add_number(value))
            }
        }
    }

    /// Returns the cell for the value that a cell has in another dictionary.
    pub(crate) fn cell_from(&mut self, cell: Cell, other: &Self) -> Cell {
        match cell.text_code() {
            Some(code) => self.text(other.text_at(code)),
            None if cell.is_plain() => cell,
            None if cell.is_list() => self.version(&other.lists.text(cell.code())),
            None => self.cell(&other.value(cell)),
        }
    }

    /// Returns the cell of a text.
    pub(crate) fn text(&mut self, text: &str) -> Cell {
        moment(text).or_else(|| self.find_list(text.as_bytes())).unwrap_or_else(|| {
            let next = self.texts.len();
            let code = self.texts.add(text);
            if code == next {
                self.computed += text.len() as u64 + ENTRY_BYTES;
            }
            of_text(text, code)
        })
    }

    /// Returns the cell of a JSON array of `count` elements, without space between them. After its
    /// bracket, it begins with `kept` bytes that end the elements of `before`, and shares them.
    pub(crate) fn list(&mut self, text: &str, count: usize, before: Cell, kept: usize) -> Cell {
        if text.len() < lists::MIN_TEXT_BYTES || self.texts.find(text).is_some() {
            return self.text(text);
        }
        let before = before.is_list().then(|| (before.code(), kept));
        let (code, bytes) = self.lists.add(text, count, before);
        self.computed += bytes as u64;
        Cell::of_list(code)
    }

    /// Returns the cell of a text that may be one of many long versions. They share what they can.
    pub(crate) fn version(&mut self, text: &str) -> Cell {
        if text.len() < text_chunks::MIN_TEXT_BYTES
            || self.texts.find(text).is_some()
            || self.lists.find_stretch(text.as_bytes()).is_some()
        {
            return self.text(text);
        }
        let (code, bytes) = self.lists.add_in_chunks(text);
        self.computed += bytes as u64;
        Cell::of_list(code)
    }

    /// Returns the number of elements, if [`Dictionary::list`] has kept it. The text is then as that
    /// function expects it.
    pub(crate) fn list_len(&self, cell: Cell) -> Option<usize> {
        cell.is_list().then(|| self.lists.count(cell.code()))?
    }

    /// Returns the bytes of a list, and 0 for other cells.
    pub(crate) fn list_bytes(&self, cell: Cell) -> usize {
        if cell.is_list() { self.lists.text(cell.code()).len() } else { 0 }
    }

    #[inline]
    fn find_list(&self, text: &[u8]) -> Option<Cell> {
        if text.len() < lists::MIN_TEXT_BYTES {
            None
        } else {
            self.lists.find(text).map(Cell::of_list)
        }
    }

    /// Returns the bytes of all computed values that were ever added. They count towards the budget
    /// of the view that computed them.
    pub(crate) const fn computed(&self) -> u64 {
        self.computed
    }

    /// Calls a function that adds values of events. They do not count as [computed](Dictionary::computed).
    pub(crate) fn uncounted(&mut self, add: impl FnOnce(&mut Self) -> Cell) -> Cell {
        let computed = self.computed;
        let cell = add(self);
        self.computed = computed;
        cell
    }

    /// Returns the cell of a text in bytes.
    #[inline]
    pub(crate) fn text_bytes(&mut self, text: &[u8]) -> Cell {
        if moment::may_be(text) {
            if !self.last_moment.text_code().is_some_and(|code| self.texts.is(code, text)) {
                self.last_moment = self.text(core::str::from_utf8(text).unwrap_or_default());
            }
            return self.last_moment;
        }
        if let Some(list) = self.find_list(text) {
            return list;
        }
        Cell::of_code(TEXT, self.texts.add_hashed(hash(text), text))
    }

    /// Returns the cell of an integer.
    pub(crate) fn integer(&mut self, number: i64) -> Cell {
        Cell::new(INT, number).unwrap_or_else(|| self.add_number(&Value::Int(number)))
    }

    /// Returns the cell of a moment.
    pub(crate) fn moment(time: Timestamp) -> Cell {
        // Ten thousand years in microseconds take 60 bits.
        Cell::new(MOMENT, time.micros()).unwrap_or(Cell::NULL)
    }

    /// Returns the moment that a text names, in any format.
    pub(crate) fn time(&self, cell: Cell) -> Option<Timestamp> {
        match cell.kind() {
            MOMENT => Some(moment_of(cell)),
            TEXT => self.texts.get(cell.text_code()?).parse().ok(),
            _ => None,
        }
    }

    /// Returns the cell of a value, or none if no table can have it.
    pub(crate) fn find(&self, value: &Value) -> Option<Cell> {
        match value {
            Value::Text(text) => {
                let plain = || Some(of_text(text, self.texts.find(text)?));
                moment(text).or_else(plain).or_else(|| self.find_list(text.as_bytes()))
            }
            Value::Null | Value::Bool(_) | Value::Int(_) | Value::Decimal(_) => {
                let known = || self.number_codes.get(&number_name(value));
                small(value).or_else(|| Some(Cell::of_code(LARGE, *known()?)))
            }
        }
    }

    fn add_number(&mut self, number: &Value) -> Cell {
        let Self { numbers, number_codes, computed, .. } = self;
        let code = *number_codes.entry(number_name(number)).or_insert(numbers.len());
        if code == numbers.len() {
            numbers.push(number.clone());
            *computed += 2 * ENTRY_BYTES;
        }
        Cell::of_code(LARGE, code)
    }

    /// Returns the memory that the dictionary takes, in bytes.
    pub(crate) fn memory(&self) -> usize {
        self.texts.memory()
            + self.lists.memory()
            + self.numbers.capacity() * size_of::<Value>()
            + self.number_codes.allocation_size()
    }

    /// Returns the value of a cell.
    pub(crate) fn value(&self, cell: Cell) -> Value {
        match cell.kind() {
            NULL => Value::Null,
            BOOL => Value::Bool(cell == Cell::TRUE),
            INT => Value::Int(cell.content()),
            DECIMAL => Value::Decimal(small_decimal(cell)),
            MOMENT => Value::text(moment_of(cell).write(&mut [0; TEXT_BYTES])),
            TEXT if cell.is_list() => Value::text(&self.lists.text(cell.code())),
            TEXT => Value::text(self.texts.get(cell.code())),
            _ => self.numbers[cell.code()].clone(),
        }
    }

    /// Returns the memory that [`Dictionary::values`] would allocate, roughly, in bytes.
    pub(crate) fn values_bytes(&self, cells: &[Cell]) -> u64 {
        let of_text = |cell: &Cell| match cell.text_code() {
            Some(code) => self.text_at(code).len(),
            None if cell.kind() == MOMENT => TEXT_BYTES,
            None => self.list_bytes(*cell),
        };
        let texts = cells.iter().filter(|cell| cell.is_text());
        let texts: u64 = texts.map(|cell| of_text(cell) as u64 + ENTRY_BYTES).sum();
        texts + (cells.len() * size_of::<Value>()) as u64 + ENTRY_BYTES
    }

    /// Returns the values of a row.
    pub(crate) fn values<T: FromIterator<Value>>(&self, cells: &[Cell]) -> T {
        cells.iter().map(|cell| self.value(*cell)).collect()
    }

    /// Returns the cell that represents all with equal values: that of an integer instead of a
    /// decimal without a fraction.
    pub(crate) fn canonical(&mut self, cell: Cell) -> Cell {
        if !matches!(cell.kind(), DECIMAL | LARGE) {
            return cell;
        }
        let canonical = self.value(cell).canonical();
        self.cell(&canonical)
    }

    /// Returns true if `=` treats two texts as equal. Texts with different cells are equal if they
    /// name the same moment. One of them may be a date, which is a plain text otherwise.
    #[inline]
    pub(crate) fn is_same_text(&self, a: Cell, b: Cell) -> bool {
        a == b || (a.names_moment() || b.names_moment()) && self.compare_texts(a, b).is_eq()
    }

    /// Returns the order of two texts in expressions.
    pub(crate) fn compare_texts(&self, a: Cell, b: Cell) -> Ordering {
        match (a.kind(), b.kind()) {
            (MOMENT, MOMENT) => a.content().cmp(&b.content()),
            _ => self.with_texts(a, b, moment::compare_meaning),
        }
    }

    /// Returns the order of two values, with another order for texts.
    #[inline(never)]
    pub(crate) fn collate(
        &self,
        a: Cell,
        b: Cell,
        of_texts: &dyn Fn(&str, &str) -> Ordering,
    ) -> Ordering {
        if a.is_text() && b.is_text() {
            self.with_texts(a, b, of_texts)
        } else {
            self.compare(a, b)
        }
    }

    fn with_texts(&self, a: Cell, b: Cell, compare: impl Fn(&str, &str) -> Ordering) -> Ordering {
        let mut buffers = [[0; TEXT_BYTES]; 2];
        let [first, second] = &mut buffers;
        compare(&self.text_of(a, first), &self.text_of(b, second))
    }

    /// Returns the text of a cell.
    fn text_of<'a>(&'a self, cell: Cell, buffer: &'a mut [u8; TEXT_BYTES]) -> Cow<'a, str> {
        if cell.kind() == MOMENT {
            moment_of(cell).write(buffer).into()
        } else if cell.is_list() {
            self.lists.text(cell.code()).into()
        } else {
            self.texts.get(cell.code()).into()
        }
    }

    /// Returns true if the value is a decimal, even one without a fraction.
    pub(crate) fn is_decimal(&self, cell: Cell) -> bool {
        let is_large = || matches!(self.numbers[cell.code()], Value::Decimal(_));
        cell.kind() == DECIMAL || cell.kind() == LARGE && is_large()
    }

    /// Appends what [`Value::encode`] appends for the cell's value.
    pub(crate) fn encode(&self, cell: Cell, out: &mut Vec<u8>) {
        match cell.kind() {
            TEXT if !cell.is_list() => Value::encode_text(self.texts.bytes(cell.code()), out),
            MOMENT => Value::encode_text(moment_of(cell).write_bytes(&mut [0; TEXT_BYTES]), out),
            INT => Value::encode_integer(cell.content(), out),
            _ => self.value(cell).encode(out),
        }
    }
}

/// Returns the cell of a text with this code.
fn of_text(text: &str, code: usize) -> Cell {
    let cell = Cell::of_code(TEXT, code);
    if moment::key(text.as_bytes()).is_some() { Cell(cell.0 | NAMES_MOMENT) } else { cell }
}

/// Returns the cell of a value that fits without a dictionary.
fn small(value: &Value) -> Option<Cell> {
    match value {
        Value::Null => Some(Cell::NULL),
        Value::Bool(truth) => Some((*truth).into()),
        Value::Int(number) => Cell::new(INT, *number),
        Value::Decimal(number) => {
            let mantissa = i64::try_from(number.mantissa()).ok()?;
            let shifted = mantissa.checked_mul(1 << SCALE_BITS)?;
            let scale = u8::try_from(number.places()).ok()?;
            Cell::new(DECIMAL, shifted | i64::from(scale))
        }
        Value::Text(_) => None,
    }
}

fn small_decimal(cell: Cell) -> Decimal {
    let scale = u32::try_from(cell.content() & ((1 << SCALE_BITS) - 1)).unwrap_or(0);
    Decimal::new(i128::from(cell.content() >> SCALE_BITS), scale).unwrap_or(Decimal::ZERO)
}

fn moment_of(cell: Cell) -> Timestamp {
    Timestamp::from_micros(cell.content())
}

/// Returns the cell of a text that is a moment in the format of [`Timestamp`].
#[inline]
fn moment(text: &str) -> Option<Cell> {
    Timestamp::from_printed(text.as_bytes()).map(Dictionary::moment)
}

#[cfg(test)]
mod tests;
