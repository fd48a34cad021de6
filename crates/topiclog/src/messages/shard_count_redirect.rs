//! How a Worker and an object agree on the shard count (docs/decisions/0004-cross-shard-publish.md).
//!
//! Each request carries the shard count that was used to route it. If the deployment record has a different
//! count, the object rejects the request with a *moved* error that contains the correct count.

use conclave_grpc_web::Status;
use prost::Message;

use super::routing::{SHARD_COUNT_MAX, ShardRouting};

const MOVED_TYPE_URL: &str = "type.googleapis.com/conclave.internal.v1.ShardCount";

/// The maximum number of bytes that [`append_shard_count`] appends to a request.
pub(crate) const COUNT_BYTES_MAX: usize = 4;

/// A protobuf field with the shard count, which can be appended to any request. No request uses this field
/// number, so the request's own decoder skips it.
#[derive(Message)]
struct ShardCountField {
    #[prost(uint32, tag = "2047")]
    count: u32,
}

/// Appends the shard count of `routing` to an encoded request, so that the receiving object can detect stale
/// routing.
pub fn append_shard_count(request: &mut Vec<u8>, routing: &ShardRouting) {
    request.reserve_exact(COUNT_BYTES_MAX);
    let count = routing.shard_count();
    ShardCountField { count }.encode_raw(request);
}

/// Returns how many bytes of an encoded request are taken up by the appended shard count.
pub(crate) fn shard_count_len(request: &[u8]) -> usize {
    ShardCountField::decode(request).map_or(0, |count| count.encoded_len())
}

/// Returns the shard count appended to an encoded request, if there is a valid one. A request that was not
/// routed by topic may omit it.
pub(crate) fn parse_shard_count(request: &[u8]) -> Option<u32> {
    let ShardCountField { count } = ShardCountField::decode(request).ok()?;
    (1..=SHARD_COUNT_MAX).contains(&count).then_some(count)
}

/// Builds the *moved* error, which tells the caller to route by the shard count `count` instead. The code is
/// UNAVAILABLE, so a client that receives it retries.
pub(crate) fn moved_error(count: u32) -> Status {
    Status::unavailable(format!(
        "the call was routed to the wrong object; the current shard count is {count}"
    ))
    .with_detail(MOVED_TYPE_URL, ShardCountField { count }.encode_to_vec())
}

/// Returns the deployment's actual shard count if `status` is a *moved* error, which rejects a request routed
/// by the wrong count.
#[must_use]
pub fn shard_count_from_status(status: &Status) -> Option<u32> {
    parse_shard_count(&status.detail(MOVED_TYPE_URL)?)
}
