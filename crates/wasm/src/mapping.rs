//! Suggests a mapping for an input.

use everview_core as core;
use everview_sync::javascript::Mapping;
use tsify::Ts;
use wasm_bindgen::JsValue;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::values::out;

/// The number of records on which the suggestion is based.
const RECORDS: usize = 1_000;

/// Returns a mapping that suits the first records of an input by their names and values. `bytes`
/// is the beginning of the input. Show the mapping to a user before you use it, since it is a
/// guess. Returns undefined if no field looks like the type or the time of an event.
#[wasm_bindgen(js_name = guessMapping)]
pub fn guess_mapping(bytes: &[u8]) -> Result<Option<Ts<Mapping>>, JsValue> {
    let records = core::sample(core::Format::detect(bytes), bytes, RECORDS);
    let guess = core::Mapping::suggest(&records);
    guess.map(|guess| out(&Mapping::from(guess))).transpose()
}
