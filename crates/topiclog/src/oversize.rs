//! The errors for a read that is too large: a shard's refusal to the Worker, and the Worker's to the client.

use conclave_grpc_web::Status;
use prost::Message as _;

use crate::answer::decode_message;

/// The type of the status detail that carries the size.
const DETAIL: &str = "type.googleapis.com/conclave.internal.v1.Oversize";

/// A shard has loaded nothing, because the bodies exceed the `max_bytes` of the request.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct Oversize {
    /// The total size of the bodies, including archived ones.
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
    /// How many envelopes the page has. 0 for a read without a limit.
    #[prost(uint64, tag = "2")]
    pub(crate) count: u64,
}

impl Oversize {
    /// Separates this refusal from the other errors of a call to a shard.
    pub(crate) fn catch<T>(result: Result<T, Status>) -> Result<Result<T, Self>, Status> {
        result
            .map(Ok)
            .or_else(|status| decode_message(status.detail(DETAIL).ok_or(status)?).map(Err))
    }
}

impl From<Oversize> for Status {
    fn from(oversize: Oversize) -> Self {
        Status::out_of_range(format!("the read needs {} bytes", oversize.bytes))
            .with_detail(DETAIL, oversize.encode_to_vec())
    }
}

/// Returns the error for an oversized response (API-282, API-283).
pub(crate) fn too_long(max_response_bytes: u64) -> Status {
    Status::out_of_range(format!(
        "the response is longer than max_response_bytes, {max_response_bytes}; ask for less"
    ))
}
