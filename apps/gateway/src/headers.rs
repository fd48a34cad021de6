//! Rewrites request and response headers between the client and the backend, and removes hop-by-hop headers.

use conclave_grpc_web::{Trailers, server::ENDS_AT_TRAILERS_HEADER};
use hyper::{
    HeaderMap, Uri, Version,
    header::{
        ACCEPT, CONNECTION, CONTENT_LENGTH, CONTENT_TYPE, EXPECT, HOST, HeaderName, HeaderValue,
        SEC_WEBSOCKET_EXTENSIONS, TE, TRAILER, TRANSFER_ENCODING, UPGRADE, VIA,
    },
    http::{
        request,
        uri::{Authority, PathAndQuery, Scheme},
    },
};

use crate::request_kind::RequestKind;

/// The content type of a native gRPC response.
pub(crate) const NATIVE_CONTENT_TYPE: HeaderValue = HeaderValue::from_static("application/grpc+proto");
const WEB_CONTENT_TYPE: HeaderValue = HeaderValue::from_static("application/grpc-web+proto");

/// Hop-by-hop headers (RFC 9110, 7.6.1), and headers that hyper handles itself.
const HOP_BY_HOP_HEADERS: [HeaderName; 8] = [
    CONNECTION,
    HeaderName::from_static("keep-alive"),
    HeaderName::from_static("proxy-connection"),
    TE,
    TRAILER,
    TRANSFER_ENCODING,
    UPGRADE,
    EXPECT,
];

/// Returns whether the header indicates that a proxy has forwarded the request.
fn is_proxy_header(name: &HeaderName) -> bool {
    let name = name.as_str();
    name.starts_with("x-forwarded-") || matches!(name, "forwarded" | "via" | "x-real-ip")
}

/// Removes the hop-by-hop headers, including those listed in `connection`. Proxy headers are kept even if
/// listed, so that a caller cannot hide that it came through a proxy.
pub(crate) fn remove_hop_by_hop_headers(headers: &mut HeaderMap) {
    let named: Vec<HeaderName> = headers
        .get_all(CONNECTION)
        .iter()
        .filter_map(|value| value.to_str().ok())
        .flat_map(|list| list.split(','))
        .filter_map(|name| name.trim().parse().ok())
        .filter(|name| !is_proxy_header(name))
        .collect();
    for name in named.iter().chain(&HOP_BY_HOP_HEADERS) {
        headers.remove(name);
    }
}

/// Rewrites an incoming request head for the backend at `upstream`.
pub(crate) fn rewrite_for_upstream(parts: &mut request::Parts, kind: RequestKind, upstream: &Authority) {
    let asked = parts
        .uri
        .authority()
        .and_then(|authority| HeaderValue::from_str(authority.as_str()).ok());
    let host = asked
        .or_else(|| parts.headers.get(HOST).cloned())
        .or_else(|| HeaderValue::from_str(upstream.as_str()).ok());
    let upgrade = (kind == RequestKind::Upgrade)
        .then(|| parts.headers.get(UPGRADE).cloned())
        .flatten();
    remove_hop_by_hop_headers(&mut parts.headers);
    if let Some(host) = host {
        parts.headers.insert(HOST, host);
    }
    if let Some(upgrade) = upgrade {
        // An upgrade is forwarded without a body. Given a length, the backend would mistake the next bytes on
        // the connection for the body.
        parts.headers.remove(CONTENT_LENGTH);
        // Disable WebSocket compression, because a 30 KiB message could inflate to 30 MiB in the backend.
        parts.headers.remove(SEC_WEBSOCKET_EXTENSIONS);
        parts
            .headers
            .insert(CONNECTION, HeaderValue::from_static("upgrade"));
        parts.headers.insert(UPGRADE, upgrade);
    }
    if parts.version == Version::HTTP_10 {
        // A bare nginx `proxy_pass` adds no proxy header, so its use of HTTP/1.0 is the only sign that the
        // caller may be remote.
        parts
            .headers
            .append(VIA, HeaderValue::from_static("1.0 conclave-gateway"));
    }
    if kind == RequestKind::Native {
        parts.headers.insert(CONTENT_TYPE, WEB_CONTENT_TYPE);
        parts.headers.insert(ACCEPT, WEB_CONTENT_TYPE);
    }
    if matches!(kind, RequestKind::Native | RequestKind::Web(_)) {
        parts
            .headers
            .insert(ENDS_AT_TRAILERS_HEADER, HeaderValue::from_static("1"));
    }
    let path = parts.uri.path_and_query().cloned();
    parts.uri = upstream_uri(upstream, path);
    parts.version = Version::HTTP_11;
}

fn upstream_uri(upstream: &Authority, path: Option<PathAndQuery>) -> Uri {
    Uri::builder()
        .scheme(Scheme::HTTP)
        .authority(upstream.clone())
        .path_and_query(path.unwrap_or_else(|| PathAndQuery::from_static("/")))
        .build()
        .expect("all three parts are there")
}

