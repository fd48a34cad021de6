//! Tests calls that are ended early by the client, the backend or a deadline.

use crate::support::{
    Gateway,
    backend::GRPC_WEB,
    caller::{Caller, read_chunk, read_response, send_raw},
    message, trailers,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use conclave_gateway::settings::BIDIRECTIONAL_PATH;
use tokio::{io::AsyncWriteExt as _, net::TcpStream};

#[tokio::test]
async fn cancelling_a_call_resets_its_backend_connection() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    // Cancel before the response starts.
    let mut call = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    call.send(&message(b"x"), false);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    call.request.send_reset(h2::Reason::CANCEL);
    backend.wait_for_reset().await;
    // Cancel in the middle of the response.
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b"x"), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.send(GRPC_WEB).await;
    backend.send_chunk(&message(b"started")).await;
    let (mut response, mut request) = call.wait_for_response().await;
    read_chunk(&mut response).await;
    request.send_reset(h2::Reason::CANCEL);
    backend.wait_for_reset().await;
}

#[tokio::test]
async fn a_client_disconnect_resets_the_backend_connections_of_its_calls() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b"x"), true);
    let mut native = gateway.accept_backend().await;
    native.read_head().await;
    native.send(GRPC_WEB).await;
    native.send_chunk(&message(b"started")).await;
    caller.connection.abort();
    native.wait_for_reset().await;

    let mut web = TcpStream::connect(gateway.address).await.expect("connected");
    web.write_all(
        b"POST /a.B/C HTTP/1.1\r\nhost: a\r\ncontent-type: application/grpc-web\r\ncontent-length: 0\r\n\r\n",
    )
    .await
    .expect("sent");
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.send(GRPC_WEB).await;
    backend.send_chunk(&message(b"started")).await;
    drop(web);
    backend.wait_for_reset().await;
}

// API-281
#[tokio::test]
async fn a_call_fails_with_unavailable_when_the_backend_disconnects() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    for partial in [
        None,
        Some(message(b"started")),
        Some(message(b"half")[..7].to_vec()),
    ] {
        let mut call = caller.call("/a.B/C", &[]).await;
        call.send(&message(b"x"), true);
        let mut backend = gateway.accept_backend().await;
        backend.read_head().await;
        backend.read_body().await;
        if let Some(partial) = &partial {
            backend.send(GRPC_WEB).await;
            backend.send_chunk(partial).await;
        }
        drop(backend);
        let ended = call.finish().await;
        assert_eq!(
            (ended.status(), &ended.body),
            ("14", &partial.unwrap_or_default())
        );
    }
}

// API-281
#[tokio::test]
async fn an_unreachable_backend_is_reported_in_each_clients_own_protocol() {
    let (address, _drain) = Gateway::start().await.without_backend();
    let ended = Caller::connect(address)
        .await
        .unary("/a.B/C", &message(b"x"))
        .await;
    assert_eq!((ended.status(), ended.trailers.is_none()), ("14", true));
    assert_eq!(
        ended.header_or_trailer("grpc-message"),
        "the backend cannot be reached"
    );
    let call = |content_type: &str| {
        format!(
            "POST /a.B/C HTTP/1.1\r\nhost: a\r\ncontent-type: {content_type}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"
        )
    };
    let web = send_raw(address, call("application/grpc-web+proto")).await;
    assert!(
        web.starts_with("HTTP/1.1 200 ") && web.contains("grpc-status: 14\r\n"),
        "{web}"
    );
    assert!(
        web.contains("access-control-expose-headers: grpc-status, "),
        "{web}"
    );
    let text = send_raw(address, call("application/grpc-web-text")).await;
    assert!(
        text.contains("grpc-status: 14\r\n") && text.ends_with("\r\n\r\n"),
        "{text}"
    );
    let page = send_raw(address, "GET / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n").await;
    assert!(page.starts_with("HTTP/1.1 502 "), "{page}");
    let preflight = send_raw(
        address,
        "OPTIONS /a.B/C HTTP/1.1\r\nhost: a\r\norigin: https://b\r\naccess-control-request-method: POST\r\n\
         access-control-request-headers: x-grpc-web\r\nconnection: close\r\n\r\n",
    )
    .await;
    assert!(preflight.starts_with("HTTP/1.1 204 "), "{preflight}");
    assert!(
        preflight.contains("access-control-allow-headers: x-grpc-web\r\n"),
        "{preflight}"
    );
}

