//! The server side of a gRPC-Web call.
//!
//! 1. [`RequestHead::check`] validates the method, content type and encoding;
//! 2. [`UnaryRequest`] reads a body with one message ([`crate::FrameDecoder`] reads a request stream);
//! 3. [`unary_response`], or [`FrameJoiner`] for a stream, writes the response.
//!
//! The caller must read the whole request body before sending an early error, or a client that is still
//! uploading sees a network failure. It must never set `content-length` on a response with a body. A call
//! that fails before its first message has no body: see [`trailers_only`].

use std::time::Duration;

use bytes::{Bytes, BytesMut};

use crate::{Encoding, Frame, FrameDecoder, FrameError, Status, Trailers, cors, deadline, frame};

/// Target size of a stream chunk, in bytes before base64. Frames are joined because each chunk has a high
/// fixed cost.
pub const JOINED_CHUNK_BYTES: usize = 32 * 1024;

/// The HTTP status of every response that runs, or would have run, an RPC.
pub const RESPONSE_HTTP_STATUS: u16 = 200;

/// The request header with which a proxy promises to end a bidirectional call as soon as it reads the trailer
/// frame. Because such a proxy does not wait for the connection to close, the server can keep it open until
/// the status has been delivered, without delaying the client.
pub const ENDS_AT_TRAILERS_HEADER: &str = "conclave-ends-at-trailers";

/// The parts of an HTTP request that determine whether it is a valid gRPC-Web call.
#[derive(Clone, Copy, Debug, Default)]
pub struct RequestHead<'a> {
    /// The HTTP method.
    pub method: &'a str,
    /// The `content-type` header.
    pub content_type: Option<&'a str>,
    /// The `grpc-encoding` header.
    pub grpc_encoding: Option<&'a str>,
    /// The `content-encoding` header, which declares HTTP compression of the whole body.
    pub content_encoding: Option<&'a str>,
    /// The `grpc-timeout` header.
    pub grpc_timeout: Option<&'a str>,
}

/// The parameters of a valid gRPC-Web request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CallParameters {
    /// The encoding of both the request and the response.
    pub encoding: Encoding,
    /// How long the caller will wait, from the `grpc-timeout` header.
    pub timeout: Option<Duration>,
}

/// How to reject a request before it reaches an RPC handler.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// Respond with this HTTP status, the CORS headers and no body, because the peer does not speak gRPC-Web.
    Http {
        /// The HTTP status: 405 (wrong method) or 415 (wrong content type).
        status: u16,
    },
    /// Respond with a gRPC status.
    Call {
        /// The encoding of the response.
        encoding: Encoding,
        /// The error to send.
        status: Status,
    },
}

impl RequestHead<'_> {
    /// Checks that the request is a valid gRPC-Web call, and returns its encoding and timeout.
    ///
    /// # Errors
    /// - [`Rejection::Http`] with 405 for a method other than POST, or 415 for a content type other than
    ///   gRPC-Web.
    /// - [`Rejection::Call`] with UNIMPLEMENTED for a `grpc-encoding` or `content-encoding` other than
    ///   identity (API-281), or INTERNAL for a malformed `grpc-timeout`, as for any other broken framing.
    pub fn check(&self) -> Result<CallParameters, Rejection> {
        if self.method != "POST" {
            return Err(Rejection::Http { status: 405 });
        }
        let encoding = self
            .content_type
            .and_then(Encoding::from_content_type)
            .ok_or(Rejection::Http { status: 415 })?;
        let named = [self.grpc_encoding, self.content_encoding].into_iter().flatten();
        if named.map(str::trim).any(is_compression) {
            let status = Status::unimplemented("compressed requests are not supported");
            return Err(Rejection::Call { encoding, status });
        }
        let timeout = self
            .grpc_timeout
            .map(deadline::parse)
            .transpose()
            .map_err(|error| Rejection::Call {
                encoding,
                status: Status::internal(error.to_string()),
            })?;
        Ok(CallParameters { encoding, timeout })
    }
}

fn is_compression(name: &str) -> bool {
    !name.is_empty() && !name.eq_ignore_ascii_case("identity")
}

