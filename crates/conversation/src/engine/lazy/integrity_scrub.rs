//! Scrubs the store: verifies, in the background, the rows that a lazy engine does not otherwise read. Start
//! at `Engine::run_integrity_scrub_step`.
//!
//! These are old records, and the rows of conversations that are never due. A load skips each run of 64 old
//! records that has a *page*, a checkpoint row with their hashes and ids. This file also writes those pages
//! as a conversation grows. The host drives the scrub incrementally with a cursor, so that no single call
//! takes long.

use std::fmt;
use std::str::FromStr;

use super::opening::VerifiedRows;
use crate::certificates::EvidenceCache;
use crate::engine::Engine;
use crate::engine::dispatch::AffectedConversations;
use crate::engine::io::{
    CacheEvent, Effect, EngineStep, FatalError, LocalAgent, OpenError, StepBuilder, StepContext,
};
use crate::engine::protocol::stored::{
    RowVerificationContext, full_page_count, load_membership, page_reads, require_consistent, verify_page,
};
use crate::membership::Membership;
use crate::store::rows::{
    ConversationSummaryRow, MembershipRow, PAGE_RECORDS, RecordMetadata, RecordPageRow,
};
use crate::store::transition::{DeleteRecordPage, PutRecordPage};
use crate::store::{Key, Row, RowRead, StoreReader, Table, Transition};
use crate::values::ConversationId;

/// The position at which a scrub (the background verification of the store) resumes. The host stores it as
/// text between steps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IntegrityScrubCursor {
    conversation_id: ConversationId,
    /// The number of the next checkpoint page to verify. The conversation's remaining rows are verified after
    /// its last page.
    page: u32,
}

impl fmt::Display for IntegrityScrubCursor {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}/{}", self.conversation_id, self.page)
    }
}

impl FromStr for IntegrityScrubCursor {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (id, page) = text.split_once('/').ok_or(())?;
        Ok(IntegrityScrubCursor {
            conversation_id: id.parse().map_err(drop)?,
            page: page.parse().map_err(drop)?,
        })
    }
}

impl Engine {
    /// Runs one step of the background verification of the store: verifies either one checkpoint page and its
    /// 64 records, or the remaining rows of one conversation. Nothing is loaded or published. Pass `None` to
    /// start a scrub. Returns the next cursor, or `None` when the scrub is complete.
    ///
    /// A corrupt conversation is [quarantined](CacheEvent::Quarantined), and the affected page is deleted.
    /// Its next load then verifies that page's records, and either fails if one of them is corrupt or
    /// rebuilds the page.
    pub fn run_integrity_scrub_step(
        &mut self,
        cursor: Option<IntegrityScrubCursor>,
        context: StepContext<'_>,
    ) -> (EngineStep, Option<IntegrityScrubCursor>) {
        let mut next = None;
        let step = self.run_step(AffectedConversations::None, context, |engine, builder| {
            let scrubbed = match cursor {
                Some(cursor) => engine.verify_rows_at_cursor(cursor, builder),
                None => engine.scrub_cursor_after(None),
            };
            next = engine.stop_if_failed(scrubbed).ok().flatten();
        });
        (step, next)
    }

    fn verify_rows_at_cursor(
        &mut self,
        cursor: IntegrityScrubCursor,
        builder: &mut StepBuilder<'_>,
    ) -> Result<Option<IntegrityScrubCursor>, OpenError> {
        let conversation_id = cursor.conversation_id;
        let number = u64::from(cursor.page);
        let Some(cache) = &mut self.cache else {
            return Ok(None);
        };
        let Some(summary) = cache.summary(&conversation_id)? else {
            return self.scrub_cursor_after(Some(conversation_id));
        };
        let source = cache.store_reader();
        let local = self.shared.local();
        let is_loaded = cache.get(&conversation_id).is_some();
        // Use the committed summary, because a loaded conversation may have uncommitted records.
        let key = ConversationSummaryRow::key_for(conversation_id);
        let committed: Option<ConversationSummaryRow> = source
            .read(&[RowRead::Row(Table::Summaries, key.clone())])?
            .row(&key)?;
        let is_page = number < full_page_count(committed.and_then(|row| row.records).unwrap_or_default());
        let verified = if is_page {
            let membership = stored_membership(source, conversation_id, local);
            membership.and_then(|membership| read_page(source, &membership, number, local).map(drop))
        } else if is_loaded {
            // The conversation's remaining rows need no check: they were verified when it was loaded, and the
            // latest ones may not be committed yet.
            Ok(())
        } else {
            VerifiedRows::load(source, conversation_id, Some(&summary), local).map(drop)
        };
        match verified {
            Ok(()) if is_page => {
                let page = cursor.page.saturating_add(1);
                return Ok(Some(IntegrityScrubCursor { page, ..cursor }));
            }
            Ok(()) => {}
            Err(damage @ (OpenError::Corrupt(_) | OpenError::OutboxTooOld { .. })) => {
                if is_page {
                    builder.commit(DeleteRecordPage {
                        conversation_id,
                        number,
                    });
                }
                if is_loaded {
                    let address = summary.address;
                    let damage = Some(damage);
                    builder.emit(Effect::Cache(CacheEvent::Quarantined { address, damage }));
                } else {
                    cache.quarantine(summary, Some(damage), builder);
                }
            }
            Err(error) => return Err(error),
        }
        self.scrub_cursor_after(Some(conversation_id))
    }

