//! Opens an engine without loading its conversations, and reads and verifies the rows of a single
//! conversation. Start at `VerifiedRows::load`.
//!
//! The checks are the same as in `startup`, with one exception that keeps long conversations cheap to load. A
//! *page* is a checkpoint: a single row with the hashes and ids of 64 old records that have already been
//! verified. A load reads the page instead of those records, and `integrity_scrub` verifies them again later.

use conclave_crypto::EncodedSignedMessage;
use litemap::LiteMap;

use crate::binding::HintedMessage;
use crate::certificates::EvidenceCache;
use crate::engine::Engine;
use crate::engine::io::{CorruptRowError, EngineStep, Feed, LocalAgent, OpenError, StepContext};
use crate::engine::outbox::MessagePurpose;
use crate::engine::protocol::stored::{
    CompletedPosts, ConversationLoader, RowVerificationContext, VerificationMethod, corrupt_row_error,
    full_page_count, require_consistent, stored_conversation_ids,
};
use crate::engine::protocol::{Conversation, SequenceNumbers};
use crate::engine::startup::{
    CONVERSATION_TABLES, StartupVerifier, check_outbox_versions, load_next_number, load_pending_envelope,
    load_watched_conversation, require_no_orphans,
};
use crate::engine::topics::WatchedConversation;
use crate::store::rows::{
    CertifiedRecordRow, ConversationSummaryRow, DeletionProgressRow, NoticeRow, OutboundRow, PAGE_RECORDS,
    PostIntentRow, RecordPageRow, SequenceKind, TransportCursorRow, WatchedConversationRow,
};
use crate::store::{Key, RowRead, StoreReader, Table};
use crate::values::ConversationId;

/// The tables that belong to the agent as a whole rather than to a conversation. They stay small.
const AGENT_TABLES: [Table; 3] = [Table::IdentityBinding, Table::Sequences, Table::Buckets];

/// The tables to read when loading one conversation, in addition to [`CONVERSATION_TABLES`] and its
/// records.
const ENTRY_TABLES: [Table; 6] = [
    Table::WatchedConversations,
    Table::Memberships,
    Table::PostIntents,
    Table::OutboundMessages,
    Table::Notices,
    Table::TransportCursors,
];

impl Engine {
    /// Opens a *lazy* engine, which initially reads only the agent's own rows, and loads each conversation
    /// when an input needs it or when it is due. The store must never have been written by a non-lazy engine.
    ///
    /// The shell has three extra duties. It calls [`tick_cache`](Self::tick_cache) when `TimerId::CacheTick`
    /// fires or the [cache is overfull](Self::is_cache_overfull), forwards
    /// [webhooks and subscriptions](crate::engine::CacheInput), and calls [`unload_all`](Self::unload_all)
    /// before closing.
    ///
    /// # Errors
    /// [`OpenError`] if the agent's own rows are invalid or cannot be read.
    pub fn open_lazy(
        local: LocalAgent,
        source: Box<dyn StoreReader>,
        context: StepContext<'_>,
    ) -> Result<(Engine, EngineStep), OpenError> {
        let mut reads = AGENT_TABLES
            .map(|table| RowRead::Prefix(table, Key::default()))
            .to_vec();
        reads.push(RowRead::Row(
            Table::TransportCursors,
            Key::single(Feed::Invitations),
        ));
        reads.push(RowRead::Prefix(Table::Tombstones, DeletionProgressRow::prefix()));
        let rows = source.read(&reads)?;
        let numbers = SequenceNumbers {
            intent: load_next_number(&rows, SequenceKind::Intent)?,
            delivery: load_next_number(&rows, SequenceKind::Delivery)?,
            obligation: load_next_number(&rows, SequenceKind::Obligation)?,
        };
        let (mut engine, mut builder) = StartupVerifier::start(local, &rows)?.build(numbers, context)?;
        engine.enable_lazy_loading(source, &mut builder)?;
        Ok((engine, builder.step))
    }
}

/// The verified rows of one conversation, pending invitation or contact.
pub(super) struct VerifiedRows {
    pub(super) watched: WatchedConversation,
    pub(super) conversation: Option<Conversation>,
    pub(super) completions: CompletedPosts,
    /// New checkpoint pages for the old records that did not have one yet. The caller must store them.
    pub(super) new_pages: Vec<RecordPageRow>,
    pub(super) pending: Vec<(OutboundRow, EncodedSignedMessage, HintedMessage, MessagePurpose)>,
    /// The rows of the open post notices, still unverified. The caller verifies them, because they must be
    /// checked against the outbox.
    pub(super) notices: Vec<NoticeRow>,
    pub(super) cursor: Option<TransportCursorRow>,
}

