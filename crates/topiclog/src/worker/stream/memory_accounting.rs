//! Accounts for a session's topics and queues against its caller's quota of the isolate's memory.

use std::rc::Weak;

use bytes::Bytes;
use conclave_envelope::limits::STREAM_FRAME_BYTES;
use conclave_grpc_web::Status;
use conclave_limits::{Evictable, EvictionLevel, Lease};

use super::{lag_tracker::LagTracker, state_machine::Session};
use crate::{messages::grpc_status, worker::isolate::activity_metrics::NOT_READING};

/// The granularity of memory accounting, in bytes. Usage is rounded to whole blocks, so that most frames do
/// not require resizing the session's memory lease.
const BLOCK_BYTES: usize = 4_096;
/// The memory used by a session with no topics.
const SESSION_BYTES: usize = 2_560;
/// How many pages of history must fit in a caller's free memory quota for its session to prefetch history
/// while the client still has unread output.
const READ_AHEAD_PAGES: usize = 6;

/// Maximum bytes written to a response body at a time. Writes are kept small because bytes that the runtime
/// has buffered for the network cannot be reclaimed.
const PIECE_BYTES: usize = 64 << 10;

/// What one history read leases from the isolate's pool of `READ_POOL_UNITS`.
const UNITS_PER_READ: u64 = 6;
/// The longest backoff between attempts to acquire a slot for a history read, in milliseconds.
const READ_PAUSE_MS_MAX: u32 = 250;

#[derive(Debug, Default)]
enum UnsentFrame {
    #[default]
    Nothing,
    Remainder(Bytes),
    Evicted,
}

/// A session's leases on the isolate's memory and history-read pools. The default value is not counted
/// against any pool.
#[derive(Debug, Default)]
pub(crate) struct SessionMemory {
    lease: Lease,
    read: Lease,
    read_pause_ms: u32,
    /// The portion of `lease` that is reserved for a lagging stream's next page of history. Always a multiple
    /// of [`BLOCK_BYTES`].
    reserved_bytes: usize,
    pub(super) lag: LagTracker,
    /// The id of the caller that holds the leases. Shards charge the same caller for loading archived bodies.
    pub(super) holder: String,
    /// The size of the last frame that the transport took. The frame counts as sent once the transport polls
    /// for the next one.
    sending_bytes: usize,
    /// The remainder of the frame being sent, which has not yet been written to the response body.
    unsent: UnsentFrame,
    /// When output started waiting for the transport, or when the transport last read some. `None` if no
    /// output is waiting.
    unread_since_ns: Option<u64>,
}

impl SessionMemory {
    /// Creates a session's memory accounting from two empty leases: `lease` on the isolate's memory, and
    /// `read` on its pool for history reads.
    pub(crate) fn new(lease: Lease, read: Lease, holder: String) -> Self {
        Self {
            lease,
            read,
            holder,
            ..Self::default()
        }
    }

    /// Acquires a slot in the isolate's pool for history reads, or returns how many milliseconds to wait
    /// before retrying.
    fn acquire_read_slot(&mut self) -> Result<(), u32> {
        if self.read.try_resize(UNITS_PER_READ, 0) || self.read.try_resize(1, 0) {
            self.read_pause_ms = 0;
            return Ok(());
        }
        self.read_pause_ms = (self.read_pause_ms + 5).min(READ_PAUSE_MS_MAX);
        Err(self.read_pause_ms)
    }

    /// Releases the history read's slot, along with any memory that was reserved for its page but not used.
    pub(super) fn end_read(&mut self) {
        if self.reserved_bytes > 0 {
            let reserved_bytes = std::mem::take(&mut self.reserved_bytes) as u64;
            self.lease
                .resize(self.lease.units().saturating_sub(reserved_bytes));
        }
        if self.read.units() > 0 {
            self.read.resize(0);
        }
    }

    pub(super) fn set_evictable(&mut self, stream: Weak<dyn Evictable>) {
        self.lease.set_evictable(stream);
    }

    pub(super) fn unread_since_ns(&self) -> Option<u64> {
        self.unread_since_ns
    }

