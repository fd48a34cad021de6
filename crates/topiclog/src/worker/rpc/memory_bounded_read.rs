//! Runs a read of unknown size within the caller's memory quota, without loading any row twice.
//!
//! All shards are queried concurrently, each with an equal share of an estimated size. A shard that needs
//! more loads nothing and reports the size that it needs. The read keeps the other shards' responses,
//! acquires the extra memory, and then queries the remaining shards again, one at a time.

use conclave_grpc_web::Status;
use futures_util::future::try_join_all;

use super::{Backend, CallContext};
use crate::{
    messages::{
        grpc_status,
        oversized_read::{OversizedReadRejection, response_too_large},
    },
    platform::Platform,
};

/// The memory that a read initially acquires if its caller has little else in flight, in bytes.
const LARGE_READ_BYTES: u64 = 2 << 20;
/// The memory that a read initially acquires if its caller has little memory to spare, in bytes.
pub(super) const SMALL_READ_BYTES: u64 = 64 << 10;
/// The divisor that gives a retried read's headroom. The size that the shard said it needs is increased by
/// that size divided by this, to allow for envelopes published in the meantime.
const HEADROOM_DIVISOR: u64 = 8;

/// How the shards' responses are turned into the client's response.
#[derive(Clone, Copy, Debug)]
pub(super) enum ResponseMode {
    /// A single shard's response is forwarded to the client unchanged.
    Forwarded,
    /// The shards' responses are copied into one, which doubles the memory needed.
    Merged,
}

impl ResponseMode {
    const fn memory_bytes_needed(self, bytes: u64) -> u64 {
        match self {
            Self::Forwarded => bytes,
            Self::Merged => 2 * bytes,
        }
    }
}

/// Returns the number of bytes that each shard may load when its read is retried. `sizes` holds what each
/// shard needs, as reported when its first read exceeded the memory allowed. A shard is allotted nothing if
/// the shards before it can supply all of the `missing` envelopes.
fn allocate_read_bytes(sizes: &[(u32, OversizedReadRejection)], mut missing: u64) -> Vec<(u32, u64)> {
    let mut allotted = Vec::new();
    for (shard, size) in sizes {
        let bytes = if missing > 0 { size.bytes } else { 0 };
        allotted.push((*shard, bytes + bytes / HEADROOM_DIVISOR));
        missing = missing.saturating_sub(size.count);
    }
    allotted
}

impl<P: Platform> Backend<P> {
    /// Reads from each of `shards` within the caller's memory quota, and returns one response per shard, in
    /// no particular order.
    ///
    /// - `read` is passed a shard, the number of body bytes that it may load, and the responses so far. It is
    ///   called at most three times per shard.
    /// - `length` returns the size of a response in bytes.
    /// - `missing` returns how many more envelopes are wanted, given the responses so far.
    ///
    /// # Errors
    /// OUT_OF_RANGE if a shard needs more of `max_response_bytes` than the other shards leave,
    /// RESOURCE_EXHAUSTED if the caller cannot acquire the memory, or any other error from `read`.
    pub(super) async fn read_within_memory<T>(
        &self,
        shards: &[u32],
        mode: ResponseMode,
        read: impl AsyncFn(u32, u64, &[T]) -> Result<T, Status>,
        length: fn(&T) -> usize,
        missing: impl Fn(&[T]) -> u32,
        context: &CallContext,
    ) -> Result<Vec<T>, Status> {
        let max_bytes = self.configuration.limits.max_response_bytes;
        let guess = match self.memory_lease(context).available_units() >= 6 * LARGE_READ_BYTES {
            true => LARGE_READ_BYTES,
            false => SMALL_READ_BYTES,
        };
        let mut memory = self
            .acquire_memory(mode.memory_bytes_needed(guess), context)
            .await?;
        let part_bytes = (guess / shards.len().max(1) as u64).min(max_bytes);
        let ask = async |shard| OversizedReadRejection::extract(read(shard, part_bytes, &[]).await);
        let outcomes = try_join_all(shards.iter().map(|shard| ask(*shard))).await?;

        let mut kept = Vec::new();
        let mut sizes = Vec::new();
        for (shard, outcome) in shards.iter().zip(outcomes) {
            match outcome {
                Ok(response) => kept.push(response),
                // Reject an oversized response right away only if there is a single shard. With several, this
                // shard may need to return less on retry, because the others have supplied some of the
                // requested envelopes.
                Err(OversizedReadRejection { bytes, .. }) if bytes > max_bytes && shards.len() == 1 => {
                    return Err(response_too_large(max_bytes));
                }
                Err(size) => sizes.push((*shard, size)),
            }
        }
        let mut rejected = allocate_read_bytes(&sizes, missing(&kept).into());
        while !rejected.is_empty() {
            let mut kept_bytes = kept.iter().map(length).sum::<usize>() as u64;
            let wanted_bytes = kept_bytes + rejected.iter().map(|(_, bytes)| bytes).sum::<u64>();
            // Hold only the memory already in use while waiting, so that waiting reads do not block each
            // other.
            memory.resize(kept_bytes);
            memory = self
                .wait_for_capacity(
                    memory,
                    mode.memory_bytes_needed(wanted_bytes.min(max_bytes)),
                    0,
                    context,
                )
                .await
                .ok_or_else(|| grpc_status::busy_error("memory"))?;
            for (shard, allowed_bytes) in std::mem::take(&mut rejected) {
                let left_bytes = max_bytes.saturating_sub(kept_bytes);
                match OversizedReadRejection::extract(
                    read(shard, allowed_bytes.min(left_bytes), &kept).await,
                )? {
                    Ok(response) => {
                        kept_bytes += length(&response) as u64;
                        kept.push(response);
                    }
                    Err(_) if allowed_bytes >= left_bytes => return Err(response_too_large(max_bytes)),
                    // New envelopes have made the shard's response larger than the memory allotted to it.
                    // Allow the maximum on the next attempt, so that a publisher cannot keep the read
                    // retrying.
                    Err(_) => rejected.push((shard, max_bytes)),
                }
            }
        }
        Ok(kept)
    }
}
