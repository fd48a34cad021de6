//! Tests the gateway's limits: buffering for slow readers, concurrent calls and shutdown time.

use std::time::Duration;

use crate::support::{
    Gateway,
    backend::GRPC_WEB,
    caller::{Caller, read_chunk, read_response, send_raw},
    message, trailers, with_timeout,
};
use conclave_gateway::settings::BIDIRECTIONAL_PATH;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

const MIB: usize = 1024 * 1024;

#[tokio::test]
async fn a_stalled_reader_applies_backpressure_to_the_backend_without_blocking_other_calls() {
    const OFFERED: usize = 64 * MIB;
    const HELD_AT_MOST: usize = 24 * MIB;
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b"x"), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.read_body().await;
    backend.send(GRPC_WEB).await;
    let chunk = {
        let frame = message(&vec![1; MIB]);
        [format!("{:x}\r\n", frame.len()).as_bytes(), &frame, b"\r\n"].concat()
    };
    let (response, _request) = call.wait_for_response().await;
    let mut sent = 0;
    let mut written = 0;
    let is_stuck = loop {
        if sent >= OFFERED {
            break false;
        }
        match timeout(Duration::from_secs(1), backend.stream.write(&chunk[written..])).await {
            Err(_) => break true,
            Ok(count) => written += count.expect("open"),
        }
        if written == chunk.len() {
            (sent, written) = (sent + MIB, 0);
        }
    };
    assert!(
        is_stuck && sent < HELD_AT_MOST,
        "{sent} bytes were taken for a caller that reads none"
    );
    // Another call on the same connection still works.
    let mut other = caller.call("/a.B/C", &[]).await;
    other.send(&message(b"y"), true);
    let mut beside = gateway.accept_backend().await;
    beside.read_head().await;
    beside.read_body().await;
    beside
        .respond(&[message(b"z"), trailers("grpc-status:0\r\n")].concat())
        .await;
    assert_eq!(other.finish().await.status(), "0");
    // None of the buffered data was lost.
    let finish = async {
        backend.send(&chunk[written..]).await;
        backend.send_chunk(&trailers("grpc-status:0\r\n")).await;
        backend.send_chunk(&[]).await;
    };
    let (ended, ()) = tokio::join!(read_response(response), finish);
    assert_eq!(
        (ended.status(), ended.body.len()),
        ("0", sent + MIB + 5 * (sent / MIB + 1))
    );
}

#[tokio::test]
async fn a_stalled_backend_applies_backpressure_to_the_client() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    let sent = message(&vec![1; 24 * MIB]);
    call.request.reserve_capacity(sent.len());
    let mut granted = 0;
    // Measure how much the client can send while the backend is not reading.
    while granted < sent.len() {
        match timeout(
            Duration::from_secs(1),
            std::future::poll_fn(|context| call.request.poll_capacity(context)),
        )
        .await
        {
            Err(_) => break,
            Ok(capacity) => {
                let capacity = capacity.expect("open").expect("granted");
                let part = capacity.min(sent.len() - granted);
                call.request
                    .send_data(sent[granted..granted + part].to_vec().into(), false)
                    .expect("open");
                granted += part;
                call.request.reserve_capacity(sent.len() - granted);
            }
        }
    }
    assert!(
        granted < 16 * MIB,
        "{granted} bytes were taken for a backend that reads none"
    );
    call.send(&sent[granted..], true);
    assert!(backend.read_body().await == sent);
}

// API-281
#[tokio::test]
async fn shutdown_lets_unary_calls_finish_and_ends_streams_with_unavailable() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut asked = caller.call("/a.B/Asked", &[]).await;
    asked.send(&message(b"x"), true);
    let mut responding = gateway.accept_backend().await;
    responding.read_head().await;
    responding.read_body().await;
    let mut stream = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    stream.send(&message(b"x"), false);
    let mut streaming = gateway.accept_backend().await;
    streaming.read_head().await;
    streaming.send(GRPC_WEB).await;
    streaming.send_chunk(&message(b"started")).await;
    let (mut response, _request) = stream.wait_for_response().await;
    read_chunk(&mut response).await;

    gateway.drain.start();
    let ended = read_response(response).await;
    assert_eq!(
        (ended.status(), ended.header_or_trailer("grpc-message")),
        ("14", "the gateway is shutting down")
    );
    streaming.wait_for_reset().await;
    responding
        .respond(&[message(b"y"), trailers("grpc-status:0\r\n")].concat())
        .await;
    assert_eq!(asked.finish().await.status(), "0");
    // The connection closes gracefully, and then the gateway exits.
    with_timeout("the connection to end", caller.connection)
        .await
        .expect("no panic")
        .expect("a graceful end");
    with_timeout("the gateway to end", gateway.served)
        .await
        .expect("no panic");
    TcpStream::connect(gateway.address)
        .await
        .expect_err("nobody listens");
}

