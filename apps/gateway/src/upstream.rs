//! The connection pool to the backend. Idle connections are reused; a cancelled call closes its connection
//! immediately.

use std::{
    io,
    pin::Pin,
    task::{Context, Poll},
    time::Duration,
};

use hyper::{
    Request, Response, Uri,
    body::Incoming,
    rt::{Read, ReadBufCursor, Write},
};
use hyper_util::{
    client::legacy::{
        self, Client,
        connect::{Connected, Connection},
    },
    rt::{TokioExecutor, TokioIo, TokioTimer},
};
use tokio::{net::TcpStream, time::timeout};
use tower_service::Service;

use crate::{
    BoxBody,
    settings::{CONNECT_TIMEOUT, MAX_IDLE_CONNECTIONS, POOL_IDLE_TIMEOUT, SEND_BUFFER_BYTES},
};

/// An HTTP client for the backend, which reuses an idle connection or opens a new one for each request.
#[derive(Clone, Debug)]
pub(crate) struct BackendClient {
    client: Client<BackendConnector, BoxBody>,
}

impl BackendClient {
    /// Creates an empty pool. Connections are opened on demand.
    pub(crate) fn new() -> BackendClient {
        let client = Client::builder(TokioExecutor::new())
            .pool_timer(TokioTimer::new())
            .pool_idle_timeout(POOL_IDLE_TIMEOUT)
            .pool_max_idle_per_host(MAX_IDLE_CONNECTIONS)
            .http1_max_buf_size(SEND_BUFFER_BYTES)
            .set_host(false)
            .build(BackendConnector);
        BackendClient { client }
    }

    /// Sends a request, retrying only if none of it was written. Dropping the future or the response body
    /// closes the connection immediately.
    pub(crate) async fn send(&self, request: Request<BoxBody>) -> Result<Response<Incoming>, legacy::Error> {
        self.client.request(request).await
    }
}

#[derive(Clone, Copy, Debug)]
struct BackendConnector;

impl Service<Uri> for BackendConnector {
    type Response = BackendStream;
    type Error = io::Error;
    type Future = Pin<Box<dyn Future<Output = io::Result<BackendStream>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, uri: Uri) -> Self::Future {
        Box::pin(connect(uri))
    }
}

async fn connect(uri: Uri) -> io::Result<BackendStream> {
    let host = uri.host().unwrap_or_default().trim_matches(['[', ']']);
    let port = uri.port_u16().unwrap_or_default();
    let stream = timeout(CONNECT_TIMEOUT, TcpStream::connect((host, port)))
        .await
        .map_err(|_| io::Error::new(io::ErrorKind::TimedOut, timeout_message(CONNECT_TIMEOUT)))??;
    stream.set_nodelay(true)?;
    // Close with a TCP reset, which workerd notices immediately; it notices a normal close only on its next
    // write. No data is lost, because the response was either read or is no longer needed.
    stream.set_zero_linger()?;
    Ok(BackendStream {
        stream: TokioIo::new(stream),
        has_stopped_reading: false,
    })
}

fn timeout_message(limit: Duration) -> String {
    format!("connection timed out after {} s", limit.as_secs())
}

/// One connection to the backend.
///
/// The backend may respond and close before it has read the whole request. That response must still be read,
/// so writes to a closed connection are discarded, and only reads report how the connection ended.
#[derive(Debug)]
pub(crate) struct BackendStream {
    stream: TokioIo<TcpStream>,
    /// Whether the backend has stopped reading, in which case further writes are discarded.
    has_stopped_reading: bool,
}

impl BackendStream {
    /// Treats a write that failed because the backend closed as a successful write of `length` bytes.
    fn ignore_closed_error(
        &mut self,
        result: Poll<io::Result<usize>>,
        length: usize,
    ) -> Poll<io::Result<usize>> {
        match result {
            Poll::Ready(Err(error)) if is_closed_error(&error) => {
                self.has_stopped_reading = true;
                Poll::Ready(Ok(length))
            }
            other => other,
        }
    }
}

/// Returns whether a write failed because the peer has closed the connection.
fn is_closed_error(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::BrokenPipe | io::ErrorKind::ConnectionReset | io::ErrorKind::ConnectionAborted
    )
}

impl Connection for BackendStream {
    fn connected(&self) -> Connected {
        Connected::new()
    }
}

impl Read for BackendStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl Write for BackendStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.has_stopped_reading {
            return Poll::Ready(Ok(bytes.len()));
        }
        let result = Pin::new(&mut self.stream).poll_write(context, bytes);
        self.ignore_closed_error(result, bytes.len())
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let length = parts.iter().map(|part| part.len()).sum();
        if self.has_stopped_reading {
            return Poll::Ready(Ok(length));
        }
        let result = Pin::new(&mut self.stream).poll_write_vectored(context, parts);
        self.ignore_closed_error(result, length)
    }
}
