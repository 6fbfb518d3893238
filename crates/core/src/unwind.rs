//! Catches the panics of a program's own deciders, projectors and upcasters.

use alloc::string::String;

/// A function of the program has panicked with this message.
#[derive(Debug, thiserror::Error)]
#[error("panicked: {0}")]
pub(crate) struct CaughtPanic(pub(crate) String);

/// Runs a function of the program, and returns its panic as an error.
///
/// Such functions are pure, and the engine undoes what they have written to rows. So a panic leaves
/// nothing half done.
#[cfg(all(feature = "std", panic = "unwind"))]
#[inline]
pub(crate) fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    extern crate std;

    std::panic::catch_unwind(core::panic::AssertUnwindSafe(run)).map_err(|payload| {
        let formatted = payload.downcast_ref::<String>().map(String::as_str);
        let message = formatted.or_else(|| payload.downcast_ref::<&str>().copied());
        CaughtPanic(message.unwrap_or("no message").into())
    })
}

/// Runs a function of the program. Only std can catch a panic, and only one that unwinds.
#[cfg(not(all(feature = "std", panic = "unwind")))]
#[expect(clippy::unnecessary_wraps, reason = "the other form returns errors")]
#[inline]
pub(crate) fn catch_panic<T>(run: impl FnOnce() -> T) -> Result<T, CaughtPanic> {
    Ok(run())
}
