//! Decodes the client's frames on a bidirectional stream, as `edge/js/http.js` pushes them in.
//!
//! A request body may be split anywhere, and its end closes the client's side. On a WebSocket, every message
//! is one frame, and a trailer frame closes the client's side.

use conclave_grpc_web::{Encoding, Frame, FrameDecoder, FrameError, Status, frame};
use conclave_limits::{EvictionLevel, Lease, TransferLease};
use conclave_topiclog::{RequestSender, ShardLinks, busy_error};
use js_sys::Uint8Array;
use wasm_bindgen::prelude::wasm_bindgen;

use crate::{platform::WorkerPlatform, request_recorder::ReceivedBytesCounter, time};

/// Passes a client's frames to its stream session.
#[wasm_bindgen]
pub struct RequestSink {
    requests: RequestSender<WorkerPlatform>,
    /// Holds the incomplete frame of a request body.
    decoder: TransferLease<FrameDecoder>,
    max_request_bytes: usize,
    received: ReceivedBytesCounter,
}

impl RequestSink {
    /// Creates a sink that rejects frames longer than `max_request_bytes` and counts incoming bytes in
    /// `received`. `memory` is an initially empty lease that accounts for a partially received frame.
    pub(crate) fn new(
        requests: RequestSender<WorkerPlatform>,
        memory: Lease,
        encoding: Encoding,
        max_request_bytes: usize,
        received: ReceivedBytesCounter,
    ) -> Self {
        Self {
            requests,
            decoder: TransferLease::start_upload(
                memory,
                FrameDecoder::new(encoding, max_request_bytes),
                time::now_ns(),
            ),
            max_request_bytes,
            received,
        }
    }

    pub(crate) fn shard_links(&self) -> ShardLinks<WorkerPlatform> {
        self.requests.shard_links()
    }

    /// Drops an incomplete frame, and fails the stream.
    fn fail(&self, status: Status) {
        self.decoder.finish();
        self.requests.fail(status);
    }

    fn handle_frame(&self, frame: Result<Frame, FrameError>) {
        match frame {
            Ok(Frame::Message(message)) => self.requests.push(message),
            Ok(Frame::Trailers(_)) => self.requests.end(),
            Err(error) => self.requests.fail(error.to_request_status()),
        }
    }
}

#[wasm_bindgen]
impl RequestSink {
    /// Adds a chunk of the request body. If this returns false, await [`RequestSink::ready`] before pushing
    /// the next chunk.
    pub fn push(&self, piece: Vec<u8>) -> bool {
        self.received.add(piece.len());
        let length = piece.len() as u64;
        let now_ns = time::now_ns();
        let decoded = self.decoder.with_buffer(|memory, decoder| {
            let frames = decode(decoder, piece);
            let bytes = decoder.buffered_bytes() as u64;
            memory
                .try_resize_evicting(bytes, 0, EvictionLevel::All, now_ns)
                .then_some((frames, bytes))
        });
        let Some((frames, incomplete_bytes)) = decoded.flatten() else {
            self.fail(busy_error("memory"));
            return true;
        };
        frames.into_iter().for_each(|frame| self.handle_frame(frame));
        if self.requests.is_ended() {
            self.decoder.finish();
        }
        let is_ready = self.requests.is_ready();
        match is_ready && incomplete_bytes > 0 {
            true => self.decoder.record_received(length, now_ns),
            false => self.decoder.pause(),
        }
        is_ready
    }

    /// Resolves when the sink can accept another chunk.
    pub async fn ready(&self) {
        self.requests.ready().await;
    }

    /// Handles the end of the request body.
    pub fn end(&self) {
        match self.decoder.finish().map(|(_, mut decoder)| decoder.finish()) {
            Some(Ok(())) => self.requests.end(),
            Some(Err(error)) => self.fail(error.to_request_status()),
            None => self.fail(busy_error("memory")),
        }
    }

    /// Handles a binary WebSocket message.
    #[wasm_bindgen(js_name = onBinaryMessage)]
    pub fn on_binary_message(&self, message: &Uint8Array) {
        let length = message.length();
        self.received.add(length as usize);
        // The runtime accepts messages of up to 32 MiB and WebAssembly memory never shrinks, so copy only the
        // header of an oversized message, which is enough to reject it.
        let is_too_long = length as usize > self.max_request_bytes.saturating_add(frame::HEADER_BYTES);
        let end = if is_too_long {
            frame::HEADER_BYTES as u32
        } else {
            length
        };
        self.handle_frame(frame::decode_single(
            message.subarray(0, end).to_vec(),
            self.max_request_bytes,
        ));
    }

    /// Fails the stream because the client sent a text message.
    #[wasm_bindgen(js_name = onTextMessage)]
    pub fn on_text_message(&self) {
        self.requests
            .fail(Status::internal("expected a binary frame, got a text message"));
    }

    /// Fails the stream because the client broke a rule for calls on the socket.
    pub fn reject(&self, reason: String) {
        self.requests.fail(Status::internal(reason));
    }

    /// Fails the stream because the client has disconnected.
    #[wasm_bindgen(js_name = onClientDisconnected)]
    pub fn on_client_disconnected(&self) {
        self.fail(Status::cancelled("the client disconnected"));
    }
}

/// Adds `piece`, and returns the frames that it completes, up to the first error.
fn decode(decoder: &mut FrameDecoder, piece: Vec<u8>) -> Vec<Result<Frame, FrameError>> {
    decoder.push_bytes(piece.into());
    let mut frames = Vec::new();
    while !matches!(frames.last(), Some(Err(_)))
        && let Some(frame) = decoder.next_frame().transpose()
    {
        frames.push(frame);
    }
    frames
}
