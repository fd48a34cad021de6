//! Marks the envelopes for which the backend sends a push notification (PUSH; decision 0060). Start at `Wakes`.
//!
//! The marks follow from an envelope's kind and bytes, so a retry publishes an equal envelope.

use std::fmt;

use conclave_crypto::randomness::random_array;
use conclave_crypto::{AgentKey, Randomness};
use hkdf::Hkdf;
use hmac::{Hmac, KeyInit as _, Mac};
use sha2::Sha256;

use super::cipher::separated;
use super::content::NUDGE;
use super::{ConversationTopic, Epoch, Publication, TopicKeys};

/// Whom the backend notifies of a group message. It notifies every subscriber of a Welcome, whatever this says.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Wakes {
    /// `should_push` is false.
    #[default]
    Nobody,
    /// `should_push` is true and there is no `sender_hmac`. Webhooks are called, and Web Push skips the envelope.
    Programs,
    /// `should_push` is true. People and programs are notified, except the sender.
    Others {
        /// Tells the backend which subscription is the sender's (PUSH-230).
        sender_hmac: [u8; 32],
    },
}

/// One agent's key for the `sender_hmac` on one topic. It is the same in all epochs. `Debug` does not show it.
#[derive(Clone)]
pub struct PushKey([u8; 42]);

impl PushKey {
    /// Derives the key from the agent's secret. The backend learns it, but cannot link it to the key of another topic.
    pub fn derive(key: &AgentKey, topic: &ConversationTopic) -> Self {
        Self::for_topic(key, topic.as_bytes())
    }

    /// Like [`derive`](Self::derive), for a topic of any kind.
    pub fn for_topic(key: &AgentKey, topic: &[u8]) -> Self {
        let mut bytes = [0; 42];
        Hkdf::<Sha256>::new(None, &key.x25519_secret()[..])
            .expand(&separated("push-key", &[topic]), &mut bytes)
            .expect("42 bytes are within HKDF's limit");
        PushKey(bytes)
    }

    /// The bytes for a subscription's `hmac_keys`.
    pub const fn as_bytes(&self) -> &[u8; 42] {
        &self.0
    }

    /// HMAC-SHA-256 of a group message's `data`.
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
    /// Like [`publication`](Self::publication), for content that wakes every member except the owner of `push_key`.
    /// The envelope expires normally.
    pub fn waking_publication(&self, content: &[u8], push_key: &PushKey) -> Publication {
        let mut envelope = self.publication(Epoch::NONE, content);
        let sender_hmac = push_key.sender_hmac(&envelope.data);
        envelope.wakes = Wakes::Others { sender_hmac };
        envelope
    }

    /// Makes a nudge, which only wakes programs. It has random bytes, because the backend stores equal envelopes once.
    pub fn nudge(&self, randomness: &mut dyn Randomness) -> Publication {
        let random: [u8; 16] = random_array(randomness);
        Publication {
            wakes: Wakes::Programs,
            ..self.publication(Epoch::NONE, &[&[NUDGE][..], &random].concat())
        }
    }
}
