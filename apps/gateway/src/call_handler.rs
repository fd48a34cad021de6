//! Forwards a request to the backend and returns the response in the client's protocol. Start at
//! `CallHandler::handle`.

use std::{convert::Infallible, net::IpAddr, sync::Arc};

use conclave_grpc_web::{Encoding, FrameRelay, Status, cors::REQUEST_ID_HEADER, deadline};
use http_body::Body as _;
use http_body_util::BodyExt as _;
use hyper::{
    HeaderMap, Method, Request, Response, StatusCode,
    body::Incoming,
    header::{CONTENT_TYPE, RETRY_AFTER},
};
use hyper_util::client::legacy;
use tokio::time::{Instant, sleep_until};

use crate::{
    BoxBody,
    address::set_client_header,
    drain::{DrainWatch, ShutdownPhase},
    headers::{remove_hop_by_hop_headers, rewrite_for_native_grpc, rewrite_for_upstream},
    local_responses,
    log::CallLog,
    quota::{Permit, QuotaPool},
    request_body::{AbortReasonSlot, RequestBody},
    request_kind::{RequestKind, header_str},
    response_body::{
        CallLifecycle, ClientProtocol, ResponseBody, deadline_exceeded_status, shutting_down_status,
    },
    settings::{
        BIDIRECTIONAL_PATH, CALLS_PER_PERMIT, DEADLINE_GRACE, FILE_UPLOAD_TIMEOUT, RESPONSE_TIMEOUT, Settings,
    },
    throttle::Throttle,
    upload,
    upstream::BackendClient,
    websocket_messages::MessageBuffer,
    websocket_tunnel,
};

/// The remote end of an accepted connection.
#[derive(Debug)]
pub(crate) struct Peer {
    pub(crate) address: IpAddr,
    /// Counts the connection against the connection limits until dropped.
    pub(crate) _permit: Permit,
}

/// A guard for an admitted call, which counts against the call limits until dropped.
#[derive(Debug)]
pub(crate) struct AdmittedCall {
    /// The client's address.
    address: IpAddr,
    _call: Permit,
    /// Keeps the connection's permit alive, because a WebSocket outlives the task that served its connection.
    _connection: Arc<Peer>,
}

/// State shared by all calls of a gateway.
#[derive(Debug)]
pub(crate) struct CallHandler {
    pub(crate) settings: Settings,
    backend: BackendClient,
    pub(crate) drain: DrainWatch,
    call_slots: QuotaPool,
    upload_bytes: QuotaPool,
    throttle: Throttle,
}

impl CallHandler {
    pub(crate) fn new(settings: Settings, drain: DrainWatch) -> CallHandler {
        CallHandler {
            call_slots: QuotaPool::new(settings.max_calls, settings.max_calls_per_address),
            upload_bytes: QuotaPool::new(settings.max_upload_bytes, settings.max_upload_bytes / 2),
            throttle: Throttle::new(settings.max_calls_per_address.div_ceil(CALLS_PER_PERMIT)),
            backend: BackendClient::new(),
            settings,
            drain,
        }
    }

    /// Handles a request of any kind. If the client disconnects, the future is dropped, which cancels all its
    /// work.
    pub(crate) async fn handle(
        self: Arc<Self>,
        request: Request<Incoming>,
        peer: Arc<Peer>,
    ) -> Result<Response<BoxBody>, Infallible> {
        let kind = RequestKind::classify(&request);
        let log = CallLog::new(request.uri().path());
        Ok(match (kind, self.admit(peer, request.headers())) {
            (RequestKind::Rejected(status), _) => {
                local_responses::plain_text_response(status, "unsupported request")
            }
            (RequestKind::Preflight, Err(_)) => local_responses::preflight_response(request.headers()),
            (_, Err(status)) => {
                local_responses::error_response(kind, &status, StatusCode::SERVICE_UNAVAILABLE, log, None)
            }
            (RequestKind::Upgrade, Ok(admitted)) => {
                websocket_tunnel::open(&self, request, admitted, log).await
            }
            (_, Ok(admitted)) => self.forward(kind, request, admitted, log).await,
        })
    }

