//! Tests the exact bytes of the translation between native gRPC and gRPC-Web.

use crate::support::{
    Gateway,
    backend::GRPC_WEB,
    caller::{Caller, read_chunk, read_response, send_raw},
    frame, message, trailers, with_timeout,
};
use conclave_gateway::settings::BIDIRECTIONAL_PATH;
use conclave_grpc_web::{Status, Trailers};
use hyper::Version;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

const MIB: usize = 1024 * 1024;

// API-285
#[tokio::test]
async fn a_unary_call_is_translated_to_grpc_web_and_its_response_back_to_grpc() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller
        .call(
            "/a.B/C",
            &[("authorization", "Bearer x"), ("grpc-timeout", "20S")],
        )
        .await;
    call.send(&message(b"asked"), true);
    let mut backend = gateway.accept_backend().await;
    let head = backend.read_head().await;
    assert_eq!(head.line, "POST /a.B/C HTTP/1.1");
    assert_eq!(head.get("content-type"), Some("application/grpc-web+proto"));
    assert_eq!(head.get("host"), Some("api.example"));
    assert_eq!(head.get("authorization"), Some("Bearer x"));
    assert_eq!(head.get("grpc-timeout"), Some("20S"));
    assert_eq!(head.get("te"), None);
    assert_eq!(backend.read_body().await, message(b"asked"));
    backend
        .respond(&[message(b"answered"), trailers("grpc-status:0\r\nx-note:end\r\n")].concat())
        .await;
    let ended = call.finish().await;
    assert_eq!(ended.body, message(b"answered"));
    let fields = ended.head.headers();
    assert_eq!(fields["content-type"], "application/grpc+proto");
    assert_eq!(fields["x-request-id"], "r-1");
    assert!(!fields.contains_key("access-control-allow-origin") && !fields.contains_key("grpc-status"));
    assert_eq!((ended.status(), ended.header_or_trailer("x-note")), ("0", "end"));
}

// API-281, API-285
#[tokio::test]
async fn a_backend_error_is_forwarded_with_its_status_message_and_details() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let status = Status::invalid_argument("envelope 0: ünfit\nfor use")
        .with_detail("type.googleapis.com/x.Y", &b"z"[..]);
    let reported = Trailers::from_status(&status);
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b""), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.read_body().await;
    backend.respond(&trailers(&reported.encode())).await;
    let ended = call.finish().await;
    assert!(ended.body.is_empty());
    for name in ["grpc-status", "grpc-message", "grpc-status-details-bin"] {
        assert_eq!(Some(ended.header_or_trailer(name)), reported.get(name));
    }
}

#[tokio::test]
async fn a_trailers_only_error_is_forwarded_as_a_trailers_only_response() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b""), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend
        .send("HTTP/1.1 200 OK\r\ncontent-type: application/grpc-web\r\ngrpc-status: 7\r\nx-request-id: r-2\r\ncontent-length: 0\r\n\r\n")
        .await;
    let (response, _) = call.wait_for_response().await;
    assert!(response.body().is_end_stream());
    let ended = read_response(response).await;
    assert_eq!((ended.status(), ended.trailers.is_none()), ("7", true));
    assert_eq!(ended.head.headers()["x-request-id"], "r-2");
}

#[tokio::test]
async fn a_non_grpc_web_response_is_mapped_to_a_grpc_status() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    for (line, status) in [
        ("404 Not Found", "12"),
        ("503 Service Unavailable", "14"),
        ("200 OK", "2"),
    ] {
        let mut call = caller.call("/a.B/C", &[]).await;
        call.send(&message(b""), true);
        let mut backend = gateway.accept_backend().await;
        backend.read_head().await;
        backend
            .send(format!(
                "HTTP/1.1 {line}\r\ncontent-type: text/html\r\nconnection: close\r\n\r\n<html>"
            ))
            .await;
        drop(backend);
        let ended = call.finish().await;
        assert_eq!((ended.status(), ended.body.len()), (status, 0), "{line}");
    }
}

