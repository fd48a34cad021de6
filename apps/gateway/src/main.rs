//! `conclave-gateway`: serves native gRPC, gRPC-Web and the site on one port, in front of workerd.

use std::{net::SocketAddr, path::PathBuf, process::ExitCode, time::Duration};

use clap::Parser;
use conclave_gateway::{
    DrainHandle, Settings,
    settings::{
        DRAIN_TIMEOUT, MAX_CALLS, MAX_CONNECTIONS, MAX_MESSAGE_BYTES, MAX_PER_ADDRESS,
        MAX_SOCKET_MESSAGE_BYTES, MAX_UPLOAD_BYTES, TrustedProxies, UpstreamAddress,
    },
};
use tokio::{
    net::TcpListener,
    signal::unix::{SignalKind, signal},
};

/// Serves native gRPC, gRPC-Web, WebSockets and the site on one port, in front of workerd.
#[derive(Debug, Parser)]
#[command(
    name = "conclave-gateway",
    version,
    after_help = "Examples:\n  \
        conclave-gateway --upstream http://127.0.0.1:8081\n  \
        conclave-gateway --listen 0.0.0.0:443 --tls-certificate chain.pem --tls-key key.pem --upstream http://127.0.0.1:8081\n\n\
        HTTP/1.1 and HTTP/2 are served on one port, with or without TLS. Prints one line on standard output, `ready ADDRESS`,\n\
        when it is listening. Logs go to standard error. For health checks, call the backend's\n\
        grpc.health.v1.Health through this port. SIGTERM and SIGINT shut down gracefully; SIGHUP reloads the certificate."
)]
struct Arguments {
    /// The address and port to listen on. Port 0 picks a free port.
    #[arg(
        long,
        env = "CONCLAVE_GATEWAY_LISTEN",
        default_value = "127.0.0.1:8787",
        value_name = "ADDRESS"
    )]
    listen: SocketAddr,
    /// Where workerd listens, as http://HOST:PORT.
    #[arg(long, env = "CONCLAVE_GATEWAY_UPSTREAM", value_name = "URL")]
    upstream: UpstreamAddress,
    /// The certificate chain in PEM format, starting with the server's own certificate. Omit it to disable
    /// TLS.
    #[arg(
        long,
        env = "CONCLAVE_GATEWAY_TLS_CERTIFICATE",
        value_name = "FILE",
        requires = "tls_key"
    )]
    tls_certificate: Option<PathBuf>,
    /// The certificate's private key in PEM format.
    #[arg(
        long,
        env = "CONCLAVE_GATEWAY_TLS_KEY",
        value_name = "FILE",
        requires = "tls_certificate"
    )]
    tls_key: Option<PathBuf>,
    /// Seconds to wait for calls in flight to finish after SIGTERM. Streams end immediately.
    #[arg(long, env = "CONCLAVE_GATEWAY_DRAIN_SECONDS", default_value_t = DRAIN_TIMEOUT.as_secs(), value_name = "N",
          value_parser = clap::value_parser!(u64).range(..=3600))]
    drain_seconds: u64,
    /// Maximum message size in either direction, in bytes. The backend may have lower limits.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_MESSAGE_BYTES", default_value_t = MAX_MESSAGE_BYTES, value_name = "N",
          value_parser = parse_bounded::<MAX_MESSAGE_BYTES>)]
    max_message_bytes: usize,
    /// Maximum size of a WebSocket message from a client, in bytes. A larger message closes the socket.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_SOCKET_MESSAGE_BYTES", default_value_t = MAX_SOCKET_MESSAGE_BYTES, value_name = "N",
          value_parser = parse_bounded::<MAX_MESSAGE_BYTES>)]
    max_socket_message_bytes: usize,
    /// Maximum open connections. Further connections are closed.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_CONNECTIONS", default_value_t = MAX_CONNECTIONS, value_name = "N",
          value_parser = parse_bounded::<CONCURRENCY_MAX>)]
    max_connections: usize,
    /// Maximum concurrent calls, including streams. Further calls fail with UNAVAILABLE.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_CALLS", default_value_t = MAX_CALLS, value_name = "N",
          value_parser = parse_bounded::<CONCURRENCY_MAX>)]
    max_calls: usize,
    /// Maximum open connections per IPv4 address or IPv6 /64 network.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_CONNECTIONS_PER_ADDRESS", default_value_t = MAX_PER_ADDRESS, value_name = "N",
          value_parser = parse_bounded::<CONCURRENCY_MAX>)]
    max_connections_per_address: usize,
    /// Maximum concurrent calls per IPv4 address or IPv6 /64 network.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_CALLS_PER_ADDRESS", default_value_t = MAX_PER_ADDRESS, value_name = "N",
          value_parser = parse_bounded::<CONCURRENCY_MAX>)]
    max_calls_per_address: usize,
    /// Maximum memory for request bodies and WebSocket messages, in bytes. One address can use up to half.
    #[arg(long, env = "CONCLAVE_GATEWAY_MAX_UPLOAD_BYTES", default_value_t = MAX_UPLOAD_BYTES, value_name = "N",
          value_parser = parse_bounded::<{ usize::MAX / 2 }>)]
    max_upload_bytes: usize,
    /// Proxies whose X-Forwarded-For header is trusted to identify the client, such as 10.0.0.0/8,::1.
    #[arg(long, env = "CONCLAVE_GATEWAY_TRUSTED_PROXIES", value_name = "NETWORKS")]
    trusted_proxies: Option<TrustedProxies>,
}

