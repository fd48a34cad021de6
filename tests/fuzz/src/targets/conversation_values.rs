//! Fuzzes the decoders of the closed-schema values that conversation members send and store.

use conclave_conversation::values::{
    ActionCore, AnchorBody, CertifiedRecord, ClosedSchemaValue, Content, Plaintext, PostIntent, RecordCore,
};

fn is_canonical<T: ClosedSchemaValue>(data: &[u8]) {
    if let Ok(value) = T::decode(data) {
        assert_eq!(value.encode(), data, "{}", T::NAME);
    }
}

/// Checks that any input that decodes also encodes to the same bytes.
pub fn run(data: &[u8]) {
    if let Ok(plaintext) = Plaintext::decode(data) {
        assert_eq!(plaintext.encode(), data);
    }
    if let Ok(content) = Content::decode(data) {
        assert_eq!(content.encode(), data);
    }
    is_canonical::<PostIntent>(data);
    is_canonical::<ActionCore>(data);
    is_canonical::<RecordCore>(data);
    is_canonical::<AnchorBody>(data);
    is_canonical::<CertifiedRecord>(data);
}
