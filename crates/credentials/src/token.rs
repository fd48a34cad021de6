//! Parses JSON Web Tokens in compact JWS form (RFC 7515, RFC 7519, AUTH-008).
//!
//! An [`UnverifiedToken`] has only been parsed. A [`VerifiedToken`] has a valid signature, but its claims
//! still need checking. Only the header's `alg` and `kid` select the key. `jwk`, `jku`, `x5c` and `x5u` are
//! ignored, because they would let the sender supply a key.

use std::fmt;

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::{
    Rejection,
    algorithm::Algorithm,
    json::{self, Json, Object},
    key_set::KID_BYTES_MAX,
};

/// A parsed token whose claims are not yet trusted.
#[derive(Clone, PartialEq)]
pub struct UnverifiedToken {
    algorithm: Algorithm,
    kid: Option<String>,
    /// The signing input: the encoded header and claims, joined by a dot.
    signing_input: String,
    signature: Vec<u8>,
    claims: Object,
}

/// A token whose signature is valid.
#[derive(Clone, PartialEq)]
pub struct VerifiedToken {
    claims: Object,
}

impl fmt::Debug for UnverifiedToken {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("UnverifiedToken(…)")
    }
}

impl fmt::Debug for VerifiedToken {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("VerifiedToken(…)")
    }
}

impl UnverifiedToken {
    /// Parses a token in compact JWS form, without verifying it.
    ///
    /// # Errors
    /// Returns the first of these that applies:
    ///
    /// 1. [`Rejection::Malformed`] if the token is not a compact JWS with a JSON header.
    /// 2. [`Rejection::UnsupportedAlgorithm`] if its `alg` is not accepted.
    /// 3. [`Rejection::Malformed`] for an invalid `kid`, any `crit` (no extensions are supported), or claims
    ///    that are not a JSON object.
    /// 4. [`Rejection::Untrusted`] if the signature is not base64url.
    pub fn parse(token: &str) -> Result<Self, Rejection> {
        let (signed, signature) = token.rsplit_once('.').ok_or(Rejection::Malformed)?;
        let (header, claims) = signed.split_once('.').ok_or(Rejection::Malformed)?;
        let header = decode_segment(header)?;
        let algorithm = header
            .get("alg")
            .and_then(Json::as_text)
            .ok_or(Rejection::Malformed)?;
        let algorithm = Algorithm::from_name(algorithm).ok_or(Rejection::UnsupportedAlgorithm)?;
        let kid = match header.get("kid") {
            None => None,
            Some(Json::Text(kid)) if kid.len() <= KID_BYTES_MAX => Some(kid.clone()),
            Some(_) => return Err(Rejection::Malformed),
        };
        if header.contains_key("crit") {
            return Err(Rejection::Malformed);
        }
        Ok(Self {
            algorithm,
            kid,
            // Any extra dot in the token ends up in `claims`, where base64url decoding rejects it.
            claims: decode_segment(claims)?,
            signing_input: signed.to_owned(),
            signature: URL_SAFE_NO_PAD
                .decode(signature)
                .map_err(|_| Rejection::Untrusted)?,
        })
    }

    /// Returns the header's `alg`.
    #[must_use]
    pub fn algorithm(&self) -> Algorithm {
        self.algorithm
    }

    /// Returns the header's `kid`.
    #[must_use]
    pub fn kid(&self) -> Option<&str> {
        self.kid.as_deref()
    }

    /// Returns the bytes that the signature covers.
    #[must_use]
    pub fn signing_input(&self) -> &[u8] {
        self.signing_input.as_bytes()
    }

    /// Returns the token's decoded signature.
    #[must_use]
    pub fn signature(&self) -> &[u8] {
        &self.signature
    }

    /// Marks the token as verified. `is_valid` is the result of checking its signature with the key from
    /// [`crate::key_set::KeySet::select`].
    ///
    /// # Errors
    /// Returns [`Rejection::Untrusted`] if `is_valid` is false.
    pub fn into_verified(self, is_valid: bool) -> Result<VerifiedToken, Rejection> {
        if is_valid {
            Ok(VerifiedToken { claims: self.claims })
        } else {
            Err(Rejection::Untrusted)
        }
    }
}

impl VerifiedToken {
    pub(crate) fn claims(&self) -> &Object {
        &self.claims
    }
}

/// Decodes a base64url segment to a JSON object.
fn decode_segment(text: &str) -> Result<Object, Rejection> {
    let bytes = URL_SAFE_NO_PAD.decode(text).map_err(|_| Rejection::Malformed)?;
    json::parse_object(&bytes).ok_or(Rejection::Malformed)
}