/// The upper bound for the connection and call limits. No process has enough file descriptors for more.
const CONCURRENCY_MAX: usize = 1_000_000;

/// Parses a number from 1 to `MAX`.
fn parse_bounded<const MAX: usize>(text: &str) -> Result<usize, String> {
    text.parse()
        .ok()
        .filter(|number| (1..=MAX).contains(number))
        .ok_or_else(|| format!("expected a number from 1 to {MAX}"))
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return report_failure(&format!("cannot start: {error}")),
    };
    match runtime.block_on(run(arguments)) {
        Ok(()) => ExitCode::SUCCESS,
        Err(reason) => report_failure(&reason),
    }
}

fn report_failure(reason: &str) -> ExitCode {
    eprintln!("conclave-gateway: {reason}");
    ExitCode::FAILURE
}

async fn run(arguments: Arguments) -> Result<(), String> {
    let mut settings = Settings {
        upstream: arguments.upstream,
        max_message_bytes: arguments.max_message_bytes,
        max_socket_message_bytes: arguments.max_socket_message_bytes,
        max_connections: arguments.max_connections,
        max_calls: arguments.max_calls,
        max_connections_per_address: arguments.max_connections_per_address,
        max_calls_per_address: arguments.max_calls_per_address,
        max_upload_bytes: arguments.max_upload_bytes,
        trusted_proxies: arguments.trusted_proxies.unwrap_or_default(),
        drain_timeout: Duration::from_secs(arguments.drain_seconds),
    };
    settings.fit_to_descriptors();
    conclave_gateway::log::info(format_args!(
        "at most {} connections and {} calls",
        settings.max_connections, settings.max_calls
    ));
    let listener = TcpListener::bind(arguments.listen)
        .await
        .map_err(|error| format!("cannot listen on {}: {error}", arguments.listen))?;
    let address = listener.local_addr().map_err(|error| error.to_string())?;
    let drain = DrainHandle::new();
    drain_on_signal(&drain)?;
    match arguments.tls_certificate.zip(arguments.tls_key) {
        None => {
            println!("ready http://{address}");
            conclave_gateway::serve(listener, settings, drain).await;
        }
        Some((chain, key)) => serve_tls(listener, address, &chain, &key, settings, drain).await?,
    }
    Ok(())
}

#[cfg(feature = "tls")]
async fn serve_tls(
    listener: TcpListener,
    address: SocketAddr,
    chain: &std::path::Path,
    key: &std::path::Path,
    settings: Settings,
    drain: DrainHandle,
) -> Result<(), String> {
    let certificate = conclave_gateway::Certificate::read(chain, key).map_err(|error| error.to_string())?;
    reload_on_sighup(certificate.clone())?;
    println!("ready https://{address}");
    conclave_gateway::serve_tls(listener, certificate, settings, drain).await;
    Ok(())
}

#[cfg(not(feature = "tls"))]
async fn serve_tls(
    _: TcpListener,
    _: SocketAddr,
    _: &std::path::Path,
    _: &std::path::Path,
    _: Settings,
    _: DrainHandle,
) -> Result<(), String> {
    Err("this build does not support TLS".to_owned())
}

/// Starts a graceful shutdown on SIGTERM or SIGINT.
fn drain_on_signal(drain: &DrainHandle) -> Result<(), String> {
    let watch = |kind| signal(kind).map_err(|error| format!("cannot watch for signals: {error}"));
    let mut terminate = watch(SignalKind::terminate())?;
    let mut interrupt = watch(SignalKind::interrupt())?;
    let drain = drain.clone();
    tokio::spawn(async move {
        tokio::select! {
            _ = terminate.recv() => {}
            _ = interrupt.recv() => {}
        }
        drain.start();
    });
    Ok(())
}

/// Reloads the certificate on each SIGHUP.
#[cfg(feature = "tls")]
fn reload_on_sighup(certificate: conclave_gateway::Certificate) -> Result<(), String> {
    let mut hangup =
        signal(SignalKind::hangup()).map_err(|error| format!("cannot watch for signals: {error}"))?;
    tokio::spawn(async move {
        while hangup.recv().await.is_some() {
            match certificate.reload() {
                Ok(()) => conclave_gateway::log::info("reloaded the certificate"),
                Err(error) => conclave_gateway::log::error(format_args!(
                    "reload failed, keeping the old certificate: {error}"
                )),
            }
        }
    });
    Ok(())
}
