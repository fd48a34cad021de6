//! Counts a session's topics and queues against its caller's quota of the isolate's memory.

use std::rc::Weak;

use bytes::Bytes;
use conclave_envelope::limits::STREAM_FRAME_BYTES;
use conclave_grpc_web::Status;
use conclave_limits::{Evictable, Eviction, Lease};

use super::{lag::Lag, machine::Session};
use crate::status;

/// Memory is counted in blocks of this size, so that most frames leave the lease unchanged.
const BLOCK_BYTES: usize = 4_096;
/// The size of a session without topics.
const SESSION_BYTES: usize = 2_560;
/// A session reads history ahead of its client only while its caller has room for this many pages.
const READ_AHEAD_PAGES: usize = 6;

/// The most that a response body gets at once. The runtime never gives back bytes that wait for the network.
const PIECE_BYTES: usize = 64 << 10;

/// The size of an isolate's pool for history reads. A page's size is unknown until it arrives, so the pool limits their
/// number: 7 for one caller and about 21 in all. Its reserve gives 16 more callers one read each.
pub(crate) const READ_POOL_UNITS: u64 = 128;
const UNITS_PER_READ: u64 = 6;
/// The longest pause between two attempts to start a read, in milliseconds.
const READ_PAUSE_MS_MAX: u32 = 250;

#[derive(Debug, Default)]
enum Unsent {
    #[default]
    Nothing,
    Rest(Bytes),
    Evicted,
}

/// What a session has acquired. The default is not counted.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    lease: Lease,
    read: Lease,
    read_pause_ms: u32,
    /// The part of `lease` that is reserved for the page of a lagging stream. A multiple of [`BLOCK_BYTES`].
    reserved_bytes: usize,
    pub(super) lag: Lag,
    /// The caller that holds the leases. A shard charges the same one for archived bodies.
    pub(super) holder: String,
    /// The last frame that the transport took. It is sent when the transport asks for the next one.
    sending_bytes: usize,
    /// The part of that frame that a response body has not taken yet.
    unsent: Unsent,
    /// Since when output has waited without the transport taking any.
    unread_since_ns: Option<u64>,
}

impl Memory {
    /// Takes empty leases on the isolate's memory and on its history reads.
    pub(crate) fn new(lease: Lease, read: Lease, holder: String) -> Self {
        Self {
            lease,
            read,
            holder,
            ..Self::default()
        }
    }

    /// Takes a slot among the isolate's history reads, or returns the milliseconds until the next attempt.
    fn take_read_slot(&mut self) -> Result<(), u32> {
        if self.read.try_resize(UNITS_PER_READ, 0) || self.read.try_resize(1, 0) {
            self.read_pause_ms = 0;
            return Ok(());
        }
        self.read_pause_ms = (self.read_pause_ms + 5).min(READ_PAUSE_MS_MAX);
        Err(self.read_pause_ms)
    }

    /// Returns the slot of a read, and a reservation that no page has used.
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

    /// Records that the transport asked for a frame, and got one of `bytes` or none.
    pub(super) fn took_frame(&mut self, bytes: Option<usize>, now_ns: u64) {
        self.sending_bytes = bytes.unwrap_or(0);
        self.unread_since_ns = bytes.map(|_| now_ns);
        self.lag.client_read();
    }

    /// Returns the first piece of `chunk`, and keeps the rest for [`Memory::next_piece`].
    pub(super) fn first_piece(&mut self, mut chunk: Bytes) -> Bytes {
        if chunk.len() <= PIECE_BYTES {
            return chunk;
        }
        let piece = chunk.split_to(PIECE_BYTES);
        self.unsent = Unsent::Rest(chunk);
        piece
    }

    /// # Errors
    /// RESOURCE_EXHAUSTED if the rest was evicted.
    pub(super) fn next_piece(&mut self, now_ns: u64) -> Result<Option<Bytes>, Status> {
        match std::mem::take(&mut self.unsent) {
            Unsent::Nothing => Ok(None),
            Unsent::Rest(rest) => {
                self.unread_since_ns = Some(now_ns);
                self.lag.client_read();
                Ok(Some(self.first_piece(rest)))
            }
            Unsent::Evicted => Err(Status::resource_exhausted(super::NOT_READING)),
        }
    }

    /// Returns the leases, and drops the rest of a frame that is half sent.
    pub(super) fn release(&mut self) {
        let unsent = match self.unsent {
            Unsent::Nothing => Unsent::Nothing,
            Unsent::Rest(_) | Unsent::Evicted => Unsent::Evicted,
        };
        *self = Self {
            unsent,
            ..Self::default()
        };
    }

    pub(super) fn renew(&mut self) {
        self.lease.resize(self.lease.units());
    }
}

impl Session {
    /// Whether the session has a frame, or the rest of one, for its client.
    pub(super) fn has_unsent(&self) -> bool {
        self.has_frame() || matches!(self.memory.unsent, Unsent::Rest(_))
    }

