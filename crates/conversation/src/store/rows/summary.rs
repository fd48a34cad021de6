//! The rows from which a lazy engine knows the conversations that it has not loaded (decision 0074). Start at `SummaryRow`.
//!
//! Each conversation, pending invitation or contact has a summary. Secondary indexes find summaries by address, topic and due
//! time. A usage row adds up the storage that all summaries charge to one party, for the check of its quota.
//!
//! All are in [`Table::Summaries`], and the first part of a key names the kind of row. An index row is only a key.
//!
//! | key | row |
//! | - | - |
//! | `account`, party | [`UsageRow`] |
//! | `address`, address, conversation | index |
//! | `conversation`, conversation | [`SummaryRow`] |
//! | `invitation`, payer, conversation, watch sequence, beginner | index of the invitations for which nothing is signed |
//! | `topic`, topic, conversation | index |
//! | `work`, due time, conversation, payer | the due queue: index of the conversations that must be loaded |

use conclave_crypto::RouterInstanceId;
use serde::{Deserialize, Serialize};

use super::Party;
use crate::store::{Corruption, Key, KeyPart, Row, Table};
use crate::values::ConversationId;

/// Stands in a key where a party would, for all strangers together.
const STRANGERS: &str = "strangers";

/// What the engine must know about an entry without loading it. It changes in the commit that changes these facts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SummaryRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// Its canonical address.
    pub address: String,
    /// The address of the agent that began it.
    pub beginner: String,
    /// That agent's party.
    pub beginner_party: Party,
    /// The other members' public keys, in base64url.
    pub keys: Vec<String>,
    /// Its topic in base64url, once the secret is known.
    pub topic: Option<String>,
    /// The other party of a direct conversation.
    pub peer: Option<Party>,
    /// The party whose cache slots a load counts against: the peer, or a group's beginner. `None` for a stranger's conversation.
    pub payer: Option<Party>,
    /// The number of certified records; `None` while only the entry is stored.
    pub records: Option<u64>,
    /// The number of unfinished local posts.
    pub unfinished: u64,
    /// Whether the owner's choices and the quotas let the engine read it.
    pub is_read: bool,
    /// The watch sequence, if this is an invitation for which nothing is signed.
    pub invitation: Option<u64>,
    /// Whether this is a known agent's invitation that waits for the owner's choice. It has no `payer` yet.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_known_waiting: bool,
    /// What this entry adds to each party's usage. The stored name is an older word.
    #[serde(rename = "bill")]
    pub charges: Vec<UsageRow>,
    /// How far the topic was read.
    pub read_to: ReadTo,
    /// When the conversation must be loaded, even without new envelopes.
    pub due: Option<Due>,
}
row!(SummaryRow, Summaries, |row| SummaryRow::key_of(
    row.conversation_id
));

/// The end of a topic when its conversation was last unloaded. This is not the cursor, which stays behind during a recovery
/// and after junk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReadTo {
    /// The Router instance that assigned the position; `None` if the topic was never read to its end.
    pub instance: Option<RouterInstanceId>,
    /// The sequence id of the last envelope, or 0.
    pub position: u64,
    /// When nothing was known to be missing, in milliseconds on the engine's clock.
    pub at_ms: u64,
    /// When the last envelope came or the store last changed, on the same clock.
    pub active_ms: u64,
    /// Whether a push subscription reports later envelopes.
    pub is_subscribed: bool,
    /// Whether the conversation waited for a member.
    pub is_waiting: bool,
}

/// A conversation's entry in the due queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Due {
    /// When to load it, in milliseconds on the engine's clock. 0 while it is loaded, so that a reset forgets no work.
    pub at_ms: u64,
    /// Since when it has been due without progress. The longer that is, the later it is tried again.
    pub since_ms: u64,
    /// The loads in a row that ended in a reset within moments.
    pub tries: u32,
}

/// One party's standing and its use of the store, added up over all summaries. The bytes are estimates.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct UsageRow {
    /// `None` for all strangers together.
    pub party: Option<Party>,
    /// When the owner first knew or blocked the party, or when the oldest stranger's conversation began.
    pub since_ms: Option<u64>,
    /// The number of direct conversations in which the owner knows or has blocked the party.
    #[serde(skip_serializing_if = "is_zero")]
    pub contacts: u64,
    /// The direct conversations in which the owner has blocked the party.
    pub blocked: Vec<ConversationId>,
    /// The bytes that the party's posts took when the owner last agreed to a new quota.
    pub agreed_bytes: u64,
    /// The bytes that the owner's own posts have added to the party's quota.
    pub earned_bytes: u64,
    /// A party's own posts, or the strangers' conversations that have begun.
    pub used_bytes: u64,
    /// Strangers' posts in the conversations that a party began, or the strangers' unfinished first posts.
    pub unanswered_bytes: u64,
    /// The open notices.
    pub notice_bytes: u64,
}
row!(UsageRow, Summaries, |row| UsageRow::key_of(row.party));

