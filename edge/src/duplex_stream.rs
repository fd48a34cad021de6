//! Opens a bidirectional stream, in HTTP bodies or on a WebSocket
//! (docs/decisions/0012-streams-and-websocket-calls.md).

use std::{rc::Rc, time::Duration};

use conclave_credentials::bearer;
use conclave_grpc_web::{
    Encoding, Status,
    server::{self, CallParameters},
    websocket_call_budget,
};
use conclave_topiclog::{Configuration, StreamSession};
use worker::web_sys::{Headers, Response};

use crate::{
    bindings,
    call_metadata::SUBPROTOCOL_HEADER,
    environment,
    platform::WorkerPlatform,
    request_sink::RequestSink,
    response_body_source::BodySource,
    rpc_call::{RpcCall, bytes_limit, with_deadline},
};

/// How long a response stays open after its trailer frame while the request is still open, in milliseconds.
/// Short, because some clients report the status only when the body ends.
const LINGER_MS: u32 = 500;
/// Replaces `LINGER_MS` for a peer that sent [`server::ENDS_AT_TRAILERS_HEADER`]: how long the response stays
/// open after its trailer frame. Long enough for a slow reader.
const LINGER_FOR_PROXY_MS: u32 = 60_000;

impl RpcCall {
    /// Runs a bidirectional stream over the HTTP request and response bodies.
    pub(crate) async fn run_duplex(
        self,
        accepted: CallParameters,
        configuration: &Rc<Configuration>,
    ) -> Response {
        let CallParameters { encoding, timeout } = accepted;
        let (session, requests) = match self.open_duplex(encoding, timeout, configuration).await {
            Ok(opened) => opened,
            Err(status) => return self.respond_error(encoding, None, &status).into_http(),
        };
        let headers = self.headers(&server::response_headers(encoding), session.router_instance());
        let max_bytes = bytes_limit(configuration.limits.max_response_bytes);
        let source = BodySource::new(session, encoding, max_bytes, self.recorder);
        let linger_ms = match self.head.header(server::ENDS_AT_TRAILERS_HEADER) {
            Some(_) => LINGER_FOR_PROXY_MS,
            None => LINGER_MS,
        };
        bindings::duplex_response(headers, source, requests, self.head.request(), linger_ms)
    }

    /// Admits the caller, and runs the stream on a WebSocket.
    pub(crate) async fn handle_socket(mut self) -> Response {
        let opened = async {
            let settings = environment::settings(&self.platform.env)?;
            self.admit(&settings).await?;
            let stream = self
                .open_duplex(Encoding::Binary, None, &settings.backend)
                .await?;
            Ok((stream, settings))
        };
        let ((session, requests), settings) = match opened.await {
            Ok(opened) => opened,
            Err(status) => return self.reject_socket(&status),
        };
        let headers = self.socket_headers(session.router_instance(), None);
        let max_bytes = bytes_limit(settings.backend.limits.max_response_bytes);
        let source = BodySource::new(session, Encoding::Binary, max_bytes, self.recorder);
        bindings::stream_socket(headers, source.with_one_frame_per_chunk(), requests)
    }

    /// Rejects a stream by accepting the WebSocket, sending `status` and closing it, because browsers hide
    /// the reason for a failed handshake from the page.
    fn reject_socket(&self, status: &Status) -> Response {
        let trailers = server::error_response(Encoding::Binary, status);
        self.recorder.record_status(status.code);
        self.recorder.record_sent(trailers.len());
        let headers = self.socket_headers(None, self.record_rate_limit(status).as_deref());
        bindings::reject_socket(headers, trailers[..].into(), status.code.number().into())
    }

    /// Builds the response headers for a WebSocket handshake. They select a subprotocol, because a browser
    /// that offered any requires the server to choose one.
    fn socket_headers(&self, router_instance: Option<&str>, retry_after: Option<&str>) -> Headers {
        let offered = self.head.header(SUBPROTOCOL_HEADER);
        // Never choose the subprotocol for a socket that also carries unary calls. Clients offer it first,
        // but only the `rpc_websocket` module may accept it.
        let chosen = offered.and_then(|offered| {
            let others = offered
                .split(',')
                .filter(|name| name.trim() != websocket_call_budget::SUBPROTOCOL);
            bearer::choose_subprotocol(&others.collect::<Vec<_>>().join(","))
        });
        let field = chosen.as_deref().map(|chosen| (SUBPROTOCOL_HEADER, chosen));
        let retry_after = retry_after.map(|seconds| ("retry-after", seconds));
        self.headers(
            &[field.as_slice(), retry_after.as_slice()].concat(),
            router_instance,
        )
    }

    pub(crate) async fn open_duplex(
        &self,
        encoding: Encoding,
        timeout: Option<Duration>,
        configuration: &Rc<Configuration>,
    ) -> Result<(StreamSession<WorkerPlatform>, RequestSink), Status> {
        let backend = self.platform.backend(configuration);
        let context = self.context(timeout);
        let (session, requests) =
            with_deadline(&context, backend.open_bidi_stream(&self.path, &context)).await??;
        self.recheck_login(&backend, &session);
        let max_bytes = bytes_limit(configuration.limits.max_request_bytes);
        let received = self.recorder.request_bytes.clone();
        let sink = RequestSink::new(
            requests,
            backend.memory_lease(&context),
            encoding,
            max_bytes,
            received,
        );
        Ok((session, sink))
    }
}
