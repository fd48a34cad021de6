//! Test clients: native gRPC using h2, and raw HTTP/1.1.

use std::net::SocketAddr;

use bytes::Bytes;
use h2::{
    RecvStream, SendStream,
    client::{self, ResponseFuture, SendRequest},
};
use hyper::{HeaderMap, Request, Response, header::HeaderName};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    task::JoinHandle,
};

use super::with_timeout;

/// The connection's flow-control window in bytes. Larger than the window of a single call.
const CONNECTION_WINDOW_BYTES: u32 = 1 << 20;

/// An HTTP/2 client connection to the gateway.
pub(crate) struct Caller {
    pub(crate) requests: SendRequest<Bytes>,
    /// The task that drives the connection, which completes when the connection closes.
    pub(crate) connection: JoinHandle<Result<(), h2::Error>>,
}

/// A call in progress.
pub(crate) struct Call {
    pub(crate) response: ResponseFuture,
    pub(crate) request: SendStream<Bytes>,
}

/// The complete response to a finished call.
#[derive(Debug)]
pub(crate) struct CompletedResponse {
    pub(crate) head: Response<()>,
    pub(crate) body: Vec<u8>,
    pub(crate) trailers: Option<HeaderMap>,
}

impl CompletedResponse {
    /// Returns `grpc-status` from the trailers or the headers.
    pub(crate) fn status(&self) -> &str {
        self.header_or_trailer("grpc-status")
    }

    /// Returns a trailer, or a header if the response has no trailers.
    pub(crate) fn header_or_trailer(&self, name: &str) -> &str {
        let fields = self.trailers.as_ref().unwrap_or(self.head.headers());
        fields
            .get(name)
            .unwrap_or_else(|| panic!("no {name} in {fields:?}"))
            .to_str()
            .expect("text")
    }
}

impl Caller {
    pub(crate) async fn connect(address: SocketAddr) -> Caller {
        let stream = TcpStream::connect(address).await.expect("connected");
        let (requests, connection) = with_timeout(
            "a handshake",
            client::Builder::new()
                .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
                .handshake(stream),
        )
        .await
        .expect("a handshake");
        Caller {
            requests,
            connection: tokio::spawn(connection),
        }
    }

    /// Starts a native call with the extra headers `fields`.
    pub(crate) async fn call(&mut self, path: &str, fields: &[(&str, &str)]) -> Call {
        let mut request = Request::post(format!("http://api.example{path}"))
            .body(())
            .expect("a request");
        for (name, value) in [("content-type", "application/grpc"), ("te", "trailers")]
            .iter()
            .chain(fields)
        {
            let name: HeaderName = name.parse().expect("a name");
            request
                .headers_mut()
                .insert(name, value.parse().expect("a value"));
        }
        let mut requests = with_timeout("a slot for a call", self.requests.clone().ready())
            .await
            .expect("open");
        let (response, request) = requests.send_request(request, false).expect("sent");
        Call { response, request }
    }

    /// Runs a unary call to completion.
    pub(crate) async fn unary(&mut self, path: &str, body: &[u8]) -> CompletedResponse {
        let mut call = self.call(path, &[]).await;
        call.send(body, true);
        call.finish().await
    }
}

impl Call {
    /// Sends request bytes, which h2 buffers until flow control lets them through.
    pub(crate) fn send(&mut self, bytes: &[u8], is_last: bool) {
        self.request
            .send_data(Bytes::copy_from_slice(bytes), is_last)
            .expect("open");
    }

    /// Waits for the response headers.
    pub(crate) async fn wait_for_response(self) -> (Response<RecvStream>, SendStream<Bytes>) {
        (
            with_timeout("an answer", self.response).await.expect("an answer"),
            self.request,
        )
    }

    /// Reads the whole response.
    pub(crate) async fn finish(self) -> CompletedResponse {
        let (response, _request) = self.wait_for_response().await;
        read_response(response).await
    }
}

/// Reads the next chunk of a response body.
pub(crate) async fn read_chunk(response: &mut Response<RecvStream>) -> Bytes {
    let bytes = with_timeout("data", response.body_mut().data())
        .await
        .expect("not the end")
        .expect("no error");
    response
        .body_mut()
        .flow_control()
        .release_capacity(bytes.len())
        .expect("released");
    bytes
}

/// Reads the rest of a response.
pub(crate) async fn read_response(response: Response<RecvStream>) -> CompletedResponse {
    let (parts, mut stream) = response.into_parts();
    let mut body = Vec::new();
    while let Some(bytes) = with_timeout("data", stream.data()).await {
        let bytes = bytes.expect("no error");
        stream
            .flow_control()
            .release_capacity(bytes.len())
            .expect("released");
        body.extend_from_slice(&bytes);
    }
    CompletedResponse {
        trailers: with_timeout("trailers", stream.trailers())
            .await
            .expect("no error"),
        head: Response::from_parts(parts, ()),
        body,
    }
}

/// Sends a raw request and reads until the connection closes.
pub(crate) async fn send_raw(address: SocketAddr, request: impl AsRef<[u8]>) -> String {
    let mut stream = TcpStream::connect(address).await.expect("connected");
    stream.write_all(request.as_ref()).await.expect("sent");
    let mut response = Vec::new();
    with_timeout("the end of the answer", stream.read_to_end(&mut response))
        .await
        .expect("read");
    String::from_utf8_lossy(&response).into_owned()
}
