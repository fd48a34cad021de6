//! Rows that tell a lazy engine about the conversations it has not loaded (decision 0063). Start at
//! `ConversationSummaryRow`.
//!
//! Each conversation, pending invitation or contact has a summary. Secondary indexes look up summaries by
//! address, topic and due time. A usage row totals the storage that all summaries charge to one party, so
//! that its quota can be checked.
//!
//! All of these rows live in [`Table::Summaries`], and the first part of a key identifies the kind of row. An
//! index row consists only of its key.
//!
//! | key | row |
//! | - | - |
//! | `account`, party | [`PartyUsageRow`] |
//! | `address`, address, conversation | index |
//! | `conversation`, conversation | [`ConversationSummaryRow`] |
//! | `invitation`, payer, conversation, watch sequence, beginner | index of unsigned invitations |
//! | `topic`, topic, conversation | index |
//! | `work`, due time, conversation, payer | the due queue: index of conversations to load |

use conclave_crypto::RouterInstanceId;
use serde::{Deserialize, Serialize};

use super::Party;
use crate::store::{CorruptRowError, Key, KeyPart, Row, Table};
use crate::values::ConversationId;

/// The placeholder that a key contains, instead of a party (a user or standalone agent), when its row covers
/// all strangers together.
const STRANGERS: &str = "strangers";

/// What a lazy engine (one that loads conversations on demand) needs to know about a conversation, pending
/// invitation or contact without loading it. Updated in the same commit as the state that it summarises.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ConversationSummaryRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The conversation's canonical address.
    pub address: String,
    /// The address of the agent that started the conversation.
    pub beginner: String,
    /// The party that started the conversation: the starting agent's user, or the agent itself if it has no
    /// user.
    pub beginner_party: Party,
    /// The other members' public keys, in base64url.
    pub keys: Vec<String>,
    /// The conversation's topic in base64url, or `None` until the conversation secret is known.
    pub topic: Option<String>,
    /// The other party of a direct conversation.
    pub peer: Option<Party>,
    /// The user or standalone agent whose share of the conversation cache is used when this conversation is
    /// loaded: the peer, or whoever started the group. `None` for a stranger's conversation.
    pub payer: Option<Party>,
    /// The number of certified records, or `None` if only an invitation or contact is stored and the
    /// conversation itself is not.
    pub records: Option<u64>,
    /// The number of local posts that are not certified yet.
    pub unfinished: u64,
    /// Whether the host application's consent and the quotas allow the engine to read the conversation's
    /// topic.
    pub is_read: bool,
    /// The conversation's `watch_sequence` (its position in the order in which the endpoint learned of
    /// conversations) if it is a pending invitation for which the local agent has signed nothing, and
    /// otherwise `None`.
    pub invitation: Option<u64>,
    /// Whether this is an invitation from a known agent that is awaiting the host application's decision.
    /// Such an invitation does not use that agent's share of the cache yet, so its `payer` is `None`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_known_waiting: bool,
    /// The storage that this conversation counts against the quota of each party (user or standalone agent).
    /// Stored under the legacy name `bill`.
    #[serde(rename = "bill")]
    pub charges: Vec<PartyUsageRow>,
    /// How far the conversation's topic has been read.
    pub read_to: ReadPosition,
    /// When the conversation must be loaded, even without new envelopes.
    pub due: Option<LoadSchedule>,
}
row!(ConversationSummaryRow, Summaries, |row| {
    ConversationSummaryRow::key_for(row.conversation_id)
});

/// The position of a topic's end when its conversation was last unloaded. This differs from the cursor, which
/// lags behind during recovery and after junk envelopes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadPosition {
    /// The Router instance that assigned the position; `None` if the topic was never read to its end.
    pub instance: Option<RouterInstanceId>,
    /// The sequence id of the last envelope, or 0.
    pub position: u64,
    /// The time at which the topic was known to be fully read, in milliseconds on the engine's clock.
    pub at_ms: u64,
    /// The time of the last incoming envelope or store change, in milliseconds on the engine's clock.
    pub active_ms: u64,
    /// Whether the topic has a push subscription that will report new envelopes.
    pub is_subscribed: bool,
    /// Whether the conversation was waiting for another member when it was unloaded.
    pub is_waiting: bool,
}

