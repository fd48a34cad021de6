//! Reads the body of a call that has a single request message, after checking its length. Memory is accounted
//! for as the body arrives.
//!
//! The body of a rejected call is never kept. However, a client that is still sending would see a network
//! error instead of the status, so a body of plausible length is first read and discarded. A longer body is
//! not read at all.

use bytes::Bytes;
use conclave_credentials::public_path;
use conclave_grpc_web::{Encoding, Status, server::UnaryRequest};
use conclave_limits::Lease;
use conclave_topiclog::{Backend, CallContext, TRANSPORT_CEILING_BYTES};
use js_sys::Uint8Array;
use wasm_bindgen::{JsCast as _, JsValue};

use crate::{
    bindings::{RequestBodyReader, error_message},
    environment,
    platform::WorkerPlatform,
    rpc_call::{RpcCall, bytes_limit},
};

/// Extra bytes allowed for a frame header and for the start of a second message, so that one can be detected
/// and rejected.
const FRAMING_BYTES: usize = 64;
/// The length up to which the body of a rejected call is always read and discarded, whatever the call's size
/// limit.
const DISCARDED_BYTES_MIN: usize = 64 << 10;

/// The body of a call, without its head frame.
pub(crate) enum RequestBody {
    /// The body of an HTTP request, which may still be arriving.
    Upload(RequestBodyReader),
    /// A body that has been received in full, such as a WebSocket message.
    Buffered(Bytes),
}

impl RequestBody {
    /// Returns the length in bytes that the request or its first frame declares.
    async fn declared_length(&self, encoding: Encoding) -> Result<Option<f64>, Status> {
        match self {
            Self::Buffered(bytes) => Ok(Some(bytes.len() as f64)),
            Self::Upload(upload) => match (upload.length(), encoding) {
                (None, Encoding::Binary) => Ok(map_read_error(upload.frame_length().await)?.as_f64()),
                (length, _) => Ok(length),
            },
        }
    }

    /// Returns how many body bytes to read for a message of at most `max_bytes`. Fails with OUT_OF_RANGE if
    /// the body declares a greater length.
    async fn bytes_max(&self, encoding: Encoding, max_bytes: usize) -> Result<usize, Status> {
        let longest = body_bytes_max(max_bytes);
        let length = self
            .declared_length(encoding)
            .await?
            .map_or(longest, |length| length as usize);
        if length > longest {
            return Err(Status::out_of_range(format!(
                "the request is longer than {max_bytes} bytes"
            )));
        }
        // Allow extra bytes only for a body without a `content-length`, which can continue past the length
        // that its first frame declares. Other bodies need no extra read to find their end.
        let may_go_on = matches!(self, Self::Upload(upload) if upload.length().is_none());
        Ok(if may_go_on { length + FRAMING_BYTES } else { length })
    }

    /// Reads the whole body, or at least its first `bytes` bytes, without charging them to a memory pool.
    pub(crate) async fn read(&self, bytes: usize) -> Result<Vec<u8>, Status> {
        match self {
            Self::Buffered(all) => Ok(all.to_vec()),
            Self::Upload(upload) => Ok(map_read_error(upload.read(bytes).await)?
                .unchecked_into::<Uint8Array>()
                .to_vec()),
        }
    }

    /// Reads and discards the rest of the body, unless the body is longer than `bytes`.
    pub(crate) async fn discard(&self, bytes: usize) {
        if let Self::Upload(upload) = self {
            upload.discard(bytes).await;
        }
    }
}

impl RpcCall {
    /// Reads the request message, and returns it with the lease on its memory. Drops `body`, which may hold
    /// another copy.
    pub(crate) async fn read_message(
        &self,
        body: RequestBody,
        encoding: Encoding,
        backend: &Backend<WorkerPlatform>,
        context: &CallContext,
    ) -> Result<(Bytes, Lease), Status> {
        if !self.is_known_rpc() {
            // The backend rejects an unknown path regardless of the message.
            self.discard_body(&body).await;
            return Ok(Default::default());
        }
        let read = self.read_body(&body, encoding, backend, context).await;
        if read.is_err() {
            // A client that has not read the configuration may send up to the transport ceiling, and must
            // still receive OUT_OF_RANGE (API-281).
            let plausible = self.request_bytes_limit().unwrap_or(TRANSPORT_CEILING_BYTES);
            self.discard_up_to(&body, bytes_limit(plausible)).await;
        }
        read
    }

