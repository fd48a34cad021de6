//! Streams the backend's response body to the client. For native gRPC it converts the trailers; for gRPC-Web
//! it only tracks frame boundaries. Start at `poll_frame`.
//!
//! After a backend failure, a shutdown or a timeout, the call still ends with a status if the client can read
//! one.

use std::{
    error::Error,
    pin::Pin,
    task::{Context, Poll},
};

use bytes::{Bytes, BytesMut};
use conclave_grpc_web::{
    BodyPart, Encoding, FrameRelay, Status, Trailers, base64_text::TextDecoder, trailers::GRPC_STATUS,
};
use http_body::{Frame, SizeHint};
use hyper::body::Incoming;
use tokio::time::{Instant, Sleep, sleep_until};

use crate::{
    BoxError,
    call_handler::AdmittedCall,
    drain::{DrainWatch, ShutdownPhase},
    headers::to_http_trailers,
    local_responses,
    log::CallLog,
    request_body::{AbortReasonSlot, ForwardingGuard, client_disconnected_status, discard_rest},
};

/// The protocol that the client expects.
pub(crate) enum ClientProtocol {
    /// Native gRPC: the trailer frame becomes HTTP trailers.
    Native,
    /// gRPC-Web: the body is forwarded unchanged.
    Web(Encoding),
    /// Plain HTTP: the body is forwarded without inspection.
    Plain,
}

/// The events that can end a call early, and the resources to release when it ends.
pub(crate) struct CallLifecycle {
    /// The client's deadline plus the grace period.
    pub(crate) deadline: Option<Instant>,
    /// The gateway's shutdown phase.
    pub(crate) drain: DrainWatch,
    /// Set if the request body ended early.
    pub(crate) rejection: AbortReasonSlot,
    /// Stops the request body when dropped.
    pub(crate) call: ForwardingGuard,
    /// The permit that counts this call towards `max_calls`.
    pub(crate) admitted: AdmittedCall,
    /// Logs the reason if the call ends early.
    pub(crate) log: CallLog,
}

type BoxFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

pub(crate) struct ResponseBody {
    /// The backend's response body, or `None` once it has ended.
    upstream: Option<Incoming>,
    frames: FramingState,
    deadline: Option<Pin<Box<Sleep>>>,
    drain: DrainWatch,
    /// The next shutdown phase, and the future that waits for it.
    phase: (ShutdownPhase, BoxFuture),
    rejection: AbortReasonSlot,
    /// Whether any message bytes have been forwarded to the client.
    has_started: bool,
    log: CallLog,
    _call: ForwardingGuard,
    _admitted: AdmittedCall,
}

/// The framing state for the client's protocol.
enum FramingState {
    Native {
        relay: FrameRelay,
        /// Bytes received but not yet forwarded.
        input: Bytes,
    },
    Web {
        relay: FrameRelay,
        encoding: Encoding,
        text: TextDecoder,
        /// Whether the body failed to parse, leaving the frame boundaries unknown.
        is_desynced: bool,
    },
    Plain,
}

/// The error that aborts a response body at a point where no status can be sent.
#[derive(Debug, thiserror::Error)]
#[error("the response was interrupted: {0}")]
struct ResponseAborted(String);

impl ResponseBody {
    /// Wraps the backend's body for a client that expects `protocol`.
    pub(crate) fn new(
        upstream: Incoming,
        protocol: ClientProtocol,
        max_message_bytes: usize,
        lifecycle: CallLifecycle,
    ) -> ResponseBody {
        let relay = FrameRelay::new(max_message_bytes);
        let frames = match protocol {
            ClientProtocol::Native => FramingState::Native {
                relay,
                input: Bytes::new(),
            },
            ClientProtocol::Web(encoding) => FramingState::Web {
                relay,
                encoding,
                text: TextDecoder::default(),
                is_desynced: false,
            },
            ClientProtocol::Plain => FramingState::Plain,
        };
        ResponseBody {
            upstream: Some(upstream),
            frames,
            deadline: lifecycle.deadline.map(|deadline| Box::pin(sleep_until(deadline))),
            phase: drain_phase_future(&lifecycle.drain, ShutdownPhase::Draining),
            drain: lifecycle.drain,
            rejection: lifecycle.rejection,
            has_started: false,
            log: lifecycle.log,
            _call: lifecycle.call,
            _admitted: lifecycle.admitted,
        }
    }

