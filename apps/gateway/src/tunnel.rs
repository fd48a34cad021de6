//! Proxies WebSockets: forwards the upgrade request, then copies bytes in both directions.

use std::io;

use http_body_util::BodyExt as _;
use hyper::{
    Request, Response, StatusCode,
    body::Incoming,
    header::{CONNECTION, HeaderValue, UPGRADE},
    upgrade::{self, OnUpgrade},
};
use hyper_util::rt::TokioIo;
use tokio::{
    io::{AsyncRead, AsyncWrite, AsyncWriteExt as _, copy, split},
    time::timeout,
};

use crate::{
    Body,
    calls::{Calls, Place, no_answer},
    drain::{DrainWatch, Phase},
    heads::{remove_fields_of_one_connection, to_upstream},
    kind::Kind,
    log::CallLog,
    reply,
    response_body::deadline_exceeded,
    settings::{ANSWER_WITHIN, REST_WITHIN},
};

/// Forwards the upgrade request, and joins the two connections if the backend accepts.
pub(crate) async fn open(
    calls: &Calls,
    mut request: Request<Incoming>,
    place: Place,
    log: CallLog,
) -> Response<Body> {
    let caller = upgrade::on(&mut request);
    let (mut parts, _) = request.into_parts();
    to_upstream(&mut parts, Kind::Upgrade, calls.settings.upstream.authority());
    let request = Request::from_parts(parts, reply::empty());
    let mut answer = match timeout(ANSWER_WITHIN, calls.send(request, &place)).await {
        Ok(Ok(answer)) => answer,
        Ok(Err(error)) => return no_answer(Kind::Upgrade, &error, log),
        Err(_) => {
            return reply::failure(
                Kind::Upgrade,
                &deadline_exceeded(),
                StatusCode::GATEWAY_TIMEOUT,
                log,
                None,
            );
        }
    };
    let agreed = (answer.status() == StatusCode::SWITCHING_PROTOCOLS)
        .then(|| answer.headers().get(UPGRADE).cloned())
        .flatten();
    let backend = upgrade::on(&mut answer);
    let (mut parts, body) = answer.into_parts();
    remove_fields_of_one_connection(&mut parts.headers);
    let Some(protocol) = agreed else {
        // Forward the rejection as a normal response. Its body is short, so the permit is released now.
        return Response::from_parts(parts, body.map_err(Into::into).boxed_unsync());
    };
    parts
        .headers
        .insert(CONNECTION, HeaderValue::from_static("upgrade"));
    parts.headers.insert(UPGRADE, protocol);
    tokio::spawn(join(caller, backend, calls.drain.clone(), place));
    Response::from_parts(parts, reply::empty())
}

/// Copies both ways until a connection fails, shutdown begins, or one direction has ended and the other has had time to
/// finish.
async fn join(caller: OnUpgrade, backend: OnUpgrade, drain: DrainWatch, _place: Place) {
    let (Ok(caller), Ok(backend)) = tokio::join!(caller, backend) else {
        return;
    };
    let (mut from_caller, mut to_caller) = split(TokioIo::new(caller));
    let (mut from_backend, mut to_backend) = split(TokioIo::new(backend));
    let up = async {
        let _ = pass(&mut from_caller, &mut to_backend).await;
        // If the backend has closed, discard the rest. Unread input would reset the client's connection.
        let _ = copy(&mut from_caller, &mut tokio::io::sink()).await;
    };
    let down = pass(&mut from_backend, &mut to_caller);
    tokio::pin!(up, down);
    // Both peers see any error themselves. Limit the wait for the second direction, or a peer that never closes would
    // keep the permit forever.
    tokio::select! {
        () = &mut up => { let _ = timeout(REST_WITHIN, down).await; },
        // Wait even after a backend reset. Closing while the client still sends would drop the last messages to it.
        _ = &mut down => { let _ = timeout(REST_WITHIN, up).await; },
        () = drain.wait_for(Phase::Draining) => {}
    }
}

/// Copies one direction, then shuts down the writer.
async fn pass(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin) -> io::Result<()> {
    let copied = copy(&mut from, &mut to).await;
    copied.and(to.shutdown().await)
}
