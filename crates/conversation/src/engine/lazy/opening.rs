//! Opens an engine without its conversations, and reads and verifies the rows of one. Start at `VerifiedRows::load`.
//!
//! The checks are those of `startup`, with one exception that keeps a long conversation cheap to load. A *page* is a
//! checkpoint: one row with the hashes and ids of 64 old records that were verified before. A load reads the page instead
//! of those records, and `scrubbing` verifies them again later.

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

/// The tables of the agent itself. They stay small.
const OF_THE_AGENT: [Table; 3] = [Table::IdentityBinding, Table::Sequences, Table::Buckets];

/// The tables of one conversation, besides [`OF_STORED_CONVERSATIONS`] and its records.
const OF_AN_ENTRY: [Table; 6] = [
    Table::WatchedConversations,
    Table::Memberships,
    Table::PostIntents,
    Table::OutboundMessages,
    Table::Notices,
    Table::TransportCursors,
];

impl Engine {
    /// Opens a *lazy* engine. It reads only the agent's own rows now, and each conversation when an input needs it or when
    /// it is due. The store must never have been written by another kind of engine.
    ///
    /// The shell has three more duties: it calls [`tick_cache`](Self::tick_cache) for that timer and for an [overfull
    /// cache](Self::is_cache_overfull), passes on [webhooks and subscriptions](crate::engine::CacheInput), and
    /// calls [`unload_all`](Self::unload_all) before it closes.
    ///
    /// # Errors
    /// [`OpenError`] if the agent's own rows are refused, or cannot be read.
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
    /// The pages of the old records that had none. The caller stores them.
    pub(super) new_pages: Vec<RecordPageRow>,
    pub(super) pending: Vec<(OutboundRow, EncodedSignedMessage, HintedMessage, Purpose)>,
    /// They are checked against the outbox, so the caller verifies them.
    pub(super) notices: Vec<NoticeRow>,
    pub(super) cursor: Option<TransportCursorRow>,
}

impl VerifiedRows {
    /// Reads and verifies a conversation's rows as [`Startup`] does, except for the records that have a page. `None` if the
    /// store has no such entry.
    ///
    /// The summary's counts of posts and records reveal lost rows. A store that lost a post no longer knows what it signed.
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
            "it counts other posts than are there",
        )?;
        let mut new_pages = Vec::new();
        if !ids.is_empty() {
            let mut loading = Loading::begin(&rows, id, &mut trust)?;
            new_pages = load_chain(source, &mut loading, &mut completions, &mut trust)?;
            conversations.insert(id, loading.finish(&rows, posts, local, &mut trust)?);
        }
        if summary.records != conversations.get(&id).map(Conversation::records) {
            return Err(corrupt(summary, "it counts other records than are there").into());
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

/// Passes a conversation's chain to `loading`, a page at a time. Returns the pages of the old records that it had to verify.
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
