//! Rebuilds one conversation from its rows, and verifies them on the way.
//!
//! A history can be too long to hold in memory, so the caller passes its checkpoint pages and certified
//! records to a [`ConversationLoader`] in order. [`ConversationLoader::finish`] then loads the rest: the
//! pending decisions, the local agent's unfinished posts and the record copies that it has yet to send.

use super::checkpoint_pages::page_entry;
use super::pending_decisions::PendingDecisions;
use super::post_intents::load_intents;
use super::{
    ChainVerifier, CompletedPosts, ConversationMetadata, RowVerificationContext, require_consistent,
    unpack_action, verify_row,
};
use crate::certificates::EvidenceCache;
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::{CorruptRowError, LocalAgent};
use crate::engine::protocol::authoring::{OwnPosts, SendKeyEntry};
use crate::engine::protocol::durability::{CertificationProgress, RecentActions};
use crate::engine::protocol::recovery::DormantConversationState;
use crate::engine::protocol::{Chain, Conversation};
use crate::membership::Membership;
use crate::store::rows::{
    CertifiedRecordRow, DisseminationObligationRow, PostIntentRow, RecordMetadata, RecordPageRow,
};
use crate::store::{Key, Row, Snapshot, Table};
use crate::values::{ConversationId, RecordHash};

/// How the hashes and signatures of a stored certified record are checked.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VerificationMethod {
    /// [`ConversationLoader::append_record`] verifies the record's hashes and signatures.
    Loader,
    /// The record was verified earlier, and the caller checks the MAC that proves it.
    Mac,
}

/// A conversation whose chain is being verified.
pub(crate) struct ConversationLoader {
    metadata: ConversationMetadata,
    /// Checks that each record extends the previous one.
    verifier: ChainVerifier,
    /// The records appended so far. Its anchors after the first are added by [`Self::finish`].
    chain: Chain,
    /// The most recent records, with their certificates.
    recent: RecentActions,
    /// The send keys of the local agent's certified posts.
    own_posts: OwnPosts,
}

impl ConversationLoader {
    /// Verifies the conversation's membership and anchors. The loader then expects the first record.
    pub(crate) fn start(
        rows: &Snapshot,
        id: ConversationId,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Self, CorruptRowError> {
        let metadata = ConversationMetadata::load(rows, &id, trust)?;
        Ok(ConversationLoader {
            verifier: ChainVerifier::start(&metadata),
            chain: Chain::new(metadata.anchors[0].anchor.clone(), &metadata.membership),
            recent: RecentActions::default(),
            own_posts: OwnPosts::default(),
            metadata,
        })
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.metadata.membership
    }

    /// Returns the number of certified records according to the stored head.
    pub(crate) fn record_count(&self) -> u64 {
        self.metadata.record_count()
    }

    /// Appends the next records to the chain from a checkpoint page instead of their own rows. The page must
    /// not cover any of the most recent records, which are kept in memory in full.
    pub(crate) fn append_page(&mut self, mut page: RecordPageRow) -> Result<(), CorruptRowError> {
        self.verifier.skip_page(&self.metadata, &page)?;
        for record in std::mem::take(&mut page.records) {
            self.chain.push_metadata(&record, &self.metadata.membership);
            let Some((key, version)) = record.send_key else {
                continue;
            };
            let entry = SendKeyEntry {
                post_id: record.post_id,
                version,
            };
            let is_unique = self.own_posts.add_keyed_post(key, entry);
            require_consistent(&page, is_unique, "two posts have the same key")?;
        }
        Ok(())
    }

    /// Appends the next certified record. Only its place in the chain is kept in memory, unless it is one of
    /// the most recent records.
    ///
    /// Returns the record's entry for a checkpoint page, or `None` while its delivery is unacknowledged.
    pub(crate) fn append_record(
        &mut self,
        row: &CertifiedRecordRow,
        method: VerificationMethod,
        completions: &mut CompletedPosts,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Option<RecordMetadata>, CorruptRowError> {
        let membership = &self.metadata.membership;
        let outline = self.verifier.verify_next_record(&self.metadata, row)?;
        completions.add(row, &outline, membership, &mut self.own_posts)?;
        self.chain.push_metadata(&outline.metadata, membership);

        let is_recent = row.ordinal + (RETAINED_ACTIONS_MAX as u64) >= self.record_count();
        if is_recent {
            let action = unpack_action(row, membership)?;
            let verified = verify_row(row, action, membership, trust.cache)?;
            let progress = CertificationProgress::from_certificates(
                verified.record,
                verified.signatures,
                verified.votes,
            );
            self.recent.push(progress, row.ordinal);
        } else if method == VerificationMethod::Loader {
            let action = unpack_action(row, membership)?;
            // An old record is unlikely to be read soon, so don't fill the cache with its signatures.
            verify_row(row, action, membership, &mut EvidenceCache::new(0))?;
        }
        Ok(page_entry(row, outline))
    }

    /// Verifies the rows outside the certified chain and returns the loaded conversation. `unfinished_posts`
    /// are the local agent's posts that are not yet certified.
    pub(crate) fn finish(
        self,
        rows: &Snapshot,
        unfinished_posts: Vec<PostIntentRow>,
        local: &LocalAgent,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Conversation, CorruptRowError> {
        let ConversationLoader {
            metadata,
            verifier,
            mut chain,
            recent,
            mut own_posts,
        } = self;
        verifier.finish(&metadata)?;
        let ConversationMetadata {
            membership, anchors, ..
        } = metadata;
        for stored in &anchors[1..] {
            chain.push_anchor(stored.anchor.clone());
        }

        let key = Key::single(membership.conversation_id());
        let PendingDecisions { lock, candidates } =
            PendingDecisions::load(rows, &key, &chain, &membership, trust)?;
        load_intents(unfinished_posts, &mut own_posts, &chain, &membership, local)?;
        let unsent_copies = load_unsent_record_copies(rows, &key)?;
        let dormancy = DormantConversationState::after_restart(unsent_copies);
        Ok(Conversation::from_parts(
            membership, chain, recent, own_posts, lock, candidates, dormancy,
        ))
    }
}

/// Verifies the obligations to send a copy of each staged record to the other members, and returns the
/// records whose copy has not been queued yet.
fn load_unsent_record_copies(rows: &Snapshot, key: &Key) -> Result<Vec<RecordHash>, CorruptRowError> {
    let mut unsent = Vec::new();
    let mut obligations = rows.rows_with_prefix::<DisseminationObligationRow>(key)?;
    obligations.sort_by_key(|row| row.obligation_sequence);
    for row in obligations {
        let is_staged = rows.bytes(Table::StagedRecords, &row.key()).is_some();
        require_consistent(&row, is_staged, "its record is not staged")?;
        if row.outbound_id.is_none() {
            unsent.push(row.record_hash);
        }
    }
    Ok(unsent)
}
