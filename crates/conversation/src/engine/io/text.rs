//! Encodes values as the canonical text stored in rows.

use conclave_crypto::EncodedSignedMessage;

use crate::values::ClosedValue;

pub(crate) fn canonical(value: &impl ClosedValue) -> String {
    utf8(value.encode())
}

pub(crate) fn message_text(message: &EncodedSignedMessage) -> String {
    utf8(message.to_canonical_bytes())
}

/// Converts canonical JSON, which is always UTF-8, to a string.
pub(crate) fn utf8(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("canonical JSON is UTF-8")
}
