//! Fuzzes Publish requests: the framing of every envelope kind, re-encoding and limits.

use bytes::Bytes;
use conclave_envelope::{Limits, request::AdmittedPublish};
use conclave_proto::xmtp::backend::v1::ClientEnvelope;
use prost::Message as _;

/// Checks that the bytes to be stored are unchanged by decoding and encoding them again.
pub fn run(data: &[u8]) {
    let Ok(publish) = AdmittedPublish::decode(Bytes::copy_from_slice(data), &Limits::default()) else {
        return;
    };
    for (_, admitted) in publish.distinct() {
        let stored = admitted.stored_bytes();
        let envelope = ClientEnvelope::decode(stored.clone()).expect("stored bytes decode");
        assert_eq!(&Bytes::from(envelope.encode_to_vec()), stored);
    }
}
