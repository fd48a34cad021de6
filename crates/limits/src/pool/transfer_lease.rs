//! Memory held for the duration of an upload or download. The client controls that duration, so every such
//! lease can be evicted. See `eviction` for the rules.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use super::{Evictable, EvictionLevel, Lease};

/// The number of bytes that must arrive for an upload to count as making progress, so that a trickle of
/// single bytes cannot keep a large upload alive.
const PROGRESS_BYTES: u64 = 8 << 10;

/// An unfinished upload or download: a lease and the buffer `B` that it accounts for. Eviction drops both
/// immediately but wakes no task, so the code that drives the transfer must poll
/// [`TransferLease::is_evicted`] periodically.
#[derive(Debug)]
pub struct TransferLease<B>(Rc<TransferState<B>>);

#[derive(Debug)]
struct TransferState<B> {
    /// The lease and its buffer, or `None` once the transfer has been evicted or finished.
    held: RefCell<Option<(Lease, B)>>,
    started_ns: u64,
    phase: Cell<Phase>,
    /// The weakest level of eviction that affects this transfer.
    evicted_by: EvictionLevel,
}

#[derive(Clone, Copy, Debug)]
enum Phase {
    /// No data is expected from the client, so the transfer cannot stall.
    Paused,
    /// Waiting for data from the client. The upload last made progress at `moved_ns`, and `bytes` more have
    /// arrived since.
    Receiving { moved_ns: u64, bytes: u64 },
}

impl<B: 'static> TransferLease<B> {
    /// Starts an upload into `buffer`. The upload is paused, and so cannot stall, until the first call to
    /// [`TransferLease::record_received`].
    #[must_use]
    pub fn start_upload(lease: Lease, buffer: B, now_ns: u64) -> Self {
        Self::new(lease, buffer, EvictionLevel::Queue, now_ns)
    }

    fn new(mut lease: Lease, buffer: B, evicted_by: EvictionLevel, now_ns: u64) -> Self {
        Self(Rc::<TransferState<B>>::new_cyclic(|shared| {
            lease.set_evictable(shared.clone());
            TransferState {
                held: RefCell::new(Some((lease, buffer))),
                started_ns: now_ns,
                phase: Cell::new(Phase::Paused),
                evicted_by,
            }
        }))
    }

    /// Calls `change` with the lease and the buffer, or returns `None` if the transfer has been evicted.
    /// `change` must not grow any other lease.
    pub fn with_buffer<T>(&self, change: impl FnOnce(&mut Lease, &mut B) -> T) -> Option<T> {
        let mut held = self.0.held.borrow_mut();
        held.as_mut().map(|(lease, buffer)| change(lease, buffer))
    }

    /// Records that `bytes` more bytes have arrived, and that the server is waiting for the client to send
    /// more.
    pub fn record_received(&self, bytes: u64, now_ns: u64) {
        self.0.phase.set(match self.0.phase.get() {
            Phase::Receiving {
                moved_ns,
                bytes: earlier,
            } if earlier + bytes < PROGRESS_BYTES => Phase::Receiving {
                moved_ns,
                bytes: earlier + bytes,
            },
            Phase::Receiving { .. } | Phase::Paused => Phase::Receiving {
                moved_ns: now_ns,
                bytes: 0,
            },
        });
    }

    /// Suspends stall detection while the server expects no data, for example because it is waiting for
    /// memory.
    pub fn pause(&self) {
        self.0.phase.set(Phase::Paused);
    }

    /// Returns whether the transfer's lease and buffer have been dropped by an eviction.
    #[must_use]
    pub fn is_evicted(&self) -> bool {
        self.0.held.borrow().is_none()
    }

    /// Ends the transfer and returns its buffer and its lease, which can no longer be evicted. Returns `None`
    /// if the transfer has already been evicted.
    pub fn finish(&self) -> Option<(Lease, B)> {
        let (mut lease, buffer) = self.0.held.take()?;
        lease.output = None;
        lease.resize(lease.units);
        Some((lease, buffer))
    }
}

