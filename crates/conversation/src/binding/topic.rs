//! Derives a conversation's secret, and from the secret its topic and keys.
//!
//! The secret is a function of the membership, so members never have to agree on it. Only the *first two*, the members
//! with the lowest ids, can compute it. They name it to the other members in invitations.

use std::fmt;

use conclave_crypto::{AgentKey, base64url};
use hkdf::Hkdf;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use sha2::Sha256;

use super::cipher::{derive_key, separated};
use crate::membership::Membership;
use crate::values::ConversationId;

/// The topic kind of group messages.
const GROUP_MESSAGE_KIND: u8 = 0x00;

/// The secret that all members of one conversation share. `Debug` does not show it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct ConversationSecret([u8; 32]);

impl ConversationSecret {
    /// Computes the secret. Returns `None` unless `key` belongs to one of the first two and the other one's key is a
    /// curve point.
    pub fn derive(membership: &Membership, key: &AgentKey) -> Option<Self> {
        let first_two = &membership.cards()[..2];
        let own = first_two
            .iter()
            .position(|card| card.public_key() == key.public_key())?;
        let other = first_two[1 - own].public_key();
        // This value opens every conversation with the same first two, so it must not leave this function.
        let shared = other.shared_secret(&key.x25519_secret())?;
        let info = separated("conversation-secret", &[membership.conversation_id().as_bytes()]);
        Some(Self(derive_key(&shared, &info)))
    }

    /// A secret that another member named.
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

/// Where a conversation's envelopes are published: `0x00` and a 16-byte group id derived from its secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ConversationTopic([u8; 17]);

impl ConversationTopic {
    /// The topic that [`as_bytes`](Self::as_bytes) gave.
    pub const fn from_bytes(bytes: [u8; 17]) -> Self {
        ConversationTopic(bytes)
    }

    /// The topic's bytes.
    pub const fn as_bytes(&self) -> &[u8; 17] {
        &self.0
    }

    /// The MLS group id, the topic without its kind.
    pub fn group_id(&self) -> [u8; 16] {
        let [_, group_id @ ..] = self.0;
        group_id
    }
}

/// A conversation's topic, and the keys of its envelopes. `Debug` does not show them.
#[derive(Clone, PartialEq, Eq)]
pub struct TopicKeys {
    secret: ConversationSecret,
    topic: ConversationTopic,
    pub(super) cipher_key: [u8; 32],
    pub(super) nonce_key: [u8; 32],
    check: [u8; 32],
}

impl TopicKeys {
    /// Derives the topic and the keys.
    ///
    /// They also depend on the conversation. Otherwise a member could name one group's secret for another group, and
    /// put both on one topic.
    pub fn new(secret: &ConversationSecret, conversation_id: &ConversationId) -> Self {
        Self::expand(secret, conversation_id.as_bytes())
    }

    pub(super) fn expand(secret: &ConversationSecret, context: &[u8]) -> Self {
        let mut bytes = [0; 112];
        Hkdf::<Sha256>::from_prk(&secret.0)
            .expect("the secret is as long as a hash")
            .expand(&separated("conversation-keys", &[context]), &mut bytes)
            .expect("112 bytes are within HKDF's limit");
        let mut topic = [GROUP_MESSAGE_KIND; 17];
        topic[1..].copy_from_slice(&bytes[..16]);
        let key_at = |start: usize| std::array::from_fn(|index| bytes[start + index]);
        TopicKeys {
            secret: *secret,
            topic: ConversationTopic(topic),
            cipher_key: key_at(16),
            nonce_key: key_at(48),
            check: key_at(80),
        }
    }

    /// Computes the keys as one of the first two; see [`ConversationSecret::derive`].
    pub fn derive(membership: &Membership, key: &AgentKey) -> Option<Self> {
        let secret = ConversationSecret::derive(membership, key)?;
        Some(Self::new(&secret, membership.conversation_id()))
    }

    /// The secret that the keys come from.
    pub const fn secret(&self) -> ConversationSecret {
        self.secret
    }

    /// The topic.
    pub const fn topic(&self) -> ConversationTopic {
        self.topic
    }

    /// The value that stands for the secret in a [`TopicSignature`](super::TopicSignature).
    pub const fn check(&self) -> &[u8; 32] {
        &self.check
    }
}

impl fmt::Debug for TopicKeys {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("TopicKeys")
    }
}
