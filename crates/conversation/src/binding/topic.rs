//! Derives a conversation's secret, and from the secret its topic and keys.
//!
//! The secret is a function of the membership, so members never have to negotiate it. Only the *first two*,
//! the members with the lowest ids, can compute it. They send it to the other members in invitations.

use std::fmt;

use conclave_crypto::{AgentKey, base64url};
use hkdf::Hkdf;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::Sha256;

use super::cipher::{derive_key, with_domain_separator};
use crate::membership::Membership;
use crate::values::ConversationId;

/// The topic kind of group messages.
const GROUP_MESSAGE_KIND: u8 = 0x00;

/// The secret shared by all members of a conversation. It is omitted from `Debug` output.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ConversationSecret([u8; 32]);

impl ConversationSecret {
    /// Derives the secret by key agreement between the two members with the lowest ids. Returns `None` if
    /// `key` belongs to neither of them, or if the other member's key is not a curve point.
    pub fn derive(membership: &Membership, key: &AgentKey) -> Option<Self> {
        let first_two = &membership.cards()[..2];
        let own = first_two
            .iter()
            .position(|card| card.public_key() == key.public_key())?;
        let other = first_two[1 - own].public_key();
        // The secret of every conversation in which these two members have the lowest ids can be derived from
        // this value, so it must not leave this function.
        let shared = other.shared_secret(&key.x25519_secret())?;
        let info = with_domain_separator("conversation-secret", &[membership.conversation_id().as_bytes()]);
        Some(Self(derive_key(&shared, &info)))
    }

    /// Wraps a secret received from another member.
    pub const fn from_bytes(bytes: [u8; 32]) -> Self {
        Self(bytes)
    }

    /// The secret's bytes.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Debug for ConversationSecret {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("ConversationSecret")
    }
}

impl Serialize for ConversationSecret {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&base64url::encode(&self.0))
    }
}

impl<'de> Deserialize<'de> for ConversationSecret {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        base64url::decode_array(&text)
            .map(Self)
            .map_err(de::Error::custom)
    }
}

/// The topic on which a conversation's envelopes are published: `0x00` followed by a 16-byte group id derived
/// from the conversation's secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConversationTopic([u8; 17]);

impl ConversationTopic {
    /// Restores a topic from the output of [`as_bytes`](Self::as_bytes).
    pub const fn from_bytes(bytes: [u8; 17]) -> Self {
        ConversationTopic(bytes)
    }

    /// The topic's bytes.
    pub const fn as_bytes(&self) -> &[u8; 17] {
        &self.0
    }

    /// Returns the MLS group id: the topic without its leading kind byte.
    pub fn group_id(&self) -> [u8; 16] {
        let [_, group_id @ ..] = self.0;
        group_id
    }
}

/// A conversation's topic, and the keys that encrypt its envelopes. They are omitted from `Debug` output.
#[derive(Clone, PartialEq, Eq)]
pub struct TopicKeys {
    secret: ConversationSecret,
    topic: ConversationTopic,
    pub(super) cipher_key: [u8; 32],
    pub(super) nonce_key: [u8; 32],
    check_value: [u8; 32],
}

impl TopicKeys {
    /// Derives the topic and the keys from the conversation's secret.
    ///
    /// The conversation id is also an input. Otherwise a member could send one group's secret as that of
    /// another group, and put both on the same topic.
    pub fn new(secret: &ConversationSecret, conversation_id: &ConversationId) -> Self {
        Self::expand(secret, conversation_id.as_bytes())
    }

    pub(super) fn expand(secret: &ConversationSecret, context: &[u8]) -> Self {
        let mut bytes = [0; 112];
        Hkdf::<Sha256>::from_prk(&secret.0)
            .expect("the secret is as long as a hash")
            .expand(
                &with_domain_separator("conversation-keys", &[context]),
                &mut bytes,
            )
            .expect("112 bytes are within HKDF's limit");
        let mut topic = [GROUP_MESSAGE_KIND; 17];
        topic[1..].copy_from_slice(&bytes[..16]);
        let key_at = |start: usize| std::array::from_fn(|index| bytes[start + index]);
        TopicKeys {
            secret: *secret,
            topic: ConversationTopic(topic),
            cipher_key: key_at(16),
            nonce_key: key_at(48),
            check_value: key_at(80),
        }
    }

    /// Derives the keys for one of the two members with the lowest ids. Returns `None` in the same cases as
    /// [`ConversationSecret::derive`].
    pub fn derive(membership: &Membership, key: &AgentKey) -> Option<Self> {
        let secret = ConversationSecret::derive(membership, key)?;
        Some(Self::new(&secret, membership.conversation_id()))
    }

    /// Returns the secret from which the keys were derived.
    pub const fn secret(&self) -> ConversationSecret {
        self.secret
    }

    /// Returns the conversation's topic.
    pub const fn topic(&self) -> ConversationTopic {
        self.topic
    }

    /// Returns the check value that a [`TopicSignature`](super::TopicSignature) signs in place of the secret
    /// itself.
    pub const fn secret_check_value(&self) -> &[u8; 32] {
        &self.check_value
    }
}

impl fmt::Debug for TopicKeys {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("TopicKeys")
    }
}