    /// Records that the transport polled for a frame. `bytes` is the size of the frame that it took, or
    /// `None` if the queue was empty.
    pub(super) fn on_frame_polled(&mut self, bytes: Option<usize>, now_ns: u64) {
        self.sending_bytes = bytes.unwrap_or(0);
        self.unread_since_ns = bytes.map(|_| now_ns);
        self.lag.on_client_read();
    }

    /// Returns up to `PIECE_BYTES` from the start of `chunk`, and keeps the rest for
    /// [`SessionMemory::next_piece`].
    pub(super) fn split_off_first_piece(&mut self, mut chunk: Bytes) -> Bytes {
        if chunk.len() <= PIECE_BYTES {
            return chunk;
        }
        let piece = chunk.split_to(PIECE_BYTES);
        self.unsent = UnsentFrame::Remainder(chunk);
        piece
    }

    /// Returns the next piece of the partially sent frame, or `None` if nothing is left of it.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the rest of the frame was evicted.
    pub(super) fn next_piece(&mut self, now_ns: u64) -> Result<Option<Bytes>, Status> {
        match std::mem::take(&mut self.unsent) {
            UnsentFrame::Nothing => Ok(None),
            UnsentFrame::Remainder(rest) => {
                self.unread_since_ns = Some(now_ns);
                self.lag.on_client_read();
                Ok(Some(self.split_off_first_piece(rest)))
            }
            UnsentFrame::Evicted => Err(Status::resource_exhausted(NOT_READING)),
        }
    }

    /// Releases the leases, and drops the remainder of any partially sent frame.
    pub(super) fn release(&mut self) {
        let unsent = match self.unsent {
            UnsentFrame::Nothing => UnsentFrame::Nothing,
            UnsentFrame::Remainder(_) | UnsentFrame::Evicted => UnsentFrame::Evicted,
        };
        *self = Self {
            unsent,
            ..Self::default()
        };
    }

    pub(super) fn renew_lease(&mut self) {
        self.lease.resize(self.lease.units());
    }
}

impl Session {
    /// Returns whether the session has a queued or partially sent frame for its client.
    pub(super) fn has_unsent(&self) -> bool {
        self.has_frame() || matches!(self.memory.unsent, UnsentFrame::Remainder(_))
    }

    /// Resizes the memory lease to match the session's current usage, evicting others if necessary.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the session's topics, requests or control frames exceed the memory available to
    /// the caller. Envelopes cannot cause this, because their memory is acquired before they are queued.
    pub(super) fn check_memory(&mut self, now_ns: u64) -> Result<(), Status> {
        if self.has_frame() {
            self.memory.unread_since_ns.get_or_insert(now_ns);
        }
        if self.resize_with_eviction(self.memory_bytes(0), 0, now_ns) {
            return Ok(());
        }
        self.output.clear();
        Err(grpc_status::busy_error("memory"))
    }

    /// Acquires the memory to queue `bytes` of envelopes. Returns `false` if there is not enough, in which
    /// case the stream lags and must read the envelopes later as history.
    pub(super) fn reserve_output(&mut self, bytes: usize, now_ns: u64) -> bool {
        // Planning an eviction is expensive, so a lagging stream only attempts it from its retry timer.
        let has_room = match self.memory.lag.is_lagging() {
            true => self.grow_lease(bytes),
            false => self.grow_with_eviction(bytes, now_ns),
        };
        if !has_room {
            self.memory
                .lag
                .on_out_of_memory(bytes.next_multiple_of(BLOCK_BYTES));
        }
        has_room
    }

    /// Like [`Session::reserve_output`], but for a page of history, which may use the memory reserved for its
    /// read.
    pub(super) fn reserve_page(&mut self, bytes: usize, now_ns: u64) -> bool {
        self.memory.reserved_bytes = 0;
        self.reserve_output(bytes, now_ns)
    }

    /// Records the arrival of a new envelope of size `bytes`, whether queued or skipped, and checks that the
    /// client is keeping up.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the client is too far behind. The queued frames are dropped.
    pub(super) fn check_lag(&mut self, bytes: usize) -> Result<(), Status> {
        if self.has_frame() || self.memory.sending_bytes > 0 {
            self.memory.lag.add_unread_bytes(bytes);
        }
        if self.memory.lag.is_too_far_behind(self.output.bytes_max()) {
            return Err(self.output.fail_stalled_client());
        }
        Ok(())
    }

