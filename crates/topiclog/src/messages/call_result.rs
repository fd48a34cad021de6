//! Encodes and decodes `conclave.internal.v1.Answer`, the message that every call to a Durable Object
//! returns. An answer wraps either the response or an application error.
//!
//! During an upgrade, the Worker and each object may run different versions. An object that does not
//! recognise a method, field or variant does nothing and returns UNIMPLEMENTED. The caller reports this as
//! UNAVAILABLE, and does the same for a kind of answer that it does not recognise (see `version_mismatch`).

use std::ops::Range;

use bytes::{Buf, Bytes};
use conclave_grpc_web::{Code, Status};
use conclave_proto::conclave::internal::v1::{Answer, Failure, answer::Outcome};
use prost::{
    Message,
    encoding::{WireType, decode_key, decode_varint, encode_key, encode_varint},
};

use super::shard_count_redirect;
use crate::platform::CallResult;

/// A response encoded directly into the buffer of the `Answer` that wraps it. This avoids a copy, which
/// matters because a page can be as large as the transport limit and an object has little memory.
#[derive(Debug)]
pub struct EncodedResponse(Vec<u8>);

/// Maximum size of the protobuf key and length that precede the response in an answer, in bytes.
pub const HEAD_BYTES: usize = 1 + 10;

/// The protobuf field number of the response in an `Answer`.
const RESPONSE_FIELD: u32 = 1;

impl EncodedResponse {
    pub(crate) fn from_message(response: &impl Message) -> Self {
        let mut bytes = Self::buffer_with_prefix(response.encoded_len());
        response.encode_raw(&mut bytes);
        Self(bytes)
    }

    /// Wraps a response that is already encoded.
    pub(crate) fn from_bytes(response: &[u8]) -> Self {
        let mut bytes = Self::buffer_with_prefix(response.len());
        bytes.extend_from_slice(response);
        Self(bytes)
    }

    /// Returns a buffer containing the protobuf key and length prefix for a response of `length` bytes, with
    /// capacity for the whole answer.
    fn buffer_with_prefix(length: usize) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(length + 64);
        encode_key(RESPONSE_FIELD, WireType::LengthDelimited, &mut bytes);
        encode_varint(length as u64, &mut bytes);
        bytes
    }
}

/// Wraps a result in an answer that carries no Router instance.
impl<R> From<Result<R, Status>> for CallResult<R> {
    fn from(result: Result<R, Status>) -> Self {
        Self {
            result,
            router_instance: None,
        }
    }
}

impl CallResult<EncodedResponse> {
    /// Encodes the answer into the bytes that the object returns to its caller.
    #[must_use]
    pub fn encode(self) -> Vec<u8> {
        match self.result {
            Err(status) => encode(Err(status), self.router_instance.as_deref()),
            Ok(EncodedResponse(mut bytes)) => {
                let rest = Answer {
                    outcome: None,
                    router_instance: self.router_instance.unwrap_or_default(),
                };
                rest.encode_raw(&mut bytes);
                bytes
            }
        }
    }
}

/// Encodes the result of an object's method as an `Answer` message.
#[must_use]
pub fn encode(result: Result<Vec<u8>, Status>, router_instance: Option<&str>) -> Vec<u8> {
    let outcome = match result {
        Ok(response) => Outcome::Response(response.into()),
        Err(status) => Outcome::Failure(to_failure(status)),
    };
    Answer {
        outcome: Some(outcome),
        router_instance: router_instance.unwrap_or_default().to_owned(),
    }
    .encode_to_vec()
}

/// Decodes the `Answer` message returned by an object. Malformed bytes yield an INTERNAL error.
#[must_use]
pub fn decode(bytes: Vec<u8>) -> CallResult {
    let Ok(Answer {
        outcome,
        router_instance,
    }) = Answer::decode(Bytes::from(bytes))
    else {
        return undecodable_response_error();
    };
    CallResult {
        result: match outcome {
            Some(Outcome::Response(response)) => Ok(response),
            Some(Outcome::Failure(failure)) => Err(from_failure(failure)),
            None => Err(version_mismatch("an object returned an unknown kind of response")),
        },
        router_instance: Some(router_instance).filter(|instance| !instance.is_empty()),
    }
}

/// Like [`decode`], but converts the response to the body type of [`Platform::call_passthrough`].
///
/// [`Platform::call_passthrough`]: crate::platform::Platform::call_passthrough
#[must_use]
pub fn decode_passthrough<B: From<Bytes>>(bytes: Vec<u8>) -> CallResult<B> {
    let decoded = decode(bytes);
    CallResult {
        result: decoded.result.map(B::from),
        router_instance: decoded.router_instance,
    }
}

/// Decodes a message from another object. Fails with INTERNAL if it is malformed, because our own code
/// encoded it.
pub(crate) fn decode_message<T: Message + Default>(message: impl Buf) -> Result<T, Status> {
    T::decode(message)
        .map_err(|error| Status::internal(format!("failed to decode a message between objects: {error}")))
}

/// Decodes a request to a Durable Object. Fails with UNIMPLEMENTED if the request contains an unknown field
/// at any depth, because a newer sender may have used that field for a precondition or a usage charge, which
/// must not be ignored.
pub(crate) fn decode_request<T: Message + Default>(request: Bytes) -> Result<T, Status> {
    let length = request.len() - shard_count_redirect::shard_count_len(&request);
    let decoded: T = decode_message(request)?;
    // prost drops unknown fields and our encoder writes no redundant bytes, so a shorter re-encoding reveals
    // an unknown field.
    if decoded.encoded_len() < length {
        return Err(Status::unimplemented("a request has an unknown field"));
    }
    Ok(decoded)
}