// API-281
#[tokio::test]
async fn requests_still_pending_at_the_drain_timeout_fail_with_unavailable() {
    let gateway = Gateway::start_with(|settings| settings.drain_timeout = Duration::from_millis(50)).await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b"x"), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    let page = tokio::spawn(send_raw(gateway.address, "GET / HTTP/1.1\r\nhost: a\r\n\r\n"));
    let mut beside = gateway.accept_backend().await;
    beside.read_head().await;
    gateway.drain.start();
    assert_eq!(call.finish().await.status(), "14");
    assert!(
        with_timeout("the page", page)
            .await
            .expect("no panic")
            .starts_with("HTTP/1.1 503 ")
    );
    with_timeout("the gateway to end", gateway.served)
        .await
        .expect("no panic");
}

#[tokio::test]
async fn calls_over_the_concurrency_limit_fail_with_unavailable_until_a_slot_is_free() {
    let gateway = Gateway::start_with(|settings| settings.max_calls = 1).await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut first = caller.call("/a.B/C", &[]).await;
    first.send(&message(b"x"), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.send(GRPC_WEB).await;
    backend.send_chunk(&message(b"started")).await;
    let (response, _request) = first.wait_for_response().await;
    assert_eq!(caller.unary("/a.B/C", &message(b"x")).await.status(), "14");
    backend.send_chunk(&trailers("grpc-status:0\r\n")).await;
    backend.send_chunk(&[]).await;
    assert_eq!(read_response(response).await.status(), "0");
    let mut second = caller.call("/a.B/C", &[]).await;
    second.send(&message(b"x"), true);
    backend.read_body().await;
    backend.read_head().await;
    backend.respond(&trailers("grpc-status:0\r\n")).await;
    assert_eq!(second.finish().await.status(), "0");
}

/// The HTTP/2 connection preface.
const PREFACE: &[u8] = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";

/// A duration longer than both the idle timeout and the drain timeout.
const LONG: Duration = Duration::from_secs(600);

#[tokio::test(start_paused = true)]
async fn a_connection_that_goes_idle_during_or_after_the_http_2_preface_is_closed() {
    let gateway = Gateway::start().await;
    for partial in [&PREFACE[..4], PREFACE] {
        let mut stream = TcpStream::connect(gateway.address).await.expect("connected");
        stream.write_all(partial).await.expect("open");
        let closed = timeout(LONG, stream.read_to_end(&mut Vec::new())).await;
        assert!(
            closed.is_ok(),
            "it is held for ever after {} bytes",
            partial.len()
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_connection_without_a_request_does_not_block_shutdown() {
    let gateway = Gateway::start_with(|settings| settings.drain_timeout = LONG).await;
    let mut stream = TcpStream::connect(gateway.address).await.expect("connected");
    stream.write_all(&PREFACE[..4]).await.expect("open");
    // The SETTINGS frame shows that the gateway has accepted the connection.
    stream.read_exact(&mut [0; 9]).await.expect("settings");
    gateway.drain.start();
    timeout(LONG / 2, gateway.served)
        .await
        .expect("in time")
        .expect("served");
}

#[tokio::test(start_paused = true)]
async fn a_websocket_closed_by_the_backend_is_dropped_even_if_the_client_stays_connected() {
    let gateway = Gateway::start().await;
    let (mut caller, mut backend) = websocket(&gateway).await;
    backend.shutdown().await.expect("open");
    let mut response = Vec::new();
    caller.read_to_end(&mut response).await.expect("the end");
    assert!(response.ends_with(b"last"));
    // The backend connection closes even though the client keeps its side open.
    let ended = timeout(LONG, backend.read(&mut [0; 1])).await;
    assert!(ended.is_ok(), "it is held for ever");
}

#[tokio::test]
async fn a_client_that_is_still_sending_receives_the_last_message_of_a_closed_websocket() {
    let gateway = Gateway::start().await;
    let (mut caller, backend) = websocket(&gateway).await;
    drop(backend);
    // 16 MiB is more than the kernel can buffer, so the write completes only if the gateway keeps reading.
    caller.write_all(&vec![0; 16 << 20]).await.expect("no reset");
    let mut response = Vec::new();
    caller.read_to_end(&mut response).await.expect("the end");
    assert!(response.ends_with(b"last"));
}

/// Opens a WebSocket on which the backend has sent the bytes `last`. Returns the client's stream and the
/// backend's stream.
async fn websocket(gateway: &Gateway) -> (TcpStream, TcpStream) {
    let mut caller = TcpStream::connect(gateway.address).await.expect("connected");
    caller
        .write_all(b"GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n")
        .await
        .expect("sent");
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend
        .send("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\nlast")
        .await;
    (caller, backend.stream)
}