/// Reads the single message of a request body incrementally.
///
/// Consumes the whole body even after an error, and buffers only the message. Errors are reported at the end,
/// when it is safe to respond.
#[derive(Debug)]
pub struct UnaryRequest {
    decoder: FrameDecoder,
    message: Option<Bytes>,
    failure: Option<Status>,
}

impl UnaryRequest {
    /// Creates a reader that rejects a message longer than `max_request_bytes` on the wire.
    #[must_use]
    pub fn new(encoding: Encoding, max_request_bytes: usize) -> UnaryRequest {
        UnaryRequest {
            decoder: FrameDecoder::new(encoding, max_request_bytes),
            message: None,
            failure: None,
        }
    }

    /// Appends the next chunk of the body, of any length.
    pub fn push(&mut self, piece: Bytes) {
        if self.failure.is_some() {
            return;
        }
        self.decoder.push_bytes(piece);
        loop {
            match self.decoder.next_frame() {
                Ok(None) => return,
                Ok(Some(Frame::Message(message))) if self.message.is_none() => {
                    self.message = Some(message);
                    // Reject a second message at its header, so that it is never buffered.
                    self.decoder.reject_messages();
                }
                Ok(Some(Frame::Message(_))) => return self.fail(multiple_messages_error()),
                Err(FrameError::TooLong { .. }) if self.message.is_some() => {
                    return self.fail(multiple_messages_error());
                }
                Ok(Some(Frame::Trailers(_))) => {
                    return self.fail(Status::internal("a request must not have trailers"));
                }
                Err(error) => return self.fail(error.to_request_status()),
            }
        }
    }

    /// Returns the encoded message after the body has ended. Its length is the request's wire length.
    ///
    /// # Errors
    /// OUT_OF_RANGE for a message over the limit; UNIMPLEMENTED for a compressed message, several messages or
    /// none; INTERNAL for broken framing.
    pub fn finish(mut self) -> Result<Bytes, Status> {
        if self.failure.is_none()
            && let Err(error) = self.decoder.finish()
        {
            self.fail(error.to_request_status());
        }
        match (self.failure, self.message) {
            (Some(failure), _) => Err(failure),
            (None, Some(message)) => Ok(message),
            (None, None) => Err(Status::unimplemented(
                "expected exactly one request message, got none",
            )),
        }
    }

    fn fail(&mut self, status: Status) {
        self.message = None;
        self.failure = Some(status);
    }
}

fn multiple_messages_error() -> Status {
    Status::unimplemented("expected exactly one request message, got several")
}

/// Returns the content type and CORS headers for every response, including errors. The caller may add more,
/// but not `content-length`.
#[must_use]
pub fn response_headers(encoding: Encoding) -> [(&'static str, &'static str); 3] {
    let [origin, exposed] = cors::RESPONSE_HEADERS;
    [("content-type", encoding.content_type()), origin, exposed]
}

/// Builds the entire body of a unary response as one chunk: either the encoded message followed by an OK
/// status, or a trailer frame with the error.
///
/// A message longer than `max_response_bytes` results in OUT_OF_RANGE and is never truncated (API-282,
/// API-283).
///
/// # Panics
/// Never, provided that `max_response_bytes` is below 4 GiB.
#[must_use]
pub fn unary_response(
    encoding: Encoding,
    result: &Result<impl AsRef<[u8]>, Status>,
    max_response_bytes: usize,
) -> Bytes {
    let mut joiner = FrameJoiner::new(encoding, max_response_bytes);
    let pushed = match result {
        Ok(message) => {
            let message = message.as_ref();
            // Reserve now, so that appending the trailers does not copy a long message.
            joiner.frames.reserve(message.len() + FRAMING_BYTES);
            joiner
                .push(message)
                .map_err(MessageTooLong::to_out_of_range_status)
        }
        Err(status) => Err(status.clone()),
    };
    joiner.finish(&pushed.err().unwrap_or_else(Status::ok))
}

/// Space for the frame header and trailers of a successful unary response.
const FRAMING_BYTES: usize = 64;

