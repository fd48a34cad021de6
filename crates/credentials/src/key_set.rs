//! Parses a JSON Web Key Set, and selects the key that verifies a token (AUTH-009, AUTH-016). Start at
//! `KeySet`.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::{
    algorithm::{Algorithm, KeyKind},
    json::{self, Json, Object},
};

/// The maximum length of a key id, in bytes.
pub const KID_BYTES_MAX: usize = 256;
/// The maximum size of a key set document, in bytes.
pub const KEY_SET_BYTES_MAX: usize = 262_144;
/// The maximum number of usable keys in a key set. Further keys are ignored.
pub const KEY_COUNT_MAX: usize = 64;
/// The minimum size of an RSA modulus, in bits (RFC 7518 section 3.3).
pub const RSA_MODULUS_BITS_MIN: usize = 2048;
/// The maximum size of an RSA modulus, in bits. Verification time grows with the square of the size.
pub const RSA_MODULUS_BITS_MAX: usize = 8192;
/// The maximum size of an RSA exponent, in bits.
const RSA_EXPONENT_BITS_MAX: usize = 32;

/// A public key in a format that WebCrypto can import.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum KeyMaterial {
    /// A JSON Web Key, reduced to the public members of its key type.
    Jwk(String),
    /// A DER-encoded SubjectPublicKeyInfo.
    Spki(Vec<u8>),
}

/// The public half of a key that signs tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SigningKey {
    /// The key's id, if it has one. At most 256 bytes.
    pub kid: Option<String>,
    /// The only algorithm that the key may be used with.
    pub algorithm: Algorithm,
    /// The public key data.
    pub material: KeyMaterial,
}

/// A set of 1 to 64 public keys that verify tokens.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySet(Vec<SigningKey>);

/// The reason why an entry of a key set cannot verify tokens. The operator needs this for diagnosis, because
/// a token that refers to such a key is only rejected as "not trusted".
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnusableKeyError {
    /// The entry's `alg` is not accepted, or it has no `alg` and its key type is not accepted.
    #[error("does not use a supported algorithm (RS256, RS384, RS512, ES256, ES384 or EdDSA)")]
    Algorithm,
    /// The entry's `kid` is not a string or is too long.
    #[error("has a kid that is not a string of at most {KID_BYTES_MAX} bytes")]
    Kid,
    /// The entry's public key is malformed or too weak.
    #[error("is invalid for its algorithm, or is an RSA key shorter than {RSA_MODULUS_BITS_MIN} bits")]
    Material,
}

/// The reason why a key set was rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum KeySetError {
    /// The key set is larger than 262144 bytes.
    #[error("the key set is longer than {KEY_SET_BYTES_MAX} bytes")]
    TooLong,
    /// The key set is not a JSON object with a `keys` list.
    #[error("the key set is not a JSON object with a `keys` array")]
    Malformed,
    /// The key set contains no usable key.
    #[error("the key set contains no usable key")]
    NoUsableKey,
}

/// The reason why no key could be selected to verify a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeySelectionError {
    /// The token's `kid` is not in the set. A newer set may contain it.
    UnknownKid,
    /// Several keys match, no key uses the token's algorithm, or the key with the token's `kid` uses a
    /// different algorithm.
    Unfit,
}

impl KeySet {
    /// Creates a set from `keys`, keeping only the first 64. Returns `None` if `keys` is empty.
    #[must_use]
    pub fn new(mut keys: Vec<SigningKey>) -> Option<Self> {
        keys.truncate(KEY_COUNT_MAX);
        (!keys.is_empty()).then_some(Self(keys))
    }

    /// Parses a JSON Web Key Set (RFC 7517), keeping the first 64 usable keys. Entries that are not objects,
    /// or that have a `use` other than `sig`, are silently ignored. Other unusable entries are reported to
    /// `on_skipped` with their index.
    ///
    /// # Errors
    /// Fails if the set is too long, is malformed or has no usable key.
    pub fn parse(
        bytes: &[u8],
        mut on_skipped: impl FnMut(usize, UnusableKeyError),
    ) -> Result<Self, KeySetError> {
        if bytes.len() > KEY_SET_BYTES_MAX {
            return Err(KeySetError::TooLong);
        }
        let set = json::parse_object(bytes).ok_or(KeySetError::Malformed)?;
        let Some(Json::List(entries)) = set.get("keys") else {
            return Err(KeySetError::Malformed);
        };
        let usable = (entries.iter().enumerate())
            .filter_map(|(index, entry)| {
                let key = parse_signing_key(as_signing_entry(entry)?);
                key.inspect_err(|why| on_skipped(index, *why)).ok()
            })
            .take(KEY_COUNT_MAX)
            .collect();
        Self::new(usable).ok_or(KeySetError::NoUsableKey)
    }

