//! Row types for outgoing envelopes, cursors, watched conversations and sequence counters.

use conclave_crypto::{AgentId, MessageId, RouterInstanceId, WireVersion};
use serde::{Deserialize, Serialize};

use super::Feed;
use crate::binding::ConversationSecret;
use crate::binding::RetentionEpoch;
use crate::store::{Key, Row, Table};
use crate::values::{ConversationId, RecordHash};

/// The state of an envelope in the outbox. There is only one state, because an envelope is deleted once it is
/// accepted or discarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OutboundState {
    /// Not sent yet, or sent with an unknown outcome.
    Pending,
}

/// A complete, signed envelope in the outbox. It is never re-signed or replaced.
///
/// The row is deleted once the Router accepts the envelope, because the Router stores the message from then
/// on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutboundRow {
    /// Sequence number in the order in which envelopes were stored, from 0.
    pub outbound_sequence: u64,
    /// The envelope's message id.
    pub outbound_id: MessageId,
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The signed envelope, as canonical JSON.
    pub canonical_signed_message: String,
    /// The envelope's epoch field, which tells the backend whether the envelope may expire or which post it
    /// helps to certify. It is stored so that a retry after a restart uses the same value.
    pub epoch: RetentionEpoch,
    /// Whether a send was ever attempted.
    pub attempted: bool,
    /// The envelope's state.
    pub disposition: OutboundState,
    /// The wire version under which the envelope was signed.
    pub wire_version: WireVersion,
}
row!(OutboundRow, OutboundMessages, |row| OutboundRow::key_for(
    row.conversation_id,
    row.outbound_sequence
));

impl OutboundRow {
    /// Returns the key of an outbox row.
    pub fn key_for(conversation_id: ConversationId, outbound_sequence: u64) -> Key {
        Key::single(conversation_id).with(outbound_sequence)
    }
}

/// This endpoint's obligation to send its `ActionCertifiedRecord` for a staged record, once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DisseminationObligationRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The hash of the staged record.
    pub record_hash: RecordHash,
    /// Sequence number in the order in which obligations were created, from 0.
    pub obligation_sequence: u64,
    /// The id of the envelope that carries the copy of the record, or `None` until one is queued.
    pub outbound_id: Option<MessageId>,
}
row!(DisseminationObligationRow, DisseminationObligations, |row| {
    Key::single(row.conversation_id).with(row.record_hash)
});

/// The persisted read position of one feed: a conversation's messages, or the local agent's invitations.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct TransportCursorRow {
    /// The feed.
    pub feed: Feed,
    /// The Router instance that assigned the position.
    pub router_instance_id: RouterInstanceId,
    /// The sequence id of the last message whose effects are durable.
    pub position: u64,
}
row!(TransportCursorRow, TransportCursors, |row| Key::single(row.feed));

/// The host application's consent to taking part in a conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConversationConsent {
    /// Another member sent an invitation. The engine's policy decides whether the conversation is read.
    #[serde(rename = "requested")]
    Invited,
    /// The host application has admitted this one conversation: its topic is read regardless of the engine's
    /// policy for invitations, and each member's posts count against that member's own quota.
    Admitted,
    /// The host application has accepted the conversation or posted to it. In a direct conversation, this
    /// also marks the other agent as known.
    Accepted,
    /// The other agent is blocked. Applies only to direct conversations.
    Blocked,
}

