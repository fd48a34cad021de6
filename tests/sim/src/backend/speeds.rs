//! The speeds of the platform in a [load run](super::load). Without them, an object serves any number of
//! calls at once, and a disk sometimes stalls for a second. That suits a search for bugs, but says nothing
//! about waiting times.

use std::cell::Cell;

use conclave_topiclog::platform::ObjectName;

/// Disks of a steady speed, and a Sequencer that is a FIFO queue with a fixed service time.
pub(super) struct Speeds {
    flush_ns: u64,
    service_ns: u64,
    busy_until_ns: Cell<u64>,
    totals: Cell<SequencerTotals>,
}

/// Totals of the calls that have reached the Sequencer.
#[derive(Clone, Copy, Default)]
pub(super) struct SequencerTotals {
    pub(super) calls: u64,
    /// The calls that ask for the ids of a batch.
    pub(super) allocations: u64,
    /// The time that the allocations spend in the queue and in service.
    pub(super) allocations_ns: u64,
}

impl Speeds {
    pub(super) fn new(flush_ns: u64, service_ns: u64) -> Self {
        Self {
            flush_ns,
            service_ns,
            busy_until_ns: Cell::default(),
            totals: Cell::default(),
        }
    }

    /// How long a write takes to become durable.
    pub(super) fn flush_ns(&self) -> u64 {
        self.flush_ns
    }

    /// Queues a call that arrives now. Returns the nanoseconds until it is served.
    pub(super) fn enqueue(&self, to: ObjectName, method: &str, now_ns: u64) -> u64 {
        if to != ObjectName::Sequencer {
            return 0;
        }
        let wait_ns = self.busy_until_ns.get().saturating_sub(now_ns) + self.service_ns;
        self.busy_until_ns.set(now_ns + wait_ns);
        let mut totals = self.totals.get();
        totals.calls += 1;
        if method == "allocate" {
            totals.allocations += 1;
            totals.allocations_ns += wait_ns;
        }
        self.totals.set(totals);
        wait_ns
    }

    /// Returns the totals since the last call of this method.
    pub(super) fn take_totals(&self) -> SequencerTotals {
        self.totals.take()
    }
}
