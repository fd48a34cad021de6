//! Accepts and serves HTTP/1.1 and HTTP/2 connections, with or without TLS. Start at `run_accept_loop`.

use std::{
    future::pending,
    io,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use hyper::{
    Request,
    body::Incoming,
    rt::{Read, Write},
    server::conn::{http1, http2},
    service::service_fn,
};
use hyper_util::rt::{TokioExecutor, TokioIo, TokioTimer};
use tokio::{
    net::{TcpListener, TcpStream},
    task::JoinSet,
    time::{Instant, sleep, sleep_until, timeout, timeout_at},
};

#[cfg(feature = "tls")]
use crate::tls::Certificate;
use crate::{
    call_handler::{CallHandler, Peer},
    drain::{DrainHandle, DrainWatch, ShutdownPhase},
    http_version::{self, HttpVersion},
    log,
    quota::QuotaPool,
    settings::{
        CONNECTION_WINDOW_BYTES, FIRST_REQUEST_TIMEOUT, FLUSH_TIMEOUT, HEADER_READ_TIMEOUT, MAX_HEAD_BYTES,
        MAX_STREAMS_PER_CONNECTION, PING_INTERVAL, PING_TIMEOUT, SEND_BUFFER_BYTES, STREAM_WINDOW_BYTES,
        Settings,
    },
};

/// The backoff after a failed `accept`, for example when file descriptors run out.
const ACCEPT_BACKOFF: Duration = Duration::from_millis(100);

/// Whether connections start with a TLS handshake.
#[derive(Clone)]
enum TlsMode {
    Plain,
    #[cfg(feature = "tls")]
    Tls(Certificate),
}

/// Serves `listener` without TLS until `drain` starts a shutdown and the calls in flight have ended.
///
/// Requires a tokio runtime with I/O and time enabled.
pub async fn serve(listener: TcpListener, settings: Settings, drain: DrainHandle) {
    run_accept_loop(listener, TlsMode::Plain, settings, drain).await;
}

/// Like [`serve`], with TLS. The handshake selects HTTP/2 or HTTP/1.1.
#[cfg(feature = "tls")]
pub async fn serve_tls(
    listener: TcpListener,
    certificate: Certificate,
    settings: Settings,
    drain: DrainHandle,
) {
    run_accept_loop(listener, TlsMode::Tls(certificate), settings, drain).await;
}

async fn run_accept_loop(listener: TcpListener, handshake: TlsMode, settings: Settings, drain: DrainHandle) {
    let connection_slots = QuotaPool::new(settings.max_connections, settings.max_connections_per_address);
    let drain_timeout = settings.drain_timeout;
    let calls = Arc::new(CallHandler::new(settings, drain.watch()));
    let mut connections = JoinSet::new();
    let drain_started = drain.watch().wait_for(ShutdownPhase::Draining);
    tokio::pin!(drain_started);
    loop {
        let accepted = tokio::select! {
            accepted = listener.accept() => accepted,
            Some(_) = connections.join_next() => continue,
            () = &mut drain_started => break,
        };
        match accepted {
            Ok((stream, from)) => {
                let address = from.ip();
                let client = (!calls.settings.trusted_proxies.contains(address)).then(|| address.into());
                // Accept and reset a connection that is over the limit. Left in the listen backlog, it would
                // block the clients behind it.
                let Some(permit) = connection_slots.try_acquire(client) else {
                    let _ = stream.set_zero_linger();
                    continue;
                };
                let peer = Arc::new(Peer {
                    address,
                    _permit: permit,
                });
                let handshake = handshake.clone();
                let calls = calls.clone();
                let watch = drain.watch();
                connections.spawn(async move {
                    // A connection error affects only its client, which sees the failure itself.
                    let _ = serve_connection(stream, peer, handshake, calls, watch).await;
                });
            }
            Err(error) => {
                log::error(format_args!("failed to accept a connection: {error}"));
                sleep(ACCEPT_BACKOFF).await;
            }
        }
    }
    drop(listener);
    let at_work = connections.len();
    log::info(format_args!("shutting down with {at_work} open connections"));
    if timeout(drain_timeout, wait_for_all(&mut connections))
        .await
        .is_err()
    {
        drain.advance(ShutdownPhase::Cancelling);
        let _ = timeout(FLUSH_TIMEOUT, wait_for_all(&mut connections)).await;
        log::info(format_args!("forcibly closed {} connections", connections.len()));
    }
}

async fn wait_for_all(connections: &mut JoinSet<()>) {
    while connections.join_next().await.is_some() {}
}

/// Serves one connection until it closes.
async fn serve_connection(
    stream: TcpStream,
    peer: Arc<Peer>,
    handshake: TlsMode,
    calls: Arc<CallHandler>,
    drain: DrainWatch,
) -> io::Result<()> {
    stream.set_nodelay(true)?;
    let head_deadline = Instant::now() + FIRST_REQUEST_TIMEOUT;
    match handshake {
        TlsMode::Plain => {
            let (stream, protocol) = timeout_at(head_deadline, http_version::detect(stream)).await??;
            serve_http(TokioIo::new(stream), protocol, peer, head_deadline, calls, drain).await
        }
        #[cfg(feature = "tls")]
        TlsMode::Tls(certificate) => {
            let (stream, protocol) = timeout_at(head_deadline, certificate.accept(stream)).await??;
            serve_http(TokioIo::new(stream), protocol, peer, head_deadline, calls, drain).await
        }
    }
}

async fn serve_http<I>(
    io: I,
    protocol: HttpVersion,
    peer: Arc<Peer>,
    head_deadline: Instant,
    calls: Arc<CallHandler>,
    drain: DrainWatch,
) -> io::Result<()>
where
    I: Read + Write + Unpin + Send + 'static,
{
    let has_request = Arc::new(AtomicBool::new(false));
    let asks = has_request.clone();
    let service = service_fn(move |request: Request<Incoming>| {
        asks.store(true, Ordering::Relaxed);
        calls.clone().handle(request, peer.clone())
    });
    let drain_started = drain.wait_for(ShutdownPhase::Draining);
    // On shutdown, a connection stops taking requests and closes after answering the current ones. One that
    // never sent a request gets a short timeout, because it may never finish its HTTP/2 handshake.
    macro_rules! drive {
        ($connection:expr) => {{
            let mut connection = std::pin::pin!($connection);
            tokio::select! {
                biased;
                result = connection.as_mut() => return result.map_err(io::Error::other),
                () = drain_started => {}
                () = first_request_timeout(&has_request, head_deadline) => {}
            }
            connection.as_mut().graceful_shutdown();
            tokio::select! {
                result = connection => result.map_err(io::Error::other),
                () = first_request_timeout(&has_request, Instant::now() + FLUSH_TIMEOUT) => Err(io::ErrorKind::TimedOut.into()),
            }
        }};
    }
    match protocol {
        HttpVersion::Http1 => drive!(
            http1::Builder::new()
                .timer(TokioTimer::new())
                .header_read_timeout(HEADER_READ_TIMEOUT)
                .max_buf_size(MAX_HEAD_BYTES as usize)
                .serve_connection(io, service)
                .with_upgrades()
        ),
        HttpVersion::Http2 => drive!(
            http2::Builder::new(TokioExecutor::new())
                .timer(TokioTimer::new())
                .initial_stream_window_size(STREAM_WINDOW_BYTES)
                .initial_connection_window_size(CONNECTION_WINDOW_BYTES)
                .max_concurrent_streams(MAX_STREAMS_PER_CONNECTION)
                .max_send_buf_size(SEND_BUFFER_BYTES)
                .max_header_list_size(MAX_HEAD_BYTES)
                .keep_alive_interval(PING_INTERVAL)
                .keep_alive_timeout(PING_TIMEOUT)
                .serve_connection(io, service)
        ),
    }
}

/// Resolves at `deadline` if the connection has sent no request. Otherwise never resolves.
async fn first_request_timeout(has_request: &AtomicBool, deadline: Instant) {
    sleep_until(deadline).await;
    if has_request.load(Ordering::Relaxed) {
        pending::<()>().await;
    }
}
