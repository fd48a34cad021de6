//! Opens the listening port and runs the gateway on it. The gateway runs in this process, so it starts immediately.

use std::{
    net::{SocketAddr, TcpListener},
    os::fd::AsFd as _,
    thread,
};

use anyhow::Context as _;
use conclave_gateway::{Drain, Settings};

use crate::{call::Origin, progress};

/// The listen backlog. Connections wait there while the runtime restarts, for example.
const WAITING_CONNECTIONS_MAX: i32 = 4096;

/// Binds a local port; 0 picks a free one. Call it before building, so that a port in use fails early.
pub(super) fn listen(port: u16) -> anyhow::Result<TcpListener> {
    let listener = TcpListener::bind(("127.0.0.1", port)).with_context(|| {
        format!("port {port} on 127.0.0.1 cannot be used: stop the process that uses it, or choose another with --port (0 takes a free one)")
    })?;
    rustix::net::listen(listener.as_fd(), WAITING_CONNECTIONS_MAX).context("listening")?;
    Ok(listener)
}

/// Returns a listener's address. Fails if it has none.
pub(super) fn origin_of(listener: &TcpListener) -> anyhow::Result<Origin> {
    let address: SocketAddr = listener.local_addr().context("a socket without an address")?;
    Origin::parse(&format!("http://{address}"))
}

/// Runs a gateway to `upstream` on a new thread until the process exits. Fails if the thread cannot start.
pub(super) fn serve(listener: TcpListener, upstream: &Origin) -> anyhow::Result<()> {
    let mut settings = Settings::new(upstream.to_string().parse().context("the runtime's address")?);
    settings.fit_to_descriptors();
    thread::Builder::new()
        .name("gateway".to_owned())
        .spawn(move || {
            if let Err(error) = conclave_gateway::serve_blocking(listener, settings, Drain::new()) {
                progress::failure(&anyhow::Error::new(error).context("the gateway ended"));
            }
        })
        .context("starting the gateway")?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_port_in_use_is_an_error_that_says_what_to_do() -> anyhow::Result<()> {
        let listener = listen(0)?;
        let error = listen(listener.local_addr()?.port()).expect_err("the port is taken");
        assert!(error.to_string().contains("--port"), "{error}");
        Ok(())
    }
}
