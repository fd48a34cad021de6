//! The outcome of an RPC: a code, a human-readable message and typed details.

use bytes::Bytes;
use prost::Message as _;

use crate::Code;

/// The outcome of an RPC.
///
/// `details` is empty or the encoded `google.rpc.Status` of `grpc-status-details-bin`, which repeats `code`
/// and `message`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}: {message}")]
pub struct Status {
    /// The status code.
    pub code: Code,
    /// A human-readable message. Its wording is not stable.
    pub message: String,
    /// An encoded `google.rpc.Status`, or empty when there are no details.
    pub details: Bytes,
}

/// One typed detail of a [`Status`]: a `google.protobuf.Any`.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct StatusDetail {
    /// The type of the detail: `type.googleapis.com/` followed by the message's full name.
    #[prost(string, tag = "1")]
    pub type_url: String,
    /// The encoded message.
    #[prost(bytes = "bytes", tag = "2")]
    pub value: Bytes,
}

/// `google.rpc.Status`, defined here to avoid depending on another workspace crate.
#[derive(Clone, PartialEq, prost::Message)]
struct RpcStatus {
    #[prost(int32, tag = "1")]
    code: i32,
    #[prost(string, tag = "2")]
    message: String,
    #[prost(message, repeated, tag = "3")]
    details: Vec<StatusDetail>,
}

macro_rules! constructors {
    ($($name:ident => $code:ident,)*) => {
        impl Status {
            $(#[doc = concat!("[`Code::", stringify!($code), "`] without details.")]
            #[must_use] pub fn $name(message: impl Into<String>) -> Status {
                Status::new(Code::$code, message)
            })*
        }
    };
}

constructors! {
    cancelled => Cancelled,
    unknown => Unknown,
    invalid_argument => InvalidArgument,
    deadline_exceeded => DeadlineExceeded,
    not_found => NotFound,
    already_exists => AlreadyExists,
    permission_denied => PermissionDenied,
    resource_exhausted => ResourceExhausted,
    failed_precondition => FailedPrecondition,
    aborted => Aborted,
    out_of_range => OutOfRange,
    unimplemented => Unimplemented,
    internal => Internal,
    unavailable => Unavailable,
    data_loss => DataLoss,
    unauthenticated => Unauthenticated,
}

impl Status {
    /// Creates a status without details.
    #[must_use]
    pub fn new(code: Code, message: impl Into<String>) -> Status {
        Status {
            code,
            message: message.into(),
            details: Bytes::new(),
        }
    }

    /// Creates an OK status.
    #[must_use]
    pub fn ok() -> Status {
        Status::new(Code::Ok, "")
    }

    /// Whether the RPC succeeded.
    #[must_use]
    pub fn is_ok(&self) -> bool {
        self.code == Code::Ok
    }

    /// Appends a detail. Existing details are dropped if they do not decode.
    #[must_use]
    pub fn with_detail(mut self, type_url: impl Into<String>, encoded: impl Into<Bytes>) -> Status {
        let mut details = self.decode_details();
        details.push(StatusDetail {
            type_url: type_url.into(),
            value: encoded.into(),
        });
        let rpc_status = RpcStatus {
            code: i32::from(self.code.number()),
            message: self.message.clone(),
            details,
        };
        self.details = rpc_status.encode_to_vec().into();
        self
    }

    /// Returns the details in order, or an empty list if there are none or they fail to decode.
    #[must_use]
    pub fn decode_details(&self) -> Vec<StatusDetail> {
        RpcStatus::decode(self.details.clone())
            .map(|status| status.details)
            .unwrap_or_default()
    }

    /// Returns the encoded value of the first detail with the given `type_url`.
    #[must_use]
    pub fn detail(&self, type_url: &str) -> Option<Bytes> {
        self.decode_details()
            .into_iter()
            .find(|detail| detail.type_url == type_url)
            .map(|detail| detail.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn status_details_repeat_the_code_and_message_and_can_be_looked_up_by_type() {
        let status = Status::invalid_argument("no")
            .with_detail("t/a", &b"one"[..])
            .with_detail("t/b", &b"two"[..]);
        let decoded = RpcStatus::decode(status.details.clone()).expect("decodes");
        assert_eq!((decoded.code, decoded.message.as_str()), (3, "no"));
        assert_eq!(status.detail("t/a").as_deref(), Some(&b"one"[..]));
        assert_eq!(status.detail("t/b").as_deref(), Some(&b"two"[..]));
        assert_eq!(status.detail("t/c"), None);
    }

    #[test]
    fn decode_details_returns_an_empty_list_for_malformed_details() {
        let status = Status {
            details: Bytes::from_static(&[0xff]),
            ..Status::internal("x")
        };
        assert!(status.decode_details().is_empty());
    }
}
