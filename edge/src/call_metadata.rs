//! The method and headers of a call. They come from an HTTP request, and may be supplemented by a *head
//! frame*, which carries headers in a body or WebSocket message
//! (docs/decisions/0012-streams-and-websocket-calls.md). `RpcCall` reads only a [`CallMetadata`], so it
//! treats both sources alike.

use std::{net::IpAddr, rc::Rc};

use bytes::Bytes;
use conclave_credentials::bearer;
use conclave_grpc_web::{
    Encoding, Status,
    head_frame::{self, CallHead, HEAD_BYTES_MAX},
    server::{CallParameters, Rejection, RequestHead},
};
use conclave_proto::RpcKind;
use conclave_topiclog::{Backend, CallContext};
use js_sys::Uint8Array;
use wasm_bindgen::JsCast as _;
use worker::{Request, web_sys};

use crate::{
    app_login::AppLogin,
    bindings::{self, RequestBodyReader},
    cached_request::CachedRequest,
    caller, environment,
    platform::WorkerPlatform,
    request_body::RequestBody,
};

pub(crate) const SUBPROTOCOL_HEADER: &str = "sec-websocket-protocol";

/// The metadata of a call: everything except its path and body.
#[derive(Clone)]
pub(crate) struct CallMetadata {
    /// The call's own HTTP request, or the request that carries its head frame.
    request: Rc<CachedRequest>,
    address: Option<IpAddr>,
    frame: Option<CallHead>,
    app_login: Option<AppLogin>,
}

impl CallMetadata {
    pub(crate) fn from_request(request: Request, app_login: Option<AppLogin>) -> Self {
        // Cloudflare and the gateway overwrite this header, so clients cannot spoof it.
        let address = bindings::header(&request, "cf-connecting-ip").and_then(|text| text.parse().ok());
        Self {
            request: Rc::new(CachedRequest::new(request)),
            address,
            frame: None,
            app_login,
        }
    }

    /// Returns the head of a call that was tunnelled through this request with its headers in `frame`. Such a
    /// call is always treated as a binary gRPC-Web POST.
    pub(crate) fn with_head_frame(&self, frame: CallHead) -> Self {
        Self {
            request: Rc::clone(&self.request),
            address: self.address,
            frame: Some(frame),
            app_login: self.app_login.clone(),
        }
    }

    /// Returns the HTTP request that carries the call.
    pub(crate) fn request(&self) -> &web_sys::Request {
        self.request.inner()
    }

    /// Returns the URL of the HTTP request that carries the call.
    pub(crate) fn url(&self) -> String {
        self.request.url()
    }

    /// Returns the client's IP address, if the platform reports it.
    pub(crate) fn address(&self) -> Option<IpAddr> {
        self.address
    }

    /// Returns the host app's `authenticate` callback, if the backend runs in an app that provides one.
    pub(crate) fn app_login(&self) -> Option<&AppLogin> {
        self.app_login.as_ref()
    }

    /// Returns whether the HTTP request's own headers may identify the caller. This is always true if the app
    /// has an `authenticate` callback, which can read any header.
    pub(crate) fn may_carry_login(&self) -> bool {
        self.app_login.is_some() || self.request.header("authorization").is_some()
    }

    /// Returns the value of a header. `name` must be in lower case.
    pub(crate) fn header(&self, name: &str) -> Option<String> {
        let Some(frame) = &self.frame else {
            return self.request.header(name);
        };
        match name {
            "content-type" => Some(Encoding::Binary.content_type().to_owned()),
            "x-grpc-web" => Some("1".to_owned()),
            // These headers describe the WebSocket itself, not a call on it.
            "upgrade" | SUBPROTOCOL_HEADER => None,
            // The request's headers take precedence, so that a frame cannot override a header set by a proxy.
            _ => self.request.header(name).or_else(|| {
                let found = frame.headers().find(|(framed, _)| *framed == name);
                found.map(|(_, value)| value.to_owned())
            }),
        }
    }

    /// Whether the request asks for an upgrade to a WebSocket.
    pub(crate) fn is_websocket_upgrade(&self) -> bool {
        self.header("upgrade")
            .is_some_and(|value| value.trim().eq_ignore_ascii_case("websocket"))
    }

