//! Checks a text with a long list of objects, and takes them apart in the same pass.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::ops::Range;

use super::{Json, JsonError, JsonScanner};

/// An element of a list.
#[derive(Debug)]
pub struct ListItem<'a> {
    /// The element.
    pub json: Json<'a>,
    /// The value of each wanted name. Of several fields with one name, the last one counts.
    pub found: Vec<Option<Json<'a>>>,
    /// Its fields, if it is an object.
    pub members: Vec<ListMember<'a>>,
}

/// A field of a [`ListItem`].
#[derive(Debug, Clone, Copy)]
pub struct ListMember<'a> {
    /// Its name, with quotes and escapes.
    pub name: &'a str,
    /// Its value.
    pub value: Json<'a>,
    /// A bit for each wanted name that it has.
    pub wanted: u32,
}

/// Checks a whole text, and passes each element of the list at a path to `visit`, with the values of up to 32 names.
/// Returns the text without these elements.
///
/// # Errors
///
/// Returns the error of [`Json::parse`]. `visit` has had the elements before it.
pub fn read_list<'a>(
    text: &'a str,
    path: &[String],
    names: &[&str],
    visit: &mut dyn FnMut(&ListItem<'a>),
) -> Result<String, JsonError> {
    let item = ListItem { json: Json::NULL, found: vec![None; names.len()], members: Vec::new() };
    let scanner = JsonScanner::new(text);
    let mut reader = ListReader { text, scanner, names, item, shape: Vec::new(), elements: None };
    reader.descend(path, visit)?;
    reader.scanner.end()?;
    let Range { start, end } = reader.elements.unwrap_or_default();
    Ok([&text[..start], &text[end..]].concat())
}

struct ListReader<'a, 'n> {
    text: &'a str,
    scanner: JsonScanner<'a>,
    names: &'n [&'n str],
    item: ListItem<'a>,
    /// The fields of the last object, each after the text that led to its value. The next one mostly has the same.
    shape: Vec<(&'a str, ListMember<'a>)>,
    /// The place of the elements in the text, once they have been read.
    elements: Option<Range<usize>>,
}

impl<'a> ListReader<'a, '_> {
    fn descend(
        &mut self,
        path: &[String],
        visit: &mut dyn FnMut(&ListItem<'a>),
    ) -> Result<(), JsonError> {
        let bracket = if path.is_empty() { b'[' } else { b'{' };
        if self.elements.is_some() || !self.scanner.enter(bracket) {
            return self.scanner.value();
        }
        if let Some((wanted, rest)) = path.split_first() {
            while let Some(name) = self.scanner.member_name()? {
                if Json::from_checked(name).as_str().as_deref() == Some(wanted) {
                    self.descend(rest, visit)?;
                } else {
                    self.scanner.value()?;
                }
            }
        } else {
            let start = self.scanner.position();
            while self.scanner.next_element()? {
                self.read_item()?;
                visit(&self.item);
            }
            self.elements = Some(start..self.scanner.position() - 1);
        }
        self.scanner.leave();
        Ok(())
    }

    fn read_item(&mut self) -> Result<(), JsonError> {
        let start = self.scanner.position();
        self.item.found.fill(None);
        self.item.members.clear();
        if self.scanner.enter(b'{') {
            while let Some(mut member) = self.next_member()? {
                member.value = self.scanner.spanned_value()?.json;
                let mut wanted = member.wanted;
                while wanted != 0 {
                    self.item.found[wanted.trailing_zeros() as usize] = Some(member.value);
                    wanted &= wanted - 1;
                }
                self.item.members.push(member);
            }
            self.scanner.leave();
        } else {
            self.scanner.value()?;
        }
        self.item.json = Json::from_checked(&self.text[start..self.scanner.position()]);
        Ok(())
    }

    /// Reads the name of the next field of an element. Its value is still to come.
    fn next_member(&mut self) -> Result<Option<ListMember<'a>>, JsonError> {
        let index = self.item.members.len();
        if let Some((lead, member)) = self.shape.get(index)
            && self.scanner.take_member(lead)
        {
            return Ok(Some(*member));
        }
        let start = self.scanner.position();
        let Some(name) = self.scanner.member_name()? else { return Ok(None) };
        let plain = Json::from_checked(name).as_str().unwrap_or_default();
        let bits = self.names.iter().enumerate().map(|(at, it)| u32::from(*it == plain) << at);
        let member = ListMember { name, value: Json::NULL, wanted: bits.sum() };
        let known = (&self.text[start..self.scanner.position()], member);
        match self.shape.get_mut(index) {
            Some(other) => *other = known,
            None => self.shape.push(known),
        }
        Ok(Some(member))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Rng;

    #[test]
    fn a_damaged_list_is_read_or_refused_as_by_the_parser() {
        let clean = r#"{"a": [1], "page": {"list": [{"id": 1, "x": [{}]}, {"id":"\u0041" , "i\u0064": 2}, 7, {}]}, "z": {}}"#;
        let path = ["page", "list"].map(String::from);
        let mut rng = Rng::new(2);
        let mut read = 0;
        for _ in 0..5_000 {
            let mut text = String::from(clean);
            let at = usize::try_from(rng.below(clean.len() as u64)).unwrap();
            let other =
                ["", ",", " ", "]", "}", "{", "[", "\""][usize::try_from(rng.below(8)).unwrap()];
            text.replace_range(at..at + usize::from(rng.below(2) == 0), other);
            let mut items = Vec::new();

            let rest =
                read_list(&text, &path, &["id"], &mut |it| items.push((it.json, it.found[0])));

            let parsed = Json::parse(&text);
            assert_eq!(
                rest.as_ref().err().map(|it| it.offset),
                parsed.err().map(|it| it.offset),
                "{text}"
            );
            if let (Ok(rest), Ok(parsed)) = (rest, parsed) {
                let elements = parsed.at(&path).into_iter().flat_map(Json::elements);
                assert_eq!(items, elements.map(|it| (it, it.get("id"))).collect::<Vec<_>>());
                assert_eq!(Json::parse(&rest).unwrap().get("z"), parsed.get("z"));
                read += 1;
            }
        }
        assert!(500 < read, "{read}");
    }
}
