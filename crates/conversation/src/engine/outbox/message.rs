//! A signed message in the outbox, and the facts that decide how it is published.

use conclave_crypto::{AgentId, EncodedSignedMessage, MessageId};

use super::echoes::Echo;
use crate::binding::Publication;
use crate::engine::io::limits::ECHO_BYTES_MAX;
use crate::engine::io::text::message_text;
use crate::store::rows::{Disposition, OutboundRow};
use crate::values::ConversationId;

/// Why a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A step of the protocol that all members need.
    Ordinary,
    /// A GENESIS proposal, which is published together with invitations.
    Genesis,
    /// An answer to this member's catch-up request.
    Answer(AgentId),
}

/// A signed message that the Router has not confirmed yet.
#[derive(Clone, Debug)]
pub(super) struct Message {
    sequence: u64,
    signed: EncodedSignedMessage,
    purpose: Purpose,
    /// The content, until the message's echo is expected. `None` if it is large or was loaded from the store.
    plaintext: Option<Vec<u8>>,
    /// Whether a bundle with this message failed.
    is_split_off: bool,
    /// Whether a send was ever attempted.
    is_attempted: bool,
}

impl Message {
    /// A message that the engine has just sealed from `plaintext`.
    pub(super) fn new(
        sequence: u64,
        signed: EncodedSignedMessage,
        plaintext: &[u8],
        purpose: Purpose,
    ) -> Self {
        Message {
            sequence,
            signed,
            purpose,
            plaintext: (plaintext.len() <= ECHO_BYTES_MAX).then(|| plaintext.to_vec()),
            is_split_off: false,
            is_attempted: false,
        }
    }

    /// The message of a stored row.
    pub(super) fn restored(row: &OutboundRow, signed: EncodedSignedMessage, purpose: Purpose) -> Self {
        Message {
            sequence: row.outbound_sequence,
            signed,
            purpose,
            plaintext: None,
            is_split_off: false,
            is_attempted: row.attempted,
        }
    }

    pub(super) fn sequence(&self) -> u64 {
        self.sequence
    }

    pub(super) fn id(&self) -> MessageId {
        self.signed.message_id()
    }

    pub(super) fn signed(&self) -> &EncodedSignedMessage {
        &self.signed
    }

    pub(super) fn purpose(&self) -> Purpose {
        self.purpose
    }

    pub(super) fn is_attempted(&self) -> bool {
        self.is_attempted
    }

    /// Invitations need several shards, and a catch-up answer is large. Either would delay a vote in the same publish.
    pub(super) fn goes_alone(&self) -> bool {
        self.purpose != Purpose::Ordinary || self.is_split_off
    }

    /// Keeps the message out of all later bundles.
    pub(super) fn split_off(&mut self) {
        self.is_split_off = true;
    }

    /// Notes an attempt to send the message. Returns whether it is the first.
    pub(super) fn attempt(&mut self) -> bool {
        !std::mem::replace(&mut self.is_attempted, true)
    }

    /// Returns the echo to expect for the message's envelope, at most once.
    pub(super) fn take_echo(&mut self, envelope: &Publication) -> Option<Echo> {
        Some(Echo {
            plaintext: self.plaintext.take()?,
            data: envelope.data.clone(),
            message_id: self.id(),
        })
    }

    /// Builds the message's row, exactly as stored.
    pub(super) fn row(&self, conversation: &ConversationId) -> OutboundRow {
        OutboundRow {
            outbound_sequence: self.sequence,
            outbound_id: self.id(),
            conversation_id: *conversation,
            canonical_signed_message: message_text(&self.signed),
            attempted: self.is_attempted,
            disposition: Disposition::Pending,
            wire_version: self.signed.version(),
        }
    }
}
