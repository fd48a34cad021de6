//! Streams a request body to the backend, checking the size of native gRPC messages as they pass.

use std::{
    pin::Pin,
    sync::{Arc, OnceLock},
    task::{Context, Poll, ready},
};

use bytes::Bytes;
use conclave_grpc_web::{BodyPart, FrameError, FrameRelay, Status};
use http_body::{Body, Frame, SizeHint};
use http_body_util::BodyExt as _;
use hyper::{Version, body::Incoming};
use tokio::{runtime::Handle, sync::oneshot, time::timeout};

use crate::{BoxError, settings::DISCARD_TIMEOUT};

/// A shared slot for the reason that a request body ended early: the gateway rejected it, or the client
/// disconnected. Either breaks the connection to the backend, which must not be reported as a backend
/// failure.
pub(crate) type AbortReasonSlot = Arc<OnceLock<Status>>;

/// A handle that the response side of a call holds. Dropping it stops forwarding the request body.
pub(crate) type ForwardingGuard = oneshot::Sender<()>;

/// A request body being forwarded. It fails if it is rejected, the client disconnects, or the call ends
/// first. The failure closes its backend connection.
pub(crate) struct RequestBody {
    /// `None` only during `drop`.
    incoming: Option<Incoming>,
    /// Whether to read and discard the rest of the body on drop.
    should_drain_on_drop: bool,
    /// Tracks the frames of a native call, to reject oversized messages.
    relay: Option<FrameRelay>,
    rejection: AbortReasonSlot,
    call: oneshot::Receiver<()>,
}

/// Why a request body ended early.
#[derive(Clone, Copy, Debug, thiserror::Error)]
enum BodyAborted {
    #[error("the request was refused")]
    Rejected,
    #[error("the call has ended")]
    CallEnded,
}

impl RequestBody {
    /// Wraps `incoming` and returns the handle that keeps it alive. If given, `relay` checks the messages.
    pub(crate) fn new(
        incoming: Incoming,
        version: Version,
        relay: Option<FrameRelay>,
        rejection: AbortReasonSlot,
    ) -> (RequestBody, ForwardingGuard) {
        let (handle, call) = oneshot::channel();
        let body = RequestBody {
            incoming: Some(incoming),
            // HTTP/2 can cancel just the upload. HTTP/1.1 can only close the connection, which makes a client
            // that is still sending lose the response.
            should_drain_on_drop: version < Version::HTTP_2,
            relay,
            rejection,
            call,
        };
        (body, handle)
    }
}

impl Body for RequestBody {
    type Data = Bytes;
    type Error = BoxError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, BoxError>>> {
        if Pin::new(&mut self.call).poll(context).is_ready() {
            return Poll::Ready(Some(Err(BodyAborted::CallEnded.into())));
        }
        loop {
            let Some(incoming) = &mut self.incoming else {
                return Poll::Ready(None);
            };
            let Some(frame) = ready!(Pin::new(incoming).poll_frame(context)) else {
                return Poll::Ready(None);
            };
            let frame = frame.inspect_err(|_| {
                let _ = self.rejection.set(client_disconnected_status());
            })?;
            // Drop request trailers: neither gRPC nor gRPC-Web uses them.
            let Ok(data) = frame.into_data() else { continue };
            if let Some(relay) = &mut self.relay
                && let Err(error) = check_frames(relay, data.clone())
            {
                let _ = self.rejection.set(error.to_request_status());
                return Poll::Ready(Some(Err(BodyAborted::Rejected.into())));
            }
            return Poll::Ready(Some(Ok(Frame::data(data))));
        }
    }

    fn is_end_stream(&self) -> bool {
        self.incoming.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        self.incoming
            .as_ref()
            .map_or_else(SizeHint::default, Body::size_hint)
    }
}

impl Drop for RequestBody {
    fn drop(&mut self) {
        if let (Some(incoming), true) = (self.incoming.take(), self.should_drain_on_drop) {
            discard_rest(incoming);
        }
    }
}

/// Returns the status for a call whose client cancelled it or disconnected.
pub(crate) fn client_disconnected_status() -> Status {
    Status::cancelled("the client cancelled or disconnected")
}

/// Reads and discards the rest of a body in the background, for at most `DISCARD_TIMEOUT`.
pub(crate) fn discard_rest(mut rest: Incoming) {
    if rest.is_end_stream() {
        return;
    }
    // The runtime may already have shut down.
    if let Ok(runtime) = Handle::try_current() {
        runtime.spawn(async move {
            let _ = timeout(DISCARD_TIMEOUT, async {
                while let Some(Ok(_)) = rest.frame().await {}
            })
            .await;
        });
    }
}

/// Checks the frames in `data`. A native request may contain only messages.
fn check_frames(relay: &mut FrameRelay, mut data: Bytes) -> Result<(), FrameError> {
    const TRAILERS_FLAG: u8 = 0x80;
    while let Some(piece) = relay.next_part(&mut data)? {
        if matches!(piece, BodyPart::Trailers(_)) {
            return Err(FrameError::UnknownFlags(TRAILERS_FLAG));
        }
    }
    Ok(())
}