#[tokio::test]
async fn frames_are_forwarded_unchanged_when_they_arrive_one_byte_at_a_time() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let asked = [message(b"one"), message(b""), message(&[7; 300])].concat();
    let mut call = caller.call("/a.B/C", &[]).await;
    for byte in &asked {
        call.send(&[*byte], false);
    }
    call.send(&[], true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    assert_eq!(backend.read_body().await, asked);
    let response_bytes = [
        message(b"a"),
        message(b""),
        message(&[9; 200]),
        trailers("grpc-status:0\r\n"),
    ]
    .concat();
    backend.send(GRPC_WEB).await;
    for byte in &response_bytes {
        backend.send_chunk(&[*byte]).await;
    }
    backend.send_chunk(&[]).await;
    let ended = call.finish().await;
    assert_eq!(
        ended.body,
        response_bytes[..response_bytes.len() - trailers("grpc-status:0\r\n").len()]
    );
    assert_eq!(ended.status(), "0");
}

// API-285
#[tokio::test]
async fn a_bidirectional_call_streams_both_ways_and_supports_client_half_close() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.send(GRPC_WEB).await;
    backend.send_chunk(&message(b"started")).await;
    call.send(&message(b"first"), false);
    let (mut response, mut request) = call.wait_for_response().await;
    assert_eq!(read_chunk(&mut response).await, message(b"started"));
    assert_eq!(backend.read_chunk().await, message(b"first"));
    for round in 0..50u8 {
        request.send_data(message(&[round]).into(), false).expect("open");
        assert_eq!(backend.read_chunk().await, message(&[round]));
        backend.send_chunk(&message(&[round, round])).await;
        assert_eq!(read_chunk(&mut response).await, message(&[round, round]));
    }
    request.send_data(Default::default(), true).expect("open");
    assert!(backend.read_chunk().await.is_empty(), "the end of the request");
    backend.send_chunk(&trailers("grpc-status:0\r\n")).await;
    backend.send_chunk(&[]).await;
    assert_eq!(read_response(response).await.status(), "0");
}

// API-282
#[tokio::test]
async fn a_message_at_the_size_limit_is_forwarded_in_both_directions() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let large = message(&vec![5; 25 * MIB]);
    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&large, true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    assert!(backend.read_body().await == large);
    let response = [large.clone(), trailers("grpc-status:0\r\n")].concat();
    let (ended, ()) = tokio::join!(call.finish(), backend.respond(&response));
    assert!(ended.body == large);
    assert_eq!(ended.status(), "0");
}

// API-281, API-282
#[tokio::test]
async fn a_message_over_the_size_limit_fails_with_out_of_range_in_either_direction() {
    let gateway = Gateway::start_with(|settings| settings.max_message_bytes = MIB).await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call(BIDIRECTIONAL_PATH, &[]).await;
    call.send(&message(&vec![5; MIB + 1]), true);
    let mut backend = gateway.accept_backend().await;
    let ended = call.finish().await;
    assert_eq!(ended.status(), "11");
    backend.wait_for_reset().await;

    let mut call = caller.call("/a.B/C", &[]).await;
    call.send(&message(b""), true);
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend.send(GRPC_WEB).await;
    backend.send_chunk(&message(b"fits")).await;
    backend.send_chunk(&frame(0, &vec![5; MIB + 1])[..100]).await;
    let ended = call.finish().await;
    assert_eq!((ended.status(), &ended.body), ("11", &message(b"fits")));
}

#[tokio::test]
async fn a_request_with_a_trailer_frame_or_unknown_frame_flags_is_rejected() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    for bad in [trailers("grpc-status:0\r\n"), frame(4, b"")] {
        let mut call = caller.call("/a.B/C", &[]).await;
        call.send(&bad, true);
        assert_eq!(call.finish().await.status(), "13");
    }
}

