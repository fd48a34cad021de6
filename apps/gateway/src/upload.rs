//! Reads a whole request body before the backend is called, so that a slow or half-sent call costs the backend nothing.

use std::time::Duration;

use bytes::Bytes;
use conclave_grpc_web::Status;
use http_body_util::BodyExt as _;
use hyper::StatusCode;
use tokio::time::{Instant, timeout_at};

use crate::{
    request_body::{Refusal, RequestBody, client_left},
    settings::{UPLOAD_BYTES_PER_SECOND_MIN, UPLOAD_PAUSE_MAX, UPLOAD_WITHIN},
    share::Permit,
};

/// More than the frame header and the padding of one message.
const FRAMING_BYTES: usize = 64;

/// A body that counts towards its client's share until the backend has read it.
struct Upload {
    bytes: Vec<u8>,
    memory: Permit,
}

impl AsRef<[u8]> for Upload {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Reads `body` to its end. Memory is taken as bytes arrive, so announcing a large body reserves nothing.
///
/// # Errors
/// The gRPC and HTTP status if the body is malformed, too slow, too large, or beyond the client's share of memory.
pub(crate) async fn read(
    mut body: RequestBody,
    refusal: &Refusal,
    memory: Permit,
    max_message_bytes: usize,
) -> Result<Bytes, (Status, StatusCode)> {
    // The message may be in base64.
    let max_bytes = max_message_bytes.div_ceil(3) * 4 + FRAMING_BYTES;
    let mut upload = Upload {
        bytes: Vec::new(),
        memory,
    };
    let start = Instant::now();
    loop {
        let earned = Duration::from_secs(upload.bytes.len() as u64 / UPLOAD_BYTES_PER_SECOND_MIN);
        let deadline = (start + UPLOAD_WITHIN + earned).min(Instant::now() + UPLOAD_PAUSE_MAX);
        let data = match timeout_at(deadline, body.frame()).await {
            Ok(None) => return Ok(Bytes::from_owner(upload)),
            Ok(Some(Ok(frame))) => frame.into_data().unwrap_or_default(),
            Ok(Some(Err(_))) => {
                return Err((
                    refusal.get().cloned().unwrap_or_else(client_left),
                    StatusCode::BAD_REQUEST,
                ));
            }
            Err(_) => {
                return Err((
                    Status::deadline_exceeded("the request arrived too slowly"),
                    StatusCode::REQUEST_TIMEOUT,
                ));
            }
        };
        if upload.bytes.len() + data.len() > max_bytes {
            let status = Status::out_of_range(format!("the request has more than {max_message_bytes} bytes"));
            return Err((status, StatusCode::PAYLOAD_TOO_LARGE));
        }
        if !upload.memory.grow(data.len()) {
            return Err((
                Status::unavailable("too many large requests at once"),
                StatusCode::SERVICE_UNAVAILABLE,
            ));
        }
        // Copied, because a tiny frame would keep its whole read buffer alive.
        upload.bytes.extend_from_slice(&data);
    }
}
