//! Upcasters between the program's own types.

use alloc::format;
use alloc::string::{String, ToString as _};

use serde::de::DeserializeOwned;

use crate::command::Message;
use crate::encoding::json::Json;
use crate::log::message::derived;
use crate::{Domain, Event};

impl Domain {
    /// Adds a pure function that converts the stored events of the type `from` to the type `to`, such as `Paid`
    /// to `Paid.v2`. Deciders and views then get only the result.
    ///
    /// An event whose data is no `T` is quarantined, and so is one for which the function returns another type.
    pub fn upcast<T: DeserializeOwned, E: Message>(
        self,
        from: &str,
        to: &str,
        convert: impl Fn(T) -> E + Send + 'static,
    ) -> Self {
        let [from, to, expected] = [from, to, to].map(String::from);
        let upcaster = move |event: &Event<'_>| {
            let data = Json::from_checked(&event.data);
            // A message without fields is stored as an empty object, which serde does not read as a unit.
            let as_unit = || (data.text() == "{}").then(|| derived::read_any(Json::NULL).ok())?;
            let old = derived::read_any(data).or_else(|error| as_unit().ok_or(error));
            let new = convert(old.map_err(|error| error.to_string())?);
            match new.type_name() {
                found if found == expected => Ok(new.data()),
                found => {
                    Err(format!("expected the upcaster to return `{expected}`, found `{found}`"))
                }
            }
        };
        self.with_upcaster(move |engine| engine.upcast(&from, &to, upcaster))
    }
}