impl UsageRow {
    /// The zero usage of a party, or of all strangers.
    pub fn of(party: Option<Party>) -> Self {
        UsageRow {
            party,
            ..UsageRow::default()
        }
    }

    /// The key of a party's usage. Its stored prefix is an older word.
    pub fn key_of(party: Option<Party>) -> Key {
        Key::of("account").with(payer_part(party))
    }

    /// Adds one entry's charge.
    pub fn add(&mut self, charge: &UsageRow) {
        self.since_ms = [self.since_ms, charge.since_ms].into_iter().flatten().min();
        self.agreed_bytes = self.agreed_bytes.max(charge.agreed_bytes);
        self.contacts = self.contacts.saturating_add(charge.contacts);
        self.blocked.extend(&charge.blocked);
        self.change_bytes(charge, u64::saturating_add);
    }

    /// Takes one entry's charge back. A party stays known, and keeps the quota that it was given, until its last contact goes.
    pub fn subtract(&mut self, charge: &UsageRow) {
        self.contacts = self.contacts.saturating_sub(charge.contacts);
        if charge.contacts > 0 && self.contacts == 0 {
            (self.since_ms, self.agreed_bytes) = (None, 0);
        }
        self.blocked.retain(|id| !charge.blocked.contains(id));
        self.change_bytes(charge, u64::saturating_sub);
    }

    fn change_bytes(&mut self, charge: &UsageRow, change: fn(u64, u64) -> u64) {
        self.earned_bytes = change(self.earned_bytes, charge.earned_bytes);
        self.used_bytes = change(self.used_bytes, charge.used_bytes);
        self.unanswered_bytes = change(self.unanswered_bytes, charge.unanswered_bytes);
        self.notice_bytes = change(self.notice_bytes, charge.notice_bytes);
    }
}

impl SummaryRow {
    /// The prefix of all summaries' keys.
    pub fn prefix() -> Key {
        Key::of("conversation")
    }

    /// The key of a conversation's summary.
    pub fn key_of(conversation_id: ConversationId) -> Key {
        Self::prefix().with(conversation_id)
    }

    /// The estimated bytes of the other members' open notices.
    pub fn notice_bytes(&self) -> u64 {
        // The charge of all strangers repeats that of the author.
        let of_authors = self.charges.iter().filter(|charge| charge.party.is_some());
        of_authors.map(|charge| charge.notice_bytes).sum()
    }

    /// The keys of its index rows.
    pub fn index_keys(&self) -> Vec<Key> {
        let id = self.conversation_id;
        let mut keys = vec![Index::Address(&self.address).prefix().with(id)];
        if let Some(topic) = &self.topic {
            keys.push(Index::Topic(topic).prefix().with(id));
        }
        if let Some(watch_sequence) = self.invitation {
            let beginner = self.beginner_party;
            let pool = (self.payer.is_some() || self.is_known_waiting).then_some(beginner);
            let key = Index::Invitations(pool).prefix();
            keys.push(key.with(id).with(watch_sequence).with(payer_part(Some(beginner))));
        }
        if let Some(due) = self.due {
            let key = Index::Work.prefix().with(due.at_ms.min(KeyPart::NUMBER_MAX));
            keys.push(key.with(id).with(payer_part(self.payer)));
        }
        keys
    }
}

/// A range of index rows.
#[derive(Clone, Copy, Debug)]
pub enum Index<'a> {
    /// The entries at a canonical address.
    Address(&'a str),
    /// The entry with this topic, in base64url.
    Topic(&'a str),
    /// The unsigned invitations of a contact, or of all strangers.
    Invitations(Option<Party>),
    /// All conversations that are due at some time, the earliest first. These are the last rows of the table.
    Work,
}

impl Index<'_> {
    /// The prefix of the rows' keys.
    pub fn prefix(self) -> Key {
        match self {
            Index::Address(address) => Key::new(["address", address]),
            Index::Topic(topic) => Key::new(["topic", topic]),
            Index::Invitations(payer) => Key::of("invitation").with(payer_part(payer)),
            Index::Work => Key::of("work"),
        }
    }
}

/// What the key of an index row says.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndexRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The due time, or an invitation's watch sequence. Otherwise 0.
    pub number: u64,
    /// The payer of the work, or an invitation's beginner. Otherwise `None`.
    pub party: Option<Party>,
}

impl IndexRow {
    /// Parses a key.
    ///
    /// # Errors
    /// [`Corruption`] if it names no conversation.
    pub fn parse(key: &Key) -> Result<Self, Corruption> {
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
            conversation_id: id.map_err(|error| Corruption::at(Table::Summaries, key, error))?,
            number: number.unwrap_or_default(),
            party: text(key.parts().last()).try_into().ok(),
        })
    }
}

fn is_zero(number: &u64) -> bool {
    *number == 0
}

fn payer_part(party: Option<Party>) -> KeyPart {
    match party {
        Some(Party::Agent(agent)) => agent.into(),
        Some(Party::User(user)) => KeyPart::Text(user.to_string()),
        None => STRANGERS.into(),
    }
}
