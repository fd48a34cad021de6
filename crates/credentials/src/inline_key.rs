//! Parses the signing keys that an operator lists in the configuration as PEM-encoded SubjectPublicKeyInfo
//! (AUTH-017).

use base64::{Engine as _, engine::general_purpose::STANDARD};
use spki::{
    ObjectIdentifier, SubjectPublicKeyInfoRef,
    der::{AnyRef, Decode as _, asn1::UintRef},
};

use crate::{
    algorithm::{Algorithm, KeyKind},
    json::{self, Json},
    key_set::{KEY_COUNT_MAX, KID_BYTES_MAX, KeyMaterial, KeySet, SigningKey, is_usable_rsa},
};

const PEM_BEGIN: &str = "-----BEGIN PUBLIC KEY-----";
const PEM_END: &str = "-----END PUBLIC KEY-----";

/// The reason why the signing keys listed in the configuration are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InlineKeyError {
    /// The value is not a JSON list of 1 to 64 objects that each have exactly the string fields `kid`, `alg`
    /// and `public_key`.
    #[error("must be a JSON array of 1 to {KEY_COUNT_MAX} objects with kid, alg and public_key")]
    Shape,
    /// A `kid` is empty, too long or a duplicate.
    #[error("key {index}: its kid must be unique and 1 to {KID_BYTES_MAX} bytes long")]
    Kid {
        /// The zero-based index of the invalid key in the list.
        index: usize,
    },
    /// A key's `alg` is not an accepted algorithm.
    #[error("key {index}: its alg must be one of RS256, RS384, RS512, ES256, ES384, EdDSA")]
    Algorithm {
        /// The zero-based index of the invalid key in the list.
        index: usize,
    },
    /// A `public_key` is not a valid key for its algorithm.
    #[error("key {index}: its public_key is not a valid PEM public key for its algorithm")]
    PublicKey {
        /// The zero-based index of the invalid key in the list.
        index: usize,
    },
}

/// Parses a JSON list of `{"kid": …, "alg": …, "public_key": "-----START PUBLIC KEY-----…"}`.
///
/// # Errors
/// Fails if the list is malformed, or at the first invalid key.
pub fn parse(text: &str) -> Result<KeySet, InlineKeyError> {
    let entries = json::parse_list(text.as_bytes()).ok_or(InlineKeyError::Shape)?;
    if entries.len() > KEY_COUNT_MAX {
        return Err(InlineKeyError::Shape);
    }
    let mut keys: Vec<SigningKey> = Vec::new();
    for (index, entry) in entries.iter().enumerate() {
        let Json::Object(entry) = entry else {
            return Err(InlineKeyError::Shape);
        };
        let member = |name: &str| entry.get(name).and_then(Json::as_text);
        let (Some(kid), Some(alg), Some(pem), 3) =
            (member("kid"), member("alg"), member("public_key"), entry.len())
        else {
            return Err(InlineKeyError::Shape);
        };
        let is_taken = keys.iter().any(|key| key.kid.as_deref() == Some(kid));
        if kid.is_empty() || kid.len() > KID_BYTES_MAX || is_taken {
            return Err(InlineKeyError::Kid { index });
        }
        let algorithm = Algorithm::from_name(alg).ok_or(InlineKeyError::Algorithm { index })?;
        let key_info = pem_to_der(pem)
            .filter(|der| is_key_of_kind(der, algorithm.key_kind()))
            .ok_or(InlineKeyError::PublicKey { index })?;
        keys.push(SigningKey {
            kid: Some(kid.to_owned()),
            algorithm,
            material: KeyMaterial::Spki(key_info),
        });
    }
    KeySet::new(keys).ok_or(InlineKeyError::Shape)
}

/// Decodes a PEM public key to DER. Line breaks are optional, because environment variables often lose them.
fn pem_to_der(pem: &str) -> Option<Vec<u8>> {
    let body = pem.trim().strip_prefix(PEM_BEGIN)?.strip_suffix(PEM_END)?;
    let base64: String = body
        .chars()
        .filter(|letter| !letter.is_ascii_whitespace())
        .collect();
    STANDARD.decode(base64).ok()
}

// Key types and curves, from RFC 3279, RFC 5480 and RFC 8410.
const RSA_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.1.1");
const EC_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.2.1");
const P256_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.10045.3.1.7");
const P384_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.132.0.34");
const ED25519_OID: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.3.101.112");