/// Returns the bytes that precede and follow a message of `length` bytes in a [`unary_response`], for use
/// when the message is held in a separate buffer. Cannot be used with [`Encoding::Text`], because base64 does
/// not align with frame boundaries.
///
/// # Errors
/// [`MessageTooLong`] if `length` exceeds `max_response_bytes`.
///
/// # Panics
/// Never, provided that `max_response_bytes` is below 4 GiB.
pub fn unary_response_framing(
    length: usize,
    max_response_bytes: usize,
) -> Result<(Bytes, Bytes), MessageTooLong> {
    if length > max_response_bytes {
        return Err(MessageTooLong {
            length,
            max_message_bytes: max_response_bytes,
        });
    }
    let mut before = BytesMut::new();
    let mut after = BytesMut::new();
    frame::put_message_header(&mut before, length);
    frame::put_trailers(&mut after, &Trailers::from_status(&Status::ok()));
    Ok((before.freeze(), after.freeze()))
}

/// Largest status sent as HTTP headers, in bytes. Common proxies reject response headers above 4 KiB.
pub const TRAILERS_ONLY_BYTES_MAX: usize = 3 * 1024;

/// Returns the HTTP headers that carry the status of a call that failed before its first message (API-285).
/// Such a response has no body.
///
/// Returns `None` if the status exceeds [`TRAILERS_ONLY_BYTES_MAX`]. In that case, send [`error_response`] as
/// the body instead.
#[must_use]
pub fn trailers_only(status: &Status) -> Option<Trailers> {
    let trailers = Trailers::from_status(status);
    let bytes: usize = trailers
        .iter()
        .map(|(name, value)| name.len() + value.len())
        .sum();
    (bytes <= TRAILERS_ONLY_BYTES_MAX).then_some(trailers)
}

/// Builds a body that contains only a trailer frame.
#[must_use]
pub fn error_response(encoding: Encoding, status: &Status) -> Bytes {
    let mut frames = BytesMut::new();
    frame::put_trailers(&mut frames, &Trailers::from_status(status));
    frame::encode_body(frames, encoding)
}

/// The error for a response message that exceeds the size limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a response message of {length} bytes exceeds the limit of {max_message_bytes} bytes")]
pub struct MessageTooLong {
    /// The length of the message, in bytes.
    pub length: usize,
    /// The maximum message size, in bytes.
    pub max_message_bytes: usize,
}

impl MessageTooLong {
    /// Converts the error to an OUT_OF_RANGE status, for calls in which the client can request less data
    /// (API-282, API-283).
    #[must_use]
    pub fn to_out_of_range_status(self) -> Status {
        Status::out_of_range(self.to_string())
    }
}

/// Joins encoded response messages into chunks of about [`JOINED_CHUNK_BYTES`].
///
/// Push the available messages until [`is_full`](Self::is_full), then send the result of
/// [`take`](Self::take). A frame longer than a chunk is not split.
#[derive(Debug)]
pub struct FrameJoiner {
    encoding: Encoding,
    max_message_bytes: usize,
    frames: BytesMut,
}

impl FrameJoiner {
    /// Creates an empty joiner for messages of at most `max_message_bytes`.
    #[must_use]
    pub fn new(encoding: Encoding, max_message_bytes: usize) -> FrameJoiner {
        FrameJoiner {
            encoding,
            max_message_bytes,
            frames: BytesMut::new(),
        }
    }

    /// Buffers an encoded message as a frame.
    ///
    /// # Errors
    /// [`MessageTooLong`] if the message exceeds the limit, in which case it is not added.
    pub fn push(&mut self, encoded: &[u8]) -> Result<(), MessageTooLong> {
        if encoded.len() > self.max_message_bytes {
            return Err(MessageTooLong {
                length: encoded.len(),
                max_message_bytes: self.max_message_bytes,
            });
        }
        frame::put_encoded_message(&mut self.frames, encoded);
        Ok(())
    }

    /// Whether the buffered frames fill a chunk.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.frames.len() >= JOINED_CHUNK_BYTES
    }

    /// Takes the buffered frames as one chunk, if there are any.
    pub fn take(&mut self) -> Option<Bytes> {
        (!self.frames.is_empty()).then(|| frame::encode_body(self.frames.split(), self.encoding))
    }

    /// Returns the last chunk: the buffered frames and the trailers.
    #[must_use]
    pub fn finish(mut self, status: &Status) -> Bytes {
        frame::put_trailers(&mut self.frames, &Trailers::from_status(status));
        frame::encode_body(self.frames, self.encoding)
    }
}

#[cfg(test)]
#[path = "server_tests.rs"]
mod tests;
