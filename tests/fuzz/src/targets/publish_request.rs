//! Fuzzes Publish requests: the framing of every envelope kind, both wire format editions, re-encoding and
//! limits.

use bytes::Bytes;
use conclave_envelope::{Limits, PendingValidation, WireFormatEditions, request::AdmittedPublish};
use conclave_proto::xmtp::backend::v1::ClientEnvelope;
use prost::Message as _;

/// Checks that the bytes to be stored survive a decode and encode round trip, and that a request that is
/// valid in the contract's wire format edition decodes identically when both editions are enabled.
pub fn run(data: &[u8]) {
    let decode = |editions| {
        AdmittedPublish::decode(
            Bytes::copy_from_slice(data),
            &Limits {
                editions,
                ..Limits::default()
            },
        )
    };
    let contract = decode(WireFormatEditions::Contract);
    let both = decode(WireFormatEditions::Both);
    assert!(contract.is_err() || contract == both);
    let Ok(publish) = both else { return };
    for (_, admitted) in publish.distinct_envelopes() {
        let stored = admitted.stored_bytes();
        let envelope = ClientEnvelope::decode(stored.clone()).expect("stored bytes decode");
        assert_eq!(&Bytes::from(envelope.encode_to_vec()), stored);
        if let Some(PendingValidation::Signature(signature)) = admitted.pending_validation() {
            let _ = signature.verify();
        }
    }
}
