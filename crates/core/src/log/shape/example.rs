//! Stores shapes as example records, from which they are learned again.

use alloc::string::String;

use super::{EnvelopePaths, HoleKind, KindCode, Role, Shape, Shapes, learn};
use crate::json::Json;
use crate::log::Record;

impl Shape {
    /// Returns a record of this shape.
    pub(in crate::log) fn example(&self) -> String {
        let mut raw = String::new();
        self.fill(&mut raw, |hole, raw| match self.holes[hole].kind {
            HoleKind::Text | HoleKind::Time | HoleKind::Subject => {}
            HoleKind::Scalar => raw.push('0'),
            HoleKind::Array => raw.push_str("[]"),
        });
        raw
    }
}

impl Shapes {
    /// Returns the shapes in the order of their numbers, each with the index of its kind.
    pub(in crate::log) fn iter(&self) -> impl ExactSizeIterator<Item = (usize, &Shape)> {
        self.homes.iter().map(|kind| kind.0).zip(&self.all)
    }

    /// Returns the paths and the input of the records from which a shape was learned.
    pub(in crate::log) fn home(&self, number: usize) -> Option<(&EnvelopePaths, &str)> {
        self.homes.get(number).map(|kind| self.kind_of(kind.0))
    }

    /// Returns the paths and the input of a kind.
    pub(in crate::log) fn kind_of(&self, number: usize) -> (&EnvelopePaths, &str) {
        let kind = &self.kinds[number];
        (&kind.paths, &kind.input)
    }

    /// Returns the paths and the input of each kind, in the order of their indexes.
    pub(in crate::log) fn kinds(&self) -> impl ExactSizeIterator<Item = (&EnvelopePaths, &str)> {
        self.kinds.iter().map(|kind| (&kind.paths, &*kind.input))
    }

    /// Learns the shape of an example, which must be JSON. Returns its number, or `None` if its
    /// type or source differs from these. The number is always new, because two kinds may have
    /// equal shapes with a number each.
    pub(in crate::log) fn learn_example(
        &mut self,
        kind: KindCode,
        example: &str,
        (event_type, source): ((u32, &str), (u32, &str)),
    ) -> Option<usize> {
        let paths = &self.kinds[kind.0].paths;
        let json = Json::from_checked(example);
        let find = |role: Role| {
            let path = paths[role as usize].as_ref()?;
            Some(path.iter().try_fold(json, |json, name| json.get(name)))
        };
        let has_name = |role: Role, default: &str, name: &str| match find(role) {
            None => default == name,
            Some(None) => false,
            Some(Some(json)) => match json.as_str() {
                Some(text) => text == name,
                None => json.text() == name,
            },
        };
        let (input, times) = self.kinds[kind.0].input();
        if !has_name(Role::Type, crate::input::DEFAULT_TYPE, event_type.1)
            || !has_name(Role::Source, input, source.1)
        {
            return None;
        }
        let data = match find(Role::Data) {
            None => 0..example.len(),
            Some(None) => 0..0,
            Some(Some(json)) => {
                let start = json.text().as_ptr().addr() - example.as_ptr().addr();
                start..start + json.text().len()
            }
        };
        let record = Record {
            id: "".into(),
            source: source.1.into(),
            event_type: event_type.1.into(),
            subject: "".into(),
            time: None,
            sequence: None,
            raw: example,
            data,
        };
        let shape = learn::shape(&record, (paths, times), (event_type.0, source.0))?;
        self.add(kind, shape, self.all.len())
    }
}
