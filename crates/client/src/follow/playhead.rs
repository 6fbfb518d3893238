//! Who has placed a follower's playhead. [`everview_sync::devtools`] has the rules by which a page shares it.

use everview_core::{Engine, Position};

use crate::{Error, Result};

#[cfg(test)]
mod tests;

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
enum Placement {
    #[default]
    Live,
    /// The program has moved it, and its commands go to the present.
    Sought,
    /// A slider of the page has moved it. Unlike after a seek, the rows are live again at the last event.
    #[cfg_attr(
        not(any(feature = "leptos", test)),
        expect(dead_code, reason = "only `use_seek` drags")
    )]
    Dragged,
    /// A dashboard holds it in the past.
    Held,
}

/// The state of a playhead, whose position the engine has.
#[derive(Debug, Default)]
pub(crate) struct Playhead {
    placement: Placement,
    /// The number of times that the program or a dashboard has set the position.
    moves: u64,
}

impl Playhead {
    /// Returns true if the rows follow new events.
    pub(super) fn is_live(&self) -> bool {
        self.placement == Placement::Live
    }

    /// Makes a move of the program; none returns to live.
    pub(super) fn seek(&mut self, engine: &mut Engine, position: Option<Position>) {
        self.moves += 1;
        self.placement = if position.is_some() { Placement::Sought } else { Placement::Live };
        if let Some(position) = position {
            engine.seek(position);
        }
    }

    /// Makes a move of the page's slider.
    #[cfg(any(feature = "leptos", test))]
    pub(crate) fn drag(&mut self, engine: &mut Engine, position: Position) {
        self.seek(engine, Some(position));
        self.placement = Placement::Dragged;
    }

    /// Takes live rows to the last event. A hold or a drag ends once no later event is left, as after an undo.
    pub(super) fn settle(&mut self, engine: &mut Engine) {
        if self.placement != Placement::Sought && engine.position() == engine.head() {
            self.placement = Placement::Live;
        }
        if self.is_live() {
            engine.seek(engine.head());
        }
    }

    /// Takes the engine back from another reader or writer, before which it was at a position.
    pub(crate) fn restore(&self, engine: &mut Engine, before: Position) {
        engine.seek(if self.is_live() { engine.head() } else { before });
    }

    /// Returns true while a dashboard holds the rows in the past.
    pub(crate) fn is_held(&self) -> bool {
        self.placement == Placement::Held
    }

    /// Returns [`Error::HeldInPast`] while a dashboard holds the rows in the past.
    pub(super) fn require_unheld(&self, engine: &Engine) -> Result<()> {
        if self.is_held() {
            return Err(Error::HeldInPast { position: engine.position(), head: engine.head() });
        }
        Ok(())
    }
}

#[allow(dead_code, reason = "only a page with the feature `devtools` has a dashboard")]
impl Playhead {
    pub(super) fn moves(&self) -> u64 {
        self.moves
    }

    /// Carries out a dashboard's request, unless the page has moved since the count of moves that it names.
    pub(crate) fn request(
        &mut self,
        engine: &mut Engine,
        position: Option<Position>,
        moves: Option<u64>,
    ) {
        if moves.map_or(position.is_some() || self.is_held(), |moves| moves == self.moves) {
            self.seek(engine, position);
            if position.is_some() {
                self.placement = Placement::Held;
            }
        }
    }
}