impl TransferLease<()> {
    /// Starts a download. A download never counts as stalled, because network buffers hide its progress, and
    /// only [`EvictionLevel::All`] evicts it, because it cannot be resumed.
    #[must_use]
    pub fn start_download(lease: Lease, now_ns: u64) -> Self {
        Self::new(lease, (), EvictionLevel::All, now_ns)
    }
}

impl<B> Evictable for TransferState<B> {
    fn unread_since_ns(&self) -> Option<u64> {
        match self.phase.get() {
            Phase::Paused => None,
            Phase::Receiving { moved_ns, .. } => Some(moved_ns),
        }
    }

    fn transfer_started_ns(&self) -> Option<u64> {
        Some(self.started_ns)
    }

    fn evict(&self, eviction: EvictionLevel) {
        if eviction >= self.evicted_by {
            self.held.take();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{CallerId, LeasePool};

    const SECOND_NS: u64 = 1_000_000_000;

    fn lease(pool: &LeasePool, name: &str, units: u64) -> Lease {
        let mut lease = pool.lease(Some(&CallerId::api_key(name)), 0);
        lease.resize(units);
        lease
    }

    fn upload(pool: &LeasePool, name: &str, units: u64) -> TransferLease<()> {
        let transfer = TransferLease::start_upload(lease(pool, name, units), (), 0);
        transfer.record_received(0, 0);
        transfer
    }

    fn is_served(mut lease: Lease, units: u64, most: EvictionLevel, now_s: u64) -> bool {
        lease.try_resize_evicting(units, 0, most, now_s * SECOND_NS)
    }

    #[test]
    fn a_full_pool_evicts_a_stalled_upload_and_keeps_one_that_is_making_progress() {
        let pool = LeasePool::new(3_000);
        let _busy = [("b", 1_000), ("c", 1_000), ("d", 600)].map(|(name, units)| lease(&pool, name, units));
        let [moving, trickling] = ["moving", "trickling"].map(|name| upload(&pool, name, 200));
        moving.record_received(PROGRESS_BYTES, SECOND_NS);
        trickling.record_received(PROGRESS_BYTES - 1, SECOND_NS);
        assert!(!is_served(lease(&pool, "a", 0), 200, EvictionLevel::All, 1));
        assert!(is_served(lease(&pool, "a", 0), 200, EvictionLevel::Queue, 2));
        assert_eq!([moving.is_evicted(), trickling.is_evicted()], [false, true]);
    }

    #[test]
    fn a_full_pool_evicts_the_upload_of_the_largest_caller_even_if_it_is_making_progress() {
        let pool = LeasePool::new(3_000);
        let uploads = [("b", 900), ("c", 1_000), ("d", 900), ("e", 200)].map(|(name, units)| {
            let transfer = upload(&pool, name, units);
            transfer.record_received(PROGRESS_BYTES, 9 * SECOND_NS);
            transfer
        });
        assert!(!is_served(lease(&pool, "a", 0), 1_000, EvictionLevel::All, 9));
        assert!(is_served(lease(&pool, "a", 0), 500, EvictionLevel::Queue, 9));
        assert_eq!(
            uploads.each_ref().map(TransferLease::is_evicted),
            [false, true, false, false]
        );
    }

    #[test]
    fn a_download_is_evicted_only_if_partly_sent_output_may_be_dropped_and_never_for_a_guest() {
        let pool = LeasePool::new(3_000);
        let _downloads =
            ["b", "c", "d"].map(|name| TransferLease::start_download(lease(&pool, name, 1_000), 0));
        let guest = pool.guest_lease(Some(&CallerId::api_key("a")), 0);
        assert!(!is_served(guest, 500, EvictionLevel::All, 9));
        assert!(!is_served(lease(&pool, "a", 0), 500, EvictionLevel::Queue, 9));
        assert!(is_served(lease(&pool, "a", 0), 500, EvictionLevel::All, 9));
    }
}
