//! The errors for a read that is too large: the one that a shard returns to the Worker, and the one that the
//! Worker returns to the client.

use conclave_grpc_web::Status;
use prost::Message as _;

use super::call_result::decode_message;

/// The type URL of the status detail that carries the size of an oversized read.
const DETAIL: &str = "type.googleapis.com/conclave.internal.v1.Oversize";

/// A shard's rejection of a read whose envelope bodies exceed the request's `max_bytes`. Nothing was loaded.
#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub(crate) struct OversizedReadRejection {
    /// The total size of the bodies, including archived ones.
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
    /// The number of envelopes in the requested page, or 0 for a read that has no page limit.
    #[prost(uint64, tag = "2")]
    pub(crate) count: u64,
}

impl OversizedReadRejection {
    /// Moves an `OversizedReadRejection` rejection from a shard call's error into the inner `Result`. Other
    /// errors stay in the outer one.
    pub(crate) fn extract<T>(result: Result<T, Status>) -> Result<Result<T, Self>, Status> {
        result
            .map(Ok)
            .or_else(|status| decode_message(status.detail(DETAIL).ok_or(status)?).map(Err))
    }
}

impl From<OversizedReadRejection> for Status {
    fn from(oversize: OversizedReadRejection) -> Self {
        Status::out_of_range(format!("the read requires {} bytes", oversize.bytes))
            .with_detail(DETAIL, oversize.encode_to_vec())
    }
}

/// Returns the error for an oversized response (API-282, API-283).
pub(crate) fn response_too_large(max_response_bytes: u64) -> Status {
    Status::out_of_range(format!(
        "the response exceeds max_response_bytes ({max_response_bytes}); request less data"
    ))
}
