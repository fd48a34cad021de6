//! Handles a stream whose caller has no memory quota left for its envelopes
//! (docs/decisions/0047-rate-limits-and-quotas.md).
//!
//! A burst fills the queues of all streams on a topic before any client can read, so at that moment a stalled
//! stream is indistinguishable from a healthy one. A stream that runs out of memory therefore *lags*: it
//! skips the envelopes and reads them later as history. It ends only if its client reads nothing while a full
//! queue's worth of bytes arrives, or if no memory becomes available.

use conclave_grpc_web::Status;

use crate::messages::grpc_status;

/// The delay between attempts to reserve memory for a history read, in milliseconds.
const PAUSE_MS: u32 = 100;
/// How often a stream that is waiting for memory tries to evict others, in milliseconds.
const EVICTION_INTERVAL_MS: u32 = 1_000;
/// How long a stream waits for memory before it fails, in milliseconds. Calls use the same timeout.
const WAIT_MS_MAX: u32 = 5_000;

/// Tracks how far a stream has fallen behind for lack of memory.
#[derive(Debug, Default)]
pub(super) struct LagTracker {
    phase: LagPhase,
    /// The total size of the new envelopes, queued or skipped, that have arrived since the client last read
    /// any pending output.
    unread_bytes: usize,
}

#[derive(Clone, Copy, Debug, Default)]
enum LagPhase {
    /// Every envelope either fitted in memory or has since been read as history.
    #[default]
    CaughtUp,
    /// The stream is reading the envelopes that it skipped. `bytes` is the size of the largest allocation
    /// that failed. Each read reserves that much memory first, so that its page does not have to be
    /// discarded.
    Reading { bytes: usize },
    /// The stream failed to reserve `bytes` of memory for its next read, and has been retrying for
    /// `waited_ms`.
    Waiting { bytes: usize, waited_ms: u32 },
}

impl LagTracker {
    pub(super) fn is_lagging(&self) -> bool {
        self.reservation_bytes().is_some()
    }

    /// Returns how much memory the next history read must reserve, or `None` if the stream is not lagging.
    pub(super) fn reservation_bytes(&self) -> Option<usize> {
        match self.phase {
            LagPhase::CaughtUp => None,
            LagPhase::Reading { bytes } | LagPhase::Waiting { bytes, .. } => Some(bytes),
        }
    }

    /// Records that an envelope or page of size `rejected_bytes` did not fit in memory, which makes the
    /// stream lag.
    pub(super) fn on_out_of_memory(&mut self, rejected_bytes: usize) {
        match &mut self.phase {
            LagPhase::CaughtUp => {
                self.phase = LagPhase::Reading {
                    bytes: rejected_bytes,
                }
            }
            LagPhase::Reading { bytes } | LagPhase::Waiting { bytes, .. } => {
                *bytes = rejected_bytes.max(*bytes)
            }
        }
    }

    /// Records that memory was successfully reserved for a history read.
    pub(super) fn on_memory_reserved(&mut self) {
        if let LagPhase::Waiting { bytes, .. } = self.phase {
            self.phase = LagPhase::Reading { bytes };
        }
    }

    /// Records that reserving memory for a read failed. Returns how many milliseconds to wait before calling
    /// [`LagTracker::end_pause`].
    pub(super) fn start_pause(&mut self) -> u32 {
        if let LagPhase::Reading { bytes } = self.phase {
            self.phase = LagPhase::Waiting { bytes, waited_ms: 0 };
        }
        PAUSE_MS
    }

    /// Ends one pause in the wait for memory. If an eviction attempt is due, returns the number of bytes that
    /// it should free.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the stream has waited too long.
    pub(super) fn end_pause(&mut self) -> Result<Option<usize>, Status> {
        let LagPhase::Waiting { bytes, waited_ms } = &mut self.phase else {
            return Ok(None);
        };
        *waited_ms += PAUSE_MS;
        if *waited_ms >= WAIT_MS_MAX {
            return Err(grpc_status::busy_error("memory"));
        }
        Ok(waited_ms.is_multiple_of(EVICTION_INTERVAL_MS).then_some(*bytes))
    }

    /// Records that no topic has anything left to read.
    pub(super) fn on_caught_up(&mut self) {
        self.phase = LagPhase::CaughtUp;
    }

    /// Records that the client has taken some output.
    pub(super) fn on_client_read(&mut self) {
        self.unread_bytes = 0;
    }

    /// Records that a new envelope of size `bytes` arrived while earlier output was still waiting for the
    /// client.
    pub(super) fn add_unread_bytes(&mut self, bytes: usize) {
        self.unread_bytes = self.unread_bytes.saturating_add(bytes);
    }

    /// Returns whether the stream is lagging so far that a queue of `queue_bytes_max` would have overflowed
    /// had no envelopes been skipped.
    pub(super) fn is_too_far_behind(&self, queue_bytes_max: usize) -> bool {
        self.is_lagging() && self.unread_bytes > queue_bytes_max
    }
}