    /// Acquires the memory that the session uses now.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the caller has no room for its topics, requests or control frames. Envelopes cannot cause
    /// this, because they acquire their memory before they are queued.
    pub(super) fn check_memory(&mut self, now_ns: u64) -> Result<(), Status> {
        if self.has_frame() {
            self.memory.unread_since_ns.get_or_insert(now_ns);
        }
        if self.resize_evicting(self.memory_bytes(0), 0, now_ns) {
            return Ok(());
        }
        self.output.clear();
        Err(status::busy("memory"))
    }

    /// Acquires the memory to queue `bytes` of envelopes. With `false`, the stream lags, and must read them later.
    pub(super) fn admit(&mut self, bytes: usize, now_ns: u64) -> bool {
        // Planning an eviction is costly, so a stream that lags leaves it to its timer.
        let has_room = match self.memory.lag.is_lagging() {
            true => self.grow(bytes),
            false => self.grow_evicting(bytes, now_ns),
        };
        if !has_room {
            self.memory.lag.refused(bytes.next_multiple_of(BLOCK_BYTES));
        }
        has_room
    }

    /// As [`Session::admit`], for the answer to a read, which uses that read's reservation.
    pub(super) fn admit_page(&mut self, bytes: usize, now_ns: u64) -> bool {
        self.memory.reserved_bytes = 0;
        self.admit(bytes, now_ns)
    }

    /// Counts a new envelope of `bytes`, whether it was queued or skipped.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the client is too far behind. The frames are dropped.
    pub(super) fn check_lag(&mut self, bytes: usize) -> Result<(), Status> {
        if self.has_frame() || self.memory.sending_bytes > 0 {
            self.memory.lag.arrived_unread(bytes);
        }
        if self.memory.lag.is_too_far_behind(self.output.bytes_max()) {
            return Err(self.output.give_up());
        }
        Ok(())
    }

    /// Acquires what a read of history needs, or returns the milliseconds until [`Session::resume_reads`].
    pub(super) fn begin_read(&mut self) -> Result<(), u32> {
        if let Some(bytes) = self.memory.lag.reservation_bytes() {
            if !self.grow(bytes) {
                return Err(self.memory.lag.begin_pause());
            }
            self.memory.reserved_bytes = bytes;
            self.memory.lag.reserved();
        }
        self.memory.take_read_slot()
    }

    /// Tries a delayed read again.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if it has waited too long for memory.
    pub(super) fn resume_reads(&mut self, now_ns: u64) -> Result<(), Status> {
        if let Some(bytes) = self.memory.lag.end_pause()?
            && self.grow_evicting(bytes, now_ns)
        {
            // The read takes this room at once, if it is still due.
            self.count_memory();
        }
        self.plan_reads();
        Ok(())
    }

    /// Grows the lease for `bytes` more output. It must leave as much room as the whole queue takes, so the longest
    /// queues of a caller stop growing first.
    fn grow(&mut self, bytes: usize) -> bool {
        let units = self.memory_bytes(bytes);
        let spare = self.output.bytes() + bytes;
        self.memory.lease.try_resize(units, spare as u64)
    }

    fn grow_evicting(&mut self, bytes: usize, now_ns: u64) -> bool {
        let spare = self.output.bytes() + bytes;
        self.resize_evicting(self.memory_bytes(bytes), spare as u64, now_ns)
    }

    /// It may evict readers that stalled before this session's client did, and those of a caller that holds more.
    fn resize_evicting(&mut self, units: u64, spare: u64, now_ns: u64) -> bool {
        let read_ns = self.memory.unread_since_ns.unwrap_or(now_ns);
        // A stream that is behind itself is no reason to end another one without its status.
        let most = if spare.max(self.output.bytes() as u64) > STREAM_FRAME_BYTES {
            Eviction::Queue
        } else {
            Eviction::All
        };
        units == self.memory.lease.units()
            || self.memory.lease.try_resize_evicting(units, spare, most, read_ns)
    }

    /// Updates the lease after the session has freed memory.
    pub(super) fn count_memory(&mut self) {
        let bytes = self.memory_bytes(0);
        if bytes != self.memory.lease.units() {
            self.memory.lease.resize(bytes);
        }
    }

    /// Whether to read a page of history now. A session whose client waits for a frame always may.
    pub(super) fn may_read_ahead(&self, page_bytes: usize) -> bool {
        let is_drained = self.output.is_empty() && self.memory.sending_bytes < BLOCK_BYTES;
        self.output.has_room_for_history(page_bytes)
            && (is_drained || self.memory.lease.room() >= (READ_AHEAD_PAGES * page_bytes) as u64)
    }

    /// The size of the lease, with `more_bytes` of output.
    fn memory_bytes(&self, more_bytes: usize) -> u64 {
        let requests = self.updates.waiting_bytes;
        let responses =
            self.memory.sending_bytes + self.memory.reserved_bytes + self.output.bytes() + more_bytes;
        (SESSION_BYTES + self.registrations.memory_bytes() + requests + responses)
            .next_multiple_of(BLOCK_BYTES) as u64
    }
}
