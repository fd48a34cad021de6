//! Runs a gateway between test clients and a fake backend whose every byte the test controls.

pub(crate) mod backend;
pub(crate) mod caller;

use std::{net::SocketAddr, time::Duration};

use conclave_gateway::{DrainHandle, Settings};
use tokio::{net::TcpListener, task::JoinHandle, time::timeout};

use self::backend::Connection;

/// The timeout for expected events. Long enough for a slow, busy machine.
pub(crate) const EVENT_TIMEOUT: Duration = Duration::from_secs(30);

/// Awaits `future`, and panics after `EVENT_TIMEOUT`.
pub(crate) async fn with_timeout<T>(what: &str, future: impl Future<Output = T>) -> T {
    timeout(EVENT_TIMEOUT, future)
        .await
        .unwrap_or_else(|_| panic!("waited too long for {what}"))
}

/// A running gateway and the listener of its fake backend.
pub(crate) struct Gateway {
    pub(crate) address: SocketAddr,
    pub(crate) drain: DrainHandle,
    pub(crate) served: JoinHandle<()>,
    backend: TcpListener,
}

impl Gateway {
    pub(crate) async fn start() -> Gateway {
        Gateway::start_with(|_| {}).await
    }

    /// Starts a gateway with modified settings.
    pub(crate) async fn start_with(change: impl FnOnce(&mut Settings)) -> Gateway {
        let backend = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let upstream = format!("http://{}", backend.local_addr().expect("an address"));
        let mut settings = Settings::new(upstream.parse().expect("an address"));
        change(&mut settings);
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("an address");
        let drain = DrainHandle::new();
        let served = tokio::spawn(conclave_gateway::serve(listener, settings, drain.clone()));
        Gateway {
            address,
            drain,
            served,
            backend,
        }
    }

    /// Accepts the next connection from the gateway to the fake backend.
    pub(crate) async fn accept_backend(&self) -> Connection {
        let (stream, _) = with_timeout("a connection to the backend", self.backend.accept())
            .await
            .expect("a connection");
        Connection::new(stream)
    }

    /// Closes the backend's listener.
    pub(crate) fn without_backend(self) -> (SocketAddr, DrainHandle) {
        (self.address, self.drain)
    }
}

/// Builds a gRPC-Web frame. `flag` is 0 for a message and 0x80 for trailers.
pub(crate) fn frame(flag: u8, payload: &[u8]) -> Vec<u8> {
    let length = u32::try_from(payload.len()).expect("short");
    [&[flag][..], &length.to_be_bytes(), payload].concat()
}

/// Builds a gRPC message frame.
pub(crate) fn message(payload: &[u8]) -> Vec<u8> {
    frame(0, payload)
}

/// Builds a gRPC-Web trailer frame.
pub(crate) fn trailers(text: &str) -> Vec<u8> {
    frame(0x80, text.as_bytes())
}
