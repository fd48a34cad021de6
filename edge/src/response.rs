//! Builds HTTP responses, and records their size and status.

use conclave_grpc_web::{
    Code, Encoding, Status,
    cors::{NOW_HEADER, REQUEST_ID_HEADER, ROUTER_INSTANCE_HEADER},
    server::{self, RESPONSE_HTTP_STATUS},
};
use conclave_limits::Lease;
use conclave_topiclog::{Reply, TRANSPORT_CEILING_BYTES};
use js_sys::Uint8Array;
use wasm_bindgen::prelude::wasm_bindgen;
use worker::{
    console_error,
    web_sys::{Headers, Response},
};

use crate::{
    bindings::{header, large_response, whole_response},
    call::{Call, bytes_limit},
    platform::PassedResponse,
    time,
};

/// A response up to this size fits the network's buffers, so a client cannot keep it in memory by not reading.
const UNCOUNTED_BYTES_MAX: usize = 16 << 10;

/// The memory of a response that is being sent. JavaScript frees it.
#[wasm_bindgen]
#[allow(unreachable_pub, reason = "wasm-bindgen exports only what is public")]
pub struct ResponseMemory {
    _lease: Lease,
}

/// A response that does not belong to an RPC.
pub(crate) fn plain(status: u16, headers: &[(&str, &str)], body: &[u8]) -> Response {
    let parts = Vec::from_iter((!body.is_empty()).then(|| body.into()));
    whole_response(status, to_headers(headers.iter().copied()), parts)
}

fn to_headers<'a>(fields: impl Iterator<Item = (&'a str, &'a str)>) -> Headers {
    let headers = worker::Headers::new();
    for (name, value) in fields {
        if let Err(error) = headers.append(name, value) {
            console_error!("cannot set the header {name}: {error}");
        }
    }
    headers.0
}

impl Call {
    /// The response headers: `fields`, the request id, the time, and the Router instance if it is known.
    pub(crate) fn headers(&self, fields: &[(&str, &str)], instance: Option<&str>) -> Headers {
        let request_id = (REQUEST_ID_HEADER, self.recording.request_id());
        let instance = instance.map(|instance| (ROUTER_INSTANCE_HEADER, instance));
        let now = (time::now_ms() / 1_000).to_string();
        let own = [request_id, (NOW_HEADER, &now)];
        to_headers(fields.iter().copied().chain(own).chain(instance))
    }

    /// The response of a unary RPC. A large one counts as `memory` until it is sent.
    pub(crate) fn respond_unary(
        &self,
        encoding: Encoding,
        reply: Reply<PassedResponse>,
        mut memory: Lease,
    ) -> Response {
        // The backend has already applied max_response_bytes, from which GetConfiguration is exempt (CONF-009).
        let max_bytes = bytes_limit(TRANSPORT_CEILING_BYTES);
        let parts = reply.result.and_then(|message| match message {
            // The message stays in JavaScript's memory. Only the framing is built here.
            PassedResponse::Received(message) if encoding == Encoding::Binary => {
                let (before, after) = server::unary_response_around(message.length() as usize, max_bytes)
                    .map_err(server::MessageTooLong::out_of_range)?;
                Ok(vec![before[..].into(), message, after[..].into()])
            }
            message => {
                let body = server::unary_response(encoding, &Ok(message.into_bytes()), max_bytes);
                Ok(vec![body[..].into()])
            }
        });
        let instance = reply.router_instance.as_deref();
        match parts {
            Ok(parts) => {
                let headers = self.headers(&server::response_headers(encoding), instance);
                let bytes: usize = parts.iter().map(|part| part.length() as usize).sum();
                if bytes <= UNCOUNTED_BYTES_MAX {
                    return self.respond(Code::Ok, headers, parts);
                }
                self.recording.ended(Code::Ok);
                self.recording.sent(bytes);
                memory.resize(bytes as u64);
                large_response(headers, parts, ResponseMemory { _lease: memory })
            }
            Err(status) => self.respond_error(encoding, instance, &status),
        }
    }

    /// The response of an RPC that failed before its first message.
    pub(crate) fn respond_error(
        &self,
        encoding: Encoding,
        instance: Option<&str>,
        status: &Status,
    ) -> Response {
        let trailers = server::trailers_only(status).filter(|_| !self.may_be_translated());
        let mut fields = server::response_headers(encoding).to_vec();
        let retry_after = self.note_limit(status);
        fields.extend(retry_after.as_deref().map(|seconds| ("retry-after", seconds)));
        let mut parts = Vec::new();
        match &trailers {
            Some(trailers) => fields.extend(trailers.iter()),
            None => parts.push(server::error_response(encoding, status)[..].into()),
        }
        self.respond(status.code, self.headers(&fields, instance), parts)
    }

    /// Whether Cloudflare may have translated this call from native gRPC. Its translation needs a trailer frame.
    fn may_be_translated(&self) -> bool {
        header(&self.request, "cf-ray").is_some() && header(&self.request, "x-grpc-web").is_none()
    }

    fn respond(&self, code: Code, headers: Headers, parts: Vec<Uint8Array>) -> Response {
        self.recording.ended(code);
        self.recording
            .sent(parts.iter().map(|part| part.length() as usize).sum());
        whole_response(RESPONSE_HTTP_STATUS, headers, parts)
    }
}
