//! Fuzzes authentication (headers, subprotocols, tokens, key sets) and the caller's trace id, which reaches
//! the logs.

use conclave_credentials::algorithm::Algorithm;
use conclave_credentials::{
    AuthStep, Authenticator, Credentials, SignatureCheck,
    api_key::ApiKeys,
    bearer,
    claims::ClaimRequirements,
    configuration::{JwksUrl, SigningKeys},
    inline_key,
    key_set::{KeyMaterial, KeySet, SigningKey},
    token::UnverifiedToken,
};
use conclave_operations::telemetry::TraceId;
use std::rc::Rc;

/// The time at which tokens are checked, in seconds since the Unix epoch.
const NOW_SECONDS: u64 = 1_800_000_000;

/// Checks that no token authenticates without a valid signature, and that the result is deterministic.
pub fn run(data: &[u8]) {
    if let Ok(keys) = KeySet::parse(data, |_, _| {}) {
        for key in keys.keys() {
            if let KeyMaterial::Jwk(text) = &key.material {
                assert!(text.is_ascii() && !text.contains("\"d\""), "{text}");
            }
        }
    }
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    let _ = inline_key::parse(text);
    if let Ok(url) = JwksUrl::parse(text) {
        assert_eq!(url.expose_secret(), text);
        assert!(text.to_ascii_lowercase().contains(&url.host()));
    }
    if let Some(trace) = TraceId::from_traceparent(text) {
        assert!(trace.as_str().len() == 32 && text.contains(trace.as_str()));
    }
    if let Some(header) = bearer::header_from_subprotocols(text) {
        assert!(header.starts_with("Bearer "));
    }
    let credentials = credentials();
    let gate = Authenticator::new(&credentials);
    for header in [text.to_owned(), format!("Bearer {text}")] {
        match gate.start(Some(&header)) {
            Ok(AuthStep::Verify(token)) => check_token(&gate, &token),
            Ok(AuthStep::Authenticated(_)) => panic!("nobody has this key"),
            Err(_) => {}
        }
    }
}

fn check_token(gate: &Authenticator<'_>, token: &UnverifiedToken) {
    let keys = keys();
    if let Ok(check) = SignatureCheck::new(token, &keys) {
        assert_eq!(check.token.algorithm(), Algorithm::EdDsa);
    }
    assert!(gate.finish(token.clone(), false, NOW_SECONDS).is_err());
    let admitted = gate.finish(token.clone(), true, NOW_SECONDS);
    assert_eq!(gate.finish(token.clone(), true, NOW_SECONDS), admitted);
}

fn keys() -> KeySet {
    KeySet::new(vec![SigningKey {
        kid: Some("one".to_owned()),
        algorithm: Algorithm::EdDsa,
        material: KeyMaterial::Spki(Vec::new()),
    }])
    .expect("one key")
}

fn credentials() -> Credentials {
    Credentials {
        accepts_agents: false,
        api_keys: ApiKeys::default(),
        signing_keys: SigningKeys::Inline(Rc::new(keys())),
        requirements: ClaimRequirements {
            audiences: vec!["backend".to_owned()],
            ..ClaimRequirements::default()
        },
    }
}
