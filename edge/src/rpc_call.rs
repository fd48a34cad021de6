//! Runs one RPC: checks its credential and headers, reads its body, and calls the backend. Start with
//! [`RpcCall::handle`].

use std::{rc::Rc, time::Duration};

use conclave_grpc_web::{
    Code, Status,
    cors::{self, EXPECTED_ROUTER_INSTANCE_HEADER},
    server::{self, CallParameters, Rejection},
};
use conclave_limits::{Caller, LoginStatus};
use conclave_operations::configuration::Settings;
use conclave_operations::telemetry::Route;
use conclave_proto::{
    Rpc as _, RpcKind,
    xmtp::backend::v1::{attachment_service::CreateUpload, configuration_service::GetConfiguration},
};
use conclave_topiclog::{Backend, CallContext, ShardLinks, messages::files::BaseUrl};
use futures_util::FutureExt as _;
use worker::web_sys::Response;

use crate::{
    authentication::{self, AuthError as CredentialRefusal},
    bindings,
    call_metadata::CallMetadata,
    caller, environment,
    platform::WorkerPlatform,
    request_body::RequestBody,
    request_recorder::RequestRecorder,
    response::BufferedResponse,
    response_body_source::BodySource,
    time,
};

/// A request that is handled as an RPC, even if its path is unknown.
pub(crate) struct RpcCall {
    pub(crate) head: CallMetadata,
    pub(crate) path: String,
    pub(crate) platform: WorkerPlatform,
    pub(crate) recorder: RequestRecorder,
    /// The caller, which is identified only by its IP address until [`RpcCall::admit`] has checked the
    /// credential.
    pub(crate) caller: Caller,
    /// What the host app's `authenticate` returned when the call was admitted. The login in `caller` may come
    /// from a token instead.
    pub(crate) app_login: LoginStatus,
    /// The shard connections of the stream on whose WebSocket this call arrived, if any.
    pub(crate) links: Option<ShardLinks<WorkerPlatform>>,
    kind: Option<RpcKind>,
}

impl RpcCall {
    pub(crate) fn new(head: CallMetadata, path: String, platform: WorkerPlatform) -> Self {
        let route = Route::from_path(Backend::<WorkerPlatform>::known_rpc_path(&path));
        Self {
            recorder: RequestRecorder::start(route, &head, environment::settings(&platform.env).ok()),
            kind: Backend::<WorkerPlatform>::rpc_kind(&path),
            caller: caller::guest_caller(&head),
            app_login: LoginStatus::NotOffered,
            links: None,
            head,
            path,
            platform,
        }
    }

    /// Runs or rejects a call that arrived as an HTTP request, and returns the response.
    pub(crate) async fn handle(mut self, body: RequestBody) -> Response {
        if self.is_bidirectional() && self.head.is_websocket_upgrade() {
            return self.handle_socket().boxed_local().await;
        }
        if !matches!(
            self.kind,
            Some(RpcKind::ServerStream | RpcKind::BidirectionalStream)
        ) {
            return self.handle_unary(body).await.into_http();
        }
        match self.admit_and_validate(&body).await {
            Ok((accepted, settings)) if self.is_bidirectional() => {
                self.run_duplex(accepted, &settings.backend).boxed_local().await
            }
            Ok((accepted, settings)) => self.run_stream(accepted, &settings, body).boxed_local().await,
            Err(rejection) => rejection.into_http(),
        }
    }

    /// Runs or rejects a unary call, whether it arrived over HTTP or on a WebSocket.
    pub(crate) async fn handle_unary(mut self, body: RequestBody) -> BufferedResponse {
        match self.admit_and_validate(&body).await {
            Ok((accepted, settings)) => self
                .run_unary(accepted, &settings, body)
                .await
                .unwrap_or_else(|status| self.respond_error(accepted.encoding, None, &status)),
            Err(rejection) => rejection,
        }
    }

    /// Admits the caller and validates the call's method and headers. A rejection of the caller takes
    /// precedence over any other error (AUTH-001, RATE-014).
    async fn admit_and_validate(
        &mut self,
        body: &RequestBody,
    ) -> Result<(CallParameters, Rc<Settings>), BufferedResponse> {
        let settings = environment::settings(&self.platform.env);
        let rejection = match &settings {
            Ok(settings) => self.admit(settings).await.err(),
            Err(_) => None,
        };
        let (encoding, status) = match (rejection, self.head.check(), settings) {
            (None, Ok(accepted), Ok(settings)) => return Ok((accepted, settings)),
            (rejection, Err(Rejection::Http { status }), _) => {
                self.discard_body(body).await;
                return Err(self.reject_http(rejection, status));
            }
            (
                Some(status),
                Ok(CallParameters { encoding, .. }) | Err(Rejection::Call { encoding, .. }),
                _,
            )
            | (None, Err(Rejection::Call { encoding, status }), _)
            | (None, Ok(CallParameters { encoding, .. }), Err(status)) => (encoding, status),
        };
        self.discard_body(body).await;
        Err(self.respond_error(encoding, None, &status))
    }

    /// Builds the plain HTTP error for a client that does not speak gRPC-Web. Reports `rejection` if the
    /// caller was not admitted. Otherwise the status is `head_status`, which the check of the method and
    /// headers produced, or 404 if the path is not an RPC path.
    fn reject_http(&self, rejection: Option<Status>, head_status: u16) -> BufferedResponse {
        match rejection {
            Some(rejection) => {
                let retry_after = self.record_rate_limit(&rejection);
                let advice = retry_after
                    .as_deref()
                    .map_or(("www-authenticate", "Bearer"), |seconds| ("retry-after", seconds));
                let fields = [&cors::RESPONSE_HEADERS[..], &[advice]].concat();
                self.respond_http(http_status(&rejection), &fields)
            }
            None if is_rpc_path(&self.path) => self.respond_http(head_status, &cors::RESPONSE_HEADERS),
            None => self.respond_http(404, &[]),
        }
    }

