//! Reads posts from a store that is still being verified, so that a web page can show them immediately
//! (decision 0085). Start at `EarlyHistoryReader`.
//!
//! The reader verifies everything it returns, and can neither sign nor write. Its cost is independent of the
//! number of stored posts.

use std::ops::Range;

use litemap::LiteMap;

use crate::certificates::EvidenceCache;
use crate::engine::contacts::trusted_conversations;
use crate::engine::history::{HistoryCursor, HistoryPage, HistorySnapshot, clamp_page_size};
use crate::engine::io::limits::EARLY_UNDECIDED_MAX;
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::engine::protocol::stored::{
    RowVerificationContext, load_certified_record, load_membership, require_consistent,
};
use crate::engine::topics::{WatchedConversation, WatchedConversationTable};
use crate::membership::Membership;
use crate::store::rows::{
    AnchorRow, CertifiedRecordRow, ConversationStateRow, MembershipRow, WatchedConversationRow,
};
use crate::store::{Key, Row, RowRead, Snapshot};
use crate::values::ConversationId;

/// Builds an [`EarlyHistoryReader`] one conversation at a time, so that the caller can yield between
/// conversations.
pub struct EarlyHistoryReaderBuilder<'a> {
    rows: &'a Snapshot,
    local: LocalAgent,
    unloaded: std::vec::IntoIter<WatchedConversationRow>,
    entries: LiteMap<ConversationId, Box<WatchedConversation>>,
}

impl<'a> EarlyHistoryReaderBuilder<'a> {
    /// Starts building the reader. `rows` must already have been accepted by
    /// [`StartupVerifier::start`](super::StartupVerifier::start).
    ///
    /// # Errors
    /// Fails if a `WatchedConversationRow` is malformed.
    pub fn start(local: LocalAgent, rows: &'a Snapshot) -> Result<Self, CorruptRowError> {
        let entries = rows.rows::<WatchedConversationRow>()?.into_iter();
        let (mut chosen, mut undecided): (Vec<_>, Vec<_>) =
            entries.partition(|row| !row.is_unanswered() && row.is_consent_decided());
        // Skip invitations without a stored conversation, which have no posts.
        undecided.retain(|row| row.canonical_membership.is_none());
        undecided.sort_by_key(|row| row.watch_sequence);
        chosen.extend(undecided.into_iter().take(EARLY_UNDECIDED_MAX));
        Ok(EarlyHistoryReaderBuilder {
            rows,
            local,
            unloaded: chosen.into_iter(),
            entries: LiteMap::new(),
        })
    }

    /// Verifies the membership of one more conversation or contact. Returns `true` once none is left.
    ///
    /// # Errors
    /// Fails if the membership is invalid.
    pub fn advance(&mut self) -> Result<bool, CorruptRowError> {
        let Some(mut row) = self.unloaded.next() else {
            return Ok(true);
        };
        let id = row.conversation_id;
        let text = match row.canonical_membership.take() {
            Some(text) => text,
            None => {
                self.rows
                    .require_row::<MembershipRow>(&Key::single(id))?
                    .canonical_membership
            }
        };
        let cache = &mut EvidenceCache::new(0);
        let membership = load_membership(&row, &text, &id, &RowVerificationContext::new(&self.local, cache))?;
        let is_own = membership.contains(&self.local.card.agent_id());
        require_consistent(&row, is_own, "the agent is not a member")?;
        let watched = WatchedConversation::new(row, membership, &self.local.key);
        self.entries.insert(id, Box::new(watched));
        Ok(false)
    }

    /// Verifies the remaining memberships and returns the reader.
    ///
    /// # Errors
    /// Fails like [`advance`](Self::advance), or if a conversation's state row is malformed.
    pub fn finish(mut self) -> Result<EarlyHistoryReader, CorruptRowError> {
        while !self.advance()? {}
        let topics = WatchedConversationTable::new(self.entries, 0);
        let mut conversations = LiteMap::new();
        for watched in trusted_conversations(&self.local, &topics) {
            let state: Option<ConversationStateRow> = self.rows.row(&Key::single(watched.id()))?;
            if let Some(state) = state.filter(|state| state.head_record_hash.is_some()) {
                conversations.insert(watched.id(), (watched.membership().clone(), state));
            }
        }
        Ok(EarlyHistoryReader {
            local: self.local,
            cache: EvidenceCache::default(),
            conversations,
        })
    }
}

