//! The one row with the levels of the engine's rate limiters, which are leaky buckets.
//!
//! Only a program that sleeps stores them. Otherwise each wake would empty the buckets, and give other agents a fresh budget.
//! Fields that serde renames are stored under older words.

use conclave_crypto::AgentId;
use serde::{Deserialize, Serialize};

use crate::store::{Key, Row, Table};
use crate::values::ConversationId;

/// What a bucket limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Budget {
    /// Catch-up answers, to one agent or to all.
    Answers,
    /// Catch-up answers to one agent, while the budget of all was used up.
    AnswerReserve,
    /// Pages that were asked for the first time.
    FirstPages,
    /// Downloads of one stranger, of one conversation, or of all strangers.
    Downloads,
    /// Downloads of the invitation topic.
    InvitationDownloads,
    /// Catch-up answers in strangers' conversations.
    StrangersAnswers,
    /// Invitations and notices that were sent for strangers' conversations.
    StrangersAnnouncements,
}

/// One leaky bucket. If it names neither an agent nor a conversation, it is the total of its budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredBucket {
    /// What it limits.
    pub budget: Budget,
    /// The agent that is charged.
    pub agent_id: Option<AgentId>,
    /// The conversation that is charged.
    pub conversation_id: Option<ConversationId>,
    /// The milliseconds that must pass until it is empty.
    #[serde(rename = "owed_ms")]
    pub level_ms: u64,
}

impl StoredBucket {
    /// The total of a budget.
    pub const fn total(budget: Budget, level_ms: u64) -> Self {
        StoredBucket {
            budget,
            agent_id: None,
            conversation_id: None,
            level_ms,
        }
    }
}

/// The fullest buckets. The row is deleted when all of them have drained.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct BucketsRow {
    /// When the levels were measured, in milliseconds on the engine's clock.
    pub counted_ms: u64,
    /// The buckets at that time.
    #[serde(rename = "debts")]
    pub buckets: Vec<StoredBucket>,
}
row!(BucketsRow, Buckets, |_row| BucketsRow::singleton_key());

impl BucketsRow {
    /// The key of the one row.
    pub fn singleton_key() -> Key {
        Key::of(1_u64)
    }
}
