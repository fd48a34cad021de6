//! Reads a conversation's history page by page. `HistoryPlan::new` selects the rows from the in-memory chain,
//! the shell reads them, and `HistoryPlan::build_page` verifies them with the same checks as at startup.
//!
//! The cost of a page is independent of the history's length, because only its own rows are read and
//! verified, and recently verified statements are cached. Pages are read from a snapshot, which is just an
//! end position because a chain is append-only.

mod signed_heads;
#[cfg(any(test, feature = "test-support"))]
mod test_support;

use conclave_crypto::AgentId;

use crate::engine::io::CorruptRowError;
use crate::engine::protocol::stored::{RowVerificationContext, corrupt_row_error, require_consistent};
use crate::engine::protocol::{Chain, ChainItem, Conversation, Conversations};
use crate::membership::Membership;
use crate::store::rows::{ConversationStateRow, MembershipRow};
use crate::store::{Key, Row, RowRead, Snapshot};
use crate::values::{CatchUpItem, ConversationId, PostId, RecordHash};
use crate::verification::HistoryPosition;

pub use signed_heads::SignedHeads;
#[cfg(any(test, feature = "test-support"))]
pub use {
    crate::engine::protocol::stored::{pack_record, restore_replaced_rows},
    test_support::{History, HistoryEntry, read, reads},
};

/// Maximum number of signed statements to verify per history page. Pages of large groups therefore hold fewer
/// items, but always allow at least one.
pub const HISTORY_PAGE_STATEMENTS_MAX: usize = 1_024;

/// A position in a chain, given by the number of records and re-anchors before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryCursor {
    /// The number of records before this position.
    pub records: u64,
    /// The number of re-anchors before this position.
    pub reanchors: u64,
}

/// The extent of a history when its first page was requested.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistorySnapshot {
    /// The end of the snapshot.
    pub end: HistoryCursor,
    /// The hash of the snapshot's last record, or `None` if the conversation is empty. Used to detect a
    /// snapshot of a different history.
    pub head: Option<RecordHash>,
}

/// The position at which a history page starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum HistoryStart {
    /// At the cursor that the previous page returned.
    Cursor(HistoryCursor),
    /// After this many records.
    AfterRecords(u64),
    /// After the record with this hash.
    After(RecordHash),
    /// At this post. If several authors used the id and no author is given, at the earliest such post.
    Post(PostId, Option<AgentId>),
}

/// The reason why a requested history page cannot be planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum HistoryError {
    /// The conversation is not in the local store.
    #[error("no conversation is stored at this address")]
    UnknownConversation,
    /// The conversation has no such record.
    #[error("the conversation has no such record")]
    UnknownRecord,
    /// The conversation has no such post, or it is not certified yet.
    #[error("the conversation has no such certified post")]
    UnknownPost,
    /// The snapshot belongs to a different history.
    #[error("the continuation belongs to another history")]
    ForeignSnapshot,
}

/// The plan for reading one history page: the items it will contain, and the rows to read for them from one
/// consistent state of the store.
#[derive(Clone, Debug)]
pub struct HistoryPlan {
    conversation_id: ConversationId,
    snapshot: HistorySnapshot,
    start: HistoryCursor,
    next: HistoryCursor,
    items: Vec<ChainItem>,
    reads: Vec<RowRead>,
}

/// A page of verified history items, in order.
#[derive(Clone, Debug)]
pub struct HistoryPage {
    /// The conversation's members.
    pub membership: Membership,
    /// The snapshot the page belongs to.
    pub snapshot: HistorySnapshot,
    /// The position at which this page starts.
    pub start: HistoryCursor,
    /// The position at which the next page starts. On the last page, this is the end of the snapshot.
    pub next: HistoryCursor,
    /// Certified records and completed re-anchors.
    pub items: Vec<CatchUpItem>,
}

impl HistorySnapshot {
    /// Takes a snapshot of the conversation's entire current history.
    fn from_conversation(conversation: &Conversation) -> Self {
        HistorySnapshot {
            end: HistoryCursor {
                records: conversation.record_count(),
                reanchors: conversation.reanchor_count(),
            },
            head: conversation.head_record().copied(),
        }
    }
}

impl HistoryPlan {
    /// Returns the id of the conversation that the page belongs to.
    pub fn conversation_id(&self) -> ConversationId {
        self.conversation_id
    }

    /// Plans a page of at most `items_max` items from `start`. Takes a new snapshot if `snapshot` is `None`.
    pub(crate) fn new(
        conversation: &Conversation,
        snapshot: Option<HistorySnapshot>,
        start: HistoryStart,
        items_max: usize,
    ) -> Result<Self, HistoryError> {
        let chain = conversation.chain();
        let now = HistorySnapshot::from_conversation(conversation);
        let conversation_id = conversation.membership().conversation_id();
        let snapshot = snapshot.unwrap_or(now);
        let is_of_it = snapshot.end.records <= now.end.records
            && snapshot.end.reanchors <= now.end.reanchors
            && head_before(chain, snapshot.end) == snapshot.head;
        if !is_of_it {
            return Err(HistoryError::ForeignSnapshot);
        }
        let start = resolve_start(start, conversation)?;
        let items_max = clamp_page_size(items_max, conversation.membership().len());
        let mut items = Vec::new();
        let mut next = start;
        while items.len() < items_max
            && let Some(item) = item_after(chain, next)
        {
            match item {
                ChainItem::Record(ordinal) if ordinal < snapshot.end.records => next.records += 1,
                ChainItem::Anchor(index) if index as u64 <= snapshot.end.reanchors => next.reanchors += 1,
                ChainItem::Record(_) | ChainItem::Anchor(_) => break,
            }
            items.push(item);
        }
        let key = Key::single(conversation_id);
        let mut reads = vec![
            RowRead::Row(MembershipRow::TABLE, key.clone()),
            RowRead::Row(ConversationStateRow::TABLE, key),
        ];
        reads.extend(items.iter().flat_map(|item| conversation.item_reads(*item)));
        Ok(HistoryPlan {
            conversation_id: *conversation_id,
            snapshot,
            start,
            next,
            items,
            reads,
        })
    }

