//! Tests all steps of authentication with forged and malformed tokens. Signatures are simulated: a hash of
//! the key's secret and the signed bytes.

use std::rc::Rc;

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use proptest::prelude::*;
use sha2::{Digest as _, Sha256};

use crate::{
    AuthStep, Authenticator, Caller, Credentials, Rejection, SignatureCheck,
    algorithm::Algorithm,
    api_key::ApiKeys,
    bearer::TOKEN_BYTES_MAX,
    claims::ClaimRequirements,
    configuration::SigningKeys,
    key_set::{KeyMaterial, KeySet, SigningKey},
};

const NOW: u64 = 1_800_000_000;
const API_KEY: &str = "an-api-key-of-more-than-32-bytes-in-length";
const GOOD_HEADER: &str = r#"{"alg":"EdDSA","kid":"one"}"#;
const GOOD_CLAIMS: &str = r#"{"exp":1800000300,"aud":"backend","iss":"issuer","scope":"chat read"}"#;

fn signing_key(kid: Option<&str>, algorithm: Algorithm, secret: &[u8]) -> SigningKey {
    SigningKey {
        kid: kid.map(str::to_owned),
        algorithm,
        material: KeyMaterial::Spki(secret.to_vec()),
    }
}

fn test_key_set() -> KeySet {
    KeySet::new(vec![
        signing_key(Some("one"), Algorithm::EdDsa, b"one's"),
        signing_key(Some("two"), Algorithm::Rs256, b"two's"),
        signing_key(None, Algorithm::Es256, b"three's"),
    ])
    .expect("keys")
}

fn test_credentials() -> Credentials {
    let mut api_keys = ApiKeys::default();
    api_keys.add("ops", API_KEY).expect("a key");
    Credentials {
        accepts_agents: false,
        api_keys,
        signing_keys: SigningKeys::Inline(Rc::new(test_key_set())),
        requirements: ClaimRequirements {
            audiences: vec!["other".to_owned(), "backend".to_owned()],
            issuers: vec!["issuer".to_owned()],
            required_scopes: vec!["chat".to_owned()],
            leeway_seconds: 60,
            identity_claim: None,
        },
    }
}

fn to_base64url(bytes: impl AsRef<[u8]>) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn sign(secret: &[u8], signed: &[u8]) -> Vec<u8> {
    Sha256::new()
        .chain_update(secret)
        .chain_update(signed)
        .finalize()
        .to_vec()
}

/// Builds a token signed with `secret`.
fn signed_token(secret: &str, header: impl AsRef<[u8]>, claims: &str) -> String {
    let signed = format!("{}.{}", to_base64url(header), to_base64url(claims));
    let signature = to_base64url(sign(secret.as_bytes(), signed.as_bytes()));
    format!("{signed}.{signature}")
}

/// Builds a token signed with the first key.
fn default_key_token(header: &str, claims: &str) -> String {
    signed_token("one's", header, claims)
}

/// Runs all steps of authentication.
fn authenticate(credentials: &Credentials, authorization: Option<&str>) -> Result<Caller, Rejection> {
    let gate = Authenticator::new(credentials);
    let token = match gate.start(authorization)? {
        AuthStep::Authenticated(caller) => return Ok(caller),
        AuthStep::Verify(token) => token,
    };
    let keys = test_key_set();
    let check = SignatureCheck::new(&token, &keys).map_err(|_| Rejection::Untrusted)?;
    let KeyMaterial::Spki(secret) = check.key else {
        return Err(Rejection::Untrusted);
    };
    let is_valid = check.token.signature() == sign(secret, check.token.signing_input());
    gate.finish(token, is_valid, NOW)
}

fn authenticate_token(token: &str) -> Result<Caller, Rejection> {
    authenticate(&test_credentials(), Some(&format!("Bearer {token}")))
}

fn authenticate_claims(claims: &str) -> Result<Caller, Rejection> {
    authenticate_token(&default_key_token(GOOD_HEADER, claims))
}