    /// Acquires a call permit. Fails during shutdown or if the client has used up its quota.
    fn admit(&self, peer: Arc<Peer>, headers: &HeaderMap) -> Result<AdmittedCall, Status> {
        if self.drain.has_started() {
            return Err(shutting_down_status());
        }
        let address = self
            .settings
            .trusted_proxies
            .client_address(peer.address, headers);
        let call = self
            .call_slots
            .try_acquire(Some(address.into()))
            .ok_or_else(|| Status::unavailable("too many concurrent calls"))?;
        Ok(AdmittedCall {
            address,
            _call: call,
            _connection: peer,
        })
    }

    /// Creates the message buffer for an admitted WebSocket. It shares a memory budget with request bodies.
    pub(crate) fn new_message_buffer(&self, admitted: &AdmittedCall) -> MessageBuffer {
        let max_bytes = self.settings.max_socket_message_bytes;
        MessageBuffer::new(self.upload_bytes.clone(), admitted.address.into(), max_bytes)
    }

    /// Sends a request to the backend as soon as the client's throttle allows it.
    pub(crate) async fn send(
        &self,
        mut request: Request<BoxBody>,
        admitted: &AdmittedCall,
    ) -> Result<Response<Incoming>, legacy::Error> {
        set_client_header(request.headers_mut(), admitted.address);
        // A stream's declared length is unverified, so it must not affect how long other calls from the same
        // address are throttled.
        let bytes = if request.uri().path() == BIDIRECTIONAL_PATH {
            0
        } else {
            request.body().size_hint().lower()
        };
        let in_flight = self.throttle.acquire(admitted.address.into(), bytes).await;
        let response = self.backend.send(request).await;
        let is_rate_limited = response
            .as_ref()
            .is_ok_and(|response| response.headers().contains_key(RETRY_AFTER));
        in_flight.finish(is_rate_limited).await;
        response
    }

    async fn forward(
        &self,
        kind: RequestKind,
        request: Request<Incoming>,
        admitted: AdmittedCall,
        mut log: CallLog,
    ) -> Response<BoxBody> {
        let (mut parts, body) = request.into_parts();
        let asked = (kind == RequestKind::Preflight).then(|| parts.headers.clone());
        let deadline = client_deadline(kind, &parts.headers);
        let response_deadline = match (kind, &parts.method) {
            (RequestKind::Plain, &Method::PUT) => Instant::now() + FILE_UPLOAD_TIMEOUT,
            _ => response_deadline(Instant::now(), deadline),
        };
        let rejection = AbortReasonSlot::default();
        let relay = (kind == RequestKind::Native).then(|| FrameRelay::new(self.settings.max_message_bytes));
        let (body, call) = RequestBody::new(body, parts.version, relay, rejection.clone());
        rewrite_for_upstream(&mut parts, kind, self.settings.upstream.authority());
        let exchange = async {
            let body = if matches!(kind, RequestKind::Native | RequestKind::Web(_))
                && parts.uri.path() == BIDIRECTIONAL_PATH
            {
                body.boxed_unsync()
            } else {
                let memory = self.upload_bytes.empty_permit(Some(admitted.address.into()));
                local_responses::full_body(
                    upload::read(body, &rejection, memory, self.settings.max_message_bytes).await?,
                )
            };
            Ok(self.send(Request::from_parts(parts, body), &admitted).await)
        };

        let failed = tokio::select! {
            response = exchange => match response {
                Err(upload_failed) => upload_failed,
                Ok(Ok(response)) => {
                    log.request_id = header_str(response.headers(), REQUEST_ID_HEADER).map(str::to_owned);
                    let lifecycle = CallLifecycle { deadline, drain: self.drain.clone(), rejection, call, admitted, log };
                    return self.convert_response(kind, response, lifecycle);
                }
                Ok(Err(error)) => match (rejection.get(), asked) {
                    (Some(rejection), _) => (rejection.clone(), StatusCode::BAD_REQUEST),
                    (None, Some(headers)) => return local_responses::preflight_response(&headers),
                    (None, None) => return backend_error_response(kind, &error, log),
                },
            },
            () = sleep_until(response_deadline) => (deadline_exceeded_status(), StatusCode::GATEWAY_TIMEOUT),
            () = self.drain.clone().wait_for(ShutdownPhase::Cancelling) => (shutting_down_status(), StatusCode::SERVICE_UNAVAILABLE),
        };
        local_responses::error_response(kind, &failed.0, failed.1, log, None)
    }

