//! A reference that any thread may hold, and only its own may follow.
//!
//! [`LocalRef`] lets the `Context` of a decider be `Send`, although it refers to an engine. It
//! records the thread that created it, and [`LocalRef::get`] returns `None` on any other.
//!
//! The crate `threadbound` would not do: its wrapper is neither `Copy` nor `const`, which `Context`
//! has promised. The number of a thread comes from the system, since std would clash with the panic
//! handler of a `no_std` program.
//!
//! Apart from exports of WebAssembly, only this crate and `everview-heap` have unsafe code. Neither
//! depends on another crate of the project.

#![no_std]

use core::marker::PhantomData;

/// The number of a thread, which no other running thread has.
///
/// It comes from the system and not from `std`, whose panic handler would clash with that of a
/// `no_std` program.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Identity(usize);

impl Identity {
    #[cfg(unix)]
    #[allow(clippy::cast_possible_truncation, reason = "no system has more bits than a pointer")]
    fn current() -> Self {
        // SAFETY: the call has no arguments and always succeeds.
        Self(unsafe { libc::pthread_self() } as usize)
    }

    #[cfg(windows)]
    fn current() -> Self {
        #[link(name = "kernel32")]
        unsafe extern "system" {
            safe fn GetCurrentThreadId() -> u32;
        }
        Self(GetCurrentThreadId() as usize)
    }

    #[cfg(not(any(unix, windows)))]
    const fn current() -> Self {
        Self(0)
    }
}

/// The current thread, for a `const fn`, which cannot ask for it. It cannot reach another thread:
///
/// ```compile_fail,E0277
/// let thread = everview_thread::CurrentThread::default();
/// std::thread::spawn(move || thread);
/// ```
#[derive(Debug, Clone, Copy)]
pub struct CurrentThread(Identity, PhantomData<*const ()>);

impl Default for CurrentThread {
    fn default() -> Self {
        Self(Identity::current(), PhantomData)
    }
}

/// A reference that is `Send` and `Sync` whatever it refers to: on Unix, on Windows, and in
/// WebAssembly without threads. On other targets it is so only if a plain reference is.
///
/// ```
/// use everview_thread::{CurrentThread, LocalRef};
///
/// let count = std::cell::Cell::new(1);
/// let shared = LocalRef::new(&count, CurrentThread::default());
/// std::thread::scope(|scope| {
///     scope.spawn(|| assert_eq!(shared.get(), None));
/// });
/// assert_eq!(shared.get(), Some(&count));
/// ```
#[expect(
    missing_debug_implementations,
    reason = "a derived one would read the value on any thread"
)]
pub struct LocalRef<'a, T: ?Sized> {
    value: &'a T,
    owner: Identity,
}

impl<'a, T: ?Sized> LocalRef<'a, T> {
    /// Binds a reference to the current thread.
    #[must_use]
    pub const fn new(value: &'a T, thread: CurrentThread) -> Self {
        Self { value, owner: thread.0 }
    }

    /// Returns the reference, or none on another thread.
    #[must_use]
    pub fn get(self) -> Option<&'a T> {
        (self.owner == Identity::current()).then_some(self.value)
    }
}

impl<T: ?Sized> Copy for LocalRef<'_, T> {}

impl<T: ?Sized> Clone for LocalRef<'_, T> {
    fn clone(&self) -> Self {
        *self
    }
}

// Stable compilers do not expose `atomics`, so the targets of WebAssembly that have threads there
// are ruled out by their system.
#[cfg(any(
    unix,
    windows,
    all(target_family = "wasm", target_os = "unknown", not(target_feature = "atomics"))
))]
mod shared {
    // SAFETY: only `get` hands out the reference, and only to the thread that passed it to `new`,
    // since a `CurrentThread` never leaves its thread. These targets tell threads apart, or have
    // only one. A number is given anew only after its thread has ended, so two threads never use
    // the value at once. Copying and dropping do not touch the value.
    unsafe impl<T: ?Sized> Send for super::LocalRef<'_, T> {}

    // SAFETY: a shared one can only be copied.
    unsafe impl<T: ?Sized> Sync for super::LocalRef<'_, T> {}
}
