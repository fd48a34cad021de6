//! Builds responses, and records their size and status.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use bytes::Bytes;
use conclave_grpc_web::{
    Code, Encoding, Status, Trailers,
    cors::{EXPOSED_HEADERS, LOGIN_HEADER, NOW_HEADER, REQUEST_ID_HEADER, ROUTER_INSTANCE_HEADER},
    server::{self, RESPONSE_HTTP_STATUS},
};
use conclave_limits::{Evictable, EvictionLevel, Lease};
use conclave_proto::{Rpc as _, conclave::registry::v1::registry_service::GetSealingKey};
use conclave_topiclog::{TRANSPORT_CEILING_BYTES, UnaryResponse, platform::EncodedBody};
use js_sys::{Array, Uint8Array};
use wasm_bindgen::prelude::wasm_bindgen;
use worker::{
    console_error,
    web_sys::{Headers, Response},
};

use crate::{
    bindings::{large_response, whole_response},
    platform::ResponseBytes,
    rpc_call::{RpcCall, bytes_limit},
    time,
};

/// The maximum size of a response that needs no memory lease. Such a response fits in the network buffers, so
/// a client cannot pin it in memory by not reading.
const UNCOUNTED_BYTES_MAX: usize = 16 << 10;

/// The memory lease of a response that is being sent. JavaScript frees it.
#[wasm_bindgen]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub struct ResponseMemory(Rc<UnsentResponseParts>);

#[wasm_bindgen]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
impl ResponseMemory {
    /// Records that the client has just read a chunk of the response.
    #[wasm_bindgen(js_name = onChunkRead)]
    pub fn on_chunk_read(&self) {
        self.0.last_read_ns.set(time::now_ns());
    }
}

struct UnsentResponseParts {
    /// The unsent parts of the response. This is the same array that JavaScript sends from.
    parts: Array,
    lease: RefCell<Lease>,
    last_read_ns: Cell<u64>,
}

impl ResponseMemory {
    fn new(parts: Array, mut lease: Lease) -> Self {
        Self(Rc::<UnsentResponseParts>::new_cyclic(|unsent| {
            lease.set_evictable(unsent.clone());
            UnsentResponseParts {
                parts,
                lease: RefCell::new(lease),
                last_read_ns: Cell::new(time::now_ns()),
            }
        }))
    }
}

impl Evictable for UnsentResponseParts {
    fn unread_since_ns(&self) -> Option<u64> {
        Some(self.last_read_ns.get())
    }

    fn evict(&self, _: EvictionLevel) {
        self.parts.set_length(0);
        self.lease.take();
    }
}

/// A complete, non-streaming response to a call. It is sent either as an HTTP response or as a WebSocket
/// message.
pub(crate) struct BufferedResponse {
    code: Code,
    http_status: u16,
    fields: Vec<(String, String)>,
    parts: Vec<ResponseBytes>,
    /// The memory lease of a large response, held until it is sent.
    memory: Option<Lease>,
}

impl BufferedResponse {
    pub(crate) fn is_ok(&self) -> bool {
        self.code == Code::Ok
    }

    pub(crate) fn into_http(self) -> Response {
        let headers = to_headers(&self.fields);
        let parts = self.parts.into_iter().map(Uint8Array::from);
        match self.memory {
            Some(lease) => {
                let parts: Array = parts.collect();
                large_response(headers, &parts, ResponseMemory::new(parts.clone(), lease))
            }
            None => whole_response(self.http_status, headers, parts.collect()),
        }
    }

    /// Converts the response for sending on a WebSocket. Returns the headers that CORS exposes to pages, and
    /// the body.
    pub(crate) fn into_socket_response(self) -> (Trailers, Vec<u8>) {
        let mut exposed = Trailers::default();
        for (name, value) in &self.fields {
            if EXPOSED_HEADERS.split(", ").any(|listed| listed == name) {
                exposed.push(name, value);
            }
        }
        let parts: Vec<Bytes> = self.parts.into_iter().map(ResponseBytes::into_bytes).collect();
        (exposed, parts.concat())
    }
}

/// Builds a plain HTTP response for a request that is not an RPC.
pub(crate) fn plain_response(status: u16, headers: &[(&str, &str)], body: &[u8]) -> Response {
    let parts = Vec::from_iter((!body.is_empty()).then(|| body.into()));
    whole_response(status, to_headers(headers), parts)
}

pub(crate) fn to_headers(fields: &[(impl AsRef<str>, impl AsRef<str>)]) -> Headers {
    let headers = worker::Headers::new();
    for (name, value) in fields {
        let name = name.as_ref();
        if let Err(error) = headers.append(name, value.as_ref()) {
            console_error!("cannot set the header {name}: {error}");
        }
    }
    headers.0
}

