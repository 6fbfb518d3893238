//! Sorts the events of an engine by time.

use crate::engine::Engine;
use crate::{AppendError, Position};

impl Engine {
    /// Sorts the events by time, for inputs that are shuffled or begin with the newest event.
    /// Events of the same time follow their sequence numbers. Otherwise they keep their order, which
    /// is read from the end if the whole log is newest first. An event without a time stays after the
    /// one before it. The views are as if the log had always had this order, and a playhead at the
    /// head stays there.
    ///
    /// Only the events that are kept are sorted: those after [`Log::base`](crate::Log::base).
    ///
    /// ```
    /// use everview::engine::{Engine, Epoch};
    /// use everview::NewEvent;
    ///
    /// let mut engine = Engine::default();
    /// for day in ["2026-01-02", "2026-01-01"] {
    ///     let json = format!(r#"{{"specversion":"1.0","source":"/in","id":"{day}","type":"Opened"}}"#);
    ///     engine.append(Epoch::new(1), &NewEvent::from_json(&json)?.at(day.parse()?))?;
    /// }
    /// assert_eq!(engine.log().out_of_order().unwrap().events, 1);
    /// engine.order_by_time()?;
    /// assert_eq!(engine.log().out_of_order(), None);
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    ///
    /// Returns an error if a part of the log cannot be read back from where it was spilled.
    pub fn order_by_time(&mut self) -> Result<(), AppendError> {
        self.order_by_time_after(Position::START)
    }

    /// Sorts only the events after a position, such as those of the last input.
    ///
    /// # Errors
    ///
    /// Returns the errors of [`Engine::order_by_time`].
    #[doc(hidden)]
    pub fn order_by_time_after(&mut self, after: Position) -> Result<(), AppendError> {
        self.log.check()?;
        let base = self.log.base().max(after);
        let head = self.log.head();
        let order = self.log.by_time(base);
        self.log.check()?;
        if order.len() < 2 {
            return Ok(());
        }
        // The first run may already be in its place. Nothing changes before `first`.
        let first =
            if order[0].after == base { Position::new(base.get() + order[0].count) } else { base };
        let rest = if first == base { &order[..] } else { &order[1..] };
        let playhead = self.timeline.position;
        self.require_past(first);
        if first < playhead {
            self.seek(first);
        }
        self.log.forget_sequences();
        self.log.arrange(first, rest)?;
        if base == self.log.base() {
            self.log.set_in_order();
        }
        if self.rewind_views(first) {
            self.seek(if playhead == head { self.log.head() } else { playhead });
        }
        Ok(self.log.check()?)
    }
}
