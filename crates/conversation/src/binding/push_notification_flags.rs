//! Flags the envelopes for which the backend sends a push notification (PUSH; decision 0060). Start at
//! `PushAudience`.
//!
//! The flags depend only on an envelope's kind and bytes and on the sender's `PushKey`, so a retry publishes
//! an identical envelope.

use std::fmt;

use conclave_crypto::randomness::random_array;
use conclave_crypto::{AgentKey, Randomness};
use hkdf::Hkdf;
use hmac::{Hmac, KeyInit as _, Mac};
use sha2::Sha256;

use super::cipher::with_domain_separator;
use super::topic_content::NUDGE;
use super::{ConversationTopic, OutgoingEnvelope, RetentionEpoch, TopicKeys};

/// The push subscribers that the backend notifies of a group message. For a Welcome it notifies every
/// subscriber, regardless of this value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum PushAudience {
    /// No push notification is sent: `should_push` is false.
    #[default]
    Nobody,
    /// Only webhooks are called: `should_push` is true, but there is no `sender_hmac`, so Web Push skips the
    /// envelope.
    Programs,
    /// All people and programs except the sender are notified: `should_push` is true.
    Others {
        /// Tells the backend which subscription is the sender's (PUSH-230).
        sender_hmac: [u8; 32],
    },
}

/// An agent's key for computing the `sender_hmac` on one topic. It is the same in all epochs, and is omitted
/// from `Debug` output.
#[derive(Clone)]
pub struct PushKey([u8; 42]);

impl PushKey {
    /// Derives the key from the agent's secret. The backend learns it, but cannot link it to the key of
    /// another topic.
    pub fn derive(key: &AgentKey, topic: &ConversationTopic) -> Self {
        Self::for_topic(key, topic.as_bytes())
    }

    /// Like [`derive`](Self::derive), but accepts a topic of any kind.
    pub fn for_topic(key: &AgentKey, topic: &[u8]) -> Self {
        let mut bytes = [0; 42];
        Hkdf::<Sha256>::new(None, &key.x25519_secret()[..])
            .expand(&with_domain_separator("push-key", &[topic]), &mut bytes)
            .expect("42 bytes are within HKDF's limit");
        PushKey(bytes)
    }

    /// Returns the key's bytes, for use in a push subscription's `hmac_keys`.
    pub const fn as_bytes(&self) -> &[u8; 42] {
        &self.0
    }

    /// Computes the HMAC-SHA-256 of a group message's `data`.
    pub fn sender_hmac(&self, data: &[u8]) -> [u8; 32] {
        let hmac = Hmac::<Sha256>::new_from_slice(&self.0).expect("HMAC takes a key of any length");
        hmac.chain_update(data).finalize().into_bytes().into()
    }
}

impl fmt::Debug for PushKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("PushKey")
    }
}

impl TopicKeys {
    /// Like [`seal_publication`](Self::seal_publication), but the envelope triggers a push notification for
    /// every member except the holder of `push_key`. It expires normally.
    pub fn publication_with_push(&self, content: &[u8], push_key: &PushKey) -> OutgoingEnvelope {
        let mut envelope = self.seal_publication(RetentionEpoch::NONE, content);
        let sender_hmac = push_key.sender_hmac(&envelope.data);
        envelope.push_audience = PushAudience::Others { sender_hmac };
        envelope
    }

    /// Creates a nudge: an envelope that carries no message and only wakes sleeping programs. Its content is
    /// random, because the backend deduplicates identical envelopes.
    pub fn build_wake_up_nudge(&self, randomness: &mut dyn Randomness) -> OutgoingEnvelope {
        let random: [u8; 16] = random_array(randomness);
        OutgoingEnvelope {
            push_audience: PushAudience::Programs,
            ..self.seal_publication(RetentionEpoch::NONE, &[&[NUDGE][..], &random].concat())
        }
    }
}
