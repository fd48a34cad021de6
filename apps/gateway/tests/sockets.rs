//! Tests what the backend receives from a WebSocket client. The framing rules are tested in
//! `src/websocket_messages.rs`.

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::pause,
};

use crate::support::{Gateway, with_timeout};

const PING: &[u8] = b"\x89\x80mask";
const MESSAGE: &[u8] = b"\x82\x81mask!";

/// Opens a WebSocket that requests compression, and waits for the backend's `greeting`. Returns the client's
/// stream and the backend's stream.
async fn open(gateway: &Gateway, greeting: &[u8]) -> (TcpStream, TcpStream) {
    let mut caller = TcpStream::connect(gateway.address).await.expect("connected");
    let upgrade = "GET / HTTP/1.1\r\nhost: a\r\nconnection: upgrade\r\nupgrade: websocket\r\n\
                   sec-websocket-extensions: permessage-deflate\r\n\r\n";
    caller.write_all(upgrade.as_bytes()).await.expect("sent");
    let mut backend = gateway.accept_backend().await;
    assert_eq!(backend.read_head().await.get("sec-websocket-extensions"), None);
    backend
        .send("HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n")
        .await;
    backend.stream.write_all(greeting).await.expect("sent");
    let mut response = Vec::new();
    while !response.ends_with(greeting) {
        response.push(
            with_timeout("the greeting", caller.read_u8())
                .await
                .expect("open"),
        );
    }
    (caller, backend.stream)
}

async fn assert_next(backend: &mut TcpStream, expected: &[u8]) {
    let mut bytes = vec![0; expected.len()];
    backend.read_exact(&mut bytes).await.expect("open");
    assert_eq!(bytes, expected);
}

fn close_frame(code: u16) -> Vec<u8> {
    [&b"\x88\x82\0\0\0\0"[..], &code.to_be_bytes()].concat()
}

#[tokio::test]
async fn an_oversized_websocket_message_is_replaced_with_a_close_frame() {
    let gateway = Gateway::start().await;
    let (mut caller, mut backend) = open(&gateway, b"\x82\x00").await;
    let sent = [MESSAGE, b"\x82\xff", &(31_u64 << 20).to_be_bytes(), b"mask"].concat();
    caller.write_all(&sent).await.expect("sent");
    with_timeout(
        "the close",
        assert_next(&mut backend, &[MESSAGE, &close_frame(1009)].concat()),
    )
    .await;
}

#[tokio::test]
async fn an_incomplete_websocket_message_times_out_without_reaching_the_backend() {
    let gateway = Gateway::start().await;
    let (mut caller, mut backend) = open(&gateway, b"\x82\x00").await;
    caller
        .write_all(&[&b"\x02\x81mask!"[..], PING].concat())
        .await
        .expect("sent");
    with_timeout("the ping", assert_next(&mut backend, PING)).await;
    pause();
    assert_next(&mut backend, &close_frame(1008)).await;
}

#[tokio::test]
async fn messages_are_not_forwarded_after_the_backend_has_sent_a_close_frame() {
    let gateway = Gateway::start().await;
    let (mut caller, mut backend) = open(&gateway, b"\x82\x01!\x88\x00").await;
    caller
        .write_all(&[MESSAGE, &close_frame(1000)].concat())
        .await
        .expect("sent");
    with_timeout("the close", assert_next(&mut backend, &close_frame(1000))).await;
}