    /// Converts the backend's response to the client's protocol.
    fn convert_response(
        &self,
        kind: RequestKind,
        backend_response: Response<Incoming>,
        lifecycle: CallLifecycle,
    ) -> Response<BoxBody> {
        let (mut parts, body) = backend_response.into_parts();
        let encoding = header_str(&parts.headers, CONTENT_TYPE).and_then(Encoding::from_content_type);
        let form = match (kind, encoding) {
            (RequestKind::Native, _) => {
                if let Some(status) =
                    Status::from_response_head(parts.status.as_u16(), |name| header_str(&parts.headers, name))
                {
                    let mut response = local_responses::grpc_error_response(&status);
                    rewrite_for_native_grpc(&mut parts.headers);
                    for (name, value) in &parts.headers {
                        response
                            .headers_mut()
                            .entry(name)
                            .or_insert_with(|| value.clone());
                    }
                    return response;
                }
                rewrite_for_native_grpc(&mut parts.headers);
                ClientProtocol::Native
            }
            // A trailers-only error response has its status in the headers, so no trailer frame will follow.
            (RequestKind::Web(_), Some(_))
                if header_str(&parts.headers, "grpc-status").is_some_and(|code| code != "0") =>
            {
                ClientProtocol::Plain
            }
            (RequestKind::Web(_), Some(encoding)) => ClientProtocol::Web(encoding),
            _ => ClientProtocol::Plain,
        };
        remove_hop_by_hop_headers(&mut parts.headers);
        let body = ResponseBody::new(body, form, self.settings.max_message_bytes, lifecycle);
        Response::from_parts(parts, body.boxed_unsync())
    }
}

/// Returns the client's deadline plus a grace period, in which the backend can report the timeout itself. A
/// malformed header is left for the backend to reject.
fn client_deadline(kind: RequestKind, headers: &HeaderMap) -> Option<Instant> {
    if !matches!(kind, RequestKind::Native | RequestKind::Web(_)) {
        return None;
    }
    let timeout = deadline::parse(header_str(headers, "grpc-timeout")?).ok()?;
    Instant::now().checked_add(timeout)?.checked_add(DEADLINE_GRACE)
}

/// Builds the error response for a request that received no response from the backend.
pub(crate) fn backend_error_response(
    kind: RequestKind,
    error: &legacy::Error,
    log: CallLog,
) -> Response<BoxBody> {
    let status = Status::unavailable(if error.is_connect() {
        "the backend cannot be reached"
    } else {
        "the backend disconnected before responding: the outcome of the call is unknown"
    });
    local_responses::error_response(kind, &status, StatusCode::BAD_GATEWAY, log, Some(error))
}

/// Returns the time by which the backend must start responding. A client's deadline can only make this
/// earlier.
fn response_deadline(now: Instant, deadline: Option<Instant>) -> Instant {
    let longest = now + RESPONSE_TIMEOUT;
    deadline.map_or(longest, |deadline| deadline.min(longest))
}

#[cfg(test)]
mod tests {
    use hyper::header::HeaderValue;

    use super::*;

    #[test]
    fn client_deadline_uses_a_valid_grpc_timeout_header_only_for_grpc_calls() {
        let mut headers = HeaderMap::new();
        assert_eq!(client_deadline(RequestKind::Native, &headers), None);
        headers.insert("grpc-timeout", HeaderValue::from_static("1S"));
        assert!(client_deadline(RequestKind::Native, &headers).is_some());
        assert!(client_deadline(RequestKind::Web(Encoding::Text), &headers).is_some());
        assert_eq!(client_deadline(RequestKind::Plain, &headers), None);
        headers.insert("grpc-timeout", HeaderValue::from_static("soon"));
        assert_eq!(client_deadline(RequestKind::Native, &headers), None);
        headers.insert("grpc-timeout", HeaderValue::from_static("99999999H"));
        assert!(client_deadline(RequestKind::Native, &headers).is_some());
    }

    #[test]
    fn response_deadline_is_capped_at_the_response_timeout() {
        let now = Instant::now();
        assert_eq!(response_deadline(now, None), now + RESPONSE_TIMEOUT);
        assert_eq!(
            response_deadline(now, Some(now + RESPONSE_TIMEOUT * 2)),
            now + RESPONSE_TIMEOUT
        );
        assert_eq!(
            response_deadline(now, Some(now + DEADLINE_GRACE)),
            now + DEADLINE_GRACE
        );
    }
}
