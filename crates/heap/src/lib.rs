//! The allocator of a WebAssembly module, which grows its memory in large steps.
//!
//! A module that links this crate uses the same allocator as the standard library, but asks the
//! host for 4 to 16 MiB at a time instead of 64 KiB. Each time a memory grows, JavaScript gets a new
//! `ArrayBuffer` and V8 collects garbage, which takes a millisecond and more: a tenth of the time
//! in which a million events are read. On other targets the crate does nothing.
//!
//! Apart from exports of WebAssembly, only this crate has unsafe code.
//! Neither depends on another crate of the project.
//!
//! ```
//! // In the crate that becomes the module.
//! use everview_heap as _;
//! ```

#![no_std]

#[cfg(target_arch = "wasm32")]
extern crate alloc;

#[cfg(all(target_arch = "wasm32", not(target_feature = "atomics")))]
mod allocator;

/// Returns the bytes of memory that the module has taken from its host, in use or not, or `None`
/// outside of WebAssembly. A module never gives memory back.
#[must_use]
pub fn taken() -> Option<u64> {
    #[cfg(target_arch = "wasm32")]
    return Some(core::arch::wasm32::memory_size(0) as u64 * PAGE_BYTES);
    #[cfg(not(target_arch = "wasm32"))]
    None
}

/// Asks the host for only 4 MiB at a time from now on, for a program that has little memory.
pub fn grow_slowly() {
    #[cfg(all(target_arch = "wasm32", not(target_feature = "atomics")))]
    allocator::IS_SLOW.store(true, core::sync::atomic::Ordering::Relaxed);
}

/// Asks the host at once for the memory that `bytes` of stored events will need in a log: one and
/// three quarters times as much, less what is free. The host may refuse.
///
/// ```
/// let stored = vec![0_u8; 1 << 20];
/// everview_heap::reserve_for_stored(stored.len());
/// ```
pub fn reserve_for_stored(bytes: usize) {
    #[cfg(target_arch = "wasm32")]
    {
        // The allocator keeps what was allocated once.
        let mut room = alloc::vec::Vec::<u8>::new();
        let _ = room.try_reserve_exact((bytes / 4).saturating_mul(7));
        core::hint::black_box(room);
    }
    #[cfg(not(target_arch = "wasm32"))]
    let _ = bytes;
}

/// The size of a page of WebAssembly memory.
#[cfg(target_arch = "wasm32")]
const PAGE_BYTES: u64 = 64 << 10;
