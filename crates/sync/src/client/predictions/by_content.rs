//! Guesses which posted command has caused an event that carries no key.
//!
//! An event of a command's stream counts if it has the predicted type and data. One with other data
//! may be somebody else's, so it counts only after the response.

use everview_core::json::Json;
use everview_core::{Event, Value};

use super::{CommandStage, PredictedEvent, ShownPrediction, is_in};

/// Returns the index of the command that has presumably caused an event.
pub(super) fn likely_cause(all: &[ShownPrediction], event: &Event<'_>) -> Option<usize> {
    let has_equal = |shown: &ShownPrediction| {
        shown.may_have_caused(event) && shown.events.iter().any(|it| it.equals(event))
    };
    let has_similar = |shown: &ShownPrediction| {
        matches!(shown.stage, CommandStage::Answered | CommandStage::Overdue)
            && shown.may_have_caused(event)
            && shown.events.iter().any(|it| it.has_type_of(event))
    };
    all.iter().position(has_equal).or_else(|| all.iter().position(has_similar))
}

impl ShownPrediction {
    pub(super) fn may_have_caused(&self, event: &Event<'_>) -> bool {
        self.stage != CommandStage::Queued && self.after < event.position && self.is_near(event)
    }

    /// Removes the predicted event that is most like a confirmed one.
    pub(super) fn replace_closest(&mut self, event: &Event<'_>) {
        let equal = self.events.iter().position(|it| it.equals(event));
        let closest = equal.or_else(|| self.events.iter().position(|it| it.has_type_of(event)));
        self.events.remove(closest.unwrap_or(0));
    }
}

impl PredictedEvent {
    fn has_type_of(&self, event: &Event<'_>) -> bool {
        self.draft.event_type == event.event_type && is_in(event, &self.stream)
    }

    fn equals(&self, event: &Event<'_>) -> bool {
        let data = || Json::parse(&self.draft.data).ok().zip(Json::parse(&event.data).ok());
        self.has_type_of(event) && data().is_some_and(|(one, other)| agree(one, other))
    }
}

/// Returns true if two values are equal, apart from members that only one of them has.
fn agree(one: Json<'_>, other: Json<'_>) -> bool {
    let kind = |json: Json<'_>| json.text().bytes().next();
    match (kind(one), kind(other)) {
        (Some(b'{'), Some(b'{')) => {
            one.members().all(|(name, value)| other.get(&name).is_none_or(|it| agree(value, it)))
        }
        (Some(b'['), Some(b'[')) => {
            one.elements().count() == other.elements().count()
                && one.elements().zip(other.elements()).all(|(one, other)| agree(one, other))
        }
        _ => {
            one == other
                || Value::from_json(one).is_some_and(|it| Some(it) == Value::from_json(other))
        }
    }
}
