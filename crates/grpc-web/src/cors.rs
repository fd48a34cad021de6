//! CORS headers that let a page on another origin call an RPC and read its status (API-285).
//!
//! These headers allow every origin, which is safe because the service uses no cookies. The Worker itself
//! rejects calls from origins that the operator has not allowed, since CORS would not stop a WebSocket.

use std::borrow::Cow;

/// The response header that identifies the Router instance.
pub const ROUTER_INSTANCE_HEADER: &str = "conclave-router-instance";
/// The request header in which a publish declares the Router instance it expects.
pub const EXPECTED_ROUTER_INSTANCE_HEADER: &str = "conclave-expected-router-instance";
/// The request header that carries an agent's signed proof of identity.
pub const AGENT_HEADER: &str = "conclave-agent";
/// The response header that carries the server's time, in seconds since the Unix epoch. Clients use it to
/// timestamp their proofs of identity.
pub const NOW_HEADER: &str = "conclave-now";
/// The response header that carries the principal id of the user whom the app's `authenticate` identified.
pub const LOGIN_HEADER: &str = "conclave-login";
/// The header that identifies a request in the log.
pub const REQUEST_ID_HEADER: &str = "x-request-id";

/// The response headers that a cross-origin page may read.
pub const EXPOSED_HEADERS: &str = "grpc-status, grpc-message, grpc-status-details-bin, x-request-id, conclave-router-instance, conclave-now, conclave-login";
/// The HTTP methods that a cross-origin page may use.
pub const ALLOWED_METHODS: &str = "POST, OPTIONS";
/// The allowed request headers if a preflight does not list any.
pub const DEFAULT_ALLOWED_HEADERS: &str = "content-type, grpc-timeout, x-grpc-web, x-user-agent, authorization, \
     x-request-id, traceparent, tracestate, conclave-expected-router-instance, conclave-agent";
/// How long a browser may cache a preflight response, in seconds. Browsers apply their own lower limit.
pub const PREFLIGHT_MAX_AGE_SECONDS: &str = "86400";

/// The HTTP status of a preflight response. The response must have no body, not even an empty one.
pub const PREFLIGHT_HTTP_STATUS: u16 = 204;

/// The header fields to set on every response to a call, errors included.
pub const RESPONSE_HEADERS: [(&str, &str); 2] = [
    ("access-control-allow-origin", "*"),
    ("access-control-expose-headers", EXPOSED_HEADERS),
];

/// Returns the headers of a preflight response for any path. Send them with [`PREFLIGHT_HTTP_STATUS`].
///
/// Allows the headers the browser requested, or [`DEFAULT_ALLOWED_HEADERS`] if its list is invalid.
#[must_use]
pub fn preflight_headers(requested_headers: Option<&str>) -> [(&'static str, Cow<'static, str>); 5] {
    let allowed = requested_headers
        .filter(|list| is_header_list(list))
        .map_or(Cow::Borrowed(DEFAULT_ALLOWED_HEADERS), |list| {
            Cow::Owned(list.to_owned())
        });
    [
        ("access-control-allow-origin", "*".into()),
        ("access-control-allow-methods", ALLOWED_METHODS.into()),
        ("access-control-allow-headers", allowed),
        ("access-control-max-age", PREFLIGHT_MAX_AGE_SECONDS.into()),
        ("vary", "access-control-request-headers".into()),
    ]
}

/// Returns whether `list` consists of header names (RFC 9110 tokens) separated by commas and spaces.
fn is_header_list(list: &str) -> bool {
    !list.trim().is_empty()
        && list
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~, ".contains(&byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn allowed(requested: Option<&str>) -> String {
        let headers = preflight_headers(requested);
        headers
            .iter()
            .find(|(name, _)| *name == "access-control-allow-headers")
            .expect("set")
            .1
            .to_string()
    }

    // API-285
    #[test]
    fn cors_exposes_the_grpc_status_request_id_and_router_instance_headers() {
        for name in [
            "grpc-status",
            "grpc-message",
            "grpc-status-details-bin",
            REQUEST_ID_HEADER,
            ROUTER_INSTANCE_HEADER,
        ] {
            assert!(
                EXPOSED_HEADERS.split(", ").any(|exposed| exposed == name),
                "{name}"
            );
        }
        assert!(RESPONSE_HEADERS.contains(&("access-control-expose-headers", EXPOSED_HEADERS)));
    }

    #[test]
    fn a_preflight_response_echoes_the_requested_headers() {
        assert_eq!(
            allowed(Some("x-grpc-web,content-type, X-Own")),
            "x-grpc-web,content-type, X-Own"
        );
    }

    // OPS-012
    #[test]
    fn the_default_allowed_headers_include_authorization_tracing_and_router_instance() {
        let allowed: Vec<&str> = DEFAULT_ALLOWED_HEADERS.split(',').map(str::trim).collect();
        for name in [
            EXPECTED_ROUTER_INSTANCE_HEADER,
            "authorization",
            "traceparent",
            "tracestate",
        ] {
            assert!(allowed.contains(&name), "{name}");
        }
    }

    #[test]
    fn a_preflight_with_a_missing_or_invalid_header_list_gets_the_default_list() {
        for requested in [
            None,
            Some(""),
            Some("  "),
            Some("a\r\nset-cookie: b"),
            Some("a:b"),
            Some("ä"),
        ] {
            assert_eq!(allowed(requested), DEFAULT_ALLOWED_HEADERS, "{requested:?}");
        }
    }
}
