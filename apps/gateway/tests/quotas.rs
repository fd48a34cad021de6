//! Tests that per-client quotas are enforced, and that incomplete requests never reach the backend.

use std::time::Duration;

use crate::support::{
    Gateway,
    caller::{Call, Caller, send_raw},
    message, with_timeout,
};
use conclave_gateway::settings::BIDIRECTIONAL_PATH;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::{Instant, pause},
};

async fn call_from(caller: &mut Caller, address: &str, body: &[u8], is_complete: bool) -> Call {
    let mut call = caller.call("/a.B/C", &[("x-forwarded-for", address)]).await;
    call.send(body, is_complete);
    call
}

async fn connect_and_send(gateway: &Gateway, text: &str) -> TcpStream {
    let mut stream = TcpStream::connect(gateway.address).await.expect("connected");
    stream.write_all(text.as_bytes()).await.expect("sent");
    stream
}

#[tokio::test]
async fn a_client_cannot_forge_or_remove_the_cf_connecting_ip_header() {
    let gateway = Gateway::start().await;
    for extra in [
        "connection: cf-connecting-ip",
        "upgrade: websocket",
        "x-forwarded-for: 1.1.1.1",
    ] {
        let head = format!("GET / HTTP/1.1\r\nhost: a\r\ncf-connecting-ip: 1.1.1.1\r\n{extra}\r\n\r\n");
        let _open = connect_and_send(&gateway, &head).await;
        assert_eq!(
            gateway
                .accept_backend()
                .await
                .read_head()
                .await
                .get("cf-connecting-ip"),
            Some("127.0.0.1")
        );
    }
}

#[tokio::test]
async fn behind_a_trusted_proxy_calls_are_limited_per_client_but_connections_are_not() {
    let gateway = Gateway::start_with(|settings| {
        settings.trusted_proxies = "127.0.0.0/8".parse().expect("a network");
        (
            settings.max_calls_per_address,
            settings.max_connections_per_address,
        ) = (1, 1);
    })
    .await;
    let _first_connection = Caller::connect(gateway.address).await;
    let mut proxy = Caller::connect(gateway.address).await;
    let _running = call_from(&mut proxy, "2001:db8::1", b"", true).await;
    let mut backend = gateway.accept_backend().await;
    assert_eq!(
        backend.read_head().await.get("cf-connecting-ip"),
        Some("2001:db8::1")
    );
    assert_eq!(
        call_from(&mut proxy, "2001:db8::2", b"", true)
            .await
            .finish()
            .await
            .status(),
        "14"
    );
    let _other = call_from(&mut proxy, "192.0.2.1", b"", true).await;
    assert_eq!(
        gateway
            .accept_backend()
            .await
            .read_head()
            .await
            .get("cf-connecting-ip"),
        Some("192.0.2.1")
    );
}

#[tokio::test]
async fn a_websocket_counts_towards_the_per_address_connection_limit() {
    let gateway = Gateway::start_with(|settings| settings.max_connections_per_address = 1).await;
    let mut socket = connect_and_send(
        &gateway,
        "GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n",
    )
    .await;
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend
        .send("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n!")
        .await;
    while with_timeout("the tunnel", socket.read_u8()).await.expect("open") != b'!' {}
    let second = async { TcpStream::connect(gateway.address).await?.read(&mut [0]).await };
    with_timeout("a reset", second)
        .await
        .expect_err("the address has its one connection");
}

#[tokio::test]
async fn a_request_is_forwarded_only_after_its_body_is_complete() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let slow = message(b"slow");
    let mut half = call_from(&mut caller, "", &slow[..6], false).await;
    let _whole = call_from(&mut caller, "", &message(b"fast"), true).await;
    let mut first = gateway.accept_backend().await;
    first.read_head().await;
    assert_eq!(first.read_body().await, message(b"fast"));
    half.send(&slow[6..], true);
    let mut second = gateway.accept_backend().await;
    second.read_head().await;
    assert_eq!(second.read_body().await, slow);
}

#[tokio::test]
async fn a_connection_with_incomplete_headers_or_body_is_closed_within_20_seconds() {
    let gateway = Gateway::start().await;
    let mut streams = Vec::new();
    for (partial, response) in [
        ("P", ""),
        ("GET / HTTP/1.1\r\nho", ""),
        (
            "POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\nx",
            "HTTP/1.1 408",
        ),
    ] {
        streams.push((connect_and_send(&gateway, partial).await, response));
    }
    // A response on a later connection shows that the gateway has read the earlier connections.
    send_raw(
        gateway.address,
        "CONNECT a:1 HTTP/1.1\r\nconnection: close\r\n\r\n",
    )
    .await;
    pause();
    let start = Instant::now();
    for (mut stream, expected) in streams {
        let mut response = String::new();
        stream.read_to_string(&mut response).await.expect("closed");
        assert!(response.starts_with(expected), "{response}");
    }
    // The elapsed time is measured on tokio's paused clock.
    assert!(start.elapsed() < Duration::from_secs(20));
}

#[tokio::test]
async fn a_body_over_the_memory_quota_is_rejected_and_its_memory_is_released() {
    let gateway = Gateway::start_with(|settings| settings.max_upload_bytes = 100_000).await;
    let mut caller = Caller::connect(gateway.address).await;
    assert_eq!(
        caller.unary("/a.B/C", &message(&vec![0; 50_000])).await.status(),
        "14"
    );
    let _fits = call_from(&mut caller, "", &message(&vec![0; 49_995]), true).await;
    assert_eq!(
        gateway
            .accept_backend()
            .await
            .read_head()
            .await
            .get("content-length"),
        Some("50000")
    );
}

// API-282
#[tokio::test]
async fn an_oversized_body_is_rejected_without_contacting_the_backend() {
    let (address, _drain) = Gateway::start_with(|settings| settings.max_message_bytes = 100)
        .await
        .without_backend();
    let mut caller = Caller::connect(address).await;
    for content_type in ["application/grpc", "application/grpc-web"] {
        let mut call = caller.call("/a.B/C", &[("content-type", content_type)]).await;
        call.send(&message(&[0; 300]), true);
        assert_eq!(call.finish().await.status(), "11");
    }
}

#[tokio::test]
async fn stalled_streams_do_not_exhaust_the_connection_flow_control_window() {
    // Allow each address only one call awaiting the backend. Its first stream takes that slot, so its other
    // streams are never read.
    let gateway = Gateway::start_with(|settings| {
        settings.trusted_proxies = "127.0.0.1".parse().expect("an address");
        settings.max_calls_per_address = 8;
    })
    .await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut calls = Vec::new();
    let mut backends = Vec::new();
    for number in 0..64 {
        let address = format!("192.0.2.{}", number / 8);
        let mut call = caller
            .call(BIDIRECTIONAL_PATH, &[("x-forwarded-for", &address)])
            .await;
        if number % 8 == 0 {
            backends.push(gateway.accept_backend().await);
        } else {
            call.send(&message(&vec![0; 600_000]), false);
        }
        calls.push(call);
    }
    let body = message(&vec![1; 1_000_000]);
    let _other = call_from(&mut caller, "192.0.2.99", &body, true).await;
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    assert!(backend.read_body().await == body);
}
