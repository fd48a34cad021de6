//! Produces the chunks of a streaming response, which `edge/js/http.js` sends in a body or on a WebSocket.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use bytes::Bytes;
use conclave_grpc_web::{
    Code, Encoding, Status,
    server::{FrameJoiner, MessageTooLong},
};
use conclave_operations::configuration::Settings;
use conclave_topiclog::StreamSession;
use futures_util::{
    FutureExt as _,
    future::{AbortHandle, abortable},
};
use js_sys::{Function, Uint8Array};
use wasm_bindgen::{JsValue, prelude::wasm_bindgen};

use crate::{environment, platform::WorkerPlatform, request_recorder::RequestRecorder};

/// The source of a streaming response's chunks.
#[wasm_bindgen]
pub struct BodySource {
    /// The stream session and its request recording, or `None` while a chunk is being awaited and after the
    /// stream ends. Dropping it closes the message streams and logs the request.
    session: RefCell<Option<(StreamSession<WorkerPlatform>, RequestRecorder)>>,
    encoding: Encoding,
    max_response_bytes: usize,
    /// Whether ready frames are joined into one chunk, and long ones are split.
    joins_frames: bool,
    /// The stream's final status.
    status: Cell<Code>,
    is_cut: Cell<bool>,
    /// Aborts the pending `next` call.
    waiting: Cell<Option<AbortHandle>>,
}

impl BodySource {
    pub(crate) fn new(
        session: StreamSession<WorkerPlatform>,
        encoding: Encoding,
        max_response_bytes: usize,
        recorder: RequestRecorder,
    ) -> Self {
        Self {
            session: RefCell::new(Some((session, recorder))),
            encoding,
            max_response_bytes,
            joins_frames: true,
            status: Cell::new(Code::Ok),
            is_cut: Cell::new(false),
            waiting: Cell::default(),
        }
    }

    /// Configures the source to yield exactly one frame per chunk, for use on a WebSocket.
    pub(crate) fn with_one_frame_per_chunk(self) -> Self {
        Self {
            joins_frames: false,
            ..self
        }
    }

    async fn take_chunk(&self) -> Option<Uint8Array> {
        let (mut session, recorder) = self.session.take()?;
        match session.next_piece() {
            Ok(None) => {}
            Ok(Some(piece)) => {
                self.session.replace(Some((session, recorder)));
                return Some(piece[..].into());
            }
            Err(status) => {
                recorder.record_status(status.code);
                self.is_cut.set(true);
                return None;
            }
        }
        let frames = FrameJoiner::new(self.encoding, self.max_response_bytes);
        let chunk = next_chunk(&mut session, frames, self.joins_frames, recorder.settings());
        let (chunk, handle) = abortable(chunk);
        self.waiting.set(Some(handle));
        let (mut chunk, ended) = chunk.await.ok()?;
        recorder.record_sent(chunk.len());
        match ended {
            Some(code) => {
                recorder.record_status(code);
                self.status.set(code);
            }
            None => {
                if self.joins_frames {
                    chunk = session.split_off_first_piece(chunk);
                }
                self.session.replace(Some((session, recorder)));
            }
        }
        Some(chunk[..].into())
    }
}

#[wasm_bindgen]
impl BodySource {
    /// Returns the next chunk, or `undefined` after the last. Calls must not overlap.
    ///
    /// Offers each chunk to `try_send` first, and continues with the next chunk if that returns true. This
    /// saves a task and a promise per chunk.
    pub async fn next(&self, try_send: Option<Function>) -> Option<Uint8Array> {
        loop {
            let chunk = self.take_chunk().await?;
            let sent = try_send
                .as_ref()
                .map(|try_send| try_send.call1(&JsValue::UNDEFINED, &chunk));
            if !matches!(sent, Some(Ok(sent)) if sent.is_truthy()) {
                return Some(chunk);
            }
        }
    }

    /// Returns whether the next chunk is the last one and is available immediately.
    #[wasm_bindgen(js_name = isDrained)]
    pub fn is_drained(&self) -> bool {
        let running = self.session.borrow();
        running.as_ref().is_some_and(|(session, _)| session.is_drained())
    }

    /// Returns whether the stream ended in the middle of a frame, because the rest of the frame was evicted
    /// from memory.
    #[wasm_bindgen(js_name = isTruncated)]
    pub fn is_truncated(&self) -> bool {
        self.is_cut.get()
    }

    /// Returns the numeric gRPC status code carried by the last chunk.
    pub fn status(&self) -> u32 {
        self.status.get().number().into()
    }

    /// Drops the session. Call it when the client disconnects.
    pub fn cancel(&self) {
        self.session.take();
        if let Some(handle) = self.waiting.take() {
            handle.abort();
        }
    }
}

/// Waits for a frame, and appends other ready frames if `joins_frames`. Also returns the status if the stream
/// ended. Ends the stream instead of sending the frame if the `settings` that admitted it are out of date.
async fn next_chunk(
    session: &mut StreamSession<WorkerPlatform>,
    mut frames: FrameJoiner,
    joins_frames: bool,
    settings: Option<&Rc<Settings>>,
) -> (Bytes, Option<Code>) {
    let end = |frames: FrameJoiner, status: &Status| (frames.finish(status), Some(status.code));
    let mut next = session.next().await;
    if settings.is_some_and(environment::are_superseded) {
        let status = Status::unavailable("the deployment's access settings have changed: reconnect");
        return end(frames, &status);
    }
    loop {
        let message = match next {
            Some(Ok(message)) => message,
            Some(Err(status)) => return end(frames, &status),
            None => return end(frames, &Status::ok()),
        };
        if let Err(status) = frames
            .push(&message)
            .map_err(MessageTooLong::to_out_of_range_status)
        {
            return end(frames, &status);
        }
        let ready = if frames.is_full() || !joins_frames {
            None
        } else {
            session.next().now_or_never()
        };
        match ready {
            Some(ready) => next = ready,
            // `frames` contains at least the message pushed above, so the chunk is never empty.
            None => return (frames.take().unwrap_or_default(), None),
        }
    }
}
