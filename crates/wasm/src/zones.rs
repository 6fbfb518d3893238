//! The data of time zones. `build.mjs` cuts it out of the module, and `load.ts` puts it back.

use everview_core::{Engine, SqlProblem, missing_zones};
use everview_sync::definitions;
use wasm_bindgen::prelude::wasm_bindgen;

/// Returns the address at which the data belongs, or 0 if it is there.
#[wasm_bindgen(js_name = zonesAddress, skip_typescript)]
pub fn zones_address() -> usize {
    missing_zones().map_or(0, |place| place.as_ptr().addr())
}

/// Returns true if a definitions file names a zone, and the data is missing.
#[wasm_bindgen(js_name = lacksZones, skip_typescript)]
pub fn lacks_zones(text: &str) -> bool {
    missing_zones().is_some()
        && definitions::parse(text).is_ok_and(|parsed| {
            Engine::default().define(&parsed).is_err_and(|error| is_lack(&error.to_string()))
        })
}

/// Returns true if an error is due to the missing data. Errors of many types pass that problem on,
/// some only as text.
pub(crate) fn is_lack(message: &str) -> bool {
    missing_zones().is_some() && message.contains(&SqlProblem::ZonesMissing.to_string())
}
