//! A module with the deciders and projectors of a Rust program.

use std::sync::OnceLock;

use everview_core::Domain;
use wasm_bindgen::JsValue;

use crate::engine::Engine;
use crate::error::{Code, with_code};

static DOMAIN: OnceLock<fn() -> Domain> = OnceLock::new();

/// Makes a `cdylib` a module that the npm package loads in place of its own. Each of its engines begins with
/// the `Domain` that the named function returns.
#[macro_export]
macro_rules! export_domain {
    ($domain:path) => {
        /// The package calls this after it has loaded the module.
        #[unsafe(export_name = "registerDomain")]
        pub extern "C" fn register_domain() {
            $crate::set_domain($domain);
        }
    };
}

/// Sets the domain of all later engines.
pub fn set_domain(domain: fn() -> Domain) {
    DOMAIN.get_or_init(|| domain);
}

/// Gives a new engine the module's domain, if it has one.
pub(crate) fn add_to(engine: &mut Engine) -> Result<(), JsValue> {
    let Some(mut domain) = DOMAIN.get().map(|domain| domain()) else { return Ok(()) };
    engine.commands.bus = domain.take_bus().map_err(with_code(Code::DefinitionsInvalid))?();
    engine.commands.decides = true;
    domain.add_views(&mut engine.inner).map_err(with_code(Code::DefinitionsInvalid))
}