// API-281
#[tokio::test]
async fn binary_and_text_grpc_web_streams_end_with_unavailable_if_the_backend_disconnects() {
    let gateway = Gateway::start().await;
    for text in [false, true] {
        let kind = if text {
            "application/grpc-web-text"
        } else {
            "application/grpc-web+proto"
        };
        let request = format!(
            "POST /a.B/C HTTP/1.1\r\nhost: a\r\ncontent-type: {kind}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n"
        );
        let play = async {
            let mut backend = gateway.accept_backend().await;
            backend.read_head().await;
            backend
                .send(GRPC_WEB.replace("application/grpc-web+proto", kind))
                .await;
            let started = message(b"go");
            backend
                .send_chunk(&if text {
                    STANDARD.encode(started).into_bytes()
                } else {
                    started
                })
                .await;
        };
        let (response, ()) = tokio::join!(send_raw(gateway.address, request), play);
        if text {
            let last = response
                .trim_end()
                .lines()
                .rev()
                .nth(1)
                .expect("the last chunk but the empty one");
            let decoded = STANDARD.decode(last).expect("base64");
            assert!(
                String::from_utf8_lossy(&decoded).contains("grpc-status:14\r\n"),
                "{response}"
            );
        } else {
            assert!(response.contains("grpc-status:14\r\n"), "{response}");
        }
        assert!(response.ends_with("0\r\n\r\n"), "a whole response: {response}");
    }
}

// API-281
#[tokio::test]
async fn a_call_fails_with_deadline_exceeded_if_the_backend_does_not_finish_in_time() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    for has_started in [false, true] {
        let mut call = caller.call("/a.B/C", &[("grpc-timeout", "20m")]).await;
        call.send(&message(b"x"), true);
        let mut backend = gateway.accept_backend().await;
        backend.read_head().await;
        if has_started {
            backend.send(GRPC_WEB).await;
            backend.send_chunk(&message(b"started")).await;
        }
        assert_eq!(call.finish().await.status(), "4");
        backend.wait_for_reset().await;
    }
}

#[tokio::test]
async fn the_backend_connection_is_reset_if_the_response_ends_before_the_request() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    call.send(&message(b"x"), false);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.respond(&trailers("grpc-status:8\r\n")).await;
    let (response, _request) = call.wait_for_response().await;
    assert_eq!(read_response(response).await.status(), "8");
    backend.wait_for_reset().await;
}

// API-281
#[tokio::test]
async fn an_early_response_reaches_the_client_even_if_the_backend_resets_the_connection() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    // Send more than the backend reads, so that closing the backend's socket resets the connection.
    call.send(&message(&[7; 40_000]), false);
    backend.read_chunk().await;
    call.send(&message(&[7; 20_000]), false);
    backend.stream.readable().await.expect("open");
    backend.respond(&trailers("grpc-status:8\r\n")).await;
    drop(backend);
    call.send(&message(&[7; 20_000]), false);
    assert_eq!(call.finish().await.status(), "8");
}

// API-281
#[tokio::test]
async fn an_http_1_client_can_finish_its_upload_and_still_receive_an_early_response() {
    const LENGTH: usize = 8 * 1024 * 1024;
    let gateway = Gateway::start().await;
    let head = format!(
        "POST {BIDIRECTIONAL_PATH} HTTP/1.1\r\nhost: a\r\ncontent-type: application/grpc-web\r\nconnection: close\r\n\
         content-length: {LENGTH}\r\n\r\n"
    );
    let play = async {
        let mut backend = gateway.accept_backend().await;
        backend.read_head().await;
        backend.respond(&trailers("grpc-status:8\r\n")).await;
        drop(backend);
    };
    let request = [head.into_bytes(), vec![0; LENGTH]].concat();
    let (response, ()) = tokio::join!(send_raw(gateway.address, request), play);
    assert!(response.contains("grpc-status:8\r\n"), "{response}");
}

const WEB_CALL: &str = "POST /a.B/C HTTP/1.1\r\nhost: a\r\ncontent-type: application/grpc-web\r\n\
    connection: close\r\ncontent-length: 0\r\n\r\n";

#[tokio::test]
async fn a_grpc_web_response_ends_at_its_trailer_frame_whether_the_backend_waits_or_closes() {
    let gateway = Gateway::start().await;
    for waits in [false, true] {
        let play = async {
            let mut backend = gateway.accept_backend().await;
            assert_eq!(
                backend.read_head().await.get("conclave-ends-at-trailers"),
                Some("1")
            );
            backend.send(GRPC_WEB).await;
            backend.send_chunk(&trailers("grpc-status:8\r\n")).await;
            waits.then_some(backend)
        };
        let (response, _backend) = tokio::join!(send_raw(gateway.address, WEB_CALL), play);
        assert!(response.ends_with("grpc-status:8\r\n\r\n0\r\n\r\n"), "{response}");
    }
}
