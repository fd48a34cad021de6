//! The single row that holds the levels of the engine's leaky-bucket rate limiters.
//!
//! Only a program that sleeps stores these levels, because each wake would otherwise empty the buckets and
//! give other agents a fresh budget. The serde renames preserve the fields' older names in storage.

use conclave_crypto::AgentId;
use serde::{Deserialize, Serialize};

use crate::store::{Key, Row, Table};
use crate::values::ConversationId;

/// The kind of traffic that a rate limiter's bucket limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum TrafficKind {
    /// Catch-up responses, either to one agent or to all agents combined.
    Answers,
    /// Catch-up responses to one agent while the budget shared by all agents is exhausted.
    AnswerReserve,
    /// Catch-up responses for pages that the requester has not asked for before.
    FirstPages,
    /// Downloads caused by one stranger, by one conversation or by all strangers combined.
    Downloads,
    /// Downloads from the invitation topic.
    InvitationDownloads,
    /// Catch-up responses in strangers' conversations.
    StrangersAnswers,
    /// Announcements, such as invitations and quota-full notices, sent for strangers' conversations.
    StrangersAnnouncements,
}

/// The stored level of one leaky bucket. A bucket with neither an agent nor a conversation tracks the total
/// for its budget.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct StoredLeakyBucket {
    /// The kind of traffic that the bucket limits.
    pub budget: TrafficKind,
    /// The agent being charged, if this is a per-agent bucket.
    pub agent_id: Option<AgentId>,
    /// The conversation being charged, if this is a per-conversation bucket.
    pub conversation_id: Option<ConversationId>,
    /// The bucket's level, expressed as the number of milliseconds it takes to drain.
    #[serde(rename = "owed_ms")]
    pub level_ms: u64,
}

impl StoredLeakyBucket {
    /// Creates the bucket that tracks the total for `budget`, across all agents and conversations.
    pub const fn for_budget_total(budget: TrafficKind, level_ms: u64) -> Self {
        StoredLeakyBucket {
            budget,
            agent_id: None,
            conversation_id: None,
            level_ms,
        }
    }
}

/// The stored levels of the fullest rate limiter buckets. The row is deleted once they have all drained.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RateLimitBucketsRow {
    /// When the levels were measured, in milliseconds on the engine's clock.
    pub counted_ms: u64,
    /// The buckets, with their levels as of `counted_ms`.
    #[serde(rename = "debts")]
    pub buckets: Vec<StoredLeakyBucket>,
}
row!(RateLimitBucketsRow, Buckets, |_row| {
    RateLimitBucketsRow::singleton_key()
});

impl RateLimitBucketsRow {
    /// Returns the key of the table's only row.
    pub fn singleton_key() -> Key {
        Key::single(1_u64)
    }
}
