//! Encodes values as the canonical text stored in rows.

use conclave_crypto::EncodedSignedMessage;

use crate::values::ClosedSchemaValue;

pub(crate) fn to_canonical_text(value: &impl ClosedSchemaValue) -> String {
    into_string(value.encode())
}

pub(crate) fn message_text(message: &EncodedSignedMessage) -> String {
    into_string(message.to_canonical_bytes())
}

/// Converts canonical JSON, which is always UTF-8, to a string.
pub(crate) fn into_string(bytes: Vec<u8>) -> String {
    String::from_utf8(bytes).expect("canonical JSON is UTF-8")
}
