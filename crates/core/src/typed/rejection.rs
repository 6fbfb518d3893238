//! Rejections that reach the sender of a command as their own type.

use alloc::format;
use alloc::string::{String, ToString as _};
use core::fmt::Display;

use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::command::RejectionReason;
use crate::encoding::json::Json;
use crate::log::message::derived;

/// A reason for which rules reject a command. Its sender gets it back from `try_dispatch`, and all others read
/// its `Display`.
///
/// `#[derive(Rejection)]` also converts it into the `String` that rules return, for `.into()` and `?`.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a typed rejection",
    note = "write `#[derive(Serialize, Deserialize, Rejection)]` above it, and implement `Display`"
)]
pub trait Rejection: Display + Serialize + DeserializeOwned {
    /// The name that tells this type from other rejections.
    const TYPE: &'static str;

    /// Returns the [reason](RejectionReason) that rules return.
    fn to_reason(&self) -> String {
        let name = derived::write(&Self::TYPE);
        let typed = format!(r#"{{"type":{name},"data":{}}}"#, derived::write(self));
        RejectionReason { message: &self.to_string(), typed: Json::parse(&typed).ok() }.seal()
    }

    /// Returns the value in a reason, unless the reason has another type or none.
    fn from_reason(reason: &str) -> Option<Self> {
        let typed = RejectionReason::split(reason).typed?;
        typed.get("type")?.as_str().filter(|name| name == Self::TYPE)?;
        derived::read_any(typed.get("data")?).ok()
    }
}
