//! Classifies a request by its method, HTTP version and headers.

use conclave_grpc_web::{Encoding, head_frame};
use hyper::{
    HeaderMap, Method, Request, StatusCode, Version,
    header::{ACCESS_CONTROL_REQUEST_METHOD, CONTENT_TYPE, UPGRADE},
};

/// The kind of a request, which decides how it is handled.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum RequestKind {
    /// A native gRPC call, which is translated to gRPC-Web.
    Native,
    /// A gRPC-Web call, which is passed through.
    Web(Encoding),
    /// A WebSocket upgrade. Upgrades to other protocols are ignored, and those requests are handled normally.
    Upgrade,
    /// A CORS preflight.
    Preflight,
    /// Any other request: for the site, or one that the backend will reject.
    Plain,
    /// A request that the gateway rejects with this HTTP status.
    Rejected(StatusCode),
}

impl RequestKind {
    pub(crate) fn classify<B>(request: &Request<B>) -> RequestKind {
        let content_type = header_str(request.headers(), CONTENT_TYPE).unwrap_or_default();
        if request.method() == Method::CONNECT {
            RequestKind::Rejected(StatusCode::METHOD_NOT_ALLOWED)
        } else if let Some(encoding) = Encoding::from_content_type(content_type) {
            RequestKind::Web(encoding)
        } else if head_frame::is_head_frame_content_type(content_type) {
            RequestKind::Web(Encoding::Binary)
        } else if is_native_grpc(content_type) {
            classify_native(request, content_type)
        } else if is_websocket(request) {
            RequestKind::Upgrade
        } else if request.method() == Method::OPTIONS
            && request.headers().contains_key(ACCESS_CONTROL_REQUEST_METHOD)
        {
            RequestKind::Preflight
        } else {
            RequestKind::Plain
        }
    }
}

/// Returns a header's value as a string, or `None` if it is missing or not visible ASCII.
pub(crate) fn header_str(headers: &HeaderMap, name: impl hyper::header::AsHeaderName) -> Option<&str> {
    headers.get(name)?.to_str().ok()
}

fn is_websocket<B>(request: &Request<B>) -> bool {
    let offered = header_str(request.headers(), UPGRADE);
    request.method() == Method::GET
        && request.version() <= Version::HTTP_11
        && offered.is_some_and(|offered| offered.trim().eq_ignore_ascii_case("websocket"))
}

fn classify_native<B>(request: &Request<B>, content_type: &str) -> RequestKind {
    if request.version() != Version::HTTP_2 {
        // Native gRPC needs HTTP/2 for its trailers.
        RequestKind::Rejected(StatusCode::HTTP_VERSION_NOT_SUPPORTED)
    } else if request.method() != Method::POST {
        RequestKind::Rejected(StatusCode::METHOD_NOT_ALLOWED)
    } else if is_grpc_proto(content_type) {
        RequestKind::Native
    } else {
        RequestKind::Rejected(StatusCode::UNSUPPORTED_MEDIA_TYPE)
    }
}

/// Returns the media type without its parameters.
fn media_type(content_type: &str) -> &str {
    content_type.split(';').next().unwrap_or_default().trim()
}

/// Returns whether the content type is native gRPC with protobuf messages.
fn is_grpc_proto(content_type: &str) -> bool {
    let media_type = media_type(content_type);
    ["application/grpc", "application/grpc+proto"]
        .iter()
        .any(|name| media_type.eq_ignore_ascii_case(name))
}

/// Returns whether the content type is native gRPC with any message format.
fn is_native_grpc(content_type: &str) -> bool {
    let media_type = media_type(content_type).to_ascii_lowercase();
    media_type == "application/grpc" || media_type.starts_with("application/grpc+")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn kind(method: Method, version: Version, headers: &[(&str, &str)]) -> RequestKind {
        let mut request = Request::builder().method(method).version(version);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        RequestKind::classify(&request.body(()).expect("a request"))
    }

    #[test]
    fn native_grpc_is_distinguished_from_grpc_web_and_needs_http_2() {
        let h1 = Version::HTTP_11;
        let h2 = Version::HTTP_2;
        let of = |version, content_type| kind(Method::POST, version, &[("content-type", content_type)]);
        for native in ["application/grpc", "Application/gRPC+Proto; x=y"] {
            assert_eq!(of(h2, native), RequestKind::Native, "{native}");
            assert_eq!(
                of(h1, native),
                RequestKind::Rejected(StatusCode::HTTP_VERSION_NOT_SUPPORTED)
            );
        }
        assert_eq!(
            of(h2, "application/grpc+json"),
            RequestKind::Rejected(StatusCode::UNSUPPORTED_MEDIA_TYPE)
        );
        for version in [h1, h2] {
            assert_eq!(
                of(version, "application/grpc-web+proto"),
                RequestKind::Web(Encoding::Binary)
            );
            assert_eq!(
                of(version, "application/grpc-web-text"),
                RequestKind::Web(Encoding::Text)
            );
            assert_eq!(of(version, "application/grpc-unheard-of"), RequestKind::Plain);
            assert_eq!(of(version, "text/html"), RequestKind::Plain);
        }
        let get = kind(Method::GET, h2, &[("content-type", "application/grpc")]);
        assert_eq!(get, RequestKind::Rejected(StatusCode::METHOD_NOT_ALLOWED));
    }

    #[test]
    fn classify_recognizes_plain_upgrade_preflight_and_connect_requests() {
        let h1 = Version::HTTP_11;
        assert_eq!(kind(Method::GET, h1, &[]), RequestKind::Plain);
        assert_eq!(
            kind(Method::GET, h1, &[("upgrade", "websocket")]),
            RequestKind::Upgrade
        );
        for (method, version, offered) in [
            (Method::GET, h1, "h2c"),
            (Method::POST, h1, "websocket"),
            (Method::GET, Version::HTTP_2, "websocket"),
        ] {
            assert_eq!(
                kind(method, version, &[("upgrade", offered)]),
                RequestKind::Plain,
                "{offered}"
            );
        }
        assert_eq!(kind(Method::OPTIONS, h1, &[]), RequestKind::Plain);
        let preflight = kind(Method::OPTIONS, h1, &[("access-control-request-method", "POST")]);
        assert_eq!(preflight, RequestKind::Preflight);
        assert_eq!(
            kind(Method::CONNECT, h1, &[]),
            RequestKind::Rejected(StatusCode::METHOD_NOT_ALLOWED)
        );
    }
}
