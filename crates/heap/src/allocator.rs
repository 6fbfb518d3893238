//! The global allocator.

use core::alloc::{GlobalAlloc, Layout};
use core::cell::UnsafeCell;
use core::sync::atomic::{AtomicBool, Ordering};

use dlmalloc::Dlmalloc;

/// The bounds of what is asked from the host at once. Between them it is up to a quarter of the memory.
const MIN_STEP: usize = 4 << 20;
const MAX_STEP: usize = 16 << 20;

/// The size from which an allocation adjusts the step. Some come every few thousand events.
const LARGE_BYTES: usize = 1 << 16;

pub(super) static IS_SLOW: AtomicBool = AtomicBool::new(false);

#[global_allocator]
static HEAP: Heap = Heap(UnsafeCell::new(stepping()));

const fn stepping() -> Dlmalloc {
    let mut heap = Dlmalloc::new();
    assert!(heap.set_granularity(MIN_STEP), "steps are a power of two");
    heap
}

fn step() -> usize {
    let eighth = core::arch::wasm32::memory_size(0) << 13;
    let most = if IS_SLOW.load(Ordering::Relaxed) { MIN_STEP } else { MAX_STEP };
    eighth.clamp(MIN_STEP, most).next_power_of_two()
}

struct Heap(UnsafeCell<Dlmalloc>);

// SAFETY: without atomics, a module has one thread.
unsafe impl Sync for Heap {}

// SAFETY: each method calls the one of `Dlmalloc` with the same contract. Nobody else borrows it:
// there is one thread, and none of these methods calls back.
unsafe impl GlobalAlloc for Heap {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        let heap = unsafe { &mut *self.0.get() };
        if LARGE_BYTES <= layout.size() {
            heap.set_granularity(step());
        }
        // SAFETY: as above.
        unsafe { heap.malloc(layout.size(), layout.align()) }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, layout: Layout) {
        // SAFETY: as above.
        unsafe { (*self.0.get()).free(pointer, layout.size(), layout.align()) }
    }

    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        // SAFETY: as above.
        unsafe { (*self.0.get()).calloc(layout.size(), layout.align()) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        // SAFETY: as above.
        unsafe { (*self.0.get()).realloc(pointer, layout.size(), layout.align(), size) }
    }
}
