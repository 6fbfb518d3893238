//! The colours of lines. A group keeps its colour when a filter, a range or the playhead takes others away.

use everview_protocol::board::{TileContent, TileSpec};

/// The number of colours in the style sheet.
const COLOURS: usize = 4;

/// The groups that have been drawn, the first one first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct GroupColours(Vec<ColouredGroup>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct ColouredGroup {
    column: String,
    value: String,
    colour: usize,
}

impl GroupColours {
    /// Returns a colour for each line of a tile.
    pub(crate) fn of_lines(&mut self, tile: &TileSpec, content: &TileContent) -> Vec<usize> {
        let TileContent::Lines { lines, .. } = content else { return Vec::new() };
        let groups: Vec<&str> =
            lines.iter().map(|line| line.figure.group.as_deref().unwrap_or_default()).collect();
        self.assign(tile.split_by().unwrap_or_default(), &groups)
    }

    /// Returns different colours for some values of a column. Of two that had the same, the later one gives way.
    pub(super) fn assign(&mut self, column: &str, values: &[&str]) -> Vec<usize> {
        let mut colours = vec![None; values.len()];
        self.0.retain(|known| {
            let place = values.iter().position(|it| known.column == column && known.value == *it);
            let Some(place) = place else { return true };
            let is_free = !colours.contains(&Some(known.colour));
            colours[place] = is_free.then_some(known.colour);
            is_free
        });
        for (place, value) in values.iter().enumerate() {
            if colours[place].is_none() {
                let uses = |colour: &usize| {
                    self.0.iter().filter(|it| it.column == column && it.colour == *colour).count()
                };
                let free = (0..COLOURS).filter(|colour| !colours.contains(&Some(*colour)));
                let colour = free.min_by_key(uses).unwrap_or_default();
                colours[place] = Some(colour);
                self.0.push(ColouredGroup {
                    column: column.into(),
                    value: (*value).into(),
                    colour,
                });
            }
        }
        colours.into_iter().flatten().collect()
    }
}