    /// Returns a cursor at the start of the conversation after `id`, or of the first conversation if `id` is
    /// `None`.
    fn scrub_cursor_after(
        &self,
        id: Option<ConversationId>,
    ) -> Result<Option<IntegrityScrubCursor>, OpenError> {
        let mut after = Some(id.map_or_else(ConversationSummaryRow::prefix, ConversationSummaryRow::key_for));
        while let (Some(key), Some(cache)) = (after, &self.cache) {
            let page = cache.store_reader().page(Table::Summaries, &key, 1)?;
            if let Some((key, bytes)) = page.rows.first() {
                let summary = key
                    .starts_with(&ConversationSummaryRow::prefix())
                    .then(|| ConversationSummaryRow::decode(key, bytes));
                return Ok(summary.transpose()?.map(|summary| IntegrityScrubCursor {
                    conversation_id: summary.conversation_id,
                    page: 0,
                }));
            }
            after = page.next;
        }
        Ok(None)
    }

    /// Writes the checkpoint page for the previous run of 64 records whenever this step completes a new run.
    /// Otherwise the next load would have to verify every record added while the conversation was cached.
    pub(crate) fn store_checkpoint_pages(&self, builder: &mut StepBuilder<'_>) {
        let Some(cache) = &self.cache else {
            return;
        };
        let filled = builder
            .step
            .transitions
            .iter()
            .filter_map(|transition| match transition {
                Transition::CertifyRecord(certify) if (certify.ordinal + 1).is_multiple_of(PAGE_RECORDS) => {
                    Some((
                        certify.record.conversation_id,
                        (certify.ordinal / PAGE_RECORDS).checked_sub(1)?,
                    ))
                }
                _ => None,
            });
        for (id, number) in filled.collect::<Vec<_>>() {
            // Building the checkpoint page can fail because its records are not committed yet. In that case,
            // the conversation's next load builds it.
            if let Some(membership) = self.membership(&id)
                && let Ok(Some(page)) =
                    read_page(cache.store_reader(), membership, number, self.shared.local())
            {
                builder.commit(PutRecordPage { page });
            }
        }
    }

    /// Returns the fatal error to stop with after seeing a post that the local key signed but this
    /// conversation does not contain. Concluding that the key is in use elsewhere disables it permanently, so
    /// the old records are verified first, in case a corrupt checkpoint page has hidden the post.
    pub(crate) fn unknown_post_error(&self, id: &ConversationId) -> FatalError {
        let (Some(cache), Some(conversation)) = (&self.cache, self.conversations.get(id)) else {
            return FatalError::KeyUsedElsewhere;
        };
        let verify = |number| -> Result<(), OpenError> {
            // Records without a page need no check, because the load read them directly.
            if let Some(page) = read_page(
                cache.store_reader(),
                conversation.membership(),
                number,
                self.shared.local(),
            )? {
                let is_known = |facts: &RecordMetadata| {
                    conversation
                        .post_ordinal(facts.author_agent_id, facts.post_id)
                        .is_some()
                };
                require_consistent(
                    &page,
                    page.records.iter().all(is_known),
                    "a post was missing when it was loaded",
                )?;
            }
            Ok(())
        };
        match (0..full_page_count(conversation.record_count())).try_for_each(verify) {
            Ok(()) => FatalError::KeyUsedElsewhere,
            Err(error) => FatalError::Unloadable(error),
        }
    }
}

fn stored_membership(
    source: &dyn StoreReader,
    id: ConversationId,
    local: &LocalAgent,
) -> Result<Membership, OpenError> {
    let key = Key::single(id);
    let row: MembershipRow = source
        .read(&[RowRead::Row(Table::Memberships, key.clone())])?
        .require_row(&key)?;
    let mut memory = EvidenceCache::new(0);
    Ok(load_membership(
        &row,
        &row.canonical_membership,
        &id,
        &RowVerificationContext::new(local, &mut memory),
    )?)
}

/// Reads and verifies the records of one checkpoint page. Returns the page, or `None` if one of its records
/// has an unacknowledged delivery.
fn read_page(
    source: &dyn StoreReader,
    membership: &Membership,
    number: u64,
    local: &LocalAgent,
) -> Result<Option<RecordPageRow>, OpenError> {
    let rows = source.read(&page_reads(*membership.conversation_id(), number))?;
    let mut memory = EvidenceCache::new(0);
    Ok(verify_page(
        &rows,
        number,
        membership,
        &mut RowVerificationContext::new(local, &mut memory),
    )?)
}
