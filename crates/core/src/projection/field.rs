//! The parts of events that views use.

use alloc::string::{String, ToString as _};
use alloc::vec::Vec;

use crate::Value;
use crate::encoding::json::Json;
use crate::sql::{EvaluateError, PathStep, QualifiedName};
use crate::value::cell::{Cell, Dictionary};

/// The paths into the data that views use, as a tree. Each path has a slot.
#[derive(Debug, Clone, Default)]
pub(crate) struct PathTree {
    root: PathNode,
    /// The path of each slot.
    slots: Vec<QualifiedName>,
    /// The attributes in use that not all events have, such as the extensions of `CloudEvents`.
    attributes: Vec<String>,
    /// The attributes that the events have. If this is set, other names are refused.
    pub(crate) known_attributes: Option<Vec<String>>,
}

#[derive(Debug, Clone, Default)]
struct PathNode {
    /// The slot for the value and the one for the JSON, if they are in use.
    slots: [Option<usize>; 2],
    children: Vec<(PathStep, PathNode)>,
}

impl PathTree {
    /// Returns the slot of a path, whose first step is `data`.
    pub(crate) fn slot(&mut self, name: &QualifiedName) -> usize {
        self.slot_as(name, false)
    }

    /// Returns the slot of a path that is read as JSON.
    pub(crate) fn json_slot(&mut self, name: &QualifiedName) -> usize {
        self.slot_as(name, true)
    }

    fn slot_as(&mut self, name: &QualifiedName, is_json: bool) -> usize {
        let mut node = &mut self.root;
        for step in &name.steps[1..] {
            let known = node.children.iter().position(|(child, _)| child == step);
            let index = known.unwrap_or_else(|| {
                node.children.push((step.clone(), PathNode::default()));
                node.children.len() - 1
            });
            node = &mut node.children[index].1;
        }
        *node.slots[usize::from(is_json)].get_or_insert_with(|| {
            self.slots.push(name.clone());
            self.slots.len() - 1
        })
    }

    /// Returns the number of an attribute.
    pub(crate) fn attribute(&mut self, name: &str) -> usize {
        let known = self.attributes.iter().position(|known| known == name);
        known.unwrap_or_else(|| {
            self.attributes.push(name.into());
            self.attributes.len() - 1
        })
    }

    /// Returns the name of an attribute.
    pub(crate) fn attribute_name(&self, number: usize) -> &str {
        &self.attributes[number]
    }

    /// Returns the number of slots.
    pub(crate) fn len(&self) -> usize {
        self.slots.len()
    }

    /// Returns the slots of the path with these names, and true if other paths lead on from there. Returns none if
    /// no path begins with the names.
    pub(super) fn slots_at(&self, names: &[&str]) -> Option<([Option<usize>; 2], bool)> {
        let node = names.iter().try_fold(&self.root, |node, name| {
            node.children.iter().find(|(step, _)| step.is_field(name)).map(|(_, child)| child)
        })?;
        Some((node.slots, !node.children.is_empty()))
    }

    /// Returns the slots that read the data as a whole.
    pub(super) fn slots_of_data(&self) -> impl Iterator<Item = usize> {
        self.root.slots.into_iter().flatten()
    }

    pub(crate) fn name(&self, slot: usize) -> &QualifiedName {
        &self.slots[slot]
    }

    /// Finds the paths in the data of an event, and calls `found` with each slot and its value.
    pub(crate) fn find(&self, data: Json<'_>, found: &mut impl FnMut(usize, Json<'_>)) {
        self.root.visit(data, found);
    }
}

impl PathNode {
    fn visit(&self, json: Json<'_>, found: &mut impl FnMut(usize, Json<'_>)) {
        for slot in self.slots.iter().flatten() {
            found(*slot, json);
        }
        if self.children.is_empty() {
            return;
        }
        let mut members = json.members();
        while let Some((name, value)) = members.next_as_written() {
            let Some(name) = name.as_str() else { continue };
            for (step, child) in &self.children {
                if step.is_field(&name) {
                    child.visit(value, found);
                }
            }
        }
        for (index, value) in json.elements().enumerate() {
            for (step, child) in &self.children {
                if *step == PathStep::Element(index) {
                    child.visit(value, found);
                }
            }
        }
    }
}

/// Returns the cell of the JSON value with this name.
pub(super) fn cell(
    json: Json<'_>,
    name: &QualifiedName,
    dictionary: &mut Dictionary,
) -> Result<Cell, EvaluateError> {
    let value = Value::from_json(json).ok_or_else(|| number_error(json, name))?;
    Ok(dictionary.cell(&value))
}

/// Returns the error for a number that is too large.
pub(super) fn number_error(json: Json<'_>, name: &QualifiedName) -> EvaluateError {
    EvaluateError::Number { path: name.to_string(), text: json.text().chars().take(60).collect() }
}