    /// Returns a status if the deadline or a shutdown must end the call now.
    fn poll_termination(&mut self, context: &mut Context<'_>) -> Option<Status> {
        if let Some(deadline) = &mut self.deadline
            && deadline.as_mut().poll(context).is_ready()
        {
            return Some(deadline_exceeded_status());
        }
        while self.phase.1.as_mut().poll(context).is_ready() {
            if self.phase.0 == ShutdownPhase::Cancelling {
                self.phase.1 = Box::pin(std::future::pending());
                return Some(shutting_down_status());
            }
            self.phase = drain_phase_future(&self.drain, ShutdownPhase::Cancelling);
        }
        // While draining, end an idle stream, which could wait forever. Let a response in progress finish.
        let is_stream_at_rest = self.has_started && self.frames.is_between_frames();
        (self.phase.0 == ShutdownPhase::Cancelling && is_stream_at_rest).then(shutting_down_status)
    }

    /// Ends the call with `status`, or aborts the body if the client could not read a status here.
    fn end(
        &mut self,
        status: &Status,
        cause: Option<&dyn Error>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let (status, cause) = self
            .rejection
            .get()
            .map_or((status, cause), |rejection| (rejection, None));
        self.upstream = None;
        self.log.log_end(status, cause);
        let last = match &self.frames {
            FramingState::Native { .. } => {
                Ok(Frame::trailers(to_http_trailers(&Trailers::from_status(status))))
            }
            FramingState::Web { encoding, .. } if self.frames.is_between_frames() => {
                Ok(Frame::data(local_responses::trailer_frame(*encoding, status)))
            }
            FramingState::Web { .. } | FramingState::Plain => {
                Err(ResponseAborted(status.message.clone()).into())
            }
        };
        Poll::Ready(Some(last))
    }

    /// Returns the next native gRPC frame from the bytes already received, or `None` if more are needed.
    fn next_buffered_frame(&mut self) -> Option<Result<Frame<Bytes>, Status>> {
        let FramingState::Native { relay, input } = &mut self.frames else {
            return None;
        };
        match relay.next_part(input).transpose()? {
            Ok(BodyPart::Messages(bytes)) => {
                self.has_started = true;
                Some(Ok(Frame::data(bytes)))
            }
            Ok(BodyPart::Trailers(mut trailers)) => {
                if trailers.get(GRPC_STATUS).is_none() {
                    trailers = Trailers::from_status(&Status::unavailable(
                        "the backend sent no status: the outcome of the call is unknown",
                    ));
                }
                // Read the rest, which has usually arrived, so that the connection can be reused.
                if let Some(rest) = self.upstream.take() {
                    discard_rest(rest);
                }
                Some(Ok(Frame::trailers(to_http_trailers(&trailers))))
            }
            Err(error) => Some(Err(error.to_response_status())),
        }
    }
}