impl RpcCall {
    /// Builds the headers of a streaming response.
    pub(crate) fn headers(&self, fields: &[(&str, &str)], instance: Option<&str>) -> Headers {
        to_headers(&self.with_common_headers(fields, instance))
    }

    /// Returns `fields` plus the headers that every response has: the request id, the time, and the Router
    /// instance and the login if they are known.
    fn with_common_headers(&self, fields: &[(&str, &str)], instance: Option<&str>) -> Vec<(String, String)> {
        let request_id = (REQUEST_ID_HEADER, self.recorder.request_id());
        let instance = instance.map(|instance| (ROUTER_INSTANCE_HEADER, instance));
        let now = (time::now_ms() / 1_000).to_string();
        let own = [request_id, (NOW_HEADER, &now)];
        let login_id = self.login_id();
        let login = login_id.as_deref().map(|id| (LOGIN_HEADER, id));
        let all = fields.iter().copied().chain(own).chain(instance).chain(login);
        all.map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    /// Builds the response to a unary RPC. A large response is charged to the `memory` lease until it has
    /// been sent.
    pub(crate) fn respond_unary(
        &self,
        encoding: Encoding,
        reply: UnaryResponse<ResponseBytes>,
        mut memory: Lease,
    ) -> BufferedResponse {
        // The backend has already applied max_response_bytes, from which GetConfiguration is exempt
        // (CONF-009).
        let max_bytes = bytes_limit(TRANSPORT_CEILING_BYTES);
        let parts = reply.result.and_then(|message| match message {
            // The message stays in JavaScript's memory. Only the framing is built here.
            ResponseBytes::InJs(message) if encoding == Encoding::Binary => {
                let (before, after) = server::unary_response_framing(message.length() as usize, max_bytes)
                    .map_err(server::MessageTooLong::to_out_of_range_status)?;
                Ok(vec![before.into(), ResponseBytes::InJs(message), after.into()])
            }
            message => {
                let body = server::unary_response(encoding, &Ok(message.into_bytes()), max_bytes);
                Ok(vec![ResponseBytes::InWasm(body)])
            }
        });
        let instance = reply.router_instance.as_deref();
        match parts {
            Ok(parts) => {
                let bytes = total_bytes(&parts);
                let mut fields = self.with_common_headers(&server::response_headers(encoding), instance);
                if self.path == GetSealingKey::PATH {
                    fields.push(("cache-control".to_owned(), "no-store".to_owned()));
                }
                let mut response = self.respond(Code::Ok, fields, parts);
                if bytes > UNCOUNTED_BYTES_MAX {
                    memory.resize(bytes as u64);
                    response.memory = Some(memory);
                }
                response
            }
            Err(status) => self.respond_error(encoding, instance, &status),
        }
    }

    /// Builds the response to an RPC that failed before its first message.
    pub(crate) fn respond_error(
        &self,
        encoding: Encoding,
        instance: Option<&str>,
        status: &Status,
    ) -> BufferedResponse {
        let trailers = server::trailers_only(status).filter(|_| !self.may_be_from_native_grpc());
        let mut fields = server::response_headers(encoding).to_vec();
        let retry_after = self.record_rate_limit(status);
        fields.extend(retry_after.as_deref().map(|seconds| ("retry-after", seconds)));
        let mut parts = Vec::new();
        match &trailers {
            Some(trailers) => fields.extend(trailers.iter()),
            None => parts.push(server::error_response(encoding, status).into()),
        }
        self.respond(status.code, self.with_common_headers(&fields, instance), parts)
    }

    /// Builds a plain HTTP response for a client that does not speak gRPC-Web.
    pub(crate) fn respond_http(&self, http_status: u16, fields: &[(&str, &str)]) -> BufferedResponse {
        let code = Code::from_http_status(http_status);
        BufferedResponse {
            http_status,
            ..self.respond(code, self.with_common_headers(fields, None), Vec::new())
        }
    }

    /// Returns whether Cloudflare may have translated this call from native gRPC. That translation requires
    /// the status to be in a trailer frame.
    fn may_be_from_native_grpc(&self) -> bool {
        self.head.header("cf-ray").is_some() && self.head.header("x-grpc-web").is_none()
    }

    fn respond(
        &self,
        code: Code,
        fields: Vec<(String, String)>,
        parts: Vec<ResponseBytes>,
    ) -> BufferedResponse {
        self.recorder.record_status(code);
        self.recorder.record_sent(total_bytes(&parts));
        BufferedResponse {
            code,
            http_status: RESPONSE_HTTP_STATUS,
            fields,
            parts,
            memory: None,
        }
    }
}

fn total_bytes(parts: &[ResponseBytes]) -> usize {
    parts.iter().map(EncodedBody::length).sum()
}
