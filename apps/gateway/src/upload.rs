//! Buffers a whole request body before calling the backend, so that a slow or incomplete request costs the
//! backend nothing.

use std::time::Duration;

use bytes::Bytes;
use conclave_grpc_web::Status;
use http_body_util::BodyExt as _;
use hyper::StatusCode;
use tokio::time::{Instant, timeout_at};

use crate::{
    quota::Permit,
    request_body::{AbortReasonSlot, RequestBody, client_disconnected_status},
    settings::{UPLOAD_BYTES_PER_SECOND_MIN, UPLOAD_PAUSE_MAX, UPLOAD_TIMEOUT},
};

/// An upper bound on the frame header and base64 padding of one message.
const FRAMING_BYTES: usize = 64;

/// A buffer for an incoming request body or WebSocket message. It counts against the client's memory quota
/// until the backend has read it.
pub(crate) struct UploadBuffer {
    bytes: Vec<u8>,
    memory: Permit,
    /// The time by which more bytes must arrive. Received bytes extend it, up to a cap that keeps a fast
    /// start from paying for a long stall.
    deadline: Instant,
}

impl UploadBuffer {
    pub(crate) fn start(memory: Permit) -> UploadBuffer {
        UploadBuffer {
            bytes: Vec::new(),
            memory,
            deadline: Instant::now() + UPLOAD_TIMEOUT,
        }
    }

    /// Returns the time by which more bytes must arrive.
    pub(crate) fn deadline(&self) -> Instant {
        self.deadline
    }

    /// Appends `data` and extends the deadline. Returns `false` if that would exceed the client's memory
    /// quota.
    #[must_use]
    pub(crate) fn push(&mut self, data: &[u8]) -> bool {
        let has_room = self.memory.try_grow(data.len());
        if has_room {
            // Copy the data, because holding on to a tiny frame would keep its whole read buffer alive.
            self.bytes.extend_from_slice(data);
            let earned = Duration::from_micros(data.len() as u64 * 1_000_000 / UPLOAD_BYTES_PER_SECOND_MIN);
            self.deadline = (self.deadline + earned).min(Instant::now() + UPLOAD_PAUSE_MAX);
        }
        has_room
    }

    /// Returns the buffered bytes, which count against the memory quota until they are dropped.
    pub(crate) fn finish(self) -> Bytes {
        Bytes::from_owner(self)
    }
}

impl AsRef<[u8]> for UploadBuffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Reads `body` to the end. Memory quota is acquired as bytes arrive, so declaring a large body reserves
/// nothing.
///
/// # Errors
/// Returns a gRPC status and an HTTP status if the body is malformed, too slow or too large, or exceeds the
/// client's memory quota.
pub(crate) async fn read(
    mut body: RequestBody,
    rejection: &AbortReasonSlot,
    memory: Permit,
    max_message_bytes: usize,
) -> Result<Bytes, (Status, StatusCode)> {
    // Allow for the message being base64-encoded.
    let max_bytes = max_message_bytes.div_ceil(3) * 4 + FRAMING_BYTES;
    let mut upload = UploadBuffer::start(memory);
    loop {
        let data = match timeout_at(upload.deadline(), body.frame()).await {
            Ok(None) => return Ok(upload.finish()),
            Ok(Some(Ok(frame))) => frame.into_data().unwrap_or_default(),
            Ok(Some(Err(_))) => {
                return Err((
                    rejection
                        .get()
                        .cloned()
                        .unwrap_or_else(client_disconnected_status),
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
            let status = Status::out_of_range(format!("the request exceeds {max_message_bytes} bytes"));
            return Err((status, StatusCode::PAYLOAD_TOO_LARGE));
        }
        if !upload.push(&data) {
            return Err((
                Status::unavailable("too many concurrent large requests"),
                StatusCode::SERVICE_UNAVAILABLE,
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quota::QuotaPool;

    #[tokio::test(start_paused = true)]
    async fn an_upload_times_out_at_one_byte_per_second_but_not_at_4_kib_per_second() {
        for (bytes_per_second, is_alive) in [(1, false), (4_096, true)] {
            let mut upload = UploadBuffer::start(QuotaPool::new(2 << 20, 2 << 20).empty_permit(None));
            assert!(upload.push(&vec![0; 1 << 20]));
            for _ in 0..60 {
                tokio::time::advance(Duration::from_secs(1)).await;
                assert!(upload.push(&vec![0; bytes_per_second]));
            }
            assert_eq!(upload.deadline() > Instant::now(), is_alive);
        }
    }
}
