//! The gRPC statuses that tell a caller to back off (RATE-040), or explain why its agent was rejected.

use std::time::Duration;

use conclave_crypto::agent_proof::ProofError;
use conclave_grpc_web::Status;
use conclave_proto::google::rpc::{ErrorInfo, RetryInfo, error_info::Entry};
use prost::Message as _;

const ERROR_INFO: &str = "type.googleapis.com/google.rpc.ErrorInfo";
const RETRY_INFO: &str = "type.googleapis.com/google.rpc.RetryInfo";
const CATEGORY: &str = "category";

/// Builds the RESOURCE_EXHAUSTED status for a rate-limited call, with `google.rpc.ErrorInfo` and
/// `google.rpc.RetryInfo` details. The status never identifies the caller.
#[must_use]
pub fn rate_limited(category: &str, delay_ms: u64) -> Status {
    let error = ErrorInfo {
        reason: "RATE_LIMITED".to_owned(),
        domain: "xmtp.org".to_owned(),
        metadata: vec![Entry {
            key: CATEGORY.to_owned(),
            value: category.to_owned(),
        }],
    };
    let retry_delay = Duration::from_millis(delay_ms).try_into().ok();
    Status::resource_exhausted(format!(
        "the {category} limit was reached; retry in {delay_ms} ms"
    ))
    .with_detail(ERROR_INFO, error.encode_to_vec())
    .with_detail(RETRY_INFO, RetryInfo { retry_delay }.encode_to_vec())
}

/// Builds the UNAUTHENTICATED status for a rejected agent proof. Its `ErrorInfo` lets a client distinguish
/// this from a rejected credential.
#[must_use]
pub fn proof_rejected(error: ProofError) -> Status {
    with_reason(Status::unauthenticated(error.to_string()), "AGENT_PROOF_REFUSED")
}

/// Builds a PERMISSION_DENIED status with the reason `DEVICE_RETIRED`. Retrying cannot succeed.
#[must_use]
pub fn device_retired() -> Status {
    with_reason(
        Status::permission_denied("this device is retired"),
        "DEVICE_RETIRED",
    )
}

/// Builds a PERMISSION_DENIED status with the reason `OTHER_USER`, for a device that presents another user's
/// login.
pub(crate) fn wrong_user() -> Status {
    with_reason(
        Status::permission_denied("this device belongs to another user"),
        "OTHER_USER",
    )
}

fn with_reason(status: Status, reason: &str) -> Status {
    let info = ErrorInfo {
        reason: reason.to_owned(),
        domain: "conclave".to_owned(),
        metadata: Vec::new(),
    };
    status.with_detail(ERROR_INFO, info.encode_to_vec())
}

/// Returns the retry delay of a status built by [`rate_limited`], in milliseconds.
#[must_use]
pub fn retry_delay_ms(status: &Status) -> Option<u64> {
    let delay = RetryInfo::decode(status.detail(RETRY_INFO)?).ok()?.retry_delay?;
    let nanoseconds = Duration::try_from(delay).ok()?.as_nanos();
    nanoseconds.div_ceil(1_000_000).try_into().ok()
}

/// Returns the rate limit category of a status built by [`rate_limited`].
#[must_use]
pub fn limited_category(status: &Status) -> Option<String> {
    let metadata = ErrorInfo::decode(status.detail(ERROR_INFO)?).ok()?.metadata;
    Some(metadata.into_iter().find(|entry| entry.key == CATEGORY)?.value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rate_limit_status_details_match_the_published_encoding() {
        let status = rate_limited("publish", 6_001);
        assert_eq!(
            status.detail(ERROR_INFO).unwrap(),
            b"\x0a\x0cRATE_LIMITED\x12\x08xmtp.org\x1a\x13\x0a\x08category\x12\x07publish"[..]
        );
        assert_eq!(
            status.detail(RETRY_INFO).unwrap(),
            b"\x0a\x06\x08\x06\x10\xc0\x84\x3d"[..]
        );
        assert_eq!(retry_delay_ms(&status), Some(6_001));
        assert_eq!(limited_category(&status).as_deref(), Some("publish"));
    }
}