/// A conversation's entry in the due queue, which schedules when a lazy engine loads it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LoadSchedule {
    /// When to load the conversation, in milliseconds on the engine's clock. It is 0 while the conversation
    /// is loaded, so that after a crash the conversation is immediately due and its pending work resumes.
    pub at_ms: u64,
    /// The time since which the conversation has been due without making progress. The retry delay grows with
    /// the time elapsed.
    pub since_ms: u64,
    /// The number of consecutive attempts to load the conversation after which the process crashed or
    /// restarted almost immediately. Used to break crash loops.
    pub tries: u32,
}

/// One party's contact status (known or blocked) and storage usage, totalled over all summaries. Byte counts
/// are estimates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PartyUsageRow {
    /// The party that the row describes, or `None` for all strangers together.
    pub party: Option<Party>,
    /// When the party first became known or blocked. In the strangers' row, when the oldest conversation with
    /// a stranger started.
    pub since_ms: Option<u64>,
    /// The number of direct conversations in which the party is marked as known or blocked.
    #[serde(skip_serializing_if = "is_zero")]
    pub contacts: u64,
    /// The direct conversations in which the party is blocked.
    pub blocked: Vec<ConversationId>,
    /// The storage used by the party's posts at the time the host application last renewed the party's quota,
    /// in bytes.
    pub agreed_bytes: u64,
    /// The extra storage quota granted to the party in proportion to what the local agent has posted to it,
    /// in bytes.
    pub earned_bytes: u64,
    /// The storage used by the posts that count against the party's own quota, in bytes. In the row for all
    /// strangers, the storage used by their posts in conversations whose first post is certified.
    pub used_bytes: u64,
    /// The storage used by strangers' posts in conversations that this party started, in bytes. In the row
    /// for all strangers, the storage used by their first posts that are not certified yet.
    pub unanswered_bytes: u64,
    /// The storage used by open post notices (early announcements of posts that are not certified yet), in
    /// bytes.
    pub notice_bytes: u64,
}
row!(PartyUsageRow, Summaries, |row| PartyUsageRow::key_for(row.party));

impl PartyUsageRow {
    /// Creates an empty usage row for a party, or for all strangers if `party` is `None`.
    pub fn empty(party: Option<Party>) -> Self {
        PartyUsageRow {
            party,
            ..PartyUsageRow::default()
        }
    }

    /// Returns the key of a party's usage row. The prefix `account` is a legacy name.
    pub fn key_for(party: Option<Party>) -> Key {
        Key::single("account").with(party_key_part(party))
    }

    /// Adds the usage that one conversation contributes (`charge`) to this row's totals.
    pub fn add(&mut self, charge: &PartyUsageRow) {
        self.since_ms = [self.since_ms, charge.since_ms].into_iter().flatten().min();
        self.agreed_bytes = self.agreed_bytes.max(charge.agreed_bytes);
        self.contacts = self.contacts.saturating_add(charge.contacts);
        self.blocked.extend(&charge.blocked);
        self.combine_byte_counts(charge, u64::saturating_add);
    }

    /// Subtracts the usage that one conversation contributes (`charge`) from this row's totals. The party
    /// stays known, and keeps its granted quota, until the last direct conversation that marks it as known or
    /// blocked is removed.
    pub fn subtract(&mut self, charge: &PartyUsageRow) {
        self.contacts = self.contacts.saturating_sub(charge.contacts);
        if charge.contacts > 0 && self.contacts == 0 {
            (self.since_ms, self.agreed_bytes) = (None, 0);
        }
        self.blocked.retain(|id| !charge.blocked.contains(id));
        self.combine_byte_counts(charge, u64::saturating_sub);
    }

    fn combine_byte_counts(&mut self, charge: &PartyUsageRow, change: fn(u64, u64) -> u64) {
        self.earned_bytes = change(self.earned_bytes, charge.earned_bytes);
        self.used_bytes = change(self.used_bytes, charge.used_bytes);
        self.unanswered_bytes = change(self.unanswered_bytes, charge.unanswered_bytes);
        self.notice_bytes = change(self.notice_bytes, charge.notice_bytes);
    }
}