    /// Returns the keys in their original order.
    #[must_use]
    pub fn keys(&self) -> &[SigningKey] {
        &self.0
    }

    /// Selects the key for a token: by `kid`, or by `alg` if the token has no `kid`.
    ///
    /// # Errors
    /// Fails unless exactly one key matches and it has the token's algorithm.
    pub fn select(&self, kid: Option<&str>, algorithm: Algorithm) -> Result<&SigningKey, KeySelectionError> {
        let mut fitting = self.0.iter().filter(|key| match kid {
            Some(kid) => key.kid.as_deref() == Some(kid),
            None => key.algorithm == algorithm,
        });
        match (fitting.next(), fitting.next()) {
            (Some(key), None) if key.algorithm == algorithm => Ok(key),
            (None, _) if kid.is_some() => Err(KeySelectionError::UnknownKid),
            _ => Err(KeySelectionError::Unfit),
        }
    }
}

fn as_signing_entry(entry: &Json) -> Option<&Object> {
    let Json::Object(entry) = entry else {
        return None;
    };
    let is_for_signing = entry
        .get("use")
        .is_none_or(|use_for| use_for.as_text() == Some("sig"));
    is_for_signing.then_some(entry)
}

fn parse_signing_key(entry: &Object) -> Result<SigningKey, UnusableKeyError> {
    let algorithm = parse_algorithm(entry).ok_or(UnusableKeyError::Algorithm)?;
    let kid = match entry.get("kid") {
        None => None,
        Some(Json::Text(kid)) if kid.len() <= KID_BYTES_MAX => Some(kid.clone()),
        Some(_) => return Err(UnusableKeyError::Kid),
    };
    let members = build_public_jwk(entry, algorithm.key_kind()).ok_or(UnusableKeyError::Material)?;
    Ok(SigningKey {
        kid,
        algorithm,
        material: KeyMaterial::Jwk(members),
    })
}

/// Returns the algorithm of a key set entry, or `None` if it is not supported.
///
/// `alg` is optional (RFC 7517 section 4.4), and Microsoft Entra omits it, but a token must still not be
/// allowed to choose the algorithm. Without `alg`, an elliptic curve key uses the algorithm for its curve,
/// and an RSA key uses RS256, the OpenID Connect default.
fn parse_algorithm(entry: &Object) -> Option<Algorithm> {
    if let Some(name) = entry.get("alg") {
        return Algorithm::from_name(name.as_text()?);
    }
    match (
        entry.get("kty")?.as_text()?,
        entry.get("crv").and_then(Json::as_text),
    ) {
        ("RSA", _) => Some(Algorithm::Rs256),
        ("EC", Some("P-256")) => Some(Algorithm::Es256),
        ("EC", Some("P-384")) => Some(Algorithm::Es384),
        ("OKP", Some("Ed25519")) => Some(Algorithm::EdDsa),
        _ => None,
    }
}

/// Builds a JSON Web Key from the public members of `entry`, if it is a key of this kind.
fn build_public_jwk(entry: &Object, kind: KeyKind) -> Option<String> {
    let is = |name: &str, value: &str| entry.get(name).and_then(Json::as_text) == Some(value);
    let curve = |key_type: &str, curve: &str, names: &[&str], bytes: usize| {
        let coordinates: Option<String> = names
            .iter()
            .map(|name| {
                Some(format!(
                    ",\"{name}\":\"{}\"",
                    base64url_member(entry, name, bytes)?
                ))
            })
            .collect();
        (is("kty", key_type) && is("crv", curve))
            .then_some(coordinates?)
            .map(|coordinates| format!("{{\"kty\":\"{key_type}\",\"crv\":\"{curve}\"{coordinates}}}"))
    };
    match kind {
        KeyKind::P256 => curve("EC", "P-256", &["x", "y"], 32),
        KeyKind::P384 => curve("EC", "P-384", &["x", "y"], 48),
        KeyKind::Ed25519 => curve("OKP", "Ed25519", &["x"], 32),
        KeyKind::Rsa => {
            let modulus = entry.get("n")?.as_text()?;
            let exponent = entry.get("e")?.as_text()?;
            let number = |text: &str| URL_SAFE_NO_PAD.decode(text).ok();
            let is_usable = is("kty", "RSA") && is_usable_rsa(&number(modulus)?, &number(exponent)?);
            is_usable.then(|| format!("{{\"kty\":\"RSA\",\"n\":\"{modulus}\",\"e\":\"{exponent}\"}}"))
        }
    }
}

