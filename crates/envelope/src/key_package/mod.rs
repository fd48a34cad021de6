//! Parses and validates key packages (RFC 9420, section 10) for admission (contract section 3.1, API-230,
//! API-235).
//!
//! There are two steps, because a duplicate of a stored envelope skips the second (API-222):
//!
//! - [`ParsedKeyPackage::parse`] reads the whole structure and derives the topic. Failures are reported as
//!   REASON_MALFORMED_PAYLOAD.
//! - [`ParsedKeyPackage::validate`] checks the lifetime at a given time, the credential and both signatures.
//!   Failures are reported as REASON_INVALID_KEY_PACKAGE.
//!
//! Where MLS libraries differ from the contract, we follow the contract. The code labels these differences D1
//! to D8:
//!
//! - D1: a package extension that is not listed in the capabilities is accepted ([`validate`]);
//! - D2: a leaf extension that is not listed in the capabilities is rejected ([`validate`]);
//! - D3: an unknown cipher suite parses but fails validation ([`cipher_suite`]);
//! - D4: a repeated extension type does not parse ([`parse`]);
//! - D5, D6: neither an extension's body nor which list it appears in is checked ([`parse`]);
//! - D7: key packages inside group messages are not validated ([`crate::mls`]);
//! - D8: a version other than MLS 1.0 parses but fails validation ([`validate`]).

pub mod cipher_suite;
pub mod parse;
pub mod validate;

pub use parse::{MalformedKeyPackage, ParsedKeyPackage};
pub use validate::{InvalidKeyPackage, ValidKeyPackage};

#[cfg(any(test, feature = "building"))]
pub mod builder;
#[cfg(test)]
mod parse_tests;
#[cfg(test)]
mod validate_tests;
