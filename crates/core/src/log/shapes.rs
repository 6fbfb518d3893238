//! Groups events by their type and the names of their fields, so that one of each group can stand for all.

use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;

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
            // Most events need not be unpacked, since their layout has the names of all their fields.
            let mut of_layouts = vec![None; block.layouts().len()];
            for index in first..segment.len() {
                let layout = block.locate(index).0;
                let is_flat = is_flat(block, index);
                let known = of_layouts[layout].filter(|_| is_flat);
                let group = known.or_else(|| {
                    let event = self.read(position, &mut text)?;
                    let mut shape = String::new();
                    quote(event.event_type, &mut shape);
                    write_shape(Json::from_checked(&event.data), &mut shape);
                    Some(shapes.add(&shape, 0) as usize)
                });
                if let Some(group) = group.filter(|_| position <= last) {
                    groups.resize(groups.len().max(group + 1), Vec::new());
                    groups[group].push(position);
                    of_layouts[layout] = if is_flat { Some(group) } else { of_layouts[layout] };
                }
                position = position.next();
            }
        }
        groups
    }
}

/// Returns true if no value of an event has fields of its own.
fn is_flat(block: &EventBlock, index: usize) -> bool {
    let (layout, first) = block.locate(index);
    let envelope = &block.layouts()[layout].envelope;
    let values = &block.values()[first..first + usize::from(envelope.width)];
    envelope.wrapped == NO_OFFSET
        && !values.iter().any(|it| matches!(block.read(*it), FieldValue::Json([b'{' | b'[', ..])))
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
