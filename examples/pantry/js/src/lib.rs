//! The pantry as a class for JavaScript.

#![expect(clippy::cast_possible_truncation, reason = "JavaScript counts whole milliseconds")]

use everview::prelude::*;
use pantry::{Change, Stock};
use wasm_bindgen::prelude::*;

/// A log in memory, with the pantry's rules and views.
#[wasm_bindgen]
#[derive(Debug)]
pub struct Pantry(Everview);

#[wasm_bindgen]
impl Pantry {
    /// Creates an empty pantry.
    #[wasm_bindgen(constructor)]
    pub fn new() -> Result<Self, JsError> {
        let mut everview = Everview::in_memory();
        everview.set_clock(|| Timestamp::from_millis(js_sys::Date::now() as i64))?;
        everview.add_domain(pantry::domain())?;
        Ok(Self(everview))
    }

    /// Adds or takes jars. It throws the reason for a rejection.
    pub fn change(&self, food: &str, jars: i32) -> Result<(), JsError> {
        self.0.dispatch(Command::new(food, &Change { jars }))?;
        Ok(())
    }

    /// Returns the stock, now or after some number of events.
    pub fn stock(&self, events: Option<u32>) -> Result<JsValue, JsError> {
        let mut pantry = self.0.clone();
        pantry.seek(events.map_or(pantry.head(), |count| Position::new(count.into())));
        Ok(serde_wasm_bindgen::to_value(&pantry.rows::<Stock>()?)?)
    }
}
