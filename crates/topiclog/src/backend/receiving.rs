//! Receives the bytes of a request or a file. A client can declare any length and send nothing, so memory is counted
//! only as bytes arrive (docs/decisions/0047-who-pays.md). Start at `Backend::receive`.

use std::pin::pin;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{Lease, Transfer};
use futures_util::future::{Either, select};

use super::{
    Backend, CallContext,
    quotas::{CALL_BYTES, try_grow},
};
use crate::{platform::Platform, status::busy};

/// The most bytes of one read. They are not counted while they wait for room.
const READ_BYTES_MAX: u64 = 16 << 10;
/// How often a silent upload checks whether it was evicted, in milliseconds.
const EVICTION_CHECK_MS: u32 = 1_000;
/// How long anybody may take before it is admitted, in milliseconds. An honest client needs one round trip.
const GRACE_MS: u32 = 2_000;

/// What [`Backend::receive`] reads.
#[derive(Clone, Copy, Debug)]
pub(super) struct Wanted {
    /// It waits for the room for this many bytes.
    pub(super) bytes_min: u64,
    /// It reads on to this many while there is room.
    pub(super) bytes_max: u64,
    /// The room that the caller needs afterwards, in bytes.
    pub(super) spare_bytes: u64,
    /// The limit that a refusal names.
    pub(super) category: &'static str,
}

/// A buffer grows by doubling, and its bytes are copied on their way to an object.
pub(super) const fn memory_for(bytes: u64) -> u64 {
    2 * bytes
}

impl<P: Platform> Backend<P> {
    /// Receives a request's body, up to `bytes_max`, and returns it with the memory of its call. `read(n)` returns the
    /// next 1 to `n` bytes, or none at the end of the body. It must have a deadline.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the caller gets no room within five seconds, or the upload is evicted. The errors of `read`.
    pub async fn receive_request(
        &self,
        bytes_max: u64,
        mut read: impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(Bytes, Lease), Status> {
        let wanted = Wanted {
            bytes_min: bytes_max,
            bytes_max,
            spare_bytes: CALL_BYTES + bytes_max / 2,
            category: "memory",
        };
        let memory = self.acquire_memory(CALL_BYTES, context).await?;
        let (body, memory) = self.receive(memory, wanted, &mut read, context).await?;
        let memory = self.grow_for_request(memory, body.len() as u64, context).await?;
        Ok((body, memory))
    }

    /// Runs `wait`, in which a caller that is not admitted may take its time, and can send up to `bytes`. A prompt caller
    /// needs no room, so others cannot stop it. A slow one uses a pool that admitted calls never need.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the caller is slow and that pool has no room. `wait` is then dropped.
    pub async fn wait_for_stranger<T>(
        &self,
        bytes: u64,
        wait: impl Future<Output = T>,
        context: &CallContext,
    ) -> Result<T, Status> {
        match select(pin!(wait), pin!(self.platform.delay(GRACE_MS))).await {
            Either::Left((result, _)) => Ok(result),
            Either::Right(((), wait)) => {
                let _memory = self.acquire_before_admission(CALL_BYTES + bytes, context)?;
                Ok(wait.await)
            }
        }
    }

    /// Reads the `wanted` bytes, or fewer at the end of the body, and grows `memory` as they arrive.
    pub(super) async fn receive(
        &self,
        memory: Lease,
        wanted: Wanted,
        read: &mut impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(Bytes, Lease), Status> {
        let upload = Transfer::upload(memory, Vec::new(), self.platform.now_ns());
        let evicted = async {
            while !upload.is_evicted() {
                self.platform.delay(EVICTION_CHECK_MS).await;
            }
        };
        if let Either::Left((filled, _)) =
            select(pin!(self.fill(&upload, wanted, read, context)), pin!(evicted)).await
        {
            filled?;
        }
        let (memory, mut bytes) = upload.finish().ok_or_else(|| busy(wanted.category))?;
        bytes.shrink_to_fit();
        Ok((bytes.into(), memory))
    }

    /// An upload grows only if the room that is left would let it finish. So the one that grew last can always finish, and
    /// half-received uploads never wait for each other in a circle. This is the banker's algorithm.
    async fn fill(
        &self,
        upload: &Transfer<Vec<u8>>,
        wanted: Wanted,
        read: &mut impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(), Status> {
        upload.received(0, self.platform.now_ns());
        let grow = |bytes: u64, eviction| {
            let units = memory_for(bytes);
            let spare = memory_for(wanted.bytes_min).saturating_sub(units) + wanted.spare_bytes;
            let now_ns = self.platform.now_ns();
            upload.with(|lease, _| {
                let units = units.max(lease.units());
                try_grow(lease, units, spare, eviction, now_ns)
            }) == Some(true)
        };
        let mut length = 0;
        while length < wanted.bytes_max {
            let read_bytes = READ_BYTES_MAX.min(wanted.bytes_max - length);
            if length >= wanted.bytes_min && !grow(length + read_bytes, None) {
                break;
            }
            let piece = read(read_bytes as usize).await?;
            if piece.is_empty() {
                break;
            }
            length += piece.len() as u64;
            if !grow(length, None) {
                upload.pause();
                if upload.is_evicted() || !self.retry(|eviction| grow(length, eviction), context).await {
                    return Err(busy(wanted.category));
                }
            }
            upload.with(|_, buffer| append(buffer, &piece, wanted.bytes_max as usize));
            upload.received(piece.len() as u64, self.platform.now_ns());
        }
        Ok(())
    }
}

/// Appends `piece`, and doubles the capacity no further than to `bytes_max`.
fn append(buffer: &mut Vec<u8>, piece: &[u8], bytes_max: usize) {
    let length = buffer.len() + piece.len();
    if length > buffer.capacity() {
        buffer.reserve_exact((2 * buffer.len()).min(bytes_max).max(length) - buffer.len());
    }
    buffer.extend_from_slice(piece);
}
