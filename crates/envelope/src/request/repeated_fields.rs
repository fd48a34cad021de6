//! Counts and splits the entries of a protobuf request without decoding them.
//!
//! An empty entry takes two bytes on the wire but 30 to 100 times as much once decoded, so a request within
//! the size limit could exhaust the isolate's memory unless its entries are counted first or decoded one at a
//! time.

use bytes::{Buf as _, Bytes};
use prost::{
    DecodeError,
    encoding::{self, DecodeContext},
};

/// The protobuf field number of `ClientEnvelope.identity_update`.
const IDENTITY_UPDATE_FIELD_NUMBER: u32 = 4;
/// The protobuf field number of `IdentityUpdate.actions`.
const ACTIONS_FIELD_NUMBER: u32 = 1;

/// An iterator over the undecoded entries of a repeated protobuf message field. Other fields are skipped.
///
/// If the enclosing message is malformed, the iterator yields one error and then ends.
#[derive(Debug)]
pub struct RepeatedFieldEntries {
    rest: Bytes,
    field_number: u32,
}

impl RepeatedFieldEntries {
    /// Creates an iterator over the entries of field `field_number` in the message `encoded`.
    pub fn new(encoded: Bytes, field_number: u32) -> RepeatedFieldEntries {
        RepeatedFieldEntries {
            rest: encoded,
            field_number,
        }
    }

    fn next_entry(&mut self) -> Result<Option<Bytes>, DecodeError> {
        while self.rest.has_remaining() {
            let (field_number, wire_type) = encoding::decode_key(&mut self.rest)?;
            if field_number == self.field_number {
                let mut entry = Bytes::new();
                encoding::bytes::merge(wire_type, &mut entry, &mut self.rest, DecodeContext::default())?;
                return Ok(Some(entry));
            }
            encoding::skip_field(wire_type, field_number, &mut self.rest, DecodeContext::default())?;
        }
        Ok(None)
    }
}

impl Iterator for RepeatedFieldEntries {
    type Item = Result<Bytes, DecodeError>;

    fn next(&mut self) -> Option<Self::Item> {
        let step = self.next_entry();
        if step.is_err() {
            self.rest.clear();
        }
        step.transpose()
    }
}

/// Counts the entries of one field, up to the first decoding error.
pub(super) fn count_entries(encoded: &Bytes, field_number: u32) -> usize {
    RepeatedFieldEntries::new(encoded.clone(), field_number)
        .filter(Result::is_ok)
        .count()
}

/// Counts the identity actions that decoding an envelope would allocate. That includes the actions of an
/// update that a later payload replaces, because the decoder builds them before it sees the replacement.
pub(super) fn count_identity_actions(envelope: &Bytes) -> usize {
    RepeatedFieldEntries::new(envelope.clone(), IDENTITY_UPDATE_FIELD_NUMBER)
        .flatten()
        .map(|update| count_entries(&update, ACTIONS_FIELD_NUMBER))
        .sum()
}

#[cfg(test)]
mod tests {
    use conclave_proto::xmtp::backend::v1::{
        ClientEnvelope, Cursor, QueryRequest, TopicQuery, client_envelope::Payload,
    };
    use prost::Message as _;

    use super::*;

    proptest::proptest! {
        #[test]
        fn count_entries_matches_the_number_of_decoded_entries(bytes in proptest::collection::vec(0u8..32, 0..40)) {
            if let Ok(request) = QueryRequest::decode(&bytes[..]) {
                proptest::prop_assert_eq!(count_entries(&bytes.into(), 1), request.queries.len());
            }
        }

        #[test]
        fn repeated_field_entries_yields_each_encoded_entry_in_order(cursors in proptest::collection::vec(0u64.., 0..6)) {
            let queries: Vec<_> = cursors
                .iter()
                .map(|cursor| TopicQuery { topic: None, cursor: Some(Cursor { sequence_id: *cursor }) })
                .collect();
            let request = QueryRequest { queries: queries.clone(), limit: 7 };
            let entries = RepeatedFieldEntries::new(request.encode_to_vec().into(), 1);
            let decoded: Vec<_> = entries.map(|entry| TopicQuery::decode(entry.expect("whole")).expect("decodes")).collect();
            proptest::prop_assert_eq!(decoded, queries);
        }
    }

    proptest::proptest! {
        #[test]
        fn count_identity_actions_includes_payloads_that_a_later_payload_replaces(
            parts in proptest::collection::vec(proptest::sample::select(vec![
                // Updates with two, one and no actions; a group message, a key package and an unknown field.
                &[0x22, 4, 0x0a, 0, 0x0a, 0][..], &[0x22, 4, 0x0a, 0, 0x10, 7], &[0x22, 0],
                &[0x0a, 0], &[0x1a, 0], &[0x3a, 1, 9],
            ]), 0..8),
        ) {
            let decoded = parts.iter().map(|part| match ClientEnvelope::decode(*part).expect("decodes").payload {
                Some(Payload::IdentityUpdate(update)) => update.actions.len(),
                _ => 0,
            });
            proptest::prop_assert_eq!(count_identity_actions(&parts.concat().into()), decoded.sum::<usize>());
        }

        #[test]
        fn count_identity_actions_does_not_panic_on_arbitrary_bytes(bytes in proptest::collection::vec(0u8..48, 0..60)) {
            let _ = count_identity_actions(&bytes.into());
        }
    }

    #[test]
    fn iteration_stops_after_the_error_for_a_truncated_entry() {
        let mut entries = RepeatedFieldEntries::new(Bytes::from_static(&[0x0a, 0, 0x0a, 9]), 1);
        assert!(matches!(entries.next(), Some(Ok(_))));
        assert!(matches!(entries.next(), Some(Err(_))));
        assert!(entries.next().is_none());
    }
}
