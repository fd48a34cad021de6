//! Runs our parser and openmls on an input, and converts both results to a `Verdict`.

use conclave_envelope::{
    key_package::ParsedKeyPackage,
    mls::{ContentType, MessageFraming},
    topic::GROUP_ID_BYTES,
};
use conclave_proto::xmtp::identity::MlsCredential;
use openmls::prelude::{
    BasicCredential, ContentType as TheirContentType, KeyPackageIn, MlsMessageIn, OpenMlsProvider as _,
    ProtocolVersion,
};
use openmls_rust_crypto::OpenMlsRustCrypto;
use prost::Message as _;
use tls_codec::Deserialize as _;

/// The length of an Ed25519 key, in bytes.
const KEY_BYTES: usize = 32;

/// The result of validating a group message or a key package.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The input is valid and may be stored. The flag is true for a commit or a proposal.
    Accepted(bool),
    /// The input cannot be parsed (`REASON_MALFORMED_PAYLOAD`).
    Malformed,
    /// The key package parses but fails validation (`REASON_INVALID_KEY_PACKAGE`).
    Invalid,
}

#[must_use]
pub(crate) fn check_group_message(input: &[u8]) -> Verdict {
    match MessageFraming::parse(input) {
        Ok(framing) if framing.group_id.len() == GROUP_ID_BYTES => {
            Verdict::Accepted(framing.content_type != ContentType::Application)
        }
        _ => Verdict::Malformed,
    }
}

/// Checks a group message with openmls, and also checks that its group id has the length that topics require.
#[must_use]
pub(crate) fn check_group_message_with_openmls(input: &[u8]) -> Verdict {
    let message = MlsMessageIn::tls_deserialize(&mut &input[..]).ok();
    match message.and_then(|message| message.try_into_protocol_message().ok()) {
        Some(message) if message.group_id().as_slice().len() == GROUP_ID_BYTES => {
            Verdict::Accepted(message.content_type() != TheirContentType::Application)
        }
        _ => Verdict::Malformed,
    }
}

/// Checks a key package with our parser, at `now_seconds` since the Unix epoch.
#[must_use]
pub(crate) fn check_key_package(input: &[u8], now_seconds: u64) -> Verdict {
    match ParsedKeyPackage::parse(input) {
        Err(_) => Verdict::Malformed,
        Ok(parsed) => match parsed.validate(now_seconds) {
            Ok(_) => Verdict::Accepted(false),
            Err(_) => Verdict::Invalid,
        },
    }
}

/// Checks a key package with openmls, and also checks its credential (JOIN-004) and that its signature key
/// has the length that topics require.
#[must_use]
pub(crate) fn check_key_package_with_openmls(input: &[u8]) -> Verdict {
    let Ok(package) = KeyPackageIn::tls_deserialize_exact(input) else {
        return Verdict::Malformed;
    };
    let claimed = package.unverified_credential();
    if claimed.signature_key.as_slice().len() != KEY_BYTES {
        return Verdict::Malformed;
    }
    let names_an_inbox = BasicCredential::try_from(claimed.credential)
        .is_ok_and(|credential| MlsCredential::decode(credential.identity()).is_ok());
    let provider = OpenMlsRustCrypto::default();
    match package.validate(provider.crypto(), ProtocolVersion::Mls10) {
        Ok(_) if names_an_inbox => Verdict::Accepted(false),
        _ => Verdict::Invalid,
    }
}