    /// Reads and discards the body of a rejected call. Does nothing for a bidirectional call, whose body
    /// might not end until the response starts.
    pub(crate) async fn discard_body(&self, body: &RequestBody) {
        if !self.is_bidirectional() {
            self.discard_up_to(body, self.request_bytes_max()).await;
        }
    }

    async fn discard_up_to(&self, body: &RequestBody, max_request_bytes: usize) {
        if let RequestBody::Upload(upload) = body {
            self.head
                .discard_upload(upload, discarded_bytes_max(max_request_bytes), &self.platform)
                .await;
        }
    }

    async fn read_body(
        &self,
        body: &RequestBody,
        encoding: Encoding,
        backend: &Backend<WorkerPlatform>,
        context: &CallContext,
    ) -> Result<(Bytes, Lease), Status> {
        let max_bytes = self.request_bytes_max();
        let (bytes, memory) = if public_path::is_public(&self.path) {
            // Public RPCs need no credential, so they must not use the memory pool of admitted callers. Their
            // requests are short.
            let read = async { body.read(body.bytes_max(encoding, max_bytes).await?).await };
            let bytes = backend
                .await_input_before_admission(max_bytes as u64, read, context)
                .await??;
            (bytes.into(), Lease::default())
        } else {
            let bytes_max = body.bytes_max(encoding, max_bytes).await? as u64;
            match body {
                RequestBody::Upload(upload) => {
                    let read = async |bytes| next_piece(upload, bytes).await;
                    backend.receive_request(bytes_max, read, context).await?
                }
                RequestBody::Buffered(bytes) => (
                    bytes.clone(),
                    backend
                        .acquire_request_memory(bytes.len() as u64, context)
                        .await?,
                ),
            }
        };
        self.recorder.request_bytes.add(bytes.len());
        let mut reader = UnaryRequest::new(encoding, max_bytes);
        reader.push(bytes);
        Ok((reader.finish()?, memory))
    }

    fn request_bytes_limit(&self) -> Option<u64> {
        Backend::<WorkerPlatform>::request_bytes_limit(&self.path)
    }

    /// Returns the maximum size of this call's request message, or 0 if the call cannot be served.
    fn request_bytes_max(&self) -> usize {
        let settings = environment::settings(&self.platform.env)
            .ok()
            .filter(|_| self.is_known_rpc());
        let published = settings.map_or(0, |settings| settings.backend.limits.max_request_bytes);
        bytes_limit(
            self.request_bytes_limit()
                .map_or(published, |own| own.min(published)),
        )
    }
}

/// Returns the next 1 to `bytes_max` bytes of `upload`, or an empty buffer at the end of the body.
pub(crate) async fn next_piece(upload: &RequestBodyReader, bytes_max: usize) -> Result<Bytes, Status> {
    let piece = map_read_error(upload.next(bytes_max).await)?;
    Ok(piece.unchecked_into::<Uint8Array>().to_vec().into())
}

/// Converts a read that failed or timed out to an error status.
fn map_read_error(read: Result<JsValue, JsValue>) -> Result<JsValue, Status> {
    match read {
        Ok(value) if value.is_undefined() => {
            Err(Status::deadline_exceeded("the request did not arrive in time"))
        }
        Ok(value) => Ok(value),
        Err(error) => Err(Status::cancelled(format!(
            "the request did not arrive: {}",
            error_message(error)
        ))),
    }
}

/// Returns the maximum length of a body that carries a message of `max_request_bytes`, in binary or base64
/// encoding.
fn body_bytes_max(max_request_bytes: usize) -> usize {
    max_request_bytes.div_ceil(3) * 4 + FRAMING_BYTES
}

fn discarded_bytes_max(max_request_bytes: usize) -> usize {
    body_bytes_max(max_request_bytes).max(DISCARDED_BYTES_MIN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_body_size_limit_fits_a_maximum_size_message_even_when_base64_encoded() {
        for max_request_bytes in [0, 1, 2, 3, 4 << 20] {
            let framed = max_request_bytes + conclave_grpc_web::frame::HEADER_BYTES;
            assert!(body_bytes_max(max_request_bytes) >= framed.div_ceil(3) * 4);
        }
    }
}
