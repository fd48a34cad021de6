//! Decodes the client's frames on a bidirectional stream, as `edge/js/http.js` pushes them in.
//!
//! A request body may be split anywhere, and its end closes the client's side. On a WebSocket, every message is one
//! frame, and a trailer frame closes the client's side.

use std::cell::RefCell;

use conclave_grpc_web::{Encoding, Frame, FrameDecoder, FrameError, Status, frame};
use conclave_topiclog::{Requests, ShardLinks};
use js_sys::Uint8Array;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::{platform::WorkerPlatform, recording::ReceivedBytes};

/// Passes a client's frames to its stream session.
#[wasm_bindgen]
pub struct RequestSink {
    requests: Requests<WorkerPlatform>,
    decoder: RefCell<FrameDecoder>,
    max_request_bytes: usize,
    received: ReceivedBytes,
}

impl RequestSink {
    /// Creates a sink that rejects frames longer than `max_request_bytes` and counts their bytes in `received`.
    pub(crate) fn new(
        requests: Requests<WorkerPlatform>,
        encoding: Encoding,
        max_request_bytes: usize,
        received: ReceivedBytes,
    ) -> Self {
        Self {
            requests,
            decoder: RefCell::new(FrameDecoder::new(encoding, max_request_bytes)),
            max_request_bytes,
            received,
        }
    }

    pub(crate) fn shard_links(&self) -> ShardLinks<WorkerPlatform> {
        self.requests.shard_links()
    }

    fn take(&self, frame: Result<Frame, FrameError>) {
        match frame {
            Ok(Frame::Message(message)) => self.requests.push(message),
            Ok(Frame::Trailers(_)) => self.requests.end(),
            Err(error) => self.requests.fail(error.to_request_status()),
        }
    }
}

#[wasm_bindgen]
impl RequestSink {
    /// Adds a piece of a request body. If it returns false, await [`RequestSink::ready`] before the next piece.
    pub fn push(&self, piece: Vec<u8>) -> bool {
        self.received.add(piece.len());
        let mut decoder = self.decoder.borrow_mut();
        decoder.push_bytes(piece.into());
        while let Some(frame) = decoder.next_frame().transpose() {
            let is_over = frame.is_err();
            self.take(frame);
            if is_over {
                break;
            }
        }
        if !self.requests.keep_incomplete(decoder.buffered_bytes()) {
            *decoder = FrameDecoder::new(Encoding::Binary, 0);
        }
        self.requests.is_ready()
    }

    /// Resolves when another piece may follow.
    pub async fn ready(&self) {
        self.requests.ready().await;
    }

    /// The request body has ended.
    pub fn end(&self) {
        match self.decoder.borrow_mut().finish() {
            Ok(()) => self.requests.end(),
            Err(error) => self.requests.fail(error.to_request_status()),
        }
    }

    /// Handles a binary WebSocket message.
    pub fn message(&self, message: &Uint8Array) {
        let length = message.length();
        self.received.add(length as usize);
        // WebAssembly memory never shrinks, and the runtime accepts 32 MiB. The header is enough to refuse such a message.
        let is_too_long = length as usize > self.max_request_bytes.saturating_add(frame::HEADER_BYTES);
        let end = if is_too_long {
            frame::HEADER_BYTES as u32
        } else {
            length
        };
        self.take(frame::decode_single(
            message.subarray(0, end).to_vec(),
            self.max_request_bytes,
        ));
    }

    /// Fails the stream because the client sent a text message.
    pub fn text(&self) {
        self.requests
            .fail(Status::internal("expected a binary frame, got a text message"));
    }

    /// Fails the stream because the client broke a rule for calls on the socket.
    pub fn refuse(&self, reason: String) {
        self.requests.fail(Status::internal(reason));
    }

    /// The client has gone.
    pub fn lost(&self) {
        self.requests.fail(Status::cancelled("the client disconnected"));
    }
}
