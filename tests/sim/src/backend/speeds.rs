//! Models the platform's timing in a [load run](super::load). Without this model, an object serves any number
//! of calls concurrently and a disk sometimes stalls for a second. That is good for finding bugs, but useless
//! for measuring latency.

use std::cell::Cell;

use conclave_topiclog::platform::ObjectName;

/// A timing model in which disks have a constant flush time and the Sequencer is a FIFO queue with a fixed
/// service time.
pub(super) struct Speeds {
    flush_ns: u64,
    service_ns: u64,
    busy_until_ns: Cell<u64>,
    totals: Cell<SequencerTotals>,
}

/// Cumulative statistics for the calls that have reached the Sequencer.
#[derive(Clone, Copy, Default)]
pub(super) struct SequencerTotals {
    pub(super) calls: u64,
    /// The number of calls that allocate sequence ids for a batch.
    pub(super) allocations: u64,
    /// The total time that allocation calls spend queued and being served.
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

    /// Returns the time that a write takes to become durable.
    pub(super) fn flush_ns(&self) -> u64 {
        self.flush_ns
    }

    /// Queues a call that arrives at `now_ns`, and returns the nanoseconds until it has been served. Calls to
    /// objects other than the Sequencer do not wait.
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

    /// Returns the accumulated totals and resets them to zero.
    pub(super) fn take_totals(&self) -> SequencerTotals {
        self.totals.take()
    }
}
