//! The gateway's configurable `Settings`, and its fixed limits and timeouts.

use std::time::Duration;

use hyper::http::uri::{Authority, Scheme, Uri};

pub use crate::address::{InvalidNetwork, TrustedProxies};

/// The default and highest limit on message size in either direction, in bytes (API-282).
pub const MAX_MESSAGE_BYTES: usize = 26_214_400;
/// Default size limit for a WebSocket message from a client, in bytes. It is slightly above the backend's
/// default request limit, so that the backend can report its own limit in the error.
pub const MAX_SOCKET_MESSAGE_BYTES: usize = 5 * 1024 * 1024;
/// Default grace period for calls in flight to finish during shutdown.
pub const DRAIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Default limit on open connections. Connections beyond the limit are closed.
pub const MAX_CONNECTIONS: usize = 10_000;
/// Default limit on concurrent calls across all connections. Each call uses one backend connection.
pub const MAX_CALLS: usize = 10_000;
/// Default per-address limit, applied separately to open connections and to concurrent calls.
pub const MAX_PER_ADDRESS: usize = 1_024;
/// Default limit on the memory for request bodies and WebSocket messages, in bytes. One address may use half
/// of it.
pub const MAX_UPLOAD_BYTES: usize = 256 * 1024 * 1024;

/// The path of the bidirectional streaming RPC, the only one whose request is forwarded before it is
/// complete.
pub const BIDIRECTIONAL_PATH: &str = "/xmtp.backend.v1.SubscriptionService/Subscribe";
/// The divisor that determines how many of an address's calls may await the backend's response at once:
/// `max_calls_per_address` divided by this value.
pub(crate) const CALLS_PER_PERMIT: usize = 8;
/// The base timeout for receiving a request body. Each `UPLOAD_BYTES_PER_SECOND_MIN` bytes received extend it
/// by one second.
pub(crate) const UPLOAD_TIMEOUT: Duration = Duration::from_secs(10);
/// The minimum upload rate: receiving this many bytes extends a request body's deadline by one second.
pub(crate) const UPLOAD_BYTES_PER_SECOND_MIN: u64 = 4 * 1024;
/// The longest that a request body may stall before it times out.
pub(crate) const UPLOAD_PAUSE_MAX: Duration = Duration::from_secs(30);

/// Maximum concurrent calls on one HTTP/2 connection.
pub(crate) const MAX_STREAMS_PER_CONNECTION: u32 = 256;
/// The HTTP/2 flow-control window per stream: bytes a client may send before the backend reads them.
pub(crate) const STREAM_WINDOW_BYTES: u32 = 128 * 1024;
/// The HTTP/2 flow-control window per connection. It covers every stream's window, so stalled uploads never
/// block another call.
pub(crate) const CONNECTION_WINDOW_BYTES: u32 = MAX_STREAMS_PER_CONNECTION * STREAM_WINDOW_BYTES;
/// Bytes buffered per stream for a slow client. When the buffer is full, the backend has to wait.
pub(crate) const SEND_BUFFER_BYTES: usize = 64 * 1024;
/// Maximum size of a request or response head in HTTP/1.1 and HTTP/2, in bytes.
pub(crate) const MAX_HEAD_BYTES: u32 = 64 * 1024;
/// Timeout for a new connection's first request head, including the TLS handshake.
pub(crate) const FIRST_REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// How long an HTTP/1.1 connection may take to send the headers of its next request.
pub(crate) const HEADER_READ_TIMEOUT: Duration = Duration::from_secs(75);
/// The interval between HTTP/2 keepalive pings.
pub(crate) const PING_INTERVAL: Duration = Duration::from_secs(30);
/// Timeout for the reply to a ping. After it, the connection and its calls are closed.
pub(crate) const PING_TIMEOUT: Duration = Duration::from_secs(20);
/// Timeout for connecting to the backend.
pub(crate) const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long to keep an idle backend connection. It is below workerd's five-second idle timeout, because
/// racing with that close could lose a request.
pub(crate) const POOL_IDLE_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum idle backend connections.
pub(crate) const MAX_IDLE_CONNECTIONS: usize = 256;
/// Timeout for the backend to start responding, even if the client's deadline is later.
pub(crate) const RESPONSE_TIMEOUT: Duration = Duration::from_secs(300);
/// Timeout for a file upload to complete and the backend to start responding. It replaces `RESPONSE_TIMEOUT`
/// to allow for slow links, and is one minute shorter than the lifetime of the backend's upload ticket.
pub(crate) const FILE_UPLOAD_TIMEOUT: Duration = Duration::from_secs(840);
/// Extra time after a client's deadline, so that the backend can report the timeout itself.
pub(crate) const DEADLINE_GRACE: Duration = Duration::from_millis(500);
/// Timeout for discarding the rest of a body: a response after its trailers (to reuse the connection), or a
/// request that was already answered.
pub(crate) const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);
/// Grace period for connections to flush their final output after the drain.
pub(crate) const FLUSH_TIMEOUT: Duration = Duration::from_secs(1);

