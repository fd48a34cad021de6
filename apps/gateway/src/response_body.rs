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
    Encoding, FrameRelay, Piece, Status, Trailers, text::TextDecoder, trailers::GRPC_STATUS,
};
use http_body::{Frame, SizeHint};
use hyper::body::Incoming;
use tokio::time::{Instant, Sleep, sleep_until};

use crate::{
    BoxError,
    calls::AdmittedCall,
    drain::{DrainWatch, Phase},
    heads::trailer_map,
    log::CallLog,
    reply,
    request_body::{CallHandle, Refusal, client_left, read_rest},
};

/// The protocol that the client expects.
pub(crate) enum Form {
    /// Native gRPC: the trailer frame becomes HTTP trailers.
    Native,
    /// gRPC-Web: the body is forwarded unchanged.
    Web(Encoding),
    /// Plain HTTP: the body is forwarded without inspection.
    Plain,
}

/// The events that can end a call early, and the resources to release when it ends.
pub(crate) struct Ending {
    /// The client's deadline plus the grace period.
    pub(crate) deadline: Option<Instant>,
    /// The gateway's shutdown phase.
    pub(crate) drain: DrainWatch,
    /// Set if the request body ended early.
    pub(crate) refusal: Refusal,
    /// Stops the request body when dropped.
    pub(crate) call: CallHandle,
    /// The permit that counts this call towards `max_calls`.
    pub(crate) admitted: AdmittedCall,
    /// Logs the reason if the call ends early.
    pub(crate) log: CallLog,
}

type BoxFuture = Pin<Box<dyn Future<Output = ()> + Send>>;

pub(crate) struct ResponseBody {
    /// The backend's response body, or `None` once it has ended.
    upstream: Option<Incoming>,
    frames: Frames,
    deadline: Option<Pin<Box<Sleep>>>,
    drain: DrainWatch,
    /// The next shutdown phase, and the future that waits for it.
    phase: (Phase, BoxFuture),
    refusal: Refusal,
    /// Whether any message bytes have been forwarded to the client.
    has_begun: bool,
    log: CallLog,
    _call: CallHandle,
    _admitted: AdmittedCall,
}

/// The framing state for the client's protocol.
enum Frames {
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
        is_lost: bool,
    },
    Plain,
}

/// The error that aborts a response body at a point where no status can be sent.
#[derive(Debug, thiserror::Error)]
#[error("the response was interrupted: {0}")]
struct BrokenOff(String);

impl ResponseBody {
    /// Wraps the backend's body for a client that expects `form`.
    pub(crate) fn new(
        upstream: Incoming,
        form: Form,
        max_message_bytes: usize,
        ending: Ending,
    ) -> ResponseBody {
        let relay = FrameRelay::new(max_message_bytes);
        let frames = match form {
            Form::Native => Frames::Native {
                relay,
                input: Bytes::new(),
            },
            Form::Web(encoding) => Frames::Web {
                relay,
                encoding,
                text: TextDecoder::default(),
                is_lost: false,
            },
            Form::Plain => Frames::Plain,
        };
        ResponseBody {
            upstream: Some(upstream),
            frames,
            deadline: ending.deadline.map(|deadline| Box::pin(sleep_until(deadline))),
            phase: next_phase(&ending.drain, Phase::Draining),
            drain: ending.drain,
            refusal: ending.refusal,
            has_begun: false,
            log: ending.log,
            _call: ending.call,
            _admitted: ending.admitted,
        }
    }

    /// Returns a status if the deadline or a shutdown must end the call now.
    fn poll_ended(&mut self, context: &mut Context<'_>) -> Option<Status> {
        if let Some(deadline) = &mut self.deadline
            && deadline.as_mut().poll(context).is_ready()
        {
            return Some(deadline_exceeded());
        }
        while self.phase.1.as_mut().poll(context).is_ready() {
            if self.phase.0 == Phase::Over {
                self.phase.1 = Box::pin(std::future::pending());
                return Some(shutting_down());
            }
            self.phase = next_phase(&self.drain, Phase::Over);
        }
        // While draining, end an idle stream, which could wait forever. Let a response in progress finish.
        let is_stream_at_rest = self.has_begun && self.frames.is_between_frames();
        (self.phase.0 == Phase::Over && is_stream_at_rest).then(shutting_down)
    }

    /// Ends the call with `status`, or aborts the body if the client could not read a status here.
    fn end(
        &mut self,
        status: &Status,
        cause: Option<&dyn Error>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        let (status, cause) = self
            .refusal
            .get()
            .map_or((status, cause), |refusal| (refusal, None));
        self.upstream = None;
        self.log.ended(status, cause);
        let last = match &self.frames {
            Frames::Native { .. } => Ok(Frame::trailers(trailer_map(&Trailers::from_status(status)))),
            Frames::Web { encoding, .. } if self.frames.is_between_frames() => {
                Ok(Frame::data(reply::trailer_frame(*encoding, status)))
            }
            Frames::Web { .. } | Frames::Plain => Err(BrokenOff(status.message.clone()).into()),
        };
        Poll::Ready(Some(last))
    }