/// Returns the string member `name` of `entry`, if it is the base64url encoding of exactly `bytes` bytes.
fn base64url_member<'a>(entry: &'a Object, name: &str, bytes: usize) -> Option<&'a str> {
    let text = entry.get(name)?.as_text()?;
    let length = URL_SAFE_NO_PAD.decode(text).ok()?.len();
    (length == bytes).then_some(text)
}

/// Returns whether an RSA modulus and exponent, both big-endian, are acceptable. An exponent of 1 is rejected
/// because every message would be its own signature.
pub(crate) fn is_usable_rsa(modulus: &[u8], exponent: &[u8]) -> bool {
    let is_odd = exponent.last().is_some_and(|byte| byte % 2 == 1);
    (RSA_MODULUS_BITS_MIN..=RSA_MODULUS_BITS_MAX).contains(&bit_length(modulus))
        && (2..=RSA_EXPONENT_BITS_MAX).contains(&bit_length(exponent))
        && is_odd
}

/// Returns the bit length of a big-endian number, ignoring leading zeros.
fn bit_length(number: &[u8]) -> usize {
    let zeros = number.iter().take_while(|byte| **byte == 0).count();
    let Some((first, rest)) = number[zeros..].split_first() else {
        return 0;
    };
    rest.len() * 8 + first.ilog2() as usize + 1
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    fn text(bytes: usize) -> String {
        URL_SAFE_NO_PAD.encode(vec![0xa5; bytes])
    }

    fn rsa(more: &str) -> String {
        format!(r#"{{"kty":"RSA","n":"{}","e":"AQAB"{more}}}"#, text(256))
    }

    fn ed25519(more: &str) -> String {
        format!(r#"{{"kty":"OKP","crv":"Ed25519","x":"{}"{more}}}"#, text(32))
    }

    fn ec(curve: &str, bytes: usize, more: &str) -> String {
        let coordinate = text(bytes);
        format!(r#"{{"kty":"EC","crv":"{curve}","x":"{coordinate}","y":"{coordinate}"{more}}}"#)
    }

    fn read(bytes: &[u8]) -> Result<KeySet, KeySetError> {
        KeySet::parse(bytes, |_, _| {})
    }

    fn parse(entries: &[String]) -> Result<KeySet, KeySetError> {
        read(format!(r#"{{"keys":[{}],"more":1}}"#, entries.join(",")).as_bytes())
    }

    // AUTH-016
    #[test]
    fn parse_accepts_every_supported_algorithm_with_its_key_type() {
        let entries = [
            rsa(r#","alg":"RS256","kid":"a","use":"sig""#),
            rsa(r#","alg":"RS384","kid":"b""#),
            rsa(r#","alg":"RS512","d":"secret","x5c":["junk"]"#),
            ec("P-256", 32, r#","alg":"ES256","kid":"""#),
            ec("P-384", 48, r#","alg":"ES384""#),
            ed25519(r#","alg":"EdDSA""#),
        ];
        let set = parse(&entries).expect("a key set");
        let algorithms: Vec<_> = set.keys().iter().map(|key| key.algorithm).collect();
        assert_eq!(algorithms, Algorithm::ALL);
        let kids: Vec<_> = set.keys().iter().map(|key| key.kid.as_deref()).collect();
        assert_eq!(kids, [Some("a"), Some("b"), None, Some(""), None, None]);
        let expected = format!(r#"{{"kty":"RSA","n":"{}","e":"AQAB"}}"#, text(256));
        assert_eq!(
            set.keys()[2].material,
            KeyMaterial::Jwk(expected),
            "nothing private goes on"
        );
    }

    #[test]
    fn a_key_without_alg_gets_the_default_algorithm_for_its_type() {
        let entries = [
            rsa(r#","kid":"entra","use":"sig","x5t":"a","x5c":["b"]"#),
            ec("P-256", 32, ""),
            ec("P-384", 48, ""),
            ed25519(""),
        ];
        let set = parse(&entries).expect("a key set");
        let algorithms: Vec<_> = set.keys().iter().map(|key| key.algorithm.name()).collect();
        assert_eq!(algorithms, ["RS256", "ES256", "ES384", "EdDSA"]);
        assert_eq!(
            set.select(Some("entra"), Algorithm::Es256),
            Err(KeySelectionError::Unfit)
        );
    }

    #[test]
    fn each_skipped_signing_key_is_reported_with_its_reason() {
        let entries = [
            rsa(r#","alg":"RSA-OAEP","use":"enc""#),
            rsa(r#","alg":"PS256""#),
            rsa(r#","kid":7"#),
            ec("P-256", 31, ""),
            ed25519(""),
        ];
        let set = format!(r#"{{"keys":[{}]}}"#, entries.join(","));
        let mut skipped = Vec::new();
        assert!(KeySet::parse(set.as_bytes(), |index, why| skipped.push((index, why))).is_ok());
        assert_eq!(
            skipped,
            [
                (1, UnusableKeyError::Algorithm),
                (2, UnusableKeyError::Kid),
                (3, UnusableKeyError::Material)
            ]
        );
    }

    // AUTH-016
    #[test]
    fn parse_skips_unusable_keys_and_keeps_the_rest() {
        let long_kid = format!(r#","alg":"EdDSA","kid":"{}""#, "k".repeat(257));
        let unusable = [
            "null".to_owned(),
            "[]".to_owned(),
            "{}".to_owned(),
            rsa(r#","alg":"none""#),
            rsa(r#","alg":"PS256""#),
            rsa(r#","alg":"rs256""#),
            rsa(r#","alg":7"#),
            rsa(r#","alg":"HS256""#),
            format!(r#"{{"kty":"oct","k":"{}","alg":"HS256"}}"#, text(32)),
            format!(r#"{{"kty":"oct","k":"{}","alg":"RS256"}}"#, text(256)),
            rsa(r#","alg":"ES256""#),
            rsa(r#","alg":"EdDSA""#),
            rsa(r#","alg":"RS256","use":"enc""#),
            rsa(r#","alg":"RS256","use":null"#),
            rsa(r#","alg":"RS256","kid":7"#),
            rsa(r#","alg":"RS256","kid":null"#),
            ec("P-256", 32, r#","alg":"ES384""#),
            ec("P-384", 48, r#","alg":"ES256""#),
            ec("P-256", 31, r#","alg":"ES256""#),
            ec("P-256", 33, r#","alg":"ES256""#),
            ec("secp256k1", 32, r#","alg":"ES256""#),
            ec("P-256", 32, r#","alg":"EdDSA""#),
            ed25519(&long_kid),
            ed25519(r#","alg":"RS256""#),
            ed25519(r#","alg":"EdDSA","use":"sig,enc""#),
            format!(
                r#"{{"kty":"OKP","crv":"X25519","x":"{}","alg":"EdDSA"}}"#,
                text(32)
            ),
            format!(
                r#"{{"kty":"OKP","crv":"Ed25519","x":"{}=","alg":"EdDSA"}}"#,
                text(32)
            ),
            format!(r#"{{"kty":"RSA","n":"{}","e":"AQAB","alg":"RS256"}}"#, text(128)),
            format!(r#"{{"kty":"RSA","n":"{}","e":"AQAB","alg":"RS256"}}"#, text(1025)),
            format!(r#"{{"kty":"RSA","n":"{}","e":"","alg":"RS256"}}"#, text(256)),
            format!(r#"{{"kty":"RSA","n":"{}","alg":"RS256"}}"#, text(256)),
            rsa(r#","alg":"RS256""#).replace("AQAB", "AQ"),
            rsa(r#","alg":"RS256""#).replace("AQAB", "Ag"),
            rsa(r#","alg":"RS256""#).replace("AQAB", "AAAA"),
            rsa(r#","alg":"RS256""#).replace("AQAB", "AQAAAAE"),
            rsa(r#","alg":"RS256""#).replace(&text(256), &URL_SAFE_NO_PAD.encode([0x7f; 256])),
            rsa(r#","alg":"RS256""#).replace(
                &text(256),
                &URL_SAFE_NO_PAD.encode([&[0][..], &[0xa5; 255]].concat()),
            ),
        ];
        for entry in &unusable {
            assert_eq!(
                parse(std::slice::from_ref(entry)),
                Err(KeySetError::NoUsableKey),
                "{entry}"
            );
        }
        let mut entries = unusable.to_vec();
        entries.push(ed25519(r#","alg":"EdDSA","kid":"good""#));
        let set = parse(&entries).expect("one is usable");
        assert_eq!(set.keys().len(), 1);
    }

    // AUTH-033
    #[test]
    fn parse_rejects_a_malformed_empty_or_oversized_key_set() {
        for junk in [
            "",
            "[]",
            "{}",
            r#"{"keys":{}}"#,
            r#"{"keys":[],"keys":[]}"#,
            "<html>",
            "null",
        ] {
            assert_eq!(read(junk.as_bytes()), Err(KeySetError::Malformed), "{junk}");
        }
        assert_eq!(parse(&[]), Err(KeySetError::NoUsableKey));
        let entry = ed25519(r#","alg":"EdDSA""#);
        let frame = format!(r#"{{"keys":[{entry}],"pad":""}}"#).len();
        let padded = |bytes: usize| {
            let pad = " ".repeat(bytes - frame);
            read(format!(r#"{{"keys":[{entry}],"pad":"{pad}"}}"#).as_bytes())
        };
        assert!(padded(KEY_SET_BYTES_MAX).is_ok());
        assert_eq!(padded(KEY_SET_BYTES_MAX + 1), Err(KeySetError::TooLong));
    }

    // AUTH-033
    #[test]
    fn parse_keeps_only_the_first_64_usable_keys() {
        let entries: Vec<_> = (0..70)
            .map(|n| ed25519(&format!(r#","alg":"EdDSA","kid":"{n}""#)))
            .collect();
        let set = parse(&entries).expect("a key set");
        assert_eq!(set.keys().len(), KEY_COUNT_MAX);
        assert!(set.select(Some("63"), Algorithm::EdDsa).is_ok());
        assert_eq!(
            set.select(Some("64"), Algorithm::EdDsa),
            Err(KeySelectionError::UnknownKid)
        );
    }

    // AUTH-009
    #[test]
    fn select_succeeds_only_if_exactly_one_key_matches() {
        let set = parse(&[
            ed25519(r#","alg":"EdDSA","kid":"one""#),
            rsa(r#","alg":"RS256","kid":"two""#),
            rsa(r#","alg":"RS384","kid":"twin""#),
            rsa(r#","alg":"RS512","kid":"twin""#),
            rsa(r#","alg":"RS512""#),
        ])
        .expect("a key set");
        let select = |kid, algorithm| set.select(kid, algorithm).map(|key| key.kid.as_deref());
        assert_eq!(select(Some("one"), Algorithm::EdDsa), Ok(Some("one")));
        assert_eq!(select(None, Algorithm::EdDsa), Ok(Some("one")));
        assert_eq!(select(None, Algorithm::Rs256), Ok(Some("two")));
        assert_eq!(
            select(Some("one"), Algorithm::Rs256),
            Err(KeySelectionError::Unfit),
            "another algorithm"
        );
        assert_eq!(
            select(Some("twin"), Algorithm::Rs384),
            Err(KeySelectionError::Unfit),
            "two of one id"
        );
        assert_eq!(
            select(None, Algorithm::Rs512),
            Err(KeySelectionError::Unfit),
            "two of one algorithm"
        );
        assert_eq!(
            select(None, Algorithm::Es256),
            Err(KeySelectionError::Unfit),
            "none of the algorithm"
        );
        assert_eq!(
            select(Some("three"), Algorithm::EdDsa),
            Err(KeySelectionError::UnknownKid)
        );
        assert_eq!(
            select(Some(""), Algorithm::EdDsa),
            Err(KeySelectionError::UnknownKid)
        );
    }

    proptest! {
        #[test]
        fn parse_does_not_panic_on_arbitrary_bytes(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = read(&bytes);
        }
    }
}