impl VerifiedRows {
    /// Reads and verifies a conversation's rows as [`StartupVerifier`] does, but skips the records covered by
    /// a checkpoint page. Returns `None` if the store has no such conversation.
    ///
    /// The post and record counts in the summary are used to detect lost rows, because a store that has lost
    /// a post no longer knows what it has signed.
    pub(super) fn load(
        source: &dyn StoreReader,
        id: ConversationId,
        summary: Option<&ConversationSummaryRow>,
        local: &LocalAgent,
    ) -> Result<Option<Self>, OpenError> {
        let key = Key::single(id);
        let tables = ENTRY_TABLES.into_iter().chain(CONVERSATION_TABLES);
        let rows = source.read(
            &tables
                .map(|table| RowRead::Prefix(table, key.clone()))
                .collect::<Vec<_>>(),
        )?;
        let (summary, row) = match summary {
            Some(summary) => (summary, rows.require_row::<WatchedConversationRow>(&key)?),
            None if rows.is_empty() => return Ok(None),
            None => {
                return Err(CorruptRowError::at(
                    Table::Summaries,
                    &ConversationSummaryRow::key_for(id),
                    "the row is missing",
                )
                .into());
            }
        };
        check_outbox_versions(&rows, &local.live)?;
        let ids = stored_conversation_ids(&rows)?;
        require_no_orphans(&rows, &ids)?;
        let mut memory = EvidenceCache::new(0);
        let mut conversations = LiteMap::new();
        let mut trust = RowVerificationContext::new(local, &mut memory);
        let mut completions = CompletedPosts::without_messages(local.card.agent_id());
        let posts = rows.rows::<PostIntentRow>()?;
        require_consistent(
            summary,
            summary.unfinished == posts.len() as u64,
            "its post count is wrong",
        )?;
        let mut new_pages = Vec::new();
        if !ids.is_empty() {
            let mut loader = ConversationLoader::start(&rows, id, &mut trust)?;
            new_pages = load_chain(source, &mut loader, &mut completions, &mut trust)?;
            conversations.insert(id, loader.finish(&rows, posts, local, &mut trust)?);
        }
        if summary.records != conversations.get(&id).map(Conversation::record_count) {
            return Err(corrupt_row_error(summary, "its record count is wrong").into());
        }
        let watched = load_watched_conversation(row, &mut conversations, local, &trust)?;
        let mut pending = Vec::new();
        for row in rows.rows::<OutboundRow>()? {
            let (message, hinted, purpose) = load_pending_envelope(&row, local, &mut conversations)?;
            pending.push((row, message, hinted, purpose));
        }
        Ok(Some(VerifiedRows {
            watched,
            conversation: conversations.remove(&id),
            completions,
            new_pages,
            pending,
            notices: rows.rows()?,
            cursor: rows.row(&key)?,
        }))
    }
}

/// Feeds a conversation's chain to `loader`, 64 records at a time, using stored checkpoint pages where
/// possible. Returns new pages for the old records that had to be verified individually.
fn load_chain(
    source: &dyn StoreReader,
    loader: &mut ConversationLoader,
    completions: &mut CompletedPosts,
    trust: &mut RowVerificationContext<'_>,
) -> Result<Vec<RecordPageRow>, OpenError> {
    let id = *loader.membership().conversation_id();
    let records = loader.record_count();
    let mut new_pages = Vec::new();
    for number in 0..records.div_ceil(PAGE_RECORDS) {
        let key = RecordPageRow::key_for(id, number);
        let is_old = number < full_page_count(records);
        if is_old
            && let Some(page) = source
                .read(&[RowRead::Row(Table::RecordPages, key.clone())])?
                .row(&key)?
        {
            loader.append_page(page)?;
            continue;
        }
        let ordinals = number * PAGE_RECORDS..records.min((number + 1) * PAGE_RECORDS);
        let keys = ordinals.map(|ordinal| CertifiedRecordRow::key_for(id, ordinal));
        let reads: Vec<_> = keys
            .clone()
            .map(|key| RowRead::Row(Table::CertifiedRecords, key))
            .collect();
        let rows = source.read(&reads)?;
        let mut facts = Vec::new();
        for key in keys {
            facts.extend(loader.append_record(
                &rows.require_row(&key)?,
                VerificationMethod::Loader,
                completions,
                trust,
            )?);
        }
        new_pages.extend(RecordPageRow::from_records(id, number, facts).filter(|_| is_old));
    }
    Ok(new_pages)
}