/// The options that an operator can set.
#[derive(Clone, Debug)]
pub struct Settings {
    /// Where the backend listens.
    pub upstream: UpstreamAddress,
    /// Maximum message size in either direction, in bytes; at most [`MAX_MESSAGE_BYTES`].
    pub max_message_bytes: usize,
    /// Maximum size of a WebSocket message from a client, in bytes.
    pub max_socket_message_bytes: usize,
    /// Maximum open connections.
    pub max_connections: usize,
    /// Maximum concurrent calls across all connections.
    pub max_calls: usize,
    /// Maximum open connections per client address. Trusted proxies are exempt.
    pub max_connections_per_address: usize,
    /// Maximum concurrent calls per client address.
    pub max_calls_per_address: usize,
    /// Maximum memory for request bodies and WebSocket messages, in bytes.
    pub max_upload_bytes: usize,
    /// The proxies that are trusted to report a client's address in `X-Forwarded-For`.
    pub trusted_proxies: TrustedProxies,
    /// Grace period for calls in flight to finish during shutdown.
    pub drain_timeout: Duration,
}

impl Settings {
    /// Returns the default settings for the backend at `upstream`.
    #[must_use]
    pub fn new(upstream: UpstreamAddress) -> Settings {
        Settings {
            upstream,
            max_message_bytes: MAX_MESSAGE_BYTES,
            max_socket_message_bytes: MAX_SOCKET_MESSAGE_BYTES,
            max_connections: MAX_CONNECTIONS,
            max_calls: MAX_CALLS,
            max_connections_per_address: MAX_PER_ADDRESS,
            max_calls_per_address: MAX_PER_ADDRESS,
            max_upload_bytes: MAX_UPLOAD_BYTES,
            trusted_proxies: TrustedProxies::default(),
            drain_timeout: DRAIN_TIMEOUT,
        }
    }
}

/// Where the backend listens: a host and a port, without TLS.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpstreamAddress {
    authority: Authority,
}

/// An invalid backend address.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is not of the form http://HOST:PORT")]
pub struct InvalidUpstream(String);

impl UpstreamAddress {
    /// Returns the backend's host and port.
    pub(crate) fn authority(&self) -> &Authority {
        &self.authority
    }
}

impl std::str::FromStr for UpstreamAddress {
    type Err = InvalidUpstream;

    fn from_str(text: &str) -> Result<UpstreamAddress, InvalidUpstream> {
        let uri: Uri = text.parse().map_err(|_| InvalidUpstream(text.to_owned()))?;
        let is_bare = uri.scheme() == Some(&Scheme::HTTP) && uri.path() == "/" && uri.query().is_none();
        uri.into_parts()
            .authority
            .filter(|authority| {
                is_bare && authority.port_u16().is_some() && !authority.as_str().contains('@')
            })
            .map(|authority| UpstreamAddress { authority })
            .ok_or_else(|| InvalidUpstream(text.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn upstream_address_accepts_only_an_http_url_with_a_host_and_port() {
        for good in [
            "http://127.0.0.1:8081",
            "http://[::1]:1/",
            "http://backend.internal:80",
        ] {
            assert!(good.parse::<UpstreamAddress>().is_ok(), "{good}");
        }
        for bad in [
            "",
            "127.0.0.1:8081",
            "https://127.0.0.1:8081",
            "http://127.0.0.1",
            "http://127.0.0.1:8081/path",
            "http://127.0.0.1:8081/?query",
            "http://user@127.0.0.1:8081",
            "http://127.0.0.1:99999",
        ] {
            let error = bad.parse::<UpstreamAddress>().expect_err(bad);
            assert!(error.to_string().contains("http://HOST:PORT"), "{error}");
        }
    }
}
