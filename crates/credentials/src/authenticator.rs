//! Authenticates one request (AUTH-001, AUTH-006, AUTH-007), in three steps:
//!
//! 1. [`Authenticator::start`] reads the header, and either accepts an API key immediately or parses a signed
//!    token.
//! 2. [`SignatureCheck::new`] selects the key, and the calling code verifies the signature.
//! 3. [`Authenticator::finish`] takes the result and checks the token's claims.
//!
//! A stream's credential is checked only when it opens, so the stream outlives its token (AUTH-004).

use crate::{
    Credentials, Rejection,
    bearer::{self, TOKEN_BYTES_MAX},
    key_set::{KeyMaterial, KeySelectionError, KeySet},
    token::UnverifiedToken,
};

/// The authenticated sender of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Caller {
    /// The holder of the API key with this name. The name may be logged (AUTH-028).
    ApiKey(String),
    /// The bearer of a verified token with these claims.
    Token(StringClaims),
}

/// The names and values of a verified token's string claims. `Debug` shows none of them (AUTH-027).
#[derive(Clone, PartialEq, Eq)]
pub struct StringClaims(pub Vec<(String, String)>);

impl std::fmt::Debug for StringClaims {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_tuple("StringClaims").finish_non_exhaustive()
    }
}

/// The result of reading an `authorization` header.
#[derive(Clone, Debug, PartialEq)]
pub enum AuthStep {
    /// The request is authenticated.
    Authenticated(Caller),
    /// The token's signature must be verified next.
    Verify(UnverifiedToken),
}

/// A signature check for the calling code to perform: verify `token.signature()` over `token.signed()` with
/// `key`.
#[derive(Clone, Copy, Debug)]
pub struct SignatureCheck<'a> {
    /// The token whose signature must be verified.
    pub token: &'a UnverifiedToken,
    /// The public key to verify the signature with.
    pub key: &'a KeyMaterial,
}

impl<'a> SignatureCheck<'a> {
    /// Selects the key that must verify the token.
    ///
    /// # Errors
    /// Fails unless exactly one key matches. On any error, reject the request as [`Rejection::Untrusted`].
    pub fn new(token: &'a UnverifiedToken, keys: &'a KeySet) -> Result<Self, KeySelectionError> {
        let key = keys.select(token.kid(), token.algorithm())?;
        Ok(Self {
            token,
            key: &key.material,
        })
    }
}

/// Authenticates requests against a deployment's credentials.
#[derive(Clone, Copy, Debug)]
pub struct Authenticator<'a>(&'a Credentials);

impl<'a> Authenticator<'a> {
    /// Creates a gate that accepts `credentials`.
    #[must_use]
    pub fn new(credentials: &'a Credentials) -> Self {
        Self(credentials)
    }

    /// Starts authenticating a request from its `authorization` header. Accepts a known API key immediately,
    /// or parses a signed token whose signature must be verified next.
    ///
    /// # Errors
    /// Returns the rejection for the first check that the credential fails.
    pub fn start(&self, authorization: Option<&str>) -> Result<AuthStep, Rejection> {
        let token = bearer::token_from_header(authorization)?;
        if token.len() > TOKEN_BYTES_MAX {
            return Err(Rejection::Malformed);
        }
        if let Some(name) = self.0.api_keys.find_name(token) {
            return Ok(AuthStep::Authenticated(Caller::ApiKey(name.to_owned())));
        }
        if !self.0.has_signing_keys() {
            return Err(Rejection::Untrusted);
        }
        UnverifiedToken::parse(token).map(AuthStep::Verify)
    }

    /// Finishes authenticating a token at `now_seconds` since the Unix epoch. `is_valid` is the result of the
    /// signature check.
    ///
    /// # Errors
    /// Returns the rejection for the first check that the token fails.
    pub fn finish(
        &self,
        token: UnverifiedToken,
        is_valid: bool,
        now_seconds: u64,
    ) -> Result<Caller, Rejection> {
        let token = token.into_verified(is_valid)?;
        self.0.requirements.check(&token, now_seconds)?;
        Ok(Caller::Token(StringClaims(
            self.0.requirements.text_claims(&token),
        )))
    }
}
