//! A signed message in the outbox, and the facts that decide how it is published.

use conclave_crypto::{AgentId, EncodedSignedMessage, MessageId};

use super::echoes::Echo;
use crate::binding::{Epoch, Hint, HintedMessage};
use crate::engine::io::limits::SHARING_MESSAGE_BYTES_MAX;
use crate::engine::io::text::message_text;
use crate::outer_message::OuterMessage;
use crate::store::rows::{Disposition, OutboundRow};
use crate::values::{ConversationId, Plaintext};

/// Why a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// A step of the protocol that all members need.
    Ordinary,
    /// A GENESIS proposal, which is published together with invitations.
    Genesis,
    /// A notice, which wakes the other members.
    Notice,
    /// An answer to this member's catch-up request.
    Answer(AgentId),
}

/// A signed message that the Router has not confirmed yet.
#[derive(Clone, Debug)]
pub(super) struct Message {
    sequence: u64,
    signed: EncodedSignedMessage,
    /// The same message as it travels.
    hinted: HintedMessage,
    purpose: Purpose,
    epoch: Epoch,
    /// The content, until the message's echo is expected. `None` if the echo is of no use, or after a restart.
    plaintext: Option<Plaintext>,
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
        hinted: HintedMessage,
        plaintext: Plaintext,
        purpose: Purpose,
        epoch: Epoch,
    ) -> Self {
        // We have the record or the post that we send, so its echo is dropped by its hint.
        let is_known = matches!(hinted.hint(), Hint::Copy(_) | Hint::Head(_) | Hint::Notice(..));
        Message {
            sequence,
            signed,
            hinted,
            purpose,
            epoch,
            plaintext: (!is_known).then_some(plaintext),
            is_split_off: false,
            is_attempted: false,
        }
    }

    /// The message of a stored row.
    pub(super) fn restored(
        row: &OutboundRow,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        purpose: Purpose,
    ) -> Self {
        Message {
            sequence: row.outbound_sequence,
            signed,
            hinted,
            purpose,
            epoch: row.epoch,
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

    pub(super) fn hinted(&self) -> &HintedMessage {
        &self.hinted
    }

    pub(super) fn purpose(&self) -> Purpose {
        self.purpose
    }

    pub(super) fn epoch(&self) -> Epoch {
        self.epoch
    }

    pub(super) fn is_attempted(&self) -> bool {
        self.is_attempted
    }

    /// Whether the message may be in a publish that begins with `first`. Invitations need several shards, and a catch-up
    /// answer is large. Either would delay a vote. A notice behind a GENESIS would delay its author's signature if it waited.
    pub(super) fn may_follow(&self, first: &Message) -> bool {
        use Purpose::{Genesis, Notice, Ordinary};
        let fits = matches!(
            (first.purpose, self.purpose),
            (Ordinary | Notice, Ordinary) | (Ordinary | Notice | Genesis, Notice)
        );
        fits && !first.is_split_off && !self.is_split_off
    }

    /// Whether the message may be in one envelope with its neighbours in a bundle. A notice has other marks for push.
    pub(super) fn shares_envelope(&self) -> bool {
        self.purpose != Purpose::Notice && self.hinted.form().len() <= SHARING_MESSAGE_BYTES_MAX
    }

    /// Keeps the message out of all later bundles.
    pub(super) fn split_off(&mut self) {
        self.is_split_off = true;
    }

    /// Notes an attempt to send the message. Returns whether it is the first.
    pub(super) fn attempt(&mut self) -> bool {
        !std::mem::replace(&mut self.is_attempted, true)
    }

    /// Returns the echo to expect, at most once.
    pub(super) fn take_echo(&mut self) -> Option<Echo> {
        let opened = OuterMessage {
            plaintext: self.plaintext.take()?,
            sender: self.signed.sender(),
            message_id: self.id(),
        };
        let published = self.hinted.clone();
        Some(Echo { published, opened })
    }

    /// Builds the message's row, exactly as stored.
    pub(super) fn row(&self, conversation: &ConversationId) -> OutboundRow {
        OutboundRow {
            outbound_sequence: self.sequence,
            outbound_id: self.id(),
            conversation_id: *conversation,
            canonical_signed_message: message_text(&self.signed),
            epoch: self.epoch,
            attempted: self.is_attempted,
            disposition: Disposition::Pending,
            wire_version: self.signed.version(),
        }
    }
}
