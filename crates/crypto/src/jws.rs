//! Signs and parses the General JWS format used by agent cards and signed messages. Each JWS has exactly one
//! signature and no unprotected header, and its payload and header are canonical JSON.

use crate::{
    base64url,
    canonical_json::{self, CanonicalJsonError},
    key::{AgentKey, PublicKey, Signature, is_thumbprint_uri},
    schema_error::{SchemaError, member_error},
};
use serde::{Deserialize, Serialize, Serializer};
use sha2::{Digest, Sha256};
use std::borrow::Cow;

/// The JWS `alg` value, as defined by RFC 9864.
const ALGORITHM: &str = "Ed25519";

/// A well-formed JWS whose signature has not been verified yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EncodedJws {
    payload: String,
    protected: String,
    signature: Signature,
    key_id: String,
}

/// The payload, protected header and signature of a JWS, still undecoded.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct RawJws<'a> {
    payload: Cow<'a, str>,
    signatures: [RawSignature<'a>; 1],
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct RawSignature<'a> {
    protected: Cow<'a, str>,
    signature: Cow<'a, str>,
}

impl RawJws<'_> {
    /// Encodes the JWS as canonical JSON, provided that its strings need no escaping. Base64url needs none.
    pub(crate) fn to_canonical_bytes(&self) -> Vec<u8> {
        let payload = &self.payload;
        let [RawSignature { protected, signature }] = &self.signatures;
        let signature = format!(r#"{{"protected":"{protected}","signature":"{signature}"}}"#);
        format!(r#"{{"payload":"{payload}","signatures":[{signature}]}}"#).into_bytes()
    }

    /// Returns the encoded payload, protected header and signature, in that order.
    pub(crate) fn parts(&self) -> [&[u8]; 3] {
        [
            self.payload.as_bytes(),
            self.signatures[0].protected.as_bytes(),
            self.signatures[0].signature.as_bytes(),
        ]
    }
}

impl EncodedJws {
    /// Validates `raw` and returns the JWS and its decoded payload. `artifact` names the kind of artifact in
    /// error messages.
    pub(crate) fn parse(
        artifact: &'static str,
        typ: &str,
        raw: &RawJws<'_>,
    ) -> Result<(Self, Vec<u8>), SchemaError> {
        let payload = &raw.payload;
        let [RawSignature { protected, signature }] = &raw.signatures;
        let signature = base64url::decode_array(signature)
            .map_err(|error| member_error(artifact, "signature", &error))?;
        let header = decode_part(artifact, "protected", protected)?;
        let key_id = parse_key_id(typ, &header)
            .map_err(|error| member_error(artifact, "protected", &error))?
            .to_owned();
        if !is_thumbprint_uri(&key_id) {
            return Err(member_error(artifact, "kid", &"not a key's identifier"));
        }
        let signature =
            Signature::from_bytes(signature).map_err(|error| member_error(artifact, "signature", &error))?;
        let content = decode_part(artifact, "payload", payload)?;
        Ok((
            Self {
                payload: payload.clone().into_owned(),
                protected: protected.clone().into_owned(),
                signature,
                key_id,
            },
            content,
        ))
    }

    /// Signs a canonical JSON payload with `key`.
    pub(crate) fn sign(key: &AgentKey, typ: &str, payload: &[u8]) -> Self {
        Self::new(&key.public_key(), typ, payload, |protected, payload| {
            key.sign(format!("{protected}.{payload}").as_bytes())
        })
    }

    /// Builds a JWS whose header identifies `key`. `sign` receives the encoded protected header and payload,
    /// and returns the signature.
    pub(crate) fn new(
        key: &PublicKey,
        typ: &str,
        payload: &[u8],
        sign: impl FnOnce(&str, &str) -> Signature,
    ) -> Self {
        let key_id = key.thumbprint_uri();
        let protected = base64url::encode(&encode_header(typ, &key_id));
        let payload = base64url::encode(payload);
        Self {
            signature: sign(&protected, &payload),
            payload,
            protected,
            key_id,
        }
    }

    /// Returns whether the header identifies `key` and the signature verifies under it.
    pub(crate) fn is_signed_by(&self, key: &PublicKey) -> bool {
        self.matches_key_id(key)
            && key
                .verify(self.signing_input().as_bytes(), &self.signature)
                .is_ok()
    }

    /// Returns whether the header's `kid` identifies `key`.
    fn matches_key_id(&self, key: &PublicKey) -> bool {
        self.key_id == key.thumbprint_uri()
    }

    /// Returns the JWS signing input.
    fn signing_input(&self) -> String {
        format!("{}.{}", self.protected, self.payload)
    }

    pub(crate) const fn signature(&self) -> &Signature {
        &self.signature
    }

    fn to_raw(&self) -> RawJws<'_> {
        let payload = self.payload.as_str().into();
        let signatures = [RawSignature {
            protected: self.protected.as_str().into(),
            signature: base64url::encode(self.signature.as_bytes()).into(),
        }];
        RawJws { payload, signatures }
    }

    /// Encodes the JWS as canonical JSON.
    pub(crate) fn to_canonical_bytes(&self) -> Vec<u8> {
        self.to_raw().to_canonical_bytes()
    }

    /// Returns the SHA-256 of the JWS's canonical JSON.
    pub(crate) fn digest(&self) -> [u8; 32] {
        Sha256::digest(self.to_canonical_bytes()).into()
    }
}