impl http_body::Body for ResponseBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let this = &mut *self;
        loop {
            if this.upstream.is_none() {
                return Poll::Ready(None);
            }
            match this.next_buffered_frame() {
                Some(Ok(frame)) => return Poll::Ready(Some(Ok(frame))),
                Some(Err(status)) => return this.end(&status, None),
                None => {}
            }
            let Some(upstream) = &mut this.upstream else {
                return Poll::Ready(None);
            };
            match Pin::new(upstream).poll_frame(context) {
                Poll::Pending => {
                    return match this.poll_termination(context) {
                        Some(status) => this.end(&status, None),
                        None => Poll::Pending,
                    };
                }
                Poll::Ready(Some(Ok(frame))) => {
                    let Ok(data) = frame.into_data() else { continue };
                    match &mut this.frames {
                        FramingState::Native { input, .. } => *input = data,
                        web @ (FramingState::Web { .. } | FramingState::Plain) => {
                            web.track_frames(&data);
                            // The trailers complete the call, regardless of what happens to the backend
                            // connection afterwards.
                            if web.has_trailers()
                                && let Some(rest) = this.upstream.take()
                            {
                                discard_rest(rest);
                            }
                            this.has_started = true;
                            return Poll::Ready(Some(Ok(Frame::data(data))));
                        }
                    }
                }
                Poll::Ready(None) if this.frames.has_ended() => {
                    this.upstream = None;
                    return Poll::Ready(None);
                }
                Poll::Ready(None) => return this.end(&backend_disconnected_status(), None),
                Poll::Ready(Some(Err(error))) => {
                    return this.end(&backend_disconnected_status(), Some(&error));
                }
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        let is_empty = self.upstream.as_ref().is_none_or(http_body::Body::is_end_stream);
        is_empty && matches!(self.frames, FramingState::Plain)
    }

    fn size_hint(&self) -> SizeHint {
        match (&self.frames, &self.upstream) {
            (FramingState::Plain, Some(upstream)) => upstream.size_hint(),
            _ => SizeHint::default(),
        }
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        if self.upstream.is_some() && !self.frames.has_ended() && !self.drain.has_started() {
            self.log.log_end(&client_disconnected_status(), None);
        }
    }
}

impl FramingState {
    /// Returns whether the whole trailer frame has arrived.
    fn has_trailers(&self) -> bool {
        match self {
            FramingState::Native { relay, .. } | FramingState::Web { relay, .. } => relay.has_ended(),
            FramingState::Plain => false,
        }
    }

    /// Returns whether the forwarded bytes end at a frame boundary, where a status may follow.
    fn is_between_frames(&self) -> bool {
        match self {
            FramingState::Native { relay, input } => relay.is_between_frames() && input.is_empty(),
            FramingState::Web {
                relay,
                text,
                is_desynced,
                ..
            } => relay.is_between_frames() && !relay.has_ended() && text.is_at_boundary() && !is_desynced,
            FramingState::Plain => false,
        }
    }

    /// Returns whether the body may end here: the trailers have arrived, or frames are not being tracked.
    fn has_ended(&self) -> bool {
        match self {
            FramingState::Native { relay, .. } => relay.has_ended(),
            FramingState::Web {
                relay, is_desynced, ..
            } => relay.has_ended() || *is_desynced,
            FramingState::Plain => true,
        }
    }

    /// Tracks the frame boundaries of a gRPC-Web body.
    fn track_frames(&mut self, data: &Bytes) {
        let FramingState::Web {
            relay,
            encoding,
            text,
            is_desynced,
        } = self
        else {
            return;
        };
        let mut frames = match encoding {
            Encoding::Binary => data.clone(),
            Encoding::Text => {
                let mut decoded = BytesMut::new();
                *is_desynced |= text.push(data, &mut decoded).is_err();
                decoded.freeze()
            }
        };
        while !*is_desynced {
            match relay.next_part(&mut frames) {
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(_) => *is_desynced = true,
            }
        }
    }
}

fn drain_phase_future(drain: &DrainWatch, phase: ShutdownPhase) -> (ShutdownPhase, BoxFuture) {
    (phase, Box::pin(drain.clone().wait_for(phase)))
}

/// Returns the status for a timeout that the backend did not report.
pub(crate) fn deadline_exceeded_status() -> Status {
    Status::deadline_exceeded("deadline exceeded")
}

/// Returns the status for a call ended by a shutdown.
pub(crate) fn shutting_down_status() -> Status {
    Status::unavailable("the gateway is shutting down")
}

/// Returns the status for a call that lost its backend connection.
fn backend_disconnected_status() -> Status {
    Status::unavailable("the backend disconnected: the outcome of the call is unknown")
}