    /// Whether the path is one of the deployment's RPCs.
    pub(crate) fn is_known_rpc(&self) -> bool {
        self.kind.is_some()
    }

    pub(crate) fn is_bidirectional(&self) -> bool {
        self.kind == Some(RpcKind::BidirectionalStream)
    }

    async fn run_unary(
        &self,
        accepted: CallParameters,
        settings: &Settings,
        body: RequestBody,
    ) -> Result<BufferedResponse, Status> {
        let mut configuration = Rc::clone(&settings.backend);
        if let Some(credentials) = &settings.credentials
            && self.path == GetConfiguration::PATH
        {
            let keys = authentication::published_keys(credentials, &self.platform).await;
            Rc::make_mut(&mut configuration).auth.keys =
                keys.ok_or_else(|| CredentialRefusal::NoKeys.status())?;
        }
        if configuration.files.is_enabled
            && configuration.files.base_url.is_none()
            && [GetConfiguration::PATH, CreateUpload::PATH].contains(&self.path.as_str())
        {
            // A Worker can learn its own URL only from incoming requests.
            Rc::make_mut(&mut configuration).files.base_url = BaseUrl::from_request_url(&self.head.url());
        }
        let mut backend = self.platform.backend(&configuration);
        if let Some(links) = &self.links {
            backend = backend.with_shard_links(links.clone());
        }
        let context = self.context(accepted.timeout);
        let (message, memory) = self
            .read_message(body, accepted.encoding, &backend, &context)
            .await?;
        let length = message.len();
        let reply = with_deadline(
            &context,
            backend.handle_unary(&self.path, message, length, &context),
        )
        .await?;
        Ok(self.respond_unary(accepted.encoding, reply, memory))
    }

    async fn run_stream(
        self,
        CallParameters { encoding, timeout }: CallParameters,
        settings: &Settings,
        body: RequestBody,
    ) -> Response {
        let backend = self.platform.backend(&settings.backend);
        let opened = async {
            let context = self.context(timeout);
            let (message, _memory) = self.read_message(body, encoding, &backend, &context).await?;
            let length = message.len();
            with_deadline(
                &context,
                backend.open_server_stream(&self.path, message, length, &context),
            )
            .await?
        };
        let session = match opened.await {
            Ok(session) => session,
            Err(status) => return self.respond_error(encoding, None, &status).into_http(),
        };
        self.recheck_login(&backend, &session);
        let headers = self.headers(&server::response_headers(encoding), session.router_instance());
        let max_bytes = bytes_limit(settings.backend.limits.max_response_bytes);
        let source = BodySource::new(session, encoding, max_bytes, self.recorder);
        bindings::stream_response(headers, source)
    }

    /// Builds the backend's context for this call: its deadline, expected Router instance and caller.
    pub(crate) fn context(&self, timeout: Option<Duration>) -> CallContext {
        CallContext {
            deadline_ms: timeout.map(|timeout| u32::try_from(timeout.as_millis()).unwrap_or(u32::MAX)),
            expected_router_instance: self.head.header(EXPECTED_ROUTER_INSTANCE_HEADER),
            caller: self.caller.clone(),
        }
    }
}

/// Returns the HTTP status for a rejected caller that does not speak gRPC-Web.
fn http_status(rejection: &Status) -> u16 {
    match rejection.code {
        Code::Unauthenticated => 401,
        Code::PermissionDenied => 403,
        Code::ResourceExhausted => 429,
        _ => 503,
    }
}

/// Whether a path is of the form `/package.Service/Method`.
pub(crate) fn is_rpc_path(path: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty()
            && word
                .bytes()
                .all(|byte| byte.is_ascii_alphanumeric() || byte == b'_')
    };
    let Some((service, method)) = path.strip_prefix('/').and_then(|path| path.split_once('/')) else {
        return false;
    };
    service.contains('.') && service.split('.').all(is_word) && is_word(method)
}

pub(crate) fn bytes_limit(limit: u64) -> usize {
    usize::try_from(limit).unwrap_or(usize::MAX)
}

/// Returns the result of `work`, or DEADLINE_EXCEEDED if the call's deadline passes first.
pub(crate) async fn with_deadline<T>(
    context: &CallContext,
    work: impl Future<Output = T>,
) -> Result<T, Status> {
    let exceeded = |ms| Status::deadline_exceeded(format!("the call took longer than {ms} ms"));
    match context.deadline_ms {
        None => Ok(work.await),
        // Fail immediately, because `timeout` would start the work before checking the timer.
        Some(0) => Err(exceeded(0)),
        Some(ms) => time::timeout(ms, work).await.ok_or_else(|| exceeded(ms)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn is_rpc_path_requires_a_dotted_service_name_followed_by_a_method() {
        assert!(is_rpc_path("/xmtp.backend.v1.QueryService/Query"));
        for path in [
            "/",
            "/index.html",
            "/docs/index.html",
            "/a.b/",
            "/a.b/c/d",
            "/a..b/c",
            "/assets/app.js",
        ] {
            assert!(!is_rpc_path(path), "{path}");
        }
    }
}
