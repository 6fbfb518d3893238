//! Groups events by their type and the names of their fields, so that one of each group can stand for all.

use alloc::string::String;
use alloc::vec::Vec;

use foldhash::fast::FixedState;
use hashbrown::HashMap;

use super::block::NO_OFFSET;
use super::{EventBlock, EventText, FieldValue, Log, NameTable};
use crate::Position;
use crate::encoding::json::{Json, quote};

impl Log {
    /// Returns the positions up to `last` in groups, in the order of their first events. The events of a group have
    /// one type, and the same fields in their data.
    #[doc(hidden)]
    pub fn group_by_shape(&self, last: Position) -> Vec<Vec<Position>> {
        let mut groups: Vec<Vec<Position>> = Vec::new();
        let mut shapes = NameTable::default();
        let mut text = EventText::default();
        let mut position = self.base.next();
        while position <= last
            && let Some((segment, first)) = self.segment_of(position)
            && first < segment.len()
        {
            let block = &*segment.block;
            // Only the first event with a fingerprint is unpacked.
            let mut by_fingerprint = HashMap::<u64, u32, FixedState>::default();
            for index in first..segment.len() {
                let fingerprint = fingerprint(block, index);
                let known = fingerprint.and_then(|it| by_fingerprint.get(&it).copied());
                let group = known.or_else(|| {
                    let event = self.read(position, &mut text)?;
                    let mut shape = String::new();
                    quote(event.event_type, &mut shape);
                    write_shape(Json::from_checked(&event.data), &mut shape);
                    Some(shapes.add(&shape, 0))
                });
                if let Some(group) = group.filter(|_| position <= last) {
                    groups.resize_with(groups.len().max(group as usize + 1), Vec::new);
                    groups[group as usize].push(position);
                    if let Some(fingerprint) = fingerprint.filter(|_| known.is_none()) {
                        by_fingerprint.insert(fingerprint, group);
                    }
                }
                position = position.next();
            }
        }
        groups
    }
}

/// Returns a hash that events of a block share only if they have one shape. The layout has the type and the outer
/// fields, and the others are in lists and objects among its values. Returns none if a string may hold the data.
fn fingerprint(block: &EventBlock, index: usize) -> Option<u64> {
    let (layout, first) = block.locate(index);
    let envelope = &block.layouts()[layout].envelope;
    let mut hash = mix(0, layout as u64);
    for value in &block.values()[first..first + usize::from(envelope.width)] {
        let names = match block.read(*value) {
            FieldValue::Json(json @ [b'{' | b'[', ..]) => hash_names(json),
            _ => 0,
        };
        hash = mix(hash, names);
    }
    (envelope.wrapped == NO_OFFSET).then_some(hash)
}

/// Hashes the brackets of a JSON text and the names of its members.
fn hash_names(json: &[u8]) -> u64 {
    let mut hash = 0;
    let mut last_text = 0;
    let mut bytes = json.iter().copied();
    while let Some(byte) = bytes.next() {
        match byte {
            b'{' | b'}' | b'[' | b']' => hash = mix(hash, byte.into()),
            b':' => hash = mix(hash, last_text),
            b'"' => {
                last_text = 0;
                while let Some(byte) = bytes.next().filter(|byte| *byte != b'"') {
                    let escaped = if byte == b'\\' { bytes.next() } else { None };
                    last_text = mix(last_text, escaped.unwrap_or(byte).into());
                }
            }
            _ => {}
        }
    }
    hash
}

const fn mix(hash: u64, part: u64) -> u64 {
    (hash.rotate_left(23) ^ part).wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15)
}

/// Writes a value without its scalars. The elements of a list that are like the one before do not count.
fn write_shape(value: Json<'_>, out: &mut String) {
    if !value.text().starts_with(['{', '[']) {
        return;
    }
    out.push('(');
    for (name, member) in value.members() {
        quote(&name, out);
        write_shape(member, out);
    }
    let mut previous = 0..0;
    for element in value.elements() {
        let start = out.len();
        write_shape(element, out);
        if out[previous.clone()] == out[start..] {
            out.truncate(start);
        } else {
            previous = start..out.len();
        }
    }
    out.push(')');
}