// API-281
#[tokio::test]
async fn a_compressed_message_is_forwarded_unchanged_for_the_backend_to_reject() {
    let gateway = Gateway::start().await;
    let mut caller = Caller::connect(gateway.address).await;
    let mut call = caller.call("/a.B/C", &[("grpc-encoding", "gzip")]).await;
    call.send(&frame(1, b"squeezed"), true);
    let mut backend = gateway.accept_backend().await;
    assert_eq!(backend.read_head().await.get("grpc-encoding"), Some("gzip"));
    assert_eq!(backend.read_body().await, frame(1, b"squeezed"));
    backend.respond(&trailers("grpc-status:12\r\n")).await;
    assert_eq!(call.finish().await.status(), "12");
}

#[tokio::test]
async fn native_grpc_over_http_1_or_with_json_is_rejected_with_an_http_error() {
    let gateway = Gateway::start().await;
    let request = "POST /a.B/C HTTP/1.1\r\nhost: a\r\ncontent-type: application/grpc\r\nconnection: close\r\n\
                   content-length: 0\r\n\r\n";
    let response = send_raw(gateway.address, request).await;
    assert!(response.starts_with("HTTP/1.1 505 "), "{response}");
    let mut caller = Caller::connect(gateway.address).await;
    let call = caller
        .call("/a.B/C", &[("content-type", "application/grpc+json")])
        .await;
    let (response, _request) = call.wait_for_response().await;
    assert_eq!(response.status(), 415);
}

// API-285
#[tokio::test]
async fn grpc_web_calls_and_page_requests_are_proxied_on_the_same_port() {
    let gateway = Gateway::start().await;
    let body = String::from_utf8_lossy(&message(b"hello")).into_owned();
    let request = format!(
        "POST /a.B/C HTTP/1.1\r\nhost: a.example\r\norigin: https://app.example\r\n\
         content-type: application/grpc-web\r\nconnection: close\r\ncontent-length: 10\r\n\r\n{body}"
    );
    let play = async {
        let mut backend = gateway.accept_backend().await;
        let head = backend.read_head().await;
        assert_eq!(head.get("content-type"), Some("application/grpc-web"));
        assert_eq!(head.get("host"), Some("a.example"));
        assert_eq!(head.get("origin"), Some("https://app.example"));
        assert_eq!(head.get("content-length"), Some("10"));
        assert_eq!(backend.read_bytes(10).await, message(b"hello"));
        backend
            .respond(&[message(b"hi"), trailers("grpc-status:0\r\n")].concat())
            .await;
        let head = backend.read_head().await;
        assert_eq!(
            head.line, "GET /page?x=1 HTTP/1.1",
            "on the connection that was used before"
        );
        backend
            .send("HTTP/1.1 200 OK\r\ncontent-type: text/html\r\ncontent-length: 4\r\n\r\npage")
            .await;
    };
    let call = async {
        let response = send_raw(gateway.address, request).await;
        assert!(
            response.contains("content-type: application/grpc-web+proto\r\n"),
            "{response}"
        );
        assert!(
            response.contains("access-control-allow-origin: *\r\n"),
            "{response}"
        );
        assert!(
            response.contains("grpc-status:0\r\n") && !response.contains("content-length"),
            "{response}"
        );
        let page = send_raw(
            gateway.address,
            "GET /page?x=1 HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n",
        )
        .await;
        assert!(
            page.contains("content-length: 4\r\n") && page.ends_with("\r\n\r\npage"),
            "{page}"
        );
    };
    tokio::join!(play, call);
}

