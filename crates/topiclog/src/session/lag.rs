//! Decides what becomes of a stream whose caller has no memory for its envelopes (docs/decisions/0047-who-pays.md).
//!
//! A burst fills the queues of all streams on a topic before any client can read, so at that moment a stalled stream
//! looks like one that is read. So a stream without room *lags*: it skips the envelopes, and reads them later as history.
//! It ends only if its client takes nothing while a full queue's bytes arrive, or if no room comes free.

use conclave_grpc_web::Status;

use crate::status;

/// The pause between two attempts to get room for a read, in milliseconds.
const PAUSE_MS: u32 = 100;
/// How often a waiting stream tries to evict, in milliseconds.
const EVICTION_INTERVAL_MS: u32 = 1_000;
/// How long a stream waits for room, in milliseconds. A call waits as long.
const WAIT_MS_MAX: u32 = 5_000;

/// How far one stream has fallen behind.
#[derive(Debug, Default)]
pub(super) struct Lag {
    phase: Phase,
    /// The new envelopes, queued or skipped, since the client last took any of its waiting output.
    unread_bytes: usize,
}

#[derive(Clone, Copy, Debug, Default)]
enum Phase {
    /// Everything has found room, or has been read since.
    #[default]
    CaughtUp,
    /// `bytes` is the most that found no room. Each read first reserves as much, so that its page is not read in vain.
    Reading { bytes: usize },
    /// That reservation has failed.
    Waiting { bytes: usize, waited_ms: u32 },
}

impl Lag {
    pub(super) fn is_lagging(&self) -> bool {
        self.reservation_bytes().is_some()
    }

    /// What the next read must reserve, if the stream lags.
    pub(super) fn reservation_bytes(&self) -> Option<usize> {
        match self.phase {
            Phase::CaughtUp => None,
            Phase::Reading { bytes } | Phase::Waiting { bytes, .. } => Some(bytes),
        }
    }

    /// Records that an envelope or a page of `refused_bytes` found no room.
    pub(super) fn refused(&mut self, refused_bytes: usize) {
        match &mut self.phase {
            Phase::CaughtUp => self.phase = Phase::Reading { bytes: refused_bytes },
            Phase::Reading { bytes } | Phase::Waiting { bytes, .. } => *bytes = refused_bytes.max(*bytes),
        }
    }

    /// Records that a read has its reservation.
    pub(super) fn reserved(&mut self) {
        if let Phase::Waiting { bytes, .. } = self.phase {
            self.phase = Phase::Reading { bytes };
        }
    }

    /// Records that a reservation has failed. Returns the milliseconds until [`Lag::end_pause`].
    pub(super) fn begin_pause(&mut self) -> u32 {
        if let Phase::Reading { bytes } = self.phase {
            self.phase = Phase::Waiting { bytes, waited_ms: 0 };
        }
        PAUSE_MS
    }

    /// Returns the bytes to evict for, if it is time to try that.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the stream has waited too long.
    pub(super) fn end_pause(&mut self) -> Result<Option<usize>, Status> {
        let Phase::Waiting { bytes, waited_ms } = &mut self.phase else {
            return Ok(None);
        };
        *waited_ms += PAUSE_MS;
        if *waited_ms >= WAIT_MS_MAX {
            return Err(status::busy("memory"));
        }
        Ok(waited_ms.is_multiple_of(EVICTION_INTERVAL_MS).then_some(*bytes))
    }

    /// Records that no topic has anything left to read.
    pub(super) fn caught_up(&mut self) {
        self.phase = Phase::CaughtUp;
    }

    /// Records that the client has taken some output.
    pub(super) fn client_read(&mut self) {
        self.unread_bytes = 0;
    }

    /// Records that a new envelope of `bytes` came while output waited for the client.
    pub(super) fn arrived_unread(&mut self, bytes: usize) {
        self.unread_bytes = self.unread_bytes.saturating_add(bytes);
    }

    /// Whether a queue of `queue_bytes_max` would have overflowed by now, if nothing had been skipped.
    pub(super) fn is_too_far_behind(&self, queue_bytes_max: usize) -> bool {
        self.is_lagging() && self.unread_bytes > queue_bytes_max
    }
}
