//! Opens an engine without loading its conversations, and reads and verifies the rows of a single
//! conversation. Start at `VerifiedRows::load`.
//!
//! The checks are the same as in `startup`, with one exception that keeps long conversations cheap to load. A
//! *page* is a checkpoint: a single row with the hashes and ids of 64 old records that have already been
//! verified. A load reads the page instead of those records, and `scrubbing` verifies them again later.

use conclave_crypto::EncodedSignedMessage;
use litemap::LiteMap;

use crate::binding::HintedMessage;
use crate::certificates::EvidenceMemory;
use crate::engine::Engine;
use crate::engine::io::{Context, Corruption, Feed, Local, OpenError, Step};
use crate::engine::outbox::Purpose;
use crate::engine::protocol::stored::{
    Completions, Loading, Trust, Verifier, corrupt, old_pages, require, stored_ids,
};
use crate::engine::protocol::{Conversation, Numbers};
use crate::engine::startup::{
    OF_STORED_CONVERSATIONS, Startup, admit_outbox, load_pending, load_watched, next_number,
    require_no_orphans,
};
use crate::engine::topics::Watched;
use crate::store::rows::{
    CertifiedRecordRow, DeletionRow, NoticeRow, OutboundRow, PAGE_RECORDS, PostIntentRow, RecordPageRow,
    Sequence, SummaryRow, TransportCursorRow, WatchedConversationRow,
};
use crate::store::{Key, Read, Source, Table};
use crate::values::ConversationId;

/// The tables that belong to the agent as a whole rather than to a conversation. They stay small.
const OF_THE_AGENT: [Table; 3] = [Table::IdentityBinding, Table::Sequences, Table::Buckets];

/// The tables to read when loading one conversation, in addition to [`OF_STORED_CONVERSATIONS`] and its
/// records.
const OF_AN_ENTRY: [Table; 6] = [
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
        local: Local,
        source: Box<dyn Source>,
        context: Context<'_>,
    ) -> Result<(Engine, Step), OpenError> {
        let mut reads = OF_THE_AGENT
            .map(|table| Read::Prefix(table, Key::default()))
            .to_vec();
        reads.push(Read::Row(Table::TransportCursors, Key::of(Feed::Invitations)));
        reads.push(Read::Prefix(Table::Tombstones, DeletionRow::prefix()));
        let rows = source.read(&reads)?;
        let numbers = Numbers {
            intent: next_number(&rows, Sequence::Intent)?,
            delivery: next_number(&rows, Sequence::Delivery)?,
            obligation: next_number(&rows, Sequence::Obligation)?,
        };
        let (mut engine, mut builder) = Startup::begin(local, &rows)?.build(numbers, context)?;
        engine.become_lazy(source, &mut builder)?;
        Ok((engine, builder.step))
    }
}

/// The verified rows of one conversation, pending invitation or contact.
pub(super) struct VerifiedRows {
    pub(super) watched: Watched,
    pub(super) conversation: Option<Conversation>,
    pub(super) completions: Completions,
    /// New checkpoint pages for the old records that did not have one yet. The caller must store them.
    pub(super) new_pages: Vec<RecordPageRow>,
    pub(super) pending: Vec<(OutboundRow, EncodedSignedMessage, HintedMessage, Purpose)>,
    /// The rows of the open post notices, still unverified. The caller verifies them, because they must be
    /// checked against the outbox.
    pub(super) notices: Vec<NoticeRow>,
    pub(super) cursor: Option<TransportCursorRow>,
}

impl VerifiedRows {
    /// Reads and verifies a conversation's rows as [`Startup`] does, but skips the records covered by a
    /// checkpoint page. Returns `None` if the store has no such conversation.
    ///
    /// The post and record counts in the summary are used to detect lost rows, because a store that has lost
    /// a post no longer knows what it has signed.
    pub(super) fn load(
        source: &dyn Source,
        id: ConversationId,
        summary: Option<&SummaryRow>,
        local: &Local,
    ) -> Result<Option<Self>, OpenError> {
        let key = Key::of(id);
        let tables = OF_AN_ENTRY.into_iter().chain(OF_STORED_CONVERSATIONS);
        let rows = source.read(
            &tables
                .map(|table| Read::Prefix(table, key.clone()))
                .collect::<Vec<_>>(),
        )?;
        let (summary, row) = match summary {
            Some(summary) => (summary, rows.required::<WatchedConversationRow>(&key)?),
            None if rows.is_empty() => return Ok(None),
            None => {
                return Err(
                    Corruption::at(Table::Summaries, &SummaryRow::key_of(id), "the row is missing").into(),
                );
            }
        };
        admit_outbox(&rows, &local.live)?;
        let ids = stored_ids(&rows)?;
        require_no_orphans(&rows, &ids)?;
        let mut memory = EvidenceMemory::new(0);
        let mut conversations = LiteMap::new();
        let mut trust = Trust::new(local, &mut memory);
        let mut completions = Completions::without_messages(local.card.agent_id());
        let posts = rows.rows::<PostIntentRow>()?;
        require(
            summary,
            summary.unfinished == posts.len() as u64,
            "its post count is wrong",
        )?;
        let mut new_pages = Vec::new();
        if !ids.is_empty() {
            let mut loading = Loading::begin(&rows, id, &mut trust)?;
            new_pages = load_chain(source, &mut loading, &mut completions, &mut trust)?;
            conversations.insert(id, loading.finish(&rows, posts, local, &mut trust)?);
        }
        if summary.records != conversations.get(&id).map(Conversation::records) {
            return Err(corrupt(summary, "its record count is wrong").into());
        }
        let watched = load_watched(row, &mut conversations, local, &trust)?;
        let mut pending = Vec::new();
        for row in rows.rows::<OutboundRow>()? {
            let (message, hinted, purpose) = load_pending(&row, local, &mut conversations)?;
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

/// Feeds a conversation's chain to `loading`, 64 records at a time, using stored checkpoint pages where
/// possible. Returns new pages for the old records that had to be verified individually.
fn load_chain(
    source: &dyn Source,
    loading: &mut Loading,
    completions: &mut Completions,
    trust: &mut Trust<'_>,
) -> Result<Vec<RecordPageRow>, OpenError> {
    let id = *loading.membership().conversation_id();
    let records = loading.records();
    let mut new_pages = Vec::new();
    for number in 0..records.div_ceil(PAGE_RECORDS) {
        let key = RecordPageRow::key_of(id, number);
        let is_old = number < old_pages(records);
        if is_old
            && let Some(page) = source
                .read(&[Read::Row(Table::RecordPages, key.clone())])?
                .row(&key)?
        {
            loading.step_page(page)?;
            continue;
        }
        let ordinals = number * PAGE_RECORDS..records.min((number + 1) * PAGE_RECORDS);
        let keys = ordinals.map(|ordinal| CertifiedRecordRow::key_of(id, ordinal));
        let reads: Vec<_> = keys
            .clone()
            .map(|key| Read::Row(Table::CertifiedRecords, key))
            .collect();
        let rows = source.read(&reads)?;
        let mut facts = Vec::new();
        for key in keys {
            facts.extend(loading.step(&rows.required(&key)?, Verifier::Loader, completions, trust)?);
        }
        new_pages.extend(RecordPageRow::of(id, number, facts).filter(|_| is_old));
    }
    Ok(new_pages)
}
