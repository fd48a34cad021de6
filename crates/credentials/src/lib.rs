#![forbid(unsafe_code)]
//! Authenticates callers by API key or JSON Web Token (AUTH sections 1 and 2).
//!
//! The crate does no I/O: the calling code supplies the time, fetches key sets and verifies signatures. A
//! credential grants access to the API and is not tied to an inbox or a group. Errors, `Debug` output and
//! statuses never reveal a token, an API key or a key set (AUTH-027).
//!
//! | module | purpose |
//! | - | - |
//! | [`configuration`] | parses and validates the operator's variables |
//! | [`public_path`] | lists the paths that never need a credential |
//! | [`bearer`] | extracts the token from the header or from a WebSocket's subprotocols |
//! | [`api_key`] | stores and compares API keys |
//! | [`algorithm`] | lists the accepted signature algorithms |
//! | [`token`], [`claims`] | parse signed tokens and check their claims |
//! | [`key_set`], [`inline_key`] | parse the keys that sign tokens |
//! | [`key_source`] | decides when to fetch a key set and how long to cache it |
//! | [`authenticator`] | authenticates one request; start here |
//! | [`rejection`] | lists the reasons for rejection, with their fixed messages |
//! | `json` | parses JSON and rejects duplicate members |

pub mod algorithm;
pub mod api_key;
pub mod authenticator;
pub mod bearer;
pub mod claims;
pub mod configuration;
#[cfg(test)]
mod forged_token_tests;
pub mod inline_key;
mod json;
pub mod key_set;
pub mod key_source;
pub mod public_path;
pub mod rejection;
pub mod token;

pub use authenticator::{AuthStep, Authenticator, Caller, SignatureCheck};
pub use configuration::{ConfigurationError, CredentialConfiguration, Credentials};
pub use key_source::{FetchLease, FetchStep, KeySetCache};
pub use rejection::Rejection;
