//! The rule that keeps a conversation's latest post from being deleted when its retention period ends.
//!
//! Members lock the first proposal that they read for a position in the conversation, and a lock never
//! expires. If that proposal were deleted, a returning member could lock a different one, and neither could
//! ever be certified. Clients therefore write the post's position into the frame's `epoch` field, and the
//! [sweep](crate::objects::shard::retention) keeps the envelopes with the highest epoch on each topic.

use conclave_envelope::mls::{ContentType, MessageFraming};
use conclave_proto::{
    conclave::internal::v1::{NewEnvelope, Retention},
    xmtp::backend::v1::{ClientEnvelope, client_envelope::Payload},
};
use conclave_sql::{INTEGER_MAX, Row, SqlError, Value};
use prost::Message as _;

/// The position in its conversation of the post that an envelope belongs to, read from the frame's `epoch`
/// field. The envelopes with the highest epoch on a topic are kept past their expiry, except for the default
/// epoch, 0.
///
/// The sender chooses the value and the backend cannot verify it, so it affects only what is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct RetentionEpoch(u64);

impl RetentionEpoch {
    /// Reads the epoch from the `data` of a group message, clamped to the largest integer that a shard can
    /// store.
    ///
    /// Returns 0 for anything but a frame of a Conclave conversation, so XMTP's own group messages are never
    /// kept past their expiry.
    #[must_use]
    pub fn from_frame(data: &[u8]) -> Self {
        match MessageFraming::parse(data) {
            Ok(framing) if framing.lacks_sender && framing.content_type == ContentType::Application => {
                Self(framing.epoch.min(INTEGER_MAX.unsigned_abs()))
            }
            _ => Self::default(),
        }
    }

    /// Returns whether an envelope with this epoch is kept after it expires, given the highest epoch on its
    /// topic.
    #[must_use]
    pub fn is_retained(self, highest_on_topic: Self) -> bool {
        self.0 != 0 && self >= highest_on_topic
    }

    /// Reads the epoch from an envelope that is about to be stored. Decoding does not copy the body.
    pub(crate) fn from_envelope(envelope: &NewEnvelope) -> Self {
        if envelope.retention() != Retention::Conversation {
            return Self::default();
        }
        match ClientEnvelope::decode(envelope.body.clone()).map(|decoded| decoded.payload) {
            Ok(Some(Payload::GroupMessage(message))) => Self::from_frame(&message.data),
            // Expected: decoding cannot fail here, because the `Conversation` retention class is assigned
            // only to group messages that were decoded successfully when they were published.
            _ => Self::default(),
        }
    }

    /// Reads a stored epoch from a column of `row`.
    pub(crate) fn from_column(row: &Row, column: usize) -> Result<Self, SqlError> {
        row.unsigned(column).map(Self)
    }

    /// Reads an epoch from the result of [`RetentionEpoch::to_be_bytes`].
    pub(crate) const fn from_be_bytes(bytes: [u8; 8]) -> Self {
        Self(u64::from_be_bytes(bytes))
    }

    /// Returns the epoch as a big-endian integer.
    pub(crate) const fn to_be_bytes(self) -> [u8; 8] {
        self.0.to_be_bytes()
    }

    /// Converts the epoch to an SQL parameter.
    pub(crate) fn to_value(self) -> Result<Value, SqlError> {
        Value::integer(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const APPLICATION: u8 = 1;
    const COMMIT: u8 = 3;

    /// Builds an MLS PrivateMessage with the group id "g" and the ciphertext "c".
    fn frame(epoch: u64, content_type: u8, sender_data: &[u8]) -> Vec<u8> {
        let sender_data_bytes = u8::try_from(sender_data.len()).expect("short sender data");
        let parts = [
            &[0, 1, 0, 2, 1, b'g'][..],
            &epoch.to_be_bytes(),
            &[content_type, 0, sender_data_bytes],
            sender_data,
            &[1, b'c'],
        ];
        parts.concat()
    }

    #[test]
    fn the_retention_epoch_is_zero_for_anything_but_a_conversation_frame() {
        assert_eq!(
            RetentionEpoch::from_frame(&frame(7, APPLICATION, b"")),
            RetentionEpoch(7)
        );
        assert_eq!(
            RetentionEpoch::from_frame(&frame(7, APPLICATION, b"sender")),
            RetentionEpoch(0)
        );
        assert_eq!(
            RetentionEpoch::from_frame(&frame(7, COMMIT, b"")),
            RetentionEpoch(0)
        );
        assert_eq!(RetentionEpoch::from_frame(b"not a frame"), RetentionEpoch(0));
    }

    #[test]
    fn an_epoch_is_clamped_to_the_largest_sql_integer() {
        let epoch = RetentionEpoch::from_frame(&frame(u64::MAX, APPLICATION, b""));
        assert_eq!(epoch.to_value(), Value::integer(INTEGER_MAX));
    }

    #[test]
    fn only_the_highest_epoch_is_kept_past_expiry_and_epoch_zero_is_never_kept() {
        assert!(RetentionEpoch(2).is_retained(RetentionEpoch(2)));
        assert!(!RetentionEpoch(1).is_retained(RetentionEpoch(2)));
        assert!(!RetentionEpoch(0).is_retained(RetentionEpoch(0)));
    }
}