/// The prefix byte of an uncompressed elliptic curve point, which contains both coordinates.
const UNCOMPRESSED: u8 = 4;

/// Returns whether `der` is the SubjectPublicKeyInfo (RFC 5280) of a key of this kind. Whether a point lies
/// on its curve is checked later, when the key is imported.
fn is_key_of_kind(der: &[u8], kind: KeyKind) -> bool {
    let Ok(info) = SubjectPublicKeyInfoRef::from_der(der) else {
        return false;
    };
    let Some(key) = info.subject_public_key.as_bytes() else {
        return false;
    };
    let algorithm = (info.algorithm.oid, info.algorithm.parameters);
    let is_point = |bytes: usize| key.len() == 1 + 2 * bytes && key[0] == UNCOMPRESSED;
    match kind {
        KeyKind::Rsa => algorithm == (RSA_OID, Some(AnyRef::NULL)) && is_rsa_key(key),
        KeyKind::P256 => algorithm == (EC_OID, Some(AnyRef::from(&P256_OID))) && is_point(32),
        KeyKind::P384 => algorithm == (EC_OID, Some(AnyRef::from(&P384_OID))) && is_point(48),
        KeyKind::Ed25519 => algorithm == (ED25519_OID, None) && key.len() == 32,
    }
}

fn is_rsa_key(key: &[u8]) -> bool {
    matches!(
        Vec::<UintRef<'_>>::from_der(key).as_deref(),
        Ok([modulus, exponent]) if is_usable_rsa(modulus.as_bytes(), exponent.as_bytes())
    )
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    const SEQUENCE: u8 = 0x30;
    const BIT_STRING: u8 = 0x03;
    const INTEGER: u8 = 0x02;
    const RSA_IDENTIFIER: &[u8] = b"\x06\x09\x2a\x86\x48\x86\xf7\x0d\x01\x01\x01\x05\x00";

    /// A public key generated with `openssl genpkey` and `openssl pkey -pubout`.
    const ED25519: &str = "MCowBQYDK2VwAyEA0jyI/PoJlfir8J87CZaD9Ia+sIuKTaESt/DzBFc7IWk=";
    const P256: &str = "MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE\
        04++tJhEnneZ9JeHmm6D/UaR8XzlizoUMbrBY8ibzkXGhbeR3ARDi6Uh40XmQ4MJgIjKjjP96xLxIHK3BpqcRA==";

    fn rsa(modulus_bytes: usize) -> String {
        rsa_of(&[&[0], &vec![0xa5; modulus_bytes][..]].concat(), &[&[1, 0, 1]])
    }

    fn rsa_of(modulus: &[u8], numbers_behind: &[&[u8]]) -> String {
        let der = |tag: u8, content: &[u8]| {
            let length = u16::try_from(content.len()).expect("a short value").to_be_bytes();
            match length {
                [0, short @ ..0x80] => [&[tag, short][..], content].concat(),
                [0, long] => [&[tag, 0x81, long][..], content].concat(),
                [high, low] => [&[tag, 0x82, high, low][..], content].concat(),
            }
        };
        let behind = numbers_behind.iter().map(|number| der(INTEGER, number));
        let numbers: Vec<u8> = [der(INTEGER, modulus)]
            .into_iter()
            .chain(behind)
            .flatten()
            .collect();
        let key = der(SEQUENCE, &numbers);
        let identifier = [&[SEQUENCE, 13], RSA_IDENTIFIER].concat();
        STANDARD.encode(der(
            SEQUENCE,
            &[identifier, der(BIT_STRING, &[&[0], &key[..]].concat())].concat(),
        ))
    }

    fn entry(kid: &str, alg: &str, base64: &str) -> String {
        format!(r#"{{"kid":"{kid}","alg":"{alg}","public_key":"{PEM_BEGIN}\n{base64}\n{PEM_END}\n"}}"#)
    }

    // AUTH-017
    #[test]
    fn parse_reads_ed25519_p256_and_rsa_keys_from_pem() {
        let text = format!(
            "[{},{},{}]",
            entry("a", "EdDSA", ED25519),
            entry("b", "ES256", P256),
            entry("c", "RS512", &rsa(256))
        );
        let set = parse(&text).expect("keys");
        assert_eq!(set.keys().len(), 3);
        assert_eq!(
            set.keys()[0].material,
            KeyMaterial::Spki(STANDARD.decode(ED25519).expect("base64"))
        );
        let joined = entry("a", "EdDSA", ED25519).replace("\\n", "");
        assert!(parse(&format!("[{joined}]")).is_ok(), "without line ends");
    }

    // AUTH-017
    #[test]
    fn parse_reports_which_inline_key_is_invalid_and_why() {
        for (entries, error) in [
            (String::new(), InlineKeyError::Shape),
            ("7".to_owned(), InlineKeyError::Shape),
            (r#"{"kid":"a"}"#.to_owned(), InlineKeyError::Shape),
            (
                entry("a", "EdDSA", ED25519).replace('}', r#","use":"sig"}"#),
                InlineKeyError::Shape,
            ),
            (entry("", "EdDSA", ED25519), InlineKeyError::Kid { index: 0 }),
            (
                entry(&"k".repeat(257), "EdDSA", ED25519),
                InlineKeyError::Kid { index: 0 },
            ),
            (
                format!("{},{}", entry("a", "EdDSA", ED25519), entry("a", "ES256", P256)),
                InlineKeyError::Kid { index: 1 },
            ),
            (
                entry("a", "HS256", ED25519),
                InlineKeyError::Algorithm { index: 0 },
            ),
            (
                entry("a", "ES256", ED25519),
                InlineKeyError::PublicKey { index: 0 },
            ),
            (entry("a", "ES384", P256), InlineKeyError::PublicKey { index: 0 }),
            (entry("a", "RS256", P256), InlineKeyError::PublicKey { index: 0 }),
            (
                entry("a", "EdDSA", &P256[..40]),
                InlineKeyError::PublicKey { index: 0 },
            ),
            (
                entry("a", "EdDSA", "!!!!"),
                InlineKeyError::PublicKey { index: 0 },
            ),
            (
                entry("a", "RS256", &rsa(255)),
                InlineKeyError::PublicKey { index: 0 },
            ),
            (
                entry("a", "EdDSA", ED25519).replace("PUBLIC", "PRIVATE"),
                InlineKeyError::PublicKey { index: 0 },
            ),
        ] {
            assert_eq!(parse(&format!("[{entries}]")), Err(error), "{entries}");
        }
        assert_eq!(parse("not JSON"), Err(InlineKeyError::Shape));
    }

    // AUTH-017
    #[test]
    fn an_rsa_key_with_an_invalid_exponent_or_modulus_is_rejected() {
        let modulus = [&[0], &[0xa5; 256][..]].concat();
        let fits = |modulus: &[u8], behind: &[&[u8]]| {
            is_key_of_kind(
                &STANDARD.decode(rsa_of(modulus, behind)).expect("base64"),
                KeyKind::Rsa,
            )
        };
        assert!(fits(&modulus, &[&[3]]));
        assert!(fits(&modulus, &[&[0, 0xff, 0xff, 0xff, 0xff]]));
        let wrong: [&[&[u8]]; 8] = [
            &[],
            &[&[]],
            &[&[0]],
            &[&[1]],
            &[&[2]],
            &[&[0xff]],
            &[&[1, 0, 0, 0, 1]],
            &[&[3], &[3]],
        ];
        for exponents in wrong {
            assert!(!fits(&modulus, exponents), "{exponents:?}");
        }
        assert!(!fits(&modulus[1..], &[&[3]]), "negative");
        assert!(!fits(&[0x7f; 256], &[&[3]]), "2047 bits");
    }

    #[test]
    fn a_truncated_extended_or_compressed_p256_key_is_rejected() {
        let der = STANDARD.decode(P256).expect("base64");
        assert!(is_key_of_kind(&der, KeyKind::P256));
        assert!(!is_key_of_kind(&[&der[..], &[0]].concat(), KeyKind::P256));
        for length in 0..der.len() {
            assert!(!is_key_of_kind(&der[..length], KeyKind::P256), "cut at {length}");
        }
        let mut compressed = der;
        compressed[26] = 2;
        assert!(!is_key_of_kind(&compressed, KeyKind::P256));
    }

    proptest! {
        #[test]
        fn is_key_of_kind_does_not_panic_on_arbitrary_bytes(der in proptest::collection::vec(any::<u8>(), 0..100)) {
            for algorithm in Algorithm::ALL {
                let _ = is_key_of_kind(&der, algorithm.key_kind());
            }
        }
    }
}
