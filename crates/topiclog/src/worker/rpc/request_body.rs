//! Receives the body of a request or a file upload. A client can declare any length and then send nothing, so
//! memory is reserved only as bytes arrive (docs/decisions/0047-rate-limits-and-quotas.md). Start at
//! `Backend::receive_body`.

use std::pin::pin;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{Lease, TransferLease};
use futures_util::future::{Either, select};

use super::{
    Backend, CallContext,
    quotas::{CALL_BYTES, try_grow},
};
use crate::{messages::grpc_status::busy_error, platform::Platform};

/// The maximum size of one read from a request body. These bytes are not yet accounted for while the upload
/// waits for memory.
const READ_BYTES_MAX: u64 = 16 << 10;
/// How often an idle upload checks whether it has been evicted, in milliseconds.
const EVICTION_CHECK_MS: u32 = 1_000;
/// How long a caller that has not yet passed the admission checks may take to send its input before it needs
/// a memory lease, in milliseconds. An honest client needs only one round trip.
const GRACE_MS: u32 = 2_000;

/// How much [`Backend::receive_body`] should read, and how it should reserve the memory.
#[derive(Clone, Copy, Debug)]
pub(super) struct ReadOptions {
    /// The number of bytes that must be read, waiting for memory if necessary.
    pub(super) bytes_min: u64,
    /// The maximum number of bytes to read. Beyond `bytes_min`, reading continues only while memory is
    /// available.
    pub(super) bytes_max: u64,
    /// The memory that must remain available to the caller after the read, in bytes.
    pub(super) headroom_bytes: u64,
    /// The limit category to report if the read is rejected.
    pub(super) category: &'static str,
}

/// Returns the memory to reserve for a body of `bytes` bytes. The size is doubled because the buffer grows by
/// doubling and its contents are copied when sent to an object.
pub(super) const fn body_memory_bytes(bytes: u64) -> u64 {
    2 * bytes
}

impl<P: Platform> Backend<P> {
    /// Receives a request body of up to `bytes_max` bytes, and returns it with the call's memory lease.
    /// `read(n)` must return the next 1 to `n` bytes, or no bytes at the end of the body, and must enforce
    /// its own deadline.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if memory does not become available within five seconds, or if the upload is
    /// evicted. Errors from `read` are passed through.
    pub async fn receive_request(
        &self,
        bytes_max: u64,
        mut read: impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(Bytes, Lease), Status> {
        let options = ReadOptions {
            bytes_min: bytes_max,
            bytes_max,
            headroom_bytes: CALL_BYTES + bytes_max / 2,
            category: "memory",
        };
        let memory = self.acquire_memory(CALL_BYTES, context).await?;
        let (body, memory) = self.receive_body(memory, options, &mut read, context).await?;
        let memory = self
            .grow_request_memory(memory, body.len() as u64, context)
            .await?;
        Ok((body, memory))
    }

    /// Awaits `wait`, a future that waits for up to `bytes` of input from a caller that has not yet passed
    /// the admission checks (`Backend::admit`). A caller that responds within the grace period needs no
    /// memory lease, so other callers cannot block it. A slower one takes a lease from a separate pool that
    /// admitted calls never use.
    ///
    /// # Errors
    /// RESOURCE_EXHAUSTED if the caller is slow and that pool is exhausted, in which case `wait` is dropped.
    pub async fn await_input_before_admission<T>(
        &self,
        bytes: u64,
        wait: impl Future<Output = T>,
        context: &CallContext,
    ) -> Result<T, Status> {
        match select(pin!(wait), pin!(self.platform.delay(GRACE_MS))).await {
            Either::Left((result, _)) => Ok(result),
            Either::Right(((), wait)) => {
                let _memory = self.acquire_memory_before_admission(CALL_BYTES + bytes, context)?;
                Ok(wait.await)
            }
        }
    }

    /// Reads the amount specified by `options`, or less if the body ends first, and grows the `memory` lease
    /// as bytes arrive.
    pub(super) async fn receive_body(
        &self,
        memory: Lease,
        options: ReadOptions,
        read: &mut impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(Bytes, Lease), Status> {
        let upload = TransferLease::start_upload(memory, Vec::new(), self.platform.now_ns());
        let evicted = async {
            while !upload.is_evicted() {
                self.platform.delay(EVICTION_CHECK_MS).await;
            }
        };
        if let Either::Left((filled, _)) = select(
            pin!(self.read_into_upload(&upload, options, read, context)),
            pin!(evicted),
        )
        .await
        {
            filled?;
        }
        let (memory, mut bytes) = upload.finish().ok_or_else(|| busy_error(options.category))?;
        bytes.shrink_to_fit();
        Ok((bytes.into(), memory))
    }

    /// Reads the body into `upload`, growing its lease only if the remaining memory would be enough to
    /// finish. The upload that grew last can therefore always finish, so partially received uploads cannot
    /// deadlock. This is the banker's algorithm.
    async fn read_into_upload(
        &self,
        upload: &TransferLease<Vec<u8>>,
        options: ReadOptions,
        read: &mut impl AsyncFnMut(usize) -> Result<Bytes, Status>,
        context: &CallContext,
    ) -> Result<(), Status> {
        upload.record_received(0, self.platform.now_ns());
        let grow = |bytes: u64, eviction| {
            let units = body_memory_bytes(bytes);
            let spare = body_memory_bytes(options.bytes_min).saturating_sub(units) + options.headroom_bytes;
            let now_ns = self.platform.now_ns();
            upload.with_buffer(|lease, _| {
                let units = units.max(lease.units());
                try_grow(lease, units, spare, eviction, now_ns)
            }) == Some(true)
        };
        let mut length = 0;
        while length < options.bytes_max {
            let read_bytes = READ_BYTES_MAX.min(options.bytes_max - length);
            if length >= options.bytes_min && !grow(length + read_bytes, None) {
                break;
            }
            let piece = read(read_bytes as usize).await?;
            if piece.is_empty() {
                break;
            }
            length += piece.len() as u64;
            if !grow(length, None) {
                upload.pause();
                if upload.is_evicted()
                    || !self
                        .retry_acquire(|eviction| grow(length, eviction), context)
                        .await
                {
                    return Err(busy_error(options.category));
                }
            }
            upload.with_buffer(|_, buffer| append(buffer, &piece, options.bytes_max as usize));
            upload.record_received(piece.len() as u64, self.platform.now_ns());
        }
        Ok(())
    }
}

/// Appends `piece` to `buffer`, doubling the capacity as needed but not beyond `bytes_max`.
fn append(buffer: &mut Vec<u8>, piece: &[u8], bytes_max: usize) {
    let length = buffer.len() + piece.len();
    if length > buffer.capacity() {
        buffer.reserve_exact((2 * buffer.len()).min(bytes_max).max(length) - buffer.len());
    }
    buffer.extend_from_slice(piece);
}