/// A conversation whose topic the endpoint reads or may read: a stored conversation, a pending invitation, or
/// the direct conversation with a known or blocked agent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WatchedConversationRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The agent that sent the invitation, or the local agent if there was none.
    pub beginner_agent_id: AgentId,
    /// Sequence number in the order in which the rows were created, from 0.
    pub watch_sequence: u64,
    /// When the row was created, in milliseconds on the engine's clock.
    pub created_ms: u64,
    /// The membership descriptor, or `None` once the conversation is stored and has its own membership row.
    pub canonical_membership: Option<String>,
    /// The host application's consent to the conversation.
    pub consent: ConversationConsent,
    /// In a direct conversation under [`AcceptPolicy::OnlyChosen`](crate::engine::AcceptPolicy::OnlyChosen),
    /// whether the other agent counts as known even if the conversation has not been accepted. In a group,
    /// whether it was an invitation when its sender was blocked; see [`is_unanswered`](Self::is_unanswered).
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_met: bool,
    /// The conversation secret, as received from one of the two members with the lowest ids. Those two
    /// members derive the secret themselves and store `None`.
    pub secret: Option<ConversationSecret>,
    /// Whether the local agent has ever signed a GENESIS for this conversation, under any anchor. Once it
    /// has, the secret can no longer change.
    pub has_signed: bool,
    /// Whether the local agent still has to send the conversation secret to the members that have not signed
    /// the GENESIS.
    pub owes_secret: bool,
    /// The other members' topic signatures (their promises to keep reading the topic) in base64url, kept
    /// until the first record is certified.
    pub topic_signatures: Vec<String>,
    /// The storage used by the contact's posts at the time the host application last renewed the contact's
    /// quota, in bytes. Unused in rows that do not represent a contact.
    pub agreed_bytes: u64,
    /// The Router instance under which the local agent last sent a catch-up request on its own initiative. It
    /// keeps an agent that sleeps when idle from repeating the request every time it wakes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_instance: Option<RouterInstanceId>,
}
row!(WatchedConversationRow, WatchedConversations, |row| Key::single(
    row.conversation_id
));

impl WatchedConversationRow {
    /// Creates the row for a new invitation, leaving the membership unset.
    pub const fn for_invitation(
        conversation_id: ConversationId,
        beginner_agent_id: AgentId,
        watch_sequence: u64,
        created_ms: u64,
    ) -> Self {
        WatchedConversationRow {
            conversation_id,
            beginner_agent_id,
            watch_sequence,
            created_ms,
            canonical_membership: None,
            consent: ConversationConsent::Invited,
            is_met: false,
            secret: None,
            has_signed: false,
            owes_secret: false,
            topic_signatures: Vec::new(),
            agreed_bytes: 0,
            asked_instance: None,
        }
    }

    /// Returns whether this row, if it is a group's, records a signed invitation whose sender the host has
    /// blocked, and that it has not accepted or posted to since. Releases up to 0.9.0 did not record that.
    pub const fn is_unanswered(&self) -> bool {
        self.is_met && self.has_signed && matches!(self.consent, ConversationConsent::Invited)
    }

    /// Returns whether the conversation has been accepted, or its other agent has been marked as known or
    /// blocked. For a group in which a post has been signed, check [`is_unanswered`](Self::is_unanswered)
    /// first.
    pub const fn is_consent_decided(&self) -> bool {
        self.is_met
            || matches!(
                self.consent,
                ConversationConsent::Accepted | ConversationConsent::Blocked
            )
    }
}

/// The counters that number a store's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SequenceKind {
    /// Post intents.
    Intent,
    /// Deliveries.
    Delivery,
    /// Outbound envelopes.
    Outbound,
    /// Numbers the obligations to send a copy of a staged record to the other members.
    Obligation,
    /// Numbers the rows of watched conversations, which include pending invitations and contacts.
    Watch,
}

impl SequenceKind {
    /// Returns the name under which the sequence is stored.
    pub const fn name(self) -> &'static str {
        match self {
            SequenceKind::Intent => "intent",
            SequenceKind::Delivery => "delivery",
            SequenceKind::Outbound => "outbound",
            SequenceKind::Obligation => "obligation",
            SequenceKind::Watch => "watch",
        }
    }

    /// Returns the key of the sequence's row.
    pub fn key(self) -> Key {
        Key::single(self.name())
    }
}

/// The next number of a sequence. Numbers are never reused, even after their rows are deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SequenceCounterRow {
    /// The sequence's name.
    pub name: String,
    /// The number to assign to the next row.
    pub next: u64,
}
row!(SequenceCounterRow, Sequences, |row| Key::single(
    row.name.as_str()
));
