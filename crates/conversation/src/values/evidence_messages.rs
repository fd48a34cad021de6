//! The nonempty, size-limited array of signed statements in a certificate.

use conclave_crypto::signed_message::EncodedSignedMessage;
use serde::de::Error as _;
use serde::{Deserialize, Deserializer, Serialize};

use super::MEMBERS_MAX;

/// The 1 to 32 complete signed messages in a certificate. Certificate verification checks that they are
/// sorted by signer.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(transparent)]
pub struct EvidenceMessages(Vec<EncodedSignedMessage>);

impl EvidenceMessages {
    /// Wraps 1 to [`MEMBERS_MAX`] messages. Returns `None` for any other count.
    pub fn new(messages: Vec<EncodedSignedMessage>) -> Option<Self> {
        (1..=MEMBERS_MAX)
            .contains(&messages.len())
            .then_some(Self(messages))
    }

    /// Returns the messages in their original order.
    pub fn as_slice(&self) -> &[EncodedSignedMessage] {
        &self.0
    }

    /// Iterates over the messages in their original order.
    pub fn iter(&self) -> std::slice::Iter<'_, EncodedSignedMessage> {
        self.0.iter()
    }

    /// Returns the number of messages, which is at least 1.
    #[expect(clippy::len_without_is_empty, reason = "never empty")]
    pub fn len(&self) -> usize {
        self.0.len()
    }
}

impl<'de> Deserialize<'de> for EvidenceMessages {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let messages = Vec::<EncodedSignedMessage>::deserialize(deserializer)?;
        let count = messages.len();
        Self::new(messages).ok_or_else(|| {
            D::Error::custom(format_args!(
                "{count} evidence messages, expected 1 to {MEMBERS_MAX}"
            ))
        })
    }
}