    /// Checks that this is the head of a gRPC-Web call.
    pub(crate) fn check(&self) -> Result<CallParameters, Rejection> {
        let method = match self.frame {
            Some(_) => "POST".to_owned(),
            None => self.request().method(),
        };
        RequestHead {
            method: &method,
            content_type: self.header("content-type").as_deref(),
            grpc_encoding: self.header("grpc-encoding").as_deref(),
            content_encoding: self.header("content-encoding").as_deref(),
            grpc_timeout: self.header("grpc-timeout").as_deref(),
        }
        .check()
    }

    /// Extracts the head frame (headers sent in the body) from a POST to `path`, if there is one. Returns the
    /// call's head and its remaining body.
    ///
    /// If the frame is not accepted, the head is returned unchanged. Its content type is then rejected, and
    /// the client retries the call with HTTP headers.
    pub(crate) async fn extract_head_frame(
        self,
        path: &str,
        platform: &WorkerPlatform,
    ) -> (Self, RequestBody) {
        let upload = RequestBodyReader::new(self.request());
        if self.may_have_head_frame(path) {
            let taken =
                self.await_input_before_admission(platform, 2 * HEAD_BYTES_MAX, take_head_frame(&upload));
            return match taken.await.ok().flatten() {
                Some(frame) => (self.with_head_frame(frame), RequestBody::Upload(upload)),
                // No valid head frame arrived. The client has not been admitted and has already been waited
                // for once, so do not wait for the rest of its body.
                None => (self, RequestBody::Buffered(Bytes::new())),
            };
        }
        (self, RequestBody::Upload(upload))
    }

    /// Runs `wait`, during which a client that has not been admitted can send up to `bytes` bytes. See
    /// [`Backend::await_input_before_admission`].
    pub(crate) async fn await_input_before_admission<T>(
        &self,
        platform: &WorkerPlatform,
        bytes: usize,
        wait: impl Future<Output = T>,
    ) -> Result<T, Status> {
        // Without valid settings no request is served, so there is no need to limit the memory that waiting
        // clients use.
        let Ok(settings) = environment::settings(&platform.env) else {
            return Ok(wait.await);
        };
        let context = CallContext::for_caller(caller::guest_caller(self));
        let backend = platform.backend(&settings.backend);
        backend
            .await_input_before_admission(bytes as u64, wait, &context)
            .await
    }

    /// Reads and discards the rest of a rejected `upload`, unless it is longer than `bytes`.
    pub(crate) async fn discard_upload(
        &self,
        upload: &RequestBodyReader,
        bytes: usize,
        platform: &WorkerPlatform,
    ) {
        // Expected: this fails if the client is slow and there is no memory to spare for waiting on it. The
        // client then receives its rejection immediately.
        let _ = self
            .await_input_before_admission(platform, 0, upload.discard(bytes))
            .await;
    }

    fn may_have_head_frame(&self, path: &str) -> bool {
        self.header("content-type")
            .is_some_and(|content_type| head_frame::is_head_frame_content_type(&content_type))
            && !self.has_browser_login()
            && Backend::<WorkerPlatform>::rpc_kind(path)
                .is_some_and(|kind| kind != RpcKind::BidirectionalStream)
    }

    /// Returns whether the request has a cookie or other credential that the browser may have added
    /// automatically. A request with a head frame needs no CORS preflight, so any site could use such a
    /// credential to get past a proxy.
    fn has_browser_login(&self) -> bool {
        self.header("cookie").is_some()
            || self
                .header("authorization")
                .is_some_and(|value| bearer::token_from_header(Some(&value)).is_err())
    }
}

/// Reads the head frame at the start of `upload`, and removes it.
async fn take_head_frame(upload: &RequestBodyReader) -> Option<CallHead> {
    let start: Uint8Array = upload.first_frame(HEAD_BYTES_MAX).await.ok()?.dyn_into().ok()?;
    let (frame, frame_bytes) = CallHead::parse_head_frame(&start.to_vec()).ok()?;
    upload.drop_first(frame_bytes);
    Some(frame)
}
