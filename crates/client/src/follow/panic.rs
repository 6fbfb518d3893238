//! Turns a panic into an error, also in WebAssembly.
//!
//! There a panic traps, which ends every Rust function up to the next one of JavaScript. So the work
//! is called through JavaScript, which catches the trap, and the callers go on: Leptos among them,
//! with the locks that it holds. No destructor of the work has run, so its engine is never used again.

pub(super) use platform::{catch_panic, last_panic};

#[cfg(not(target_family = "wasm"))]
mod platform {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use crate::{Error, Result};

    pub(crate) fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T> {
        catch_unwind(AssertUnwindSafe(work)).map_err(|payload| {
            let literal = payload.downcast_ref::<&str>().map(|text| (*text).to_owned());
            literal
                .or_else(|| payload.downcast_ref().cloned())
                .map_or_else(last_panic, Error::Panicked)
        })
    }

    pub(crate) fn last_panic() -> Error {
        Error::Panicked("see the standard error".into())
    }
}

#[cfg(target_family = "wasm")]
mod platform {
    use std::cell::Cell;
    use std::panic;
    use std::sync::Once;

    use js_sys::Array;
    use wasm_bindgen::prelude::*;

    use crate::{Error, Result};

    #[wasm_bindgen]
    extern "C" {
        #[wasm_bindgen(catch, js_namespace = Reflect)]
        fn apply(work: &mut dyn FnMut(), this: &JsValue, arguments: &Array) -> Result<(), JsValue>;
    }

    thread_local! {
        static MESSAGE: Cell<Option<String>> = const { Cell::new(None) };
    }

    pub(crate) fn catch_panic<T>(work: impl FnOnce() -> T) -> Result<T> {
        static HOOK: Once = Once::new();
        // A thread that has trapped counts as panicking for ever, and may not change the hook.
        if !std::thread::panicking() {
            HOOK.call_once(record_messages);
        }
        let mut work = Some(work);
        let mut result = None;
        // The exception says only `unreachable`.
        let _ =
            apply(&mut || result = work.take().map(|work| work()), &JsValue::NULL, &Array::new());
        result.ok_or_else(last_panic)
    }

    /// Returns the error for the last panic. It lacks the message if the program has replaced the hook.
    pub(crate) fn last_panic() -> Error {
        Error::Panicked(MESSAGE.take().unwrap_or_else(|| "see the console".into()))
    }

    fn record_messages() {
        let earlier = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            let place = info.location().map_or_default(|it| format!(" ({it})"));
            MESSAGE.set(info.payload_as_str().map(|message| format!("{message}{place}")));
            earlier(info);
        }));
    }
}