/// Returns the UNAVAILABLE status for a message that one side does not understand because the two run
/// different versions. The client retries, and the mismatch lasts only until the upgrade completes.
pub(crate) fn version_mismatch(problem: &str) -> Status {
    Status::unavailable(format!(
        "{problem}; the deployment may be in the middle of an upgrade"
    ))
}

/// Locates the response in an answer of `length` bytes. Returns `None` unless the response is the first
/// field, as [`encode`] writes it. `head` must contain the first [`HEAD_BYTES`] bytes, or all of a shorter
/// answer.
#[must_use]
pub fn response_range(head: &[u8], length: usize) -> Option<Range<usize>> {
    let mut left = head;
    let (RESPONSE_FIELD, WireType::LengthDelimited) = decode_key(&mut left).ok()? else {
        return None;
    };
    let response_length = usize::try_from(decode_varint(&mut left).ok()?).ok()?;
    let start = head.len() - left.len();
    let end = start.checked_add(response_length).filter(|end| *end <= length)?;
    Some(start..end)
}

/// Decodes an `Answer` whose `response` field has already been extracted. `rest` holds the remaining bytes.
#[must_use]
pub fn decode_with_response<R>(response: R, rest: &[u8]) -> CallResult<R> {
    match Answer::decode(rest) {
        Ok(Answer {
            outcome: None,
            router_instance,
        }) => CallResult {
            result: Ok(response),
            router_instance: Some(router_instance).filter(|instance| !instance.is_empty()),
        },
        _ => undecodable_response_error(),
    }
}

fn undecodable_response_error<R>() -> CallResult<R> {
    Err(Status::internal("failed to decode an object's response")).into()
}

/// Converts a status to the wire type used between objects.
#[must_use]
pub fn to_failure(status: Status) -> Failure {
    Failure {
        code: u32::from(status.code.number()),
        message: status.message,
        details: status.details,
    }
}

/// Converts an object's failure to a status. OK and invalid codes become UNKNOWN. UNIMPLEMENTED becomes
/// UNAVAILABLE, because it can only mean a version mismatch: the Worker has already rejected any call that
/// its own version does not serve.
#[must_use]
pub fn from_failure(failure: Failure) -> Status {
    let code = match Code::from_number(failure.code) {
        None | Some(Code::Ok) => Code::Unknown,
        Some(Code::Unimplemented) => return version_mismatch(&failure.message),
        Some(code) => code,
    };
    Status {
        code,
        message: failure.message,
        details: failure.details,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_call_result_round_trips_through_encode_and_decode() {
        let failure = Status::aborted("moved").with_detail("t/x", &b"detail"[..]);
        for result in [Ok(b"response".to_vec()), Err(failure)] {
            let decoded = decode(encode(result.clone(), Some("rti_x")));
            assert_eq!(decoded.result.map(|bytes| bytes.to_vec()), result);
            assert_eq!(decoded.router_instance.as_deref(), Some("rti_x"));
        }
    }

    #[test]
    fn in_place_encoding_produces_the_same_bytes_as_plain_encoding() {
        let status = Answer {
            outcome: None,
            router_instance: "as good as any message".repeat(20),
        };
        for response in [Answer::default(), status] {
            let plain = encode(Ok(response.encode_to_vec()), Some("rti_x"));
            for encoded in [
                EncodedResponse::from_message(&response),
                EncodedResponse::from_bytes(&response.encode_to_vec()),
            ] {
                let call_result = CallResult {
                    result: Ok(encoded),
                    router_instance: Some("rti_x".to_owned()),
                };
                assert_eq!(call_result.encode(), plain);
            }
        }
        assert_eq!(
            CallResult::from(Err(Status::internal("x"))).encode(),
            encode(Err(Status::internal("x")), None)
        );
    }

    #[test]
    fn response_range_locates_the_response_without_decoding_the_whole_message() {
        for response in [Vec::new(), b"response".to_vec(), vec![7; 70_000]] {
            for instance in [None, Some("rti_x")] {
                let encoded = encode(Ok(response.clone()), instance);
                let head = &encoded[..HEAD_BYTES.min(encoded.len())];
                let range = response_range(head, encoded.len()).expect("a response");
                assert_eq!(&encoded[range.clone()], response);
                let found = decode_with_response(
                    Bytes::copy_from_slice(&encoded[range.clone()]),
                    &encoded[range.end..],
                );
                assert_eq!(found, decode(encoded.clone()));
                assert_eq!(response_range(head, range.end - 1), None, "cut short");
            }
        }
        let failure = encode(Err(Status::internal("x")), Some("rti_x"));
        assert_eq!(response_range(&failure[..HEAD_BYTES], failure.len()), None);
        assert_eq!(response_range(&[], 0), None);
        assert!(decode_with_response((), &[0xff]).result.is_err());
    }

    #[test]
    fn an_unknown_method_or_unknown_result_kind_decodes_as_unavailable() {
        let no_method = encode(Err(Status::unimplemented("no such method")), None);
        for bytes in [no_method, vec![], vec![15 << 3, 1]] {
            let code = decode(bytes).result.map_err(|status| status.code);
            assert_eq!(code, Err(Code::Unavailable));
        }
    }

    #[test]
    fn malformed_bytes_decode_as_an_internal_error() {
        for bytes in [vec![0xff], vec![0x0a]] {
            assert_eq!(
                decode(bytes).result.map_err(|status| status.code),
                Err(Code::Internal)
            );
        }
    }
}
