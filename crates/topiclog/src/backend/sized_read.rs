//! Runs a read whose size is unknown within its caller's memory, and loads no row twice.
//!
//! All shards are asked at once, each for an equal part of a guessed size. A shard that needs more loads nothing, and
//! names the size. The read keeps the other answers, acquires that memory, and asks those shards again, one by one.

use conclave_grpc_web::Status;
use futures_util::future::try_join_all;

use super::{Backend, CallContext};
use crate::{
    oversize::{Oversize, too_long},
    platform::Platform,
    status,
};

/// What a read acquires first, in bytes, if its caller has little else under way.
const GENEROUS_READ_BYTES: u64 = 2 << 20;
/// What a read acquires first otherwise, in bytes.
pub(super) const SMALL_READ_BYTES: u64 = 64 << 10;
/// A repeated read adds this part of the size that its shard named, for envelopes that are published meanwhile.
const HEADROOM_PART: u64 = 8;

/// What becomes of the shards' answers.
#[derive(Clone, Copy, Debug)]
pub(super) enum Answers {
    /// The only answer is the response.
    Forwarded,
    /// They are copied into one response, so they need their memory twice.
    Merged,
}

impl Answers {
    const fn memory_for(self, bytes: u64) -> u64 {
        match self {
            Self::Forwarded => bytes,
            Self::Merged => 2 * bytes,
        }
    }
}

/// Returns each shard that has refused, with the bytes that it may load next. A shard gets none if those before it have
/// all `missing` envelopes.
fn allot(sizes: &[(u32, Oversize)], mut missing: u64) -> Vec<(u32, u64)> {
    let mut allotted = Vec::new();
    for (shard, size) in sizes {
        let bytes = if missing > 0 { size.bytes } else { 0 };
        allotted.push((*shard, bytes + bytes / HEADROOM_PART));
        missing = missing.saturating_sub(size.count);
    }
    allotted
}

impl<P: Platform> Backend<P> {
    /// Returns one answer of each of `shards`, in any order. `read` gets a shard, the bytes of bodies that it may load,
    /// and the answers so far. It runs at most three times for a shard. `length` gives an answer's size in bytes.
    /// `missing` gives the number of envelopes that the response can take after some answers.
    ///
    /// # Errors
    /// OUT_OF_RANGE if a shard needs more than the others leave of `max_response_bytes`. RESOURCE_EXHAUSTED if the
    /// caller gets no room. Any other error of `read`.
    pub(super) async fn read_within_memory<T>(
        &self,
        shards: &[u32],
        answers: Answers,
        read: impl AsyncFn(u32, u64, &[T]) -> Result<T, Status>,
        length: fn(&T) -> usize,
        missing: impl Fn(&[T]) -> u32,
        context: &CallContext,
    ) -> Result<Vec<T>, Status> {
        let max_bytes = self.configuration.limits.max_response_bytes;
        let guess = match self.memory(context).room() >= 6 * GENEROUS_READ_BYTES {
            true => GENEROUS_READ_BYTES,
            false => SMALL_READ_BYTES,
        };
        let mut memory = self.acquire_memory(answers.memory_for(guess), context).await?;
        let part_bytes = (guess / shards.len().max(1) as u64).min(max_bytes);
        let ask = async |shard| Oversize::catch(read(shard, part_bytes, &[]).await);
        let outcomes = try_join_all(shards.iter().map(|shard| ask(*shard))).await?;

        let mut kept = Vec::new();
        let mut sizes = Vec::new();
        for (shard, outcome) in shards.iter().zip(outcomes) {
            match outcome {
                Ok(answer) => kept.push(answer),
                // One of several shards may need less next time, because the others have filled a part of the page.
                Err(Oversize { bytes, .. }) if bytes > max_bytes && shards.len() == 1 => {
                    return Err(too_long(max_bytes));
                }
                Err(size) => sizes.push((*shard, size)),
            }
        }
        let mut refused = allot(&sizes, missing(&kept).into());
        while !refused.is_empty() {
            let mut kept_bytes = kept.iter().map(length).sum::<usize>() as u64;
            let wanted_bytes = kept_bytes + refused.iter().map(|(_, bytes)| bytes).sum::<u64>();
            // A read that waits holds only what it has loaded, so that waiting reads do not block each other.
            memory.resize(kept_bytes);
            memory = self
                .wait_for(
                    memory,
                    answers.memory_for(wanted_bytes.min(max_bytes)),
                    0,
                    context,
                )
                .await
                .ok_or_else(|| status::busy("memory"))?;
            for (shard, allowed_bytes) in std::mem::take(&mut refused) {
                let left_bytes = max_bytes.saturating_sub(kept_bytes);
                match Oversize::catch(read(shard, allowed_bytes.min(left_bytes), &kept).await)? {
                    Ok(answer) => {
                        kept_bytes += length(&answer) as u64;
                        kept.push(answer);
                    }
                    Err(_) if allowed_bytes >= left_bytes => return Err(too_long(max_bytes)),
                    // The answer has outgrown its headroom. A publisher must not keep the read repeating.
                    Err(_) => refused.push((shard, max_bytes)),
                }
            }
        }
        Ok(kept)
    }
}
