//! Responses that the gateway generates itself, for example when the backend is unreachable.

use std::{
    error::Error,
    hash::{BuildHasher as _, Hasher as _, RandomState},
};

use bytes::{Bytes, BytesMut};
use conclave_grpc_web::{Encoding, Status, Trailers, cors, frame};
use http_body_util::{BodyExt as _, Empty, Full};
use hyper::{
    HeaderMap, Response, StatusCode,
    header::{CONTENT_TYPE, HeaderName, HeaderValue},
};

use crate::{
    BoxBody,
    headers::{NATIVE_CONTENT_TYPE, to_http_trailers},
    log::CallLog,
    request_kind::{RequestKind, header_str},
};

pub(crate) fn empty_body() -> BoxBody {
    Empty::new().map_err(|never| match never {}).boxed_unsync()
}

pub(crate) fn full_body(bytes: impl Into<Bytes>) -> BoxBody {
    Full::new(bytes.into())
        .map_err(|never| match never {})
        .boxed_unsync()
}

/// Builds an error response in the request's protocol, and logs it with the request id that the client
/// receives. `http_status` is used only for requests that are not RPCs.
pub(crate) fn error_response(
    kind: RequestKind,
    status: &Status,
    http_status: StatusCode,
    mut log: CallLog,
    cause: Option<&dyn Error>,
) -> Response<BoxBody> {
    let id = new_request_id();
    log.request_id = Some(id.clone());
    log.log_end(status, cause);
    let mut response = match kind {
        RequestKind::Native => grpc_error_response(status),
        RequestKind::Web(encoding) => grpc_web_error_response(encoding, status),
        RequestKind::Upgrade | RequestKind::Preflight | RequestKind::Plain | RequestKind::Rejected(_) => {
            plain_text_response(http_status, &status.message)
        }
    };
    if let Ok(id) = HeaderValue::from_str(&id) {
        response
            .headers_mut()
            .insert(HeaderName::from_static(cors::REQUEST_ID_HEADER), id);
    }
    response
}

/// Builds a headers-only native gRPC error response.
pub(crate) fn grpc_error_response(status: &Status) -> Response<BoxBody> {
    let mut response = Response::new(empty_body());
    *response.headers_mut() = to_http_trailers(&Trailers::from_status(status));
    response.headers_mut().insert(CONTENT_TYPE, NATIVE_CONTENT_TYPE);
    response
}

/// Builds a headers-only gRPC-Web error response that any origin can read.
fn grpc_web_error_response(encoding: Encoding, status: &Status) -> Response<BoxBody> {
    let mut response = grpc_error_response(status);
    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static(encoding.content_type()));
    for (name, value) in cors::RESPONSE_HEADERS {
        headers.insert(HeaderName::from_static(name), HeaderValue::from_static(value));
    }
    response
}

/// Builds the trailer frame that ends a gRPC-Web response.
pub(crate) fn trailer_frame(encoding: Encoding, status: &Status) -> Bytes {
    let mut frames = BytesMut::new();
    frame::put_trailers(&mut frames, &Trailers::from_status(status));
    frame::encode_body(frames, encoding)
}

/// Builds a plain-text response for a request that is not an RPC.
pub(crate) fn plain_text_response(status: StatusCode, message: &str) -> Response<BoxBody> {
    let mut response = Response::new(full_body(format!("{message}\n")));
    *response.status_mut() = status;
    response.headers_mut().insert(
        CONTENT_TYPE,
        HeaderValue::from_static("text/plain; charset=utf-8"),
    );
    response
}

/// Responds to a CORS preflight when the backend cannot, so that the browser makes the actual call and sees
/// its error.
pub(crate) fn preflight_response(headers: &HeaderMap) -> Response<BoxBody> {
    let mut response = Response::new(empty_body());
    *response.status_mut() = StatusCode::NO_CONTENT;
    for (name, value) in cors::preflight_headers(header_str(headers, "access-control-request-headers")) {
        if let Ok(value) = HeaderValue::from_str(&value) {
            response
                .headers_mut()
                .insert(HeaderName::from_static(name), value);
        }
    }
    response
}

/// Generates a UUID-shaped id for a request that has none from the backend. It only needs to be unique.
fn new_request_id() -> String {
    let random = || RandomState::new().build_hasher().finish();
    let high = random();
    let low = random();
    format!(
        "{:08x}-{:04x}-4{:03x}-{:04x}-{:012x}",
        high >> 32,
        (high >> 16) & 0xffff,
        high & 0xfff,
        0x8000 | (low >> 48) & 0x3fff,
        low & 0xffff_ffff_ffff
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn request_ids_are_distinct_v4_uuids() {
        let one = new_request_id();
        let other = new_request_id();
        assert_ne!(one, other);
        let lengths: Vec<_> = one.split('-').map(str::len).collect();
        assert_eq!(lengths, [8, 4, 4, 4, 12]);
        assert!(
            one.chars()
                .all(|letter| letter == '-' || letter.is_ascii_hexdigit()),
            "{one}"
        );
        assert_eq!(&one[14..15], "4");
    }

    #[test]
    fn error_response_uses_the_protocol_of_the_request() {
        let status = Status::unavailable("no backend");
        let fail = |kind| error_response(kind, &status, StatusCode::BAD_GATEWAY, CallLog::new("/"), None);
        let native = fail(RequestKind::Native);
        assert_eq!(native.status(), StatusCode::OK);
        assert_eq!(native.headers()["grpc-status"], "14");
        assert_eq!(native.headers()["grpc-message"], "no backend");
        assert!(hyper::body::Body::is_end_stream(native.body()), "one head is all");
        let web = fail(RequestKind::Web(Encoding::Binary));
        assert_eq!(web.headers()["access-control-allow-origin"], "*");
        assert_eq!(web.headers()["content-type"], "application/grpc-web+proto");
        assert_eq!(fail(RequestKind::Plain).status(), StatusCode::BAD_GATEWAY);
        for response in [native, web] {
            assert!(response.headers().contains_key("x-request-id"));
        }
    }
}
