//! Row types for outgoing envelopes, cursors, watched conversations and sequence counters.

use conclave_crypto::{AgentId, MessageId, RouterInstanceId, WireVersion};
use serde::{Deserialize, Serialize};

use super::Feed;
use crate::binding::ConversationSecret;
use crate::binding::Epoch;
use crate::store::{Key, Row, Table};
use crate::values::{ConversationId, RecordHash};

/// The state of a stored envelope. There is only one, because an accepted or discarded envelope is deleted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Disposition {
    /// To be sent, or sent without a known outcome.
    Pending,
}

/// A complete signed envelope. It is never signed again or replaced.
///
/// The row is deleted once the Router accepts the envelope, because the Router then stores the message.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutboundRow {
    /// Sequence number in the order in which envelopes were stored, from 0.
    pub outbound_sequence: u64,
    /// The envelope's MessageId.
    pub outbound_id: MessageId,
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The envelope.
    pub canonical_signed_message: String,
    /// The epoch under which the message is published. It is stored so that a retry after a restart keeps it.
    pub epoch: Epoch,
    /// Whether a send was ever attempted.
    pub attempted: bool,
    /// The envelope's state.
    pub disposition: Disposition,
    /// The version the envelope was signed under.
    pub wire_version: WireVersion,
}
row!(OutboundRow, OutboundMessages, |row| OutboundRow::key_of(
    row.conversation_id,
    row.outbound_sequence
));

impl OutboundRow {
    /// The key of an envelope.
    pub fn key_of(conversation_id: ConversationId, outbound_sequence: u64) -> Key {
        Key::of(conversation_id).with(outbound_sequence)
    }
}

/// This endpoint's obligation to send its `ActionCertifiedRecord` for a staged record, once.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ObligationRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The staged record.
    pub record_hash: RecordHash,
    /// Number in the order of creation, from 0.
    pub obligation_sequence: u64,
    /// The envelope that carries the copy; `None` until one is queued.
    pub outbound_id: Option<MessageId>,
}
row!(ObligationRow, DisseminationObligations, |row| Key::of(
    row.conversation_id
)
.with(row.record_hash));

/// How far one feed was read.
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
row!(TransportCursorRow, TransportCursors, |row| Key::of(row.feed));

/// The owner's consent to a conversation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Consent {
    /// Another member sent an invitation. The engine's policy decides whether the conversation is read.
    #[serde(rename = "requested")]
    Invited,
    /// The conversation is read whatever the policy, and each member's posts count against a quota of its own.
    Admitted,
    /// The owner accepted the conversation or posted into it. For a direct conversation: the other agent is known.
    Accepted,
    /// Only for a direct conversation: the other agent is blocked.
    Blocked,
}

/// A conversation whose topic the endpoint reads or may read: a stored one, a pending invitation, or the direct conversation with
/// a known or blocked agent.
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
    /// The membership's descriptor; none once the conversation is stored and has a membership row.
    pub canonical_membership: Option<String>,
    /// The owner's consent.
    pub consent: Consent,
    /// Only for a direct conversation, under [`Accept::OnlyChosen`](crate::engine::Accept::OnlyChosen): the other agent is
    /// known, whatever the consent to this conversation is.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_met: bool,
    /// The secret that one of the first two named. The first two compute it and store none.
    pub secret: Option<ConversationSecret>,
    /// Whether the local agent ever signed a GENESIS, under any anchor. From then on the secret is final.
    pub has_signed: bool,
    /// Whether the secret must still be named to the members that have not signed.
    pub owes_secret: bool,
    /// The other members' topic signatures in base64url, until the first record is certified.
    pub topic_signatures: Vec<String>,
    /// For a contact: the bytes that its posts took when the owner last agreed to a new quota.
    pub agreed_bytes: u64,
    /// For a program that sleeps: the Router instance at which it last asked to catch up although nobody had written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub asked_instance: Option<RouterInstanceId>,
}
row!(WatchedConversationRow, WatchedConversations, |row| Key::of(
    row.conversation_id
));

impl WatchedConversationRow {
    /// The row of a new invitation, without its membership.
    pub const fn invited(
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
            consent: Consent::Invited,
            is_met: false,
            secret: None,
            has_signed: false,
            owes_secret: false,
            topic_signatures: Vec::new(),
            agreed_bytes: 0,
            asked_instance: None,
        }
    }

    /// Whether the owner accepted the conversation, or knows or has blocked its other agent.
    pub const fn is_decided(&self) -> bool {
        self.is_met || matches!(self.consent, Consent::Accepted | Consent::Blocked)
    }
}

/// The counters that number a store's rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Sequence {
    /// Post intents.
    Intent,
    /// Deliveries.
    Delivery,
    /// Outbound envelopes.
    Outbound,
    /// Dissemination obligations.
    Obligation,
    /// Watched conversations.
    Watch,
}

impl Sequence {
    /// The sequence's name in its row.
    pub const fn name(self) -> &'static str {
        match self {
            Sequence::Intent => "intent",
            Sequence::Delivery => "delivery",
            Sequence::Outbound => "outbound",
            Sequence::Obligation => "obligation",
            Sequence::Watch => "watch",
        }
    }

    /// The key of the sequence's row.
    pub fn key(self) -> Key {
        Key::of(self.name())
    }
}

/// The next number of a sequence. Numbers are never reused, even after their rows are deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SequenceRow {
    /// The sequence's name.
    pub name: String,
    /// The number the next row gets.
    pub next: u64,
}
row!(SequenceRow, Sequences, |row| Key::of(row.name.as_str()));