fn decode_part(artifact: &'static str, member: &str, text: &str) -> Result<Vec<u8>, SchemaError> {
    base64url::decode(text).map_err(|error| member_error(artifact, member, &error))
}

/// Encodes a protected header as canonical JSON. Neither `typ` nor `key_id` may need escaping.
fn encode_header(typ: &str, key_id: &str) -> Vec<u8> {
    format!(r#"{{"alg":"{ALGORITHM}","kid":"{key_id}","typ":"{typ}"}}"#).into_bytes()
}

/// Parses a protected header and returns its only variable field, `kid`.
fn parse_key_id<'a>(typ: &str, header: &'a [u8]) -> Result<&'a str, CanonicalJsonError> {
    #[derive(Deserialize)]
    struct Header<'a> {
        kid: &'a str,
    }
    canonical_json::decode_with_encoder(header, |Header { kid }| encode_header(typ, kid))
        .map(|header| header.kid)
}

impl Serialize for EncodedJws {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.to_raw().serialize(serializer)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::canonical_json::Limits;
    use serde_json::{Value, json};

    const TYP: &str = "application/example+jws";

    /// Decodes `bytes` with the general-purpose canonical JSON decoder, which these tests use as the
    /// reference implementation.
    fn decoded(bytes: &[u8]) -> Option<Value> {
        canonical_json::decode(bytes, Limits::for_identity_artifact(bytes.len())).ok()
    }

    #[test]
    fn a_jws_header_must_be_canonical_json_with_exactly_alg_kid_and_typ() {
        let key = AgentKey::from_seed([1; 32]);
        let id = key.public_key().thumbprint_uri();
        let header = canonical_json::encode(&json!({ "alg": ALGORITHM, "kid": id, "typ": TYP }));
        let jws = EncodedJws::sign(&key, TYP, b"{}");
        assert_eq!(base64url::decode(&jws.protected).as_ref(), Ok(&header));
        let mut same = 0;
        for_each_change(&header, |changed| {
            let kid = |value: &Value| {
                let kid = value.get("kid")?.as_str()?;
                (*value == json!({ "alg": ALGORITHM, "kid": kid, "typ": TYP })).then(|| kid.to_owned())
            };
            let expected = decoded(changed).as_ref().and_then(kid);
            let plain = expected.filter(|kid| {
                kid.bytes()
                    .all(|byte| !matches!(byte, b'"' | b'\\' | 0x00..=0x1f))
            });
            assert_eq!(parse_key_id(TYP, changed).ok().map(str::to_owned), plain);
            same += u32::from(plain.is_some());
        });
        assert!(same > 0, "in the kid most changes leave a header");
    }

    #[test]
    fn a_jws_is_encoded_as_canonical_json() {
        let jws = EncodedJws::sign(&AgentKey::from_seed([1; 32]), TYP, b"{}");
        assert_eq!(jws.to_canonical_bytes(), canonical_json::encode(&jws));
    }

    /// Visits the variants of `bytes` with one byte replaced, inserted or removed.
    fn for_each_change(bytes: &[u8], mut visit: impl FnMut(&[u8])) {
        for index in 0..bytes.len() {
            for byte in *b"\"\\,:{}[]A0 \n\x00\x80" {
                let mut changed = bytes.to_vec();
                changed[index] = byte;
                visit(&changed);
                changed.insert(index, bytes[index]);
                visit(&changed);
            }
            let mut changed = bytes.to_vec();
            changed.remove(index);
            visit(&changed);
        }
    }
}