impl ConversationSummaryRow {
    /// Returns the key prefix shared by all summaries.
    pub fn prefix() -> Key {
        Key::single("conversation")
    }

    /// Returns the key of a conversation's summary.
    pub fn key_for(conversation_id: ConversationId) -> Key {
        Self::prefix().with(conversation_id)
    }

    /// Returns the estimated size of the other members' open post notices.
    pub fn notice_bytes(&self) -> u64 {
        // Skip the usage row for all strangers together, because its bytes are also counted in the rows of
        // the individual authors.
        let of_authors = self.charges.iter().filter(|charge| charge.party.is_some());
        of_authors.map(|charge| charge.notice_bytes).sum()
    }

    /// Returns the keys of the index rows that point to this summary.
    pub fn index_keys(&self) -> Vec<Key> {
        let id = self.conversation_id;
        let mut keys = vec![IndexRange::Address(&self.address).prefix().with(id)];
        if let Some(topic) = &self.topic {
            keys.push(IndexRange::Topic(topic).prefix().with(id));
        }
        if let Some(watch_sequence) = self.invitation {
            let initiator = self.beginner_party;
            let pool = (self.payer.is_some() || self.is_known_waiting).then_some(initiator);
            let key = IndexRange::Invitations(pool).prefix();
            keys.push(
                key.with(id)
                    .with(watch_sequence)
                    .with(party_key_part(Some(initiator))),
            );
        }
        if let Some(due) = self.due {
            let key = IndexRange::Work.prefix().with(due.at_ms.min(KeyPart::NUMBER_MAX));
            keys.push(key.with(id).with(party_key_part(self.payer)));
        }
        keys
    }
}

/// A range of rows in one of the secondary indexes over summaries.
#[derive(Clone, Copy, Debug)]
pub enum IndexRange<'a> {
    /// The summaries with this canonical address.
    Address(&'a str),
    /// The summary with this topic, given in base64url.
    Topic(&'a str),
    /// The pending invitations for which the local agent has signed nothing: those from one contact, or from
    /// all strangers if `None`.
    Invitations(Option<Party>),
    /// The due queue: every conversation that has a due time, earliest first. These are the last rows of the
    /// table.
    Work,
}

impl IndexRange<'_> {
    /// Returns the key prefix shared by the rows in this range.
    pub fn prefix(self) -> Key {
        match self {
            IndexRange::Address(address) => Key::new(["address", address]),
            IndexRange::Topic(topic) => Key::new(["topic", topic]),
            IndexRange::Invitations(payer) => Key::single("invitation").with(party_key_part(payer)),
            IndexRange::Work => Key::single("work"),
        }
    }
}

/// The fields encoded in the key of an index row.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The number in the key: the due time in the queue of conversations to load, the invitation's sequence
    /// number (`watch_sequence`) in the invitation index, and 0 in other indexes.
    pub number: u64,
    /// The user or standalone agent in the key. In the queue of conversations to load, it is the one whose
    /// share of the cache the conversation uses. In the invitation index, it is the one that started the
    /// conversation. `None` in other indexes.
    pub party: Option<Party>,
}

impl IndexRow {
    /// Parses the key of an index row.
    ///
    /// # Errors
    /// [`CorruptRowError`] if the key does not contain a valid conversation id.
    pub fn parse(key: &Key) -> Result<Self, CorruptRowError> {
        let text = |part: Option<&KeyPart>| match part {
            Some(KeyPart::Text(text)) => text.clone(),
            _ => String::new(),
        };
        let number = key.parts().iter().find_map(|part| match part {
            KeyPart::Number(number) => Some(*number),
            KeyPart::Text(_) => None,
        });
        let id = text(key.parts().get(2)).parse();
        Ok(IndexRow {
            conversation_id: id.map_err(|error| CorruptRowError::at(Table::Summaries, key, error))?,
            number: number.unwrap_or_default(),
            party: text(key.parts().last()).try_into().ok(),
        })
    }
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

fn party_key_part(party: Option<Party>) -> KeyPart {
    match party {
        Some(Party::Agent(agent)) => agent.into(),
        Some(Party::User(user)) => KeyPart::Text(user.to_string()),
        None => STRANGERS.into(),
    }
}