/// Reads certified posts from a store before its engine has started.
///
/// Conversations with strangers and blocked agents are omitted, because the UI displays those differently.
pub struct EarlyHistoryReader {
    local: LocalAgent,
    cache: EvidenceCache,
    conversations: LiteMap<ConversationId, (Membership, ConversationStateRow)>,
}

/// The range of records that an `EarlyHistoryReader` will read for one page of history.
#[derive(Clone, Debug)]
pub struct EarlyHistoryPlan {
    conversation_id: ConversationId,
    ordinals: Range<u64>,
}

impl EarlyHistoryPlan {
    /// Returns the store reads needed for this page of history.
    pub fn reads(&self) -> Vec<RowRead> {
        let id = self.conversation_id;
        let record = |ordinal| {
            RowRead::Row(
                CertifiedRecordRow::TABLE,
                CertifiedRecordRow::key_for(id, ordinal),
            )
        };
        let anchors = RowRead::Prefix(AnchorRow::TABLE, Key::single(id));
        self.ordinals.clone().map(record).chain([anchors]).collect()
    }
}

impl EarlyHistoryReader {
    /// Returns the membership of each readable conversation, with its number of posts according to the stored
    /// head.
    pub fn conversations(&self) -> impl Iterator<Item = (&Membership, u64)> {
        let conversations = self.conversations.values();
        conversations.map(|(membership, state)| (membership, state.record_count().unwrap_or_default()))
    }

    /// Plans a page of at most `items_max` records, skipping the first `after`. Returns `None` if the
    /// conversation is not one that this reader can read.
    pub fn plan(
        &self,
        conversation_id: ConversationId,
        after: u64,
        items_max: usize,
    ) -> Option<EarlyHistoryPlan> {
        let (membership, state) = self.conversations.get(&conversation_id)?;
        let end = after.saturating_add(clamp_page_size(items_max, membership.len()) as u64);
        Some(EarlyHistoryPlan {
            conversation_id,
            ordinals: after..end.min(state.record_count()?).max(after),
        })
    }

    /// Builds and verifies a page of history from the results of the plan's [reads](EarlyHistoryPlan::reads).
    /// The page omits re-anchors, and its cursors do not count them.
    ///
    /// Every signature is verified, each record must extend the previous record on the page, and the
    /// conversation's last record must be its head. The records' positions are not proven until the whole
    /// store has been verified.
    ///
    /// # Errors
    /// Fails on the first row that is missing or invalid.
    pub fn read(&mut self, plan: &EarlyHistoryPlan, rows: &Snapshot) -> Result<HistoryPage, CorruptRowError> {
        let id = plan.conversation_id;
        let unknown = || {
            CorruptRowError::at(
                MembershipRow::TABLE,
                &Key::single(id),
                "the plan is for another store",
            )
        };
        let (membership, state) = self.conversations.get(&id).ok_or_else(unknown)?;
        let records = state.record_count().unwrap_or_default();
        let mut trust = RowVerificationContext::new(&self.local, &mut self.cache);
        let mut items = Vec::new();
        let mut previous = None;
        for ordinal in plan.ordinals.clone() {
            let row: CertifiedRecordRow = rows.require_row(&CertifiedRecordRow::key_for(id, ordinal))?;
            let record = load_certified_record(rows, ordinal, &row.record_hash, membership, &mut trust)?;
            let extends = previous.is_none() || record.record().position().record_hash == previous;
            require_consistent(&row, extends, "the record does not extend the previous one")?;
            previous = Some(row.record_hash);
            let is_head = previous == state.head_record_hash;
            require_consistent(
                state,
                is_head == (ordinal + 1 == records),
                "the head is not the last record",
            )?;
            items.push(record.to_value().into());
        }
        let cursor = |records| HistoryCursor {
            records,
            reanchors: 0,
        };
        Ok(HistoryPage {
            membership: membership.clone(),
            snapshot: HistorySnapshot {
                end: cursor(records),
                head: state.head_record_hash,
            },
            start: cursor(plan.ordinals.start),
            next: cursor(plan.ordinals.end),
            items,
        })
    }
}