// AUTH-006, AUTH-007
#[test]
fn a_valid_token_and_a_valid_api_key_are_accepted() {
    assert!(matches!(
        authenticate_token(&default_key_token(GOOD_HEADER, GOOD_CLAIMS)),
        Ok(Caller::Token(_))
    ));
    assert_eq!(authenticate_token(API_KEY), Ok(Caller::ApiKey("ops".to_owned())));
    let only_api_keys = Credentials {
        signing_keys: SigningKeys::None,
        ..test_credentials()
    };
    let bearer = |token: &str| authenticate(&only_api_keys, Some(&format!("bearer {token}")));
    assert_eq!(bearer(API_KEY), Ok(Caller::ApiKey("ops".to_owned())));
    assert_eq!(
        bearer(&default_key_token(GOOD_HEADER, GOOD_CLAIMS)),
        Err(Rejection::Untrusted)
    );
    assert_eq!(bearer("junk"), Err(Rejection::Untrusted));
    assert_eq!(
        bearer(&"x".repeat(TOKEN_BYTES_MAX + 1)),
        Err(Rejection::Malformed)
    );
}

/// Authenticates a valid token with the extra claims `more`, using `claim` to identify the caller. Returns
/// the caller's identity, if any.
fn authenticate_identity(claim: &str, more: &str) -> Result<Option<String>, Rejection> {
    let mut credentials = test_credentials();
    credentials
        .set_identity_claim(claim)
        .expect("an audience and one issuer");
    let token = default_key_token(GOOD_HEADER, &GOOD_CLAIMS.replace('}', &format!(",{more}}}")));
    let Caller::Token(claims) = authenticate(&credentials, Some(&format!("Bearer {token}")))? else {
        unreachable!("a token is no API key")
    };
    Ok(claims
        .0
        .into_iter()
        .find(|(name, _)| name == claim)
        .map(|(_, value)| value))
}