    /// Acquires a slot for a history read and, if the stream is lagging, reserves memory for the page. On
    /// failure, returns how many milliseconds to wait before calling [`Session::resume_reads`].
    pub(super) fn start_history_read(&mut self) -> Result<(), u32> {
        if let Some(bytes) = self.memory.lag.reservation_bytes() {
            if !self.grow_lease(bytes) {
                return Err(self.memory.lag.start_pause());
            }
            self.memory.reserved_bytes = bytes;
            self.memory.lag.on_memory_reserved();
        }
        self.memory.acquire_read_slot()
    }

    /// Retries a delayed history read.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the stream has waited too long for memory.
    pub(super) fn resume_reads(&mut self, now_ns: u64) -> Result<(), Status> {
        if let Some(bytes) = self.memory.lag.end_pause()?
            && self.grow_with_eviction(bytes, now_ns)
        {
            // Shrink the lease again. If the read is still needed, it reserves the freed memory immediately
            // below.
            self.update_memory_lease();
        }
        self.start_next_read();
        Ok(())
    }

    /// Tries to grow the memory lease for `bytes` more output, and returns whether it succeeded. Succeeds
    /// only if the caller's remaining quota would be at least the size of this stream's output queue, so that
    /// the caller's longest queues stop growing first.
    fn grow_lease(&mut self, bytes: usize) -> bool {
        let units = self.memory_bytes(bytes);
        let headroom = self.output.bytes() + bytes;
        self.memory.lease.try_resize(units, headroom as u64)
    }

    fn grow_with_eviction(&mut self, bytes: usize, now_ns: u64) -> bool {
        let headroom = self.output.bytes() + bytes;
        self.resize_with_eviction(self.memory_bytes(bytes), headroom as u64, now_ns)
    }

    /// Resizes the memory lease to `units` with `headroom` quota left over, and returns whether it succeeded.
    /// If necessary, evicts other responses: those whose clients stopped reading before this session's client
    /// did, and those of a caller that holds more memory.
    fn resize_with_eviction(&mut self, units: u64, headroom: u64, now_ns: u64) -> bool {
        let read_ns = self.memory.unread_since_ns.unwrap_or(now_ns);
        // A stream that has a backlog itself may only evict queues. Dropping another stream's half-sent frame
        // would end that stream without a status.
        let most = if headroom.max(self.output.bytes() as u64) > STREAM_FRAME_BYTES {
            EvictionLevel::Queue
        } else {
            EvictionLevel::All
        };
        units == self.memory.lease.units()
            || self
                .memory
                .lease
                .try_resize_evicting(units, headroom, most, read_ns)
    }

    /// Updates the lease after the session has freed memory.
    pub(super) fn update_memory_lease(&mut self) {
        let bytes = self.memory_bytes(0);
        if bytes != self.memory.lease.units() {
            self.memory.lease.resize(bytes);
        }
    }

    /// Returns whether there is enough queue space and memory to read a page of history now. Always true if
    /// the client is waiting for a frame.
    pub(super) fn may_read_ahead(&self, page_bytes: usize) -> bool {
        let is_drained = self.output.is_empty() && self.memory.sending_bytes < BLOCK_BYTES;
        self.output.has_room_for_history(page_bytes)
            && (is_drained || self.memory.lease.available_units() >= (READ_AHEAD_PAGES * page_bytes) as u64)
    }

    /// Returns the lease size that the session would need with `more_bytes` of additional output.
    fn memory_bytes(&self, more_bytes: usize) -> u64 {
        let requests = self.updates.waiting_bytes;
        let responses =
            self.memory.sending_bytes + self.memory.reserved_bytes + self.output.bytes() + more_bytes;
        (SESSION_BYTES + self.registrations.memory_bytes() + requests + responses)
            .next_multiple_of(BLOCK_BYTES) as u64
    }
}