/// Converts gRPC-Web response headers to native gRPC, and removes the CORS headers.
pub(crate) fn rewrite_for_native_grpc(headers: &mut HeaderMap) {
    remove_hop_by_hop_headers(headers);
    headers.remove(CONTENT_LENGTH);
    let of_browsers: Vec<HeaderName> = headers
        .keys()
        .filter(|name| name.as_str().starts_with("access-control-"))
        .cloned()
        .collect();
    for name in of_browsers {
        headers.remove(name);
    }
    headers.insert(CONTENT_TYPE, NATIVE_CONTENT_TYPE);
}

/// Converts gRPC trailers to HTTP trailers, skipping entries that are invalid in HTTP.
pub(crate) fn to_http_trailers(trailers: &Trailers) -> HeaderMap {
    let mut map = HeaderMap::new();
    for (name, value) in trailers.iter() {
        if let (Ok(name), Ok(value)) = (name.parse::<HeaderName>(), value.parse::<HeaderValue>()) {
            map.append(name, value);
        }
    }
    map
}

#[cfg(test)]
mod tests {
    use hyper::Request;

    use super::*;

    fn carried(kind: RequestKind, uri: &str, headers: &[(&str, &str)]) -> request::Parts {
        let mut request = Request::builder().uri(uri).version(Version::HTTP_2);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let (mut parts, ()) = request.body(()).expect("a request").into_parts();
        rewrite_for_upstream(&mut parts, kind, &Authority::from_static("127.0.0.1:1"));
        parts
    }

    #[test]
    fn native_grpc_request_headers_are_rewritten_to_grpc_web() {
        let parts = carried(
            RequestKind::Native,
            "http://api.example/a.B/C",
            &[
                ("content-type", "application/grpc"),
                ("te", "trailers"),
                ("grpc-timeout", "1S"),
                ("grpc-encoding", "gzip"),
                ("authorization", "Bearer x"),
                ("conclave-expected-router-instance", "rti_x"),
            ],
        );
        assert_eq!(parts.uri, "http://127.0.0.1:1/a.B/C");
        assert_eq!(parts.version, Version::HTTP_11);
        let get = |name: &str| parts.headers.get(name).and_then(|value| value.to_str().ok());
        assert_eq!(get("host"), Some("api.example"));
        assert_eq!(get("content-type"), Some("application/grpc-web+proto"));
        assert_eq!(get("te"), None);
        for (name, value) in [
            ("grpc-timeout", "1S"),
            ("grpc-encoding", "gzip"),
            ("authorization", "Bearer x"),
        ] {
            assert_eq!(get(name), Some(value));
        }
        assert_eq!(get("conclave-expected-router-instance"), Some("rti_x"));
    }

    #[test]
    fn hop_by_hop_headers_are_removed_except_those_needed_for_an_upgrade() {
        let headers = [
            ("connection", "keep-alive, x-hop"),
            ("x-hop", "1"),
            ("keep-alive", "5"),
            ("transfer-encoding", "chunked"),
            ("upgrade", "websocket"),
            ("host", "a.example"),
            ("x-end", "2"),
        ];
        let parts = carried(RequestKind::Plain, "/page?q=1", &headers);
        let mut names: Vec<_> = parts.headers.keys().map(HeaderName::as_str).collect();
        names.sort_unstable();
        assert_eq!(names, ["host", "x-end"]);
        assert_eq!(parts.uri, "http://127.0.0.1:1/page?q=1");
        let parts = carried(RequestKind::Upgrade, "/", &headers);
        assert_eq!(
            parts.headers.get("upgrade").map(HeaderValue::as_bytes),
            Some(&b"websocket"[..])
        );
        assert_eq!(
            parts.headers.get("connection").map(HeaderValue::as_bytes),
            Some(&b"upgrade"[..])
        );
    }

    #[test]
    fn forwarding_headers_are_kept_even_if_listed_in_the_connection_header() {
        for name in ["x-forwarded-for", "x-real-ip", "forwarded", "via"] {
            let parts = carried(
                RequestKind::Plain,
                "/",
                &[("connection", name), (name, "192.0.2.1")],
            );
            assert!(parts.headers.contains_key(name), "{name}");
        }
    }

    #[test]
    fn native_grpc_responses_omit_cors_headers_and_content_length() {
        let mut headers = HeaderMap::new();
        for (name, value) in [
            ("content-type", "application/grpc-web+proto"),
            ("access-control-allow-origin", "*"),
            ("access-control-expose-headers", "grpc-status"),
            ("x-request-id", "r"),
            ("content-length", "5"),
        ] {
            headers.insert(name, HeaderValue::from_static(value));
        }
        rewrite_for_native_grpc(&mut headers);
        let mut names: Vec<_> = headers.keys().map(HeaderName::as_str).collect();
        names.sort_unstable();
        assert_eq!(names, ["content-type", "x-request-id"]);
        assert_eq!(headers["content-type"], "application/grpc+proto");
    }
}
