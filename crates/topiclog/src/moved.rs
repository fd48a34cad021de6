//! How a Worker and an object agree on the shard count (docs/decisions/0004-cross-shard-publish.md).
//!
//! Each request names the count that it was routed by. If the deployment record has another count, the object does
//! nothing and answers *moved*, with the right count.

use conclave_grpc_web::Status;
use prost::Message;

use crate::routing::{Routing, SHARD_COUNT_MAX};

const MOVED_TYPE_URL: &str = "type.googleapis.com/conclave.internal.v1.ShardCount";

/// The most bytes that [`name_count`] adds.
pub(crate) const COUNT_BYTES_MAX: usize = 4;

/// A field that can follow any request. No request has a field with this number, so its own decoder skips it.
#[derive(Message)]
struct ShardCount {
    #[prost(uint32, tag = "2047")]
    count: u32,
}

/// Appends the count of `routing` to an encoded request.
pub fn name_count(request: &mut Vec<u8>, routing: &Routing) {
    request.reserve_exact(COUNT_BYTES_MAX);
    let count = routing.shard_count();
    ShardCount { count }.encode_raw(request);
}

/// How many bytes of an encoded request are its count.
pub(crate) fn count_bytes(request: &[u8]) -> usize {
    ShardCount::decode(request).map_or(0, |count| count.encoded_len())
}

/// The count that an encoded request names. A request that no topic has routed may name none.
pub(crate) fn named_count(request: &[u8]) -> Option<u32> {
    let ShardCount { count } = ShardCount::decode(request).ok()?;
    (1..=SHARD_COUNT_MAX).contains(&count).then_some(count)
}

/// The answer to a request that was not routed by `count`. It is UNAVAILABLE, so a client that gets it retries.
pub(crate) fn to(count: u32) -> Status {
    Status::unavailable(format!(
        "the call went to the wrong object, because the shard count is {count}"
    ))
    .with_detail(MOVED_TYPE_URL, ShardCount { count }.encode_to_vec())
}

/// The deployment's shard count, if `status` is the answer *moved*.
#[must_use]
pub fn count_in(status: &Status) -> Option<u32> {
    named_count(&status.detail(MOVED_TYPE_URL)?)
}