#[tokio::test]
async fn a_websocket_is_proxied_unchanged_until_either_side_disconnects() {
    let gateway = Gateway::start().await;
    let upgrade = b"GET /a.B/C HTTP/1.1\r\nhost: a\r\nconnection: Upgrade\r\nupgrade: websocket\r\n\
                    sec-websocket-key: k\r\nsec-websocket-version: 13\r\n\r\n";
    for is_caller_first in [true, false] {
        let mut caller = TcpStream::connect(gateway.address).await.expect("connected");
        caller.write_all(upgrade).await.expect("sent");
        let mut backend = gateway.accept_backend().await;
        let head = backend.read_head().await;
        assert_eq!(head.get("upgrade"), Some("websocket"));
        assert_eq!(head.get("sec-websocket-key"), Some("k"));
        backend
            .send("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: s\r\n\r\nhello")
            .await;
        let mut head = vec![0; 0];
        while !head.ends_with(b"hello") {
            assert!(
                with_timeout("the answer", caller.read_buf(&mut head))
                    .await
                    .expect("open")
                    > 0
            );
        }
        let head = String::from_utf8_lossy(&head);
        assert!(
            head.starts_with("HTTP/1.1 101 ") && head.contains("sec-websocket-accept: s\r\n"),
            "{head}"
        );
        caller.write_all(b"\x82\x02hi").await.expect("sent");
        let mut four = [0; 4];
        with_timeout("a message", backend.stream.read_exact(&mut four))
            .await
            .expect("open");
        assert_eq!(&four, b"\x82\x02hi");
        if is_caller_first {
            drop(caller);
            assert_eq!(
                with_timeout("the end", backend.stream.read(&mut four))
                    .await
                    .unwrap_or(0),
                0
            );
        } else {
            drop(backend);
            assert_eq!(
                with_timeout("the end", caller.read(&mut four)).await.unwrap_or(0),
                0
            );
        }
    }
    let rejected = tokio::spawn(send_raw(
        gateway.address,
        "GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade, close\r\nupgrade: websocket\r\n\r\n",
    ));
    let mut backend = gateway.accept_backend().await;
    backend.read_head().await;
    backend
        .send("HTTP/1.1 426 Upgrade Required\r\nconnection: close\r\ncontent-length: 2\r\n\r\nno")
        .await;
    let response = with_timeout("the answer", rejected).await.expect("no panic");
    assert!(
        response.starts_with("HTTP/1.1 426 ") && response.ends_with("no"),
        "{response}"
    );
}

#[tokio::test]
async fn content_length_is_removed_from_a_websocket_upgrade_request() {
    let gateway = Gateway::start().await;
    let asked = "GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\ncontent-length: 5\r\n\r\nhello";
    let _rejected = tokio::spawn(send_raw(gateway.address, asked));
    let head = gateway.accept_backend().await.read_head().await;
    assert_eq!(head.get("upgrade"), Some("websocket"));
    // The length must not be forwarded, or the backend would read the next request, possibly another
    // client's, as the body.
    assert_eq!(head.get("content-length"), None);
}

#[tokio::test]
async fn an_h2c_upgrade_request_is_forwarded_as_a_plain_request() {
    let gateway = Gateway::start().await;
    let asked = "POST /a HTTP/1.1\r\nhost: a\r\nconnection: upgrade, http2-settings\r\nupgrade: h2c\r\nhttp2-settings: x\r\n\
                 content-length: 5\r\n\r\nhello";
    let _response = tokio::spawn(send_raw(gateway.address, asked));
    let mut backend = gateway.accept_backend().await;
    let head = backend.read_head().await;
    assert_eq!(
        ["upgrade", "http2-settings", "content-length"].map(|name| head.get(name)),
        [None, None, Some("5")]
    );
    assert_eq!(backend.read_bytes(5).await, b"hello");
}

#[tokio::test]
async fn http_1_and_http_2_are_distinguished_by_their_first_bytes() {
    let (address, _drain) = Gateway::start().await.without_backend();
    // `PROPFIND` and the HTTP/2 preface (`PRI`) both start with `PR`, so send those bytes separately.
    let mut stream = TcpStream::connect(address).await.expect("connected");
    for part in [
        "P",
        "R",
        "OPFIND / HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n",
    ] {
        stream.write_all(part.as_bytes()).await.expect("sent");
        tokio::task::yield_now().await;
    }
    let mut response = String::new();
    with_timeout("an answer", stream.read_to_string(&mut response))
        .await
        .expect("read");
    assert!(response.starts_with("HTTP/1.1 502 "), "{response}");
    let version = Caller::connect(address)
        .await
        .unary("/", b"")
        .await
        .head
        .version();
    assert_eq!(version, Version::HTTP_2);
}
