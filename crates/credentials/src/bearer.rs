//! Extracts a request's bearer token from its header or its WebSocket subprotocols (AUTH-005).

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::Rejection;

/// The maximum length of a token, in bytes.
pub const TOKEN_BYTES_MAX: usize = 8192;

/// The `authorization` scheme for bearer tokens, matched case-insensitively.
const SCHEME: &str = "bearer";

/// The prefix of the subprotocol that carries a token. The token follows as unpadded base64url.
///
/// A web page cannot set headers on a WebSocket, and a token in the URL would end up in logs.
pub const SUBPROTOCOL_PREFIX: &str = "conclave.bearer.";

/// The prefix of the subprotocol that carries an agent's proof (a signed statement of its identity). The
/// proof follows without further encoding.
const PROOF_PREFIX: &str = "conclave.agent.";

/// Extracts an agent's proof (a signed statement of its identity) from a WebSocket's `sec-websocket-protocol`
/// header.
#[must_use]
pub fn proof_from_subprotocols(offered: &str) -> Option<&str> {
    offered
        .split(',')
        .find_map(|protocol| protocol.trim().strip_prefix(PROOF_PREFIX))
}

/// Extracts the token from an `authorization` header.
///
/// # Errors
/// Returns [`Rejection::Missing`] if there is no header, or [`Rejection::NotBearer`] if it is not of the form
/// `Bearer <token>`.
pub fn token_from_header(value: Option<&str>) -> Result<&str, Rejection> {
    let value = value.ok_or(Rejection::Missing)?;
    let (scheme, token) = value.split_once(' ').ok_or(Rejection::NotBearer)?;
    let token = token.trim();
    if !scheme.eq_ignore_ascii_case(SCHEME) || token.is_empty() {
        return Err(Rejection::NotBearer);
    }
    Ok(token)
}

/// Converts the token in a WebSocket's `sec-websocket-protocol` header, if any, to an `authorization` header
/// value. Invalid base64url results in an empty token, which is rejected later.
#[must_use]
pub fn header_from_subprotocols(offered: &str) -> Option<String> {
    let token = offered
        .split(',')
        .find_map(|protocol| protocol.trim().strip_prefix(SUBPROTOCOL_PREFIX))?;
    let token = URL_SAFE_NO_PAD
        .decode(token)
        .ok()
        .and_then(|token| String::from_utf8(token).ok())
        .unwrap_or_default();
    Some(format!("Bearer {token}"))
}

/// Chooses the subprotocol for the WebSocket response: the first one without a bearer token, so that the
/// secret is not echoed. Falls back to the one with the token, because a browser closes the socket if the
/// server chooses none. Ignores an agent's proof, and entries that do not match the `token` grammar of
/// RFC 9110.
#[must_use]
pub fn choose_subprotocol(offered: &str) -> Option<String> {
    let mut protocols = offered
        .split(',')
        .map(str::trim)
        .filter(|protocol| is_http_token(protocol) && !protocol.starts_with(PROOF_PREFIX));
    let without_token = protocols
        .clone()
        .find(|protocol| !protocol.starts_with(SUBPROTOCOL_PREFIX));
    without_token.or_else(|| protocols.next()).map(str::to_owned)
}

fn is_http_token(word: &str) -> bool {
    let is_part = |byte: u8| byte.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&byte);
    !word.is_empty() && word.bytes().all(is_part)
}

#[cfg(test)]
mod tests {
    use super::*;

    // AUTH-005
    #[test]
    fn token_from_header_requires_a_case_insensitive_bearer_scheme_and_a_space() {
        for value in [
            "Bearer abc",
            "bearer abc",
            "BEARER abc",
            "Bearer  abc ",
            "bEaReR abc",
        ] {
            assert_eq!(token_from_header(Some(value)), Ok("abc"), "{value:?}");
        }
        assert_eq!(token_from_header(None), Err(Rejection::Missing));
        for value in [
            "",
            "Bearer",
            "Bearer ",
            "Bearer    ",
            "Bearer\tabc",
            "Basic abc",
            "Bearerabc",
            "abc",
            " Bearer abc",
            "Bearer: abc",
        ] {
            assert_eq!(
                token_from_header(Some(value)),
                Err(Rejection::NotBearer),
                "{value:?}"
            );
        }
    }

    #[test]
    fn an_agent_proof_is_read_from_the_subprotocols_and_never_echoed_back() {
        let offered = "conclave.agent.a.b.c, grpc-web";
        assert_eq!(proof_from_subprotocols(offered), Some("a.b.c"));
        assert_eq!(choose_subprotocol(offered).as_deref(), Some("grpc-web"));
        assert_eq!(choose_subprotocol("conclave.agent.a.b.c"), None);
    }

    #[test]
    fn a_bearer_token_with_special_characters_round_trips_through_a_subprotocol() {
        let token = "a.b-c_d~!{\"}";
        let offered = format!("grpc-web, {SUBPROTOCOL_PREFIX}{}", URL_SAFE_NO_PAD.encode(token));
        let header = header_from_subprotocols(&offered).expect("a token is offered");
        assert_eq!(token_from_header(Some(&header)), Ok(token));
        assert_eq!(header_from_subprotocols("grpc-web"), None);
        assert_eq!(header_from_subprotocols(""), None);
    }

    #[test]
    fn choose_subprotocol_picks_a_valid_offered_name_and_prefers_one_without_a_token() {
        assert_eq!(
            choose_subprotocol("conclave.bearer.eA, grpc-web").as_deref(),
            Some("grpc-web")
        );
        assert_eq!(choose_subprotocol("grpc-web,other").as_deref(), Some("grpc-web"));
        assert_eq!(
            choose_subprotocol("conclave.bearer.eA").as_deref(),
            Some("conclave.bearer.eA")
        );
        assert_eq!(choose_subprotocol(" , "), None);
        for odd in [
            "é",
            "\u{fffd}",
            "a b",
            "a;b",
            "\"a\"",
            "a\u{1}",
            "a\r\nset-cookie: b",
        ] {
            assert_eq!(choose_subprotocol(odd), None, "{odd:?}");
            assert_eq!(
                choose_subprotocol(&format!("{odd},grpc-web")).as_deref(),
                Some("grpc-web")
            );
        }
    }

    #[test]
    fn a_bearer_subprotocol_with_an_undecodable_token_is_rejected_as_not_bearer() {
        for garbage in ["", "=", "a", "_w", "YWJj=", "a b"] {
            let header =
                header_from_subprotocols(&format!("{SUBPROTOCOL_PREFIX}{garbage}")).expect("one is offered");
            assert_eq!(
                token_from_header(Some(&header)),
                Err(Rejection::NotBearer),
                "{garbage:?}"
            );
        }
    }
}
