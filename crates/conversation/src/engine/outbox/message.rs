//! A signed message in the outbox, and the metadata that determines how it is published.

use conclave_crypto::{AgentId, EncodedSignedMessage, MessageId};

use super::publish_echo_cache::PublishEchoEntry;
use crate::binding::{HintedMessage, MessageKindHint, RetentionEpoch};
use crate::engine::io::canonical_text::message_text;
use crate::engine::io::limits::SHARING_MESSAGE_BYTES_MAX;
use crate::outer_message::OuterMessage;
use crate::store::rows::{OutboundRow, OutboundState};
use crate::values::{ConversationId, Plaintext};

/// Why a message is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MessagePurpose {
    /// A regular protocol message that all members need.
    Ordinary,
    /// A GENESIS proposal, which is published together with invitations.
    Genesis,
    /// A post notice (the author's early announcement of a post), which wakes the other members.
    Notice,
    /// A response to the given member's catch-up request.
    CatchUpResponse(AgentId),
}

/// A signed message that the Router has not confirmed yet.
#[derive(Clone, Debug)]
pub(super) struct OutboxMessage {
    sequence: u64,
    signed: EncodedSignedMessage,
    /// The message in its wire form.
    hinted: HintedMessage,
    purpose: MessagePurpose,
    epoch: RetentionEpoch,
    /// The plaintext, kept so that the message need not be decrypted when it is read back from the topic.
    /// `None` once it has moved to the echo cache, if the message will be dropped unread anyway, or if the
    /// message was restored from the store.
    plaintext: Option<Plaintext>,
    /// Whether the message must be sent on its own, because a bundle containing it failed.
    must_send_alone: bool,
    /// Whether a send was ever attempted.
    is_attempted: bool,
}

impl OutboxMessage {
    /// Creates a message that the engine has just sealed from `plaintext`.
    pub(super) fn new(
        sequence: u64,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        plaintext: Plaintext,
        purpose: MessagePurpose,
        epoch: RetentionEpoch,
    ) -> Self {
        // We already have any record or post that we send, so when this message is read back from the topic,
        // its hint (an unsigned label) is enough to drop it without decrypting it.
        let is_known = matches!(
            hinted.hint(),
            MessageKindHint::Copy(_) | MessageKindHint::Head(_) | MessageKindHint::Notice(..)
        );
        OutboxMessage {
            sequence,
            signed,
            hinted,
            purpose,
            epoch,
            plaintext: (!is_known).then_some(plaintext),
            must_send_alone: false,
            is_attempted: false,
        }
    }

    /// Recreates a message from its stored row.
    pub(super) fn from_row(
        row: &OutboundRow,
        signed: EncodedSignedMessage,
        hinted: HintedMessage,
        purpose: MessagePurpose,
    ) -> Self {
        OutboxMessage {
            sequence: row.outbound_sequence,
            signed,
            hinted,
            purpose,
            epoch: row.epoch,
            plaintext: None,
            must_send_alone: false,
            is_attempted: row.attempted,
        }
    }

    pub(super) fn sequence(&self) -> u64 {
        self.sequence
    }

    pub(super) fn id(&self) -> MessageId {
        self.signed.message_id()
    }

    pub(super) fn signed_message(&self) -> &EncodedSignedMessage {
        &self.signed
    }

    pub(super) fn hinted_message(&self) -> &HintedMessage {
        &self.hinted
    }

    pub(super) fn purpose(&self) -> MessagePurpose {
        self.purpose
    }

    pub(super) fn epoch(&self) -> RetentionEpoch {
        self.epoch
    }

    pub(super) fn is_attempted(&self) -> bool {
        self.is_attempted
    }

    /// Returns whether this message may join a bundle that starts with `first`.
    ///
    /// A GENESIS (whose invitations span several shards) and a catch-up response (which is large) would both
    /// delay a vote, so they are not bundled with ordinary messages. A post notice may follow a GENESIS,
    /// because publishing it separately would delay the author's signature.
    pub(super) fn can_bundle_with(&self, first: &OutboxMessage) -> bool {
        use MessagePurpose::{Genesis, Notice, Ordinary};
        let fits = matches!(
            (first.purpose, self.purpose),
            (Ordinary | Notice, Ordinary) | (Ordinary | Notice | Genesis, Notice)
        );
        fits && !first.must_send_alone && !self.must_send_alone
    }

    /// Returns whether the message may share an envelope with its neighbours in a bundle. A post notice may
    /// not, because its envelope has different push flags.
    pub(super) fn shares_envelope(&self) -> bool {
        self.purpose != MessagePurpose::Notice && self.hinted.wire_form().len() <= SHARING_MESSAGE_BYTES_MAX
    }

    /// Marks the message to be sent on its own from now on.
    pub(super) fn mark_send_alone(&mut self) {
        self.must_send_alone = true;
    }

    /// Records an attempt to send the message. Returns whether it is the first.
    pub(super) fn mark_attempted(&mut self) -> bool {
        !std::mem::replace(&mut self.is_attempted, true)
    }

    /// Takes the message's entry for the echo cache. Returns `Some` at most once.
    pub(super) fn take_echo_cache_entry(&mut self) -> Option<PublishEchoEntry> {
        let opened = OuterMessage {
            plaintext: self.plaintext.take()?,
            sender: self.signed.sender(),
            message_id: self.id(),
        };
        let published = self.hinted.clone();
        Some(PublishEchoEntry { published, opened })
    }

    /// Builds the message's row, exactly as stored.
    pub(super) fn to_row(&self, conversation: &ConversationId) -> OutboundRow {
        OutboundRow {
            outbound_sequence: self.sequence,
            outbound_id: self.id(),
            conversation_id: *conversation,
            canonical_signed_message: message_text(&self.signed),
            epoch: self.epoch,
            attempted: self.is_attempted,
            disposition: OutboundState::Pending,
            wire_version: self.signed.version(),
        }
    }
}