    /// Returns the next native gRPC frame from the bytes already received, or `None` if more are needed.
    fn pending_frame(&mut self) -> Option<Result<Frame<Bytes>, Status>> {
        let Frames::Native { relay, input } = &mut self.frames else {
            return None;
        };
        match relay.next_piece(input).transpose()? {
            Ok(Piece::Messages(bytes)) => {
                self.has_begun = true;
                Some(Ok(Frame::data(bytes)))
            }
            Ok(Piece::Trailers(mut trailers)) => {
                if trailers.get(GRPC_STATUS).is_none() {
                    trailers = Trailers::from_status(&Status::unavailable(
                        "the backend sent no status: the outcome of the call is unknown",
                    ));
                }
                // Read the rest, which has usually arrived, so that the connection can be reused.
                if let Some(rest) = self.upstream.take() {
                    read_rest(rest);
                }
                Some(Ok(Frame::trailers(trailer_map(&trailers))))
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
            match this.pending_frame() {
                Some(Ok(frame)) => return Poll::Ready(Some(Ok(frame))),
                Some(Err(status)) => return this.end(&status, None),
                None => {}
            }
            let Some(upstream) = &mut this.upstream else {
                return Poll::Ready(None);
            };
            match Pin::new(upstream).poll_frame(context) {
                Poll::Pending => {
                    return match this.poll_ended(context) {
                        Some(status) => this.end(&status, None),
                        None => Poll::Pending,
                    };
                }
                Poll::Ready(Some(Ok(frame))) => {
                    let Ok(data) = frame.into_data() else { continue };
                    match &mut this.frames {
                        Frames::Native { input, .. } => *input = data,
                        web @ (Frames::Web { .. } | Frames::Plain) => {
                            web.follow(&data);
                            // The trailers complete the call, regardless of what happens to the backend
                            // connection afterwards.
                            if web.has_trailers()
                                && let Some(rest) = this.upstream.take()
                            {
                                read_rest(rest);
                            }
                            this.has_begun = true;
                            return Poll::Ready(Some(Ok(Frame::data(data))));
                        }
                    }
                }
                Poll::Ready(None) if this.frames.has_ended() => {
                    this.upstream = None;
                    return Poll::Ready(None);
                }
                Poll::Ready(None) => return this.end(&went_away(), None),
                Poll::Ready(Some(Err(error))) => return this.end(&went_away(), Some(&error)),
            }
        }
    }

    fn is_end_stream(&self) -> bool {
        let is_empty = self.upstream.as_ref().is_none_or(http_body::Body::is_end_stream);
        is_empty && matches!(self.frames, Frames::Plain)
    }

    fn size_hint(&self) -> SizeHint {
        match (&self.frames, &self.upstream) {
            (Frames::Plain, Some(upstream)) => upstream.size_hint(),
            _ => SizeHint::default(),
        }
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        if self.upstream.is_some() && !self.frames.has_ended() && !self.drain.has_begun() {
            self.log.ended(&client_left(), None);
        }
    }
}

impl Frames {
    /// Returns whether the whole trailer frame has arrived.
    fn has_trailers(&self) -> bool {
        match self {
            Frames::Native { relay, .. } | Frames::Web { relay, .. } => relay.has_ended(),
            Frames::Plain => false,
        }
    }

    /// Returns whether the forwarded bytes end at a frame boundary, where a status may follow.
    fn is_between_frames(&self) -> bool {
        match self {
            Frames::Native { relay, input } => relay.is_between_frames() && input.is_empty(),
            Frames::Web {
                relay, text, is_lost, ..
            } => relay.is_between_frames() && !relay.has_ended() && text.is_at_boundary() && !is_lost,
            Frames::Plain => false,
        }
    }

    /// Returns whether the body may end here: the trailers have arrived, or frames are not being tracked.
    fn has_ended(&self) -> bool {
        match self {
            Frames::Native { relay, .. } => relay.has_ended(),
            Frames::Web { relay, is_lost, .. } => relay.has_ended() || *is_lost,
            Frames::Plain => true,
        }
    }

    /// Tracks the frame boundaries of a gRPC-Web body.
    fn follow(&mut self, data: &Bytes) {
        let Frames::Web {
            relay,
            encoding,
            text,
            is_lost,
        } = self
        else {
            return;
        };
        let mut frames = match encoding {
            Encoding::Binary => data.clone(),
            Encoding::Text => {
                let mut decoded = BytesMut::new();
                *is_lost |= text.push(data, &mut decoded).is_err();
                decoded.freeze()
            }
        };
        while !*is_lost {
            match relay.next_piece(&mut frames) {
                Ok(Some(_)) => {}
                Ok(None) => return,
                Err(_) => *is_lost = true,
            }
        }
    }
}

fn next_phase(drain: &DrainWatch, phase: Phase) -> (Phase, BoxFuture) {
    (phase, Box::pin(drain.clone().wait_for(phase)))
}

/// Returns the status for a timeout that the backend did not report.
pub(crate) fn deadline_exceeded() -> Status {
    Status::deadline_exceeded("deadline exceeded")
}

/// Returns the status for a call ended by a shutdown.
pub(crate) fn shutting_down() -> Status {
    Status::unavailable("the gateway is shutting down")
}

/// Returns the status for a call that lost its backend connection.
fn went_away() -> Status {
    Status::unavailable("the backend disconnected: the outcome of the call is unknown")
}
