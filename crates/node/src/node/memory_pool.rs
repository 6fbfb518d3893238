//! A pool of memory, from which requests and responses reserve what they are about to allocate.

use std::sync::Arc;

use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Some memory, with a permit for each KiB. Whoever needs more than the pool has gets all of it.
#[derive(Debug, Clone)]
pub(crate) struct MemoryPool {
    permits: Arc<Semaphore>,
    kibibytes: u32,
}

/// Memory that is free again when this is dropped.
#[derive(Debug)]
pub(crate) struct MemoryReservation {
    /// None only for a closed semaphore, and no pool closes its own.
    permit: Option<OwnedSemaphorePermit>,
}

impl MemoryPool {
    pub(crate) fn new(bytes: u64) -> Self {
        // A semaphore has no more permits on a system with 32 bits.
        let kibibytes = u32::try_from(bytes >> 10).unwrap_or(u32::MAX).clamp(1, u32::MAX >> 3);
        Self { permits: Arc::new(Semaphore::new(kibibytes as usize)), kibibytes }
    }

    pub(crate) fn bytes(&self) -> u64 {
        u64::from(self.kibibytes) << 10
    }

    /// Waits for memory, in the order of arrival.
    pub(crate) async fn reserve(&self, bytes: usize) -> MemoryReservation {
        let permit = Arc::clone(&self.permits).acquire_many_owned(self.permits_for(bytes)).await;
        MemoryReservation { permit: permit.ok() }
    }

    /// Reserves memory if that needs no waiting.
    pub(crate) fn try_reserve(&self, bytes: usize) -> Option<MemoryReservation> {
        let permit = Arc::clone(&self.permits).try_acquire_many_owned(self.permits_for(bytes));
        Some(MemoryReservation { permit: Some(permit.ok()?) })
    }

    fn permits_for(&self, bytes: usize) -> u32 {
        u32::try_from(bytes.div_ceil(1_024)).unwrap_or(u32::MAX).min(self.kibibytes)
    }
}

impl MemoryReservation {
    pub(crate) fn bytes(&self) -> u64 {
        self.permit.as_ref().map_or(0, |permit| (permit.num_permits() as u64) << 10)
    }
}
