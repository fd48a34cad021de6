//! Detects whether a connection uses HTTP/1.1 or HTTP/2.
//!
//! With TLS, the handshake decides. Without TLS, HTTP/2 is recognised by its connection preface.

use std::io::{self, Cursor};

use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, join},
    net::TcpStream,
};

/// The HTTP version of a connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum HttpVersion {
    /// HTTP/1.1.
    Http1,
    /// HTTP/2.
    Http2,
}

/// Enough of the HTTP/2 preface to distinguish it from every HTTP/1.1 method.
const PREFACE_START: &[u8] = b"PRI ";

/// Detects the protocol of a connection without TLS. The returned stream replays the bytes that detection
/// consumed.
///
/// # Errors
/// Fails if the connection breaks or closes first.
pub(crate) async fn detect(
    stream: TcpStream,
) -> io::Result<(impl AsyncRead + AsyncWrite + Unpin + Send, HttpVersion)> {
    let (mut reader, writer) = stream.into_split();
    // Read rather than peek, because a peek would keep returning the same bytes immediately instead of
    // waiting for more.
    let mut start = [0; PREFACE_START.len()];
    reader.read_exact(&mut start).await?;
    let protocol = if start == PREFACE_START {
        HttpVersion::Http2
    } else {
        HttpVersion::Http1
    };
    Ok((join(Cursor::new(start).chain(reader), writer), protocol))
}
