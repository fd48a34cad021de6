//! The fake backend's side of a connection, which reads and writes raw HTTP/1.1.

use std::io::ErrorKind;

use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
    time::timeout,
};

use super::{EVENT_TIMEOUT, with_timeout};

/// The request line and headers of an HTTP/1.1 request.
#[derive(Debug)]
pub(crate) struct Head {
    /// The request line.
    pub(crate) line: String,
    fields: Vec<(String, String)>,
}

impl Head {
    /// Returns a header's value.
    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.fields
            .iter()
            .find(|(field, _)| field == name)
            .map(|(_, value)| value.as_str())
    }
}

/// The head of a streamed gRPC-Web response.
pub(crate) const GRPC_WEB: &str = "HTTP/1.1 200 OK\r\ncontent-type: application/grpc-web+proto\r\nx-request-id: r-1\r\n\
    access-control-allow-origin: *\r\ntransfer-encoding: chunked\r\n\r\n";

/// One connection from the gateway.
pub(crate) struct Connection {
    pub(crate) stream: TcpStream,
    read: Vec<u8>,
    /// The `content-length` of the last request.
    length: Option<usize>,
}

impl Connection {
    pub(crate) fn new(stream: TcpStream) -> Connection {
        Connection {
            stream,
            read: Vec::new(),
            length: None,
        }
    }

    /// Reads exactly `length` bytes.
    pub(crate) async fn read_bytes(&mut self, length: usize) -> Vec<u8> {
        while self.read.len() < length {
            let count = with_timeout("the gateway to send", self.stream.read_buf(&mut self.read))
                .await
                .expect("readable");
            assert!(count > 0, "the gateway closed the connection");
        }
        self.read.drain(..length).collect()
    }

    async fn read_line(&mut self) -> String {
        let mut line = Vec::new();
        while !line.ends_with(b"\r\n") {
            line.extend(self.read_bytes(1).await);
        }
        String::from_utf8_lossy(&line).trim_end().to_owned()
    }

    /// Reads the request line and headers of the next request.
    pub(crate) async fn read_head(&mut self) -> Head {
        let line = self.read_line().await;
        let mut fields = Vec::new();
        loop {
            let field = self.read_line().await;
            let Some((name, value)) = field.split_once(':') else {
                break;
            };
            fields.push((name.to_ascii_lowercase(), value.trim().to_owned()));
        }
        let head = Head { line, fields };
        self.length = head
            .get("content-length")
            .map(|length| length.parse().expect("a number"));
        head
    }

    /// Reads the next chunk of a chunked request body. An empty chunk marks the end.
    pub(crate) async fn read_chunk(&mut self) -> Vec<u8> {
        let size = self.read_line().await;
        let size = usize::from_str_radix(&size, 16).expect("a chunk's size");
        let chunk = self.read_bytes(size).await;
        self.read_bytes(2).await;
        chunk
    }

    /// Reads the whole request body.
    pub(crate) async fn read_body(&mut self) -> Vec<u8> {
        if let Some(length) = self.length {
            return self.read_bytes(length).await;
        }
        let mut body = Vec::new();
        loop {
            let chunk = self.read_chunk().await;
            if chunk.is_empty() {
                return body;
            }
            body.extend(chunk);
        }
    }

    /// Sends raw bytes, without any framing.
    pub(crate) async fn send(&mut self, bytes: impl AsRef<[u8]>) {
        with_timeout("the gateway to read", self.stream.write_all(bytes.as_ref()))
            .await
            .expect("writable");
    }

    /// Sends one chunk of the response body. An empty chunk ends the body.
    pub(crate) async fn send_chunk(&mut self, bytes: &[u8]) {
        let head = format!("{:x}\r\n", bytes.len());
        self.send([head.as_bytes(), bytes, b"\r\n"].concat()).await;
    }

    /// Sends a complete gRPC-Web response with `frames` as its body.
    pub(crate) async fn respond(&mut self, frames: &[u8]) {
        self.send(GRPC_WEB).await;
        self.send_chunk(frames).await;
        self.send_chunk(&[]).await;
    }

    /// Waits for the gateway to close the connection with a TCP reset, which workerd notices immediately.
    pub(crate) async fn wait_for_reset(&mut self) {
        let mut rest = [0; 4096];
        loop {
            match timeout(EVENT_TIMEOUT, self.stream.read(&mut rest))
                .await
                .expect("the connection to be reset")
            {
                Ok(0) => {
                    // End of file arrives just before the reset.
                    if let Err(error) = with_timeout("a reset", self.write_until_error()).await {
                        assert!(
                            matches!(error, ErrorKind::ConnectionReset | ErrorKind::BrokenPipe),
                            "{error}"
                        );
                        return;
                    }
                }
                Ok(_) => {}
                Err(error) => {
                    assert_eq!(error.kind(), ErrorKind::ConnectionReset);
                    return;
                }
            }
        }
    }

    /// Keeps writing until a write fails, and returns the kind of error.
    async fn write_until_error(&mut self) -> Result<(), ErrorKind> {
        loop {
            self.stream
                .write_all(b"0\r\n")
                .await
                .map_err(|error| error.kind())?;
            tokio::task::yield_now().await;
        }
    }
}