#[test]
fn an_email_or_phone_claim_identifies_a_caller_only_if_marked_as_verified() {
    for (claim, more) in [
        ("email", r#""email":"a","email_verified":false"#),
        ("email", r#""email":"a","email_verified":"false""#),
        ("email", r#""email":"a""#),
        ("phone_number", r#""phone_number":"a""#),
        ("app/mail", r#""app/mail":"a","app/mail_verified":null"#),
    ] {
        assert_eq!(
            authenticate_identity(claim, more),
            Err(Rejection::Unverified),
            "{more}"
        );
    }
    for (claim, more) in [
        ("email", r#""email":"a","email_verified":true"#),
        ("email", r#""email":"a","email_verified":"true""#),
        ("sub", r#""sub":"a","email":"b","email_verified":false"#),
    ] {
        assert_eq!(
            authenticate_identity(claim, more),
            Ok(Some("a".to_owned())),
            "{more}"
        );
    }
    assert_eq!(authenticate_identity("email", r#""sub":"a program""#), Ok(None));
}

#[test]
fn a_numeric_identity_claim_is_used_only_if_it_is_an_exact_integer() {
    assert_eq!(
        authenticate_identity("id", r#""id":42"#),
        Ok(Some("42".to_owned()))
    );
    for inexact in [r#""id":4.5"#, r#""id":9007199254740993"#] {
        assert_eq!(authenticate_identity("id", inexact), Ok(None), "{inexact}");
    }
}

#[test]
fn the_scp_claim_is_a_fallback_for_the_scope_claim() {
    assert!(authenticate_claims(&GOOD_CLAIMS.replace("scope", "scp")).is_ok());
    let both = GOOD_CLAIMS.replace(r#""scope""#, r#""scope":"read","scp""#);
    assert_eq!(authenticate_claims(&both), Err(Rejection::Scope));
}

// AUTH-005, AUTH-014
#[test]
fn a_missing_or_non_bearer_authorization_header_is_rejected() {
    let credentials = test_credentials();
    assert_eq!(authenticate(&credentials, None), Err(Rejection::Missing));
    for header in ["", "Bearer", "Bearer ", "Basic eA==", API_KEY] {
        assert_eq!(
            authenticate(&credentials, Some(header)),
            Err(Rejection::NotBearer),
            "{header}"
        );
    }
}

// AUTH-005, AUTH-008
#[test]
fn a_token_that_is_not_a_well_formed_jwt_is_rejected_as_malformed() {
    let good = default_key_token(GOOD_HEADER, GOOD_CLAIMS);
    let (signed, signature) = good.rsplit_once('.').expect("three segments");
    let (header, claims) = signed.split_once('.').expect("two segments");
    let huge = format!("{good}{}", "A".repeat(TOKEN_BYTES_MAX));
    for case in [
        "x",
        "a.b",
        "..",
        "...",
        header,
        signed,
        &format!(".{claims}.{signature}"),
        &format!("{header}..{signature}"),
        &format!("{good}.x"),
        &format!("{good}.x.y"),
        &format!("{header}=.{claims}.{signature}"),
        &format!("{header}.{claims}=.{signature}"),
        &format!("{header}.{claims} .{signature}"),
        &format!("+{header}.{claims}.{signature}"),
        &format!("{header}!.{claims}.{signature}"),
        &format!("{header}, Bearer {good}"),
        &huge,
    ] {
        assert_eq!(authenticate_token(case), Err(Rejection::Malformed), "{case}");
    }
    // The header's last base64 character has unused bits, which must be zero so that a header has only one
    // encoding.
    let loose = default_key_token(r#"{"alg":"EdDSA","kid":"one" }"#, GOOD_CLAIMS);
    assert!(matches!(authenticate_token(&loose), Ok(Caller::Token(_))));
    let (loose_header, rest) = loose.split_once('.').expect("three segments");
    assert_ne!(loose_header.len() % 4, 0, "there are loose bits");
    let last = loose_header.bytes().last().expect("a letter");
    let twisted = format!(
        "{}{}.{rest}",
        &loose_header[..loose_header.len() - 1],
        char::from(last + 1)
    );
    assert_eq!(authenticate_token(&twisted), Err(Rejection::Malformed));
}

// AUTH-008
#[test]
fn a_jwt_header_that_is_not_an_object_with_a_string_alg_is_malformed() {
    for header in [
        "",
        "null",
        "[]",
        "\"EdDSA\"",
        "{}",
        "{",
        r#"{"alg":null}"#,
        r#"{"alg":["EdDSA"]}"#,
        r#"{"alg":1}"#,
        r#"{"ALG":"EdDSA"}"#,
        r#"{"alg":"none","alg":"EdDSA"}"#,
        r#"{"alg":"EdDSA","alg":"EdDSA"}"#,
        r#"{"alg":"EdDSA","kid":"two","kid":"one"}"#,
        r#"{"alg":"EdDSA"}{"alg":"EdDSA"}"#,
        "\u{feff}{\"alg\":\"EdDSA\"}",
    ] {
        assert_eq!(
            authenticate_token(&default_key_token(header, GOOD_CLAIMS)),
            Err(Rejection::Malformed),
            "{header}"
        );
    }
    let not_text = format!(
        "{}.{}.{}",
        to_base64url(b"{\"alg\":\"\xff\"}"),
        to_base64url(GOOD_CLAIMS),
        to_base64url("one's")
    );
    assert_eq!(authenticate_token(&not_text), Err(Rejection::Malformed));
}

// AUTH-008
#[test]
fn unsupported_algorithms_and_misspelled_algorithm_names_are_rejected() {
    for algorithm in [
        "none",
        "None",
        "NONE",
        "nOnE",
        "",
        "HS256",
        "HS384",
        "HS512",
        "PS256",
        "ES256K",
        "ES512",
        "eddsa",
        "EDDSA",
        "Ed25519",
        "rs256",
        "RS256 ",
        " EdDSA",
        "EdDSA\\u0000",
        "dir",
        "RSA-OAEP",
    ] {
        for signature in ["", &to_base64url("x")] {
            let header = format!(r#"{{"alg":"{algorithm}","kid":"one"}}"#);
            let case = format!(
                "{}.{}.{signature}",
                to_base64url(&header),
                to_base64url(GOOD_CLAIMS)
            );
            assert_eq!(
                authenticate_token(&case),
                Err(Rejection::UnsupportedAlgorithm),
                "{algorithm}"
            );
        }
    }
    // The algorithm is checked before `kid`, `crit` and the claims.
    let early = format!("{}.!.x", to_base64url(r#"{"alg":"none","kid":7,"crit":["b64"]}"#));
    assert_eq!(authenticate_token(&early), Err(Rejection::UnsupportedAlgorithm));
}

#[test]
fn an_invalid_kid_a_crit_header_or_unparsable_claims_make_a_token_malformed() {
    let long = "k".repeat(257);
    for more in [
        format!(r#""kid":"{long}""#),
        r#""kid":7"#.to_owned(),
        r#""kid":null"#.to_owned(),
        r#""kid":["one"]"#.to_owned(),
        r#""kid":{"$ne":""}"#.to_owned(),
        r#""kid":"one","crit":["exp"]"#.to_owned(),
        r#""kid":"one","crit":[]"#.to_owned(),
        r#""kid":"one","crit":null"#.to_owned(),
        r#""kid":"one","b64":false,"crit":["b64"]"#.to_owned(),
    ] {
        let header = format!(r#"{{"alg":"EdDSA",{more}}}"#);
        assert_eq!(
            authenticate_token(&default_key_token(&header, GOOD_CLAIMS)),
            Err(Rejection::Malformed),
            "{more}"
        );
    }
    for claims in [
        "",
        "null",
        "[]",
        "7",
        "{",
        r#"{"exp":1,"exp":2}"#,
        r#"{"a":{"b":1,"b":1}}"#,
        "{\"exp\":1e999}",
    ] {
        assert_eq!(authenticate_claims(claims), Err(Rejection::Malformed), "{claims}");
    }
}

// AUTH-009, AUTH-010
#[test]
fn a_token_is_untrusted_unless_signed_by_the_key_that_its_header_selects() {
    let long = "k".repeat(256);
    for (header, secret) in [
        // The id of one key with the algorithm of another, signed with either key.
        (r#"{"alg":"RS256","kid":"one"}"#.to_owned(), "one's"),
        (r#"{"alg":"RS256","kid":"one"}"#.to_owned(), "two's"),
        (r#"{"alg":"EdDSA","kid":"two"}"#.to_owned(), "one's"),
        // Key ids that try injection, or nearly match a real id.
        (r#"{"alg":"EdDSA","kid":"../../dev/null"}"#.to_owned(), ""),
        (r#"{"alg":"EdDSA","kid":"one' OR '1'='1"}"#.to_owned(), "one's"),
        (
            r#"{"alg":"EdDSA","kid":"http://evil.example/key"}"#.to_owned(),
            "one's",
        ),
        (r#"{"alg":"EdDSA","kid":"one\u0000"}"#.to_owned(), "one's"),
        (r#"{"alg":"EdDSA","kid":"ONE"}"#.to_owned(), "one's"),
        (r#"{"alg":"EdDSA","kid":""}"#.to_owned(), "one's"),
        (format!(r#"{{"alg":"EdDSA","kid":"{long}"}}"#), "one's"),
        // First, an algorithm that no key uses. Second, a token that has a `kid` although the key that signed
        // it has no id.
        (r#"{"alg":"RS384"}"#.to_owned(), "two's"),
        (r#"{"alg":"ES256","kid":"three"}"#.to_owned(), "three's"),
        // Signed with the wrong key or an empty secret.
        (GOOD_HEADER.to_owned(), "two's"),
        (GOOD_HEADER.to_owned(), "one"),
        (GOOD_HEADER.to_owned(), ""),
        // Keys supplied by the token itself.
        (
            r#"{"alg":"EdDSA","kid":"mine","jwk":{"kty":"OKP"}}"#.to_owned(),
            "mine",
        ),
        (
            r#"{"alg":"EdDSA","kid":"mine","jku":"https://evil.example"}"#.to_owned(),
            "mine",
        ),
        (r#"{"alg":"EdDSA","kid":"mine","x5c":["MII"]}"#.to_owned(), "mine"),
    ] {
        let case = signed_token(secret, &header, GOOD_CLAIMS);
        assert_eq!(
            authenticate_token(&case),
            Err(Rejection::Untrusted),
            "{header} {secret}"
        );
    }
    let good = default_key_token(GOOD_HEADER, GOOD_CLAIMS);
    for signature in ["=", "AAA=", "!", "AAAAA", "a b"] {
        let (signed, _) = good.rsplit_once('.').expect("three segments");
        assert_eq!(
            authenticate_token(&format!("{signed}.{signature}")),
            Err(Rejection::Untrusted),
            "{signature}"
        );
    }
    let by_algorithm = signed_token("three's", r#"{"alg":"ES256"}"#, GOOD_CLAIMS);
    assert!(matches!(authenticate_token(&by_algorithm), Ok(Caller::Token(_))));
}

// AUTH-010
#[test]
fn the_signature_is_checked_before_the_claims() {
    let claims = [r#"{"exp":1}"#, "{}", r#"{"exp":"x","aud":7}"#];
    for claims in claims {
        let case = signed_token("forged", GOOD_HEADER, claims);
        assert_eq!(authenticate_token(&case), Err(Rejection::Untrusted), "{claims}");
    }
}

// AUTH-011
#[test]
fn a_token_is_valid_from_nbf_to_exp_with_the_configured_leeway() {
    let more = r#""aud":"backend","iss":"issuer","scope":"chat""#;
    let outcome = |times: &str| authenticate_claims(&format!("{{{times},{more}}}"));
    let leeway = 60;
    assert!(matches!(
        outcome(&format!(r#""exp":{}"#, NOW - leeway)),
        Ok(Caller::Token(_))
    ));
    assert_eq!(
        outcome(&format!(r#""exp":{}"#, NOW - leeway - 1)),
        Err(Rejection::Expired)
    );
    assert!(matches!(
        outcome(&format!(r#""exp":{}.5"#, NOW - leeway - 1)),
        Ok(Caller::Token(_))
    ));
    assert_eq!(
        outcome(&format!(r#""exp":{}.4"#, NOW - leeway - 1)),
        Err(Rejection::Expired)
    );
    for exp in ["0", "1", "-0.0", "0.4"] {
        assert_eq!(
            outcome(&format!(r#""exp":{exp}"#)),
            Err(Rejection::Expired),
            "{exp}"
        );
    }
    for exp in ["1e300", "18446744073709551616", "9007199254740993"] {
        assert!(
            matches!(outcome(&format!(r#""exp":{exp}"#)), Ok(Caller::Token(_))),
            "{exp}"
        );
    }
    assert_eq!(
        authenticate_claims(&format!("{{{more}}}")),
        Err(Rejection::Expired),
        "no end"
    );

    let from = |nbf: &str| outcome(&format!(r#""exp":1800009999,"nbf":{nbf}"#));
    assert!(matches!(from("0"), Ok(Caller::Token(_))));
    assert!(matches!(from(&(NOW + leeway).to_string()), Ok(Caller::Token(_))));
    assert!(matches!(
        from(&format!("{}.4", NOW + leeway)),
        Ok(Caller::Token(_))
    ));
    assert_eq!(from(&format!("{}.5", NOW + leeway)), Err(Rejection::NotYetValid));
    assert_eq!(from(&(NOW + leeway + 1).to_string()), Err(Rejection::NotYetValid));
    assert_eq!(from("1e300"), Err(Rejection::NotYetValid));
}

// AUTH-012, AUTH-013
#[test]
fn audience_issuer_and_scopes_must_match_the_configured_requirements() {
    let outcome = |claims: &str| authenticate_claims(&format!(r#"{{"exp":1800000300,{claims}}}"#));
    for claims in [
        r#""aud":["x","backend"],"iss":"issuer","scope":["read","chat"]"#,
        r#""aud":"other","iss":"issuer","scope":"read  chat""#,
    ] {
        assert!(matches!(outcome(claims), Ok(Caller::Token(_))), "{claims}");
    }
    for aud in [
        r#""aud":"Backend","#,
        r#""aud":"backend ","#,
        r#""aud":[],"#,
        r#""aud":"","#,
        "",
    ] {
        let claims = format!(r#"{aud}"iss":"issuer","scope":"chat""#);
        assert_eq!(outcome(&claims), Err(Rejection::Audience), "{aud}");
    }
    for iss in [r#""iss":"issuer/","#, r#""iss":"","#, ""] {
        let claims = format!(r#"{iss}"aud":"backend","scope":"chat""#);
        assert_eq!(outcome(&claims), Err(Rejection::Issuer), "{iss}");
    }
    for scope in [
        r#""scope":"chats","#,
        r#""scope":"cha t","#,
        r#""scope":["chat read"],"#,
        r#""scope":[],"#,
        "",
    ] {
        let claims = format!(r#"{scope}"aud":"backend","iss":"issuer""#);
        assert_eq!(outcome(&claims), Err(Rejection::Scope), "{scope}");
    }
    let anything = Credentials {
        requirements: ClaimRequirements::default(),
        ..test_credentials()
    };
    let bare = format!(
        "Bearer {}",
        default_key_token(GOOD_HEADER, r#"{"exp":1800000300}"#)
    );
    assert!(matches!(
        authenticate(&anything, Some(&bare)),
        Ok(Caller::Token(_))
    ));
}

// AUTH-031
#[test]
fn a_claim_of_the_wrong_type_is_malformed_unless_another_check_fails_first() {
    let good = r#""exp":1800000300,"aud":"backend","iss":"issuer","scope":"chat""#;
    for (name, values) in [
        ("exp", &["null", "\"1800000300\"", "-1", "true", "[]", "{}"][..]),
        ("nbf", &["null", "\"0\"", "-0.5", "[]"]),
        ("aud", &["null", "7", "{}", "[7]", "[\"backend\",null]"]),
        ("iss", &["null", "7", "[\"issuer\"]", "{}"]),
        ("sub", &["null", "7", "[]"]),
        ("scope", &["null", "7", "{}", "[\"chat\",7]"]),
    ] {
        for value in values {
            let others: Vec<_> = good
                .split(",\"")
                .map(|member| format!("\"{}", member.trim_start_matches('"')))
                .filter(|member| !member.starts_with(&format!("\"{name}\"")))
                .collect();
            let claims = format!("{{{},\"{name}\":{value}}}", others.join(","));
            assert_eq!(
                authenticate_claims(&claims),
                Err(Rejection::Malformed),
                "{claims}"
            );
        }
    }
    for (claims, expected) in [
        (r#"{"exp":1,"aud":7,"iss":"issuer"}"#, Rejection::Expired),
        (r#"{"exp":"x","nbf":1900000000}"#, Rejection::NotYetValid),
        (r#"{"exp":"x","aud":"wrong","iss":7}"#, Rejection::Audience),
        (r#"{"exp":"x","aud":"backend","iss":"wrong"}"#, Rejection::Issuer),
        (
            r#"{"exp":1800000300,"aud":"backend","iss":"issuer","sub":7}"#,
            Rejection::Malformed,
        ),
    ] {
        assert_eq!(authenticate_claims(claims), Err(expected), "{claims}");
    }
}

// AUTH-027
#[test]
fn debug_output_does_not_reveal_token_contents_or_api_keys() {
    let credentials = test_credentials();
    let header = format!("Bearer {}", default_key_token(GOOD_HEADER, GOOD_CLAIMS));
    let check = Authenticator::new(&credentials)
        .start(Some(&header))
        .expect("a token");
    let shown = format!("{check:?} {credentials:?}");
    for private in [
        "issuer\":",
        "backend\":",
        "chat",
        &to_base64url("one's"),
        &to_base64url(GOOD_CLAIMS),
        API_KEY,
    ] {
        let shown = shown.replace("required_scopes: [\"chat\"]", "");
        assert!(!shown.contains(private), "{private} in {shown}");
    }
}

proptest! {
    #[test]
    fn an_arbitrary_authorization_header_is_rejected(header in any::<String>()) {
        prop_assert!(authenticate(&test_credentials(), Some(&header)).is_err());
    }

    #[test]
    fn a_valid_token_with_one_character_changed_is_rejected(at in 0_usize..200, letter in "[A-Za-z0-9._-]") {
        let good = default_key_token(GOOD_HEADER, GOOD_CLAIMS);
        let at = at % good.len();
        prop_assume!(good[at..=at] != letter);
        let mut changed = good;
        changed.replace_range(at..=at, &letter);
        prop_assert!(authenticate_token(&changed).is_err(), "{}", changed);
    }
}
