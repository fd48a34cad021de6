//! Proxies WebSockets. After the upgrade, the client's messages are forwarded only once complete, while the
//! backend's bytes are forwarded as they arrive.

use std::{
    io,
    sync::atomic::{AtomicBool, Ordering},
};

use http_body_util::BodyExt as _;
use hyper::{
    Request, Response, StatusCode,
    body::Incoming,
    header::{CONNECTION, HeaderValue, UPGRADE},
    upgrade::{self, OnUpgrade},
};
use hyper_util::rt::TokioIo;
use tokio::{
    io::{
        AsyncBufRead, AsyncBufReadExt as _, AsyncWrite, AsyncWriteExt as _, BufReader, copy_buf, sink, split,
    },
    time::{timeout, timeout_at},
};

use crate::{
    BoxBody,
    call_handler::{AdmittedCall, CallHandler, backend_error_response},
    drain::{DrainWatch, ShutdownPhase},
    headers::{remove_hop_by_hop_headers, rewrite_for_upstream},
    local_responses,
    log::CallLog,
    request_kind::RequestKind,
    response_body::deadline_exceeded_status,
    settings::{DISCARD_TIMEOUT, RESPONSE_TIMEOUT},
    websocket_frames::{FrameParser, Opcode, close_frame},
    websocket_messages::{CloseReason, CompleteMessage, MessageBuffer},
};

/// Forwards the upgrade request, and joins the two connections if the backend accepts.
pub(crate) async fn open(
    calls: &CallHandler,
    mut request: Request<Incoming>,
    admitted: AdmittedCall,
    log: CallLog,
) -> Response<BoxBody> {
    let caller = upgrade::on(&mut request);
    let (mut parts, _) = request.into_parts();
    rewrite_for_upstream(
        &mut parts,
        RequestKind::Upgrade,
        calls.settings.upstream.authority(),
    );
    let request = Request::from_parts(parts, local_responses::empty_body());
    let mut response = match timeout(RESPONSE_TIMEOUT, calls.send(request, &admitted)).await {
        Ok(Ok(response)) => response,
        Ok(Err(error)) => return backend_error_response(RequestKind::Upgrade, &error, log),
        Err(_) => {
            return local_responses::error_response(
                RequestKind::Upgrade,
                &deadline_exceeded_status(),
                StatusCode::GATEWAY_TIMEOUT,
                log,
                None,
            );
        }
    };
    let agreed = (response.status() == StatusCode::SWITCHING_PROTOCOLS)
        .then(|| response.headers().get(UPGRADE).cloned())
        .flatten();
    let backend = upgrade::on(&mut response);
    let (mut parts, body) = response.into_parts();
    remove_hop_by_hop_headers(&mut parts.headers);
    let Some(protocol) = agreed else {
        // Forward the rejection as a normal response. Its body is short, so the permit is released now.
        return Response::from_parts(parts, body.map_err(Into::into).boxed_unsync());
    };
    parts
        .headers
        .insert(CONNECTION, HeaderValue::from_static("upgrade"));
    parts.headers.insert(UPGRADE, protocol);
    let messages = calls.new_message_buffer(&admitted);
    tokio::spawn(relay(caller, backend, messages, calls.drain.clone(), admitted));
    Response::from_parts(parts, local_responses::empty_body())
}

/// Relays data in both directions until a connection fails, shutdown starts, or one direction has ended and
/// the other has had time to finish.
async fn relay(
    caller: OnUpgrade,
    backend: OnUpgrade,
    messages: MessageBuffer,
    drain: DrainWatch,
    _admitted: AdmittedCall,
) {
    let (Ok(caller), Ok(backend)) = tokio::join!(caller, backend) else {
        return;
    };
    let (from_caller, to_caller) = split(TokioIo::new(caller));
    let (from_backend, mut to_backend) = split(TokioIo::new(backend));
    let has_backend_closed = AtomicBool::new(false);
    let up = async {
        let mut from_caller = BufReader::new(from_caller);
        let passed = forward_messages(&mut from_caller, &mut to_backend, messages, &has_backend_closed).await;
        // Both branches drain the client's remaining input, because closing with unread data would reset its
        // connection.
        if let Err(violation) = passed {
            // Send the Close frame to the backend, which ends the stream and echoes the code to the client
            // after finishing its current frame.
            let reject = async {
                let _ = to_backend.write_all(&close_frame(violation.close_code())).await;
                copy_buf(&mut from_caller, &mut sink()).await
            };
            let _ = timeout(DISCARD_TIMEOUT, reject).await;
        } else {
            let _ = to_backend.shutdown().await;
            let _ = copy_buf(&mut from_caller, &mut sink()).await;
        }
    };
    let down = forward_bytes(BufReader::new(from_backend), to_caller, &has_backend_closed);
    tokio::pin!(up, down);
    // Ignore errors, which both peers see for themselves. Limit the wait for the second direction, or a peer
    // that never closes would hold the permit forever.
    tokio::select! {
        () = &mut up => { let _ = timeout(DISCARD_TIMEOUT, down).await; },
        // Wait even after a backend reset, because closing while the client is still sending would make it
        // lose the last messages.
        _ = &mut down => { let _ = timeout(DISCARD_TIMEOUT, up).await; },
        () = drain.wait_for(ShutdownPhase::Draining) => {}
    }
}

/// Forwards the client's messages until either connection ends.
async fn forward_messages(
    mut from: impl AsyncBufRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    mut messages: MessageBuffer,
    has_backend_closed: &AtomicBool,
) -> Result<(), CloseReason> {
    loop {
        let read = match messages.deadline() {
            Some(deadline) => timeout_at(deadline, from.fill_buf()).await,
            None => Ok(from.fill_buf().await),
        };
        let mut input = match read.map_err(|_| CloseReason::TooSlow)? {
            Ok([]) | Err(_) => return Ok(()),
            Ok(input) => input,
        };
        let length = input.len();
        while let Some(complete) = messages.next_message(&mut input)? {
            let bytes = match &complete {
                // Drop messages once the backend has sent Close. workerd would keep reading and copying them
                // for a Worker that has rejected this client.
                CompleteMessage::Message(_) if has_backend_closed.load(Ordering::Relaxed) => continue,
                CompleteMessage::Message(bytes) => &bytes[..],
                CompleteMessage::Control(bytes) => &bytes[..],
            };
            if to.write_all(bytes).await.is_err() {
                return Ok(());
            }
        }
        from.consume(length);
    }
}

/// Forwards the backend's bytes to the client until they end, and then shuts down the writer. Sets
/// `has_closed` when a Close frame passes through.
async fn forward_bytes(
    mut from: impl AsyncBufRead + Unpin,
    mut to: impl AsyncWrite + Unpin,
    has_closed: &AtomicBool,
) -> io::Result<()> {
    let mut frames = FrameParser::new();
    while let Ok(bytes @ [_, ..]) = from.fill_buf().await {
        let mut rest = bytes;
        let length = bytes.len();
        while let Some(piece) = frames.parse_next(&mut rest) {
            has_closed.fetch_or(piece.head.opcode() == Opcode::Close, Ordering::Relaxed);
        }
        to.write_all(bytes).await?;
        // The TLS layer buffers writes until it is flushed.
        to.flush().await?;
        from.consume(length);
    }
    to.shutdown().await
}