    /// Returns the store reads needed to build the page.
    pub fn store_reads(&self) -> &[RowRead] {
        &self.reads
    }

    /// Builds and verifies the page from the results of its [reads](Self::reads).
    pub(crate) fn build_page(
        self,
        rows: &Snapshot,
        conversations: &Conversations,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<HistoryPage, CorruptRowError> {
        let key = Key::single(self.conversation_id);
        let stored: MembershipRow = rows.require_row(&key)?;
        let state: ConversationStateRow = rows.require_row(&key)?;
        let conversation = conversations.get(&self.conversation_id);
        let conversation = conversation.filter(|conversation| conversation.has_membership_row(&stored));
        // The membership descriptor need not be verified again, because its bytes equal those of the verified
        // copy in memory.
        let Some(conversation) = conversation else {
            return Err(corrupt_row_error(
                &stored,
                "it does not match the conversation's membership",
            ));
        };
        require_consistent(
            &state,
            state.membership_hash == stored.membership_hash,
            "membership hash mismatch",
        )?;
        require_consistent(
            &state,
            state
                .record_count()
                .is_some_and(|records| records >= self.snapshot.end.records),
            "the head is behind the certified records",
        )?;
        let mut items = Vec::new();
        for item in &self.items {
            items.extend(conversation.load_item(rows, *item, trust)?);
        }
        Ok(HistoryPage {
            membership: conversation.membership().clone(),
            snapshot: self.snapshot,
            start: self.start,
            next: self.next,
            items,
        })
    }
}

fn resolve_start(start: HistoryStart, conversation: &Conversation) -> Result<HistoryCursor, HistoryError> {
    let chain = conversation.chain();
    let after = |records: u64| {
        let anchor_of = |ordinal| {
            chain
                .record_link(ordinal)
                .and_then(|link| chain.anchor_index_of_record(link))
        };
        let reanchors = records.checked_sub(1).map_or(Some(0), anchor_of);
        HistoryCursor {
            records,
            // A page that starts past the end is empty, so the anchor does not matter.
            reanchors: reanchors.unwrap_or_default(),
        }
    };
    match start {
        HistoryStart::Cursor(cursor) => Ok(cursor),
        HistoryStart::AfterRecords(records) => Ok(after(records)),
        HistoryStart::After(record) => {
            let ordinal = chain.ordinal(&record).ok_or(HistoryError::UnknownRecord)?;
            Ok(after(ordinal + 1))
        }
        HistoryStart::Post(post, author) => {
            let authors = conversation.membership().agent_ids().into_iter();
            let ordinal = authors
                .filter(|member| author.is_none_or(|author| author == *member))
                .filter_map(|member| conversation.post_ordinal(member, post))
                .min()
                .ok_or(HistoryError::UnknownPost)?;
            let link = chain.record_link(ordinal).ok_or(HistoryError::UnknownPost)?;
            Ok(HistoryCursor {
                records: ordinal,
                reanchors: chain
                    .anchor_index_of_record(link)
                    .ok_or(HistoryError::UnknownPost)?,
            })
        }
    }
}

/// Returns the item after `cursor`.
fn item_after(chain: &Chain, cursor: HistoryCursor) -> Option<ChainItem> {
    let Some(last) = cursor.records.checked_sub(1) else {
        return chain.item_after(None);
    };
    let anchor = chain.anchors().get(usize::try_from(cursor.reanchors).ok()?)?;
    chain.item_after(Some(&HistoryPosition {
        record_hash: Some(chain.record_link(last)?.record_hash),
        anchor_hash: *anchor.hash(),
    }))
}

fn head_before(chain: &Chain, cursor: HistoryCursor) -> Option<RecordHash> {
    let last = cursor.records.checked_sub(1)?;
    chain.record_link(last).map(|link| link.record_hash)
}

/// Returns `items_max` clamped so that a page stays within `HISTORY_PAGE_STATEMENTS_MAX`, but at least 1. An
/// item carries up to two signed statements per member.
pub(crate) fn clamp_page_size(items_max: usize, members: usize) -> usize {
    items_max.min(HISTORY_PAGE_STATEMENTS_MAX / (2 * members)).max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::values::{MEMBERS_MAX, MEMBERS_MIN};

    #[test]
    fn page_size_is_clamped_to_the_statement_limit_and_is_at_least_one() {
        assert_eq!(clamp_page_size(10, MEMBERS_MIN), 10);
        assert_eq!(clamp_page_size(usize::MAX, MEMBERS_MIN), 256);
        assert_eq!(clamp_page_size(usize::MAX, MEMBERS_MAX), 16);
        assert_eq!(clamp_page_size(0, MEMBERS_MAX), 1);
    }
}
