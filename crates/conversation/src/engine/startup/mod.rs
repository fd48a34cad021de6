//! Verifies a store and builds the engine from it. Start at `StartupVerifier`.
//!
//! Every row is verified before use. A single invalid row fails the startup; nothing is repaired, skipped or
//! deleted. Old records have already had their signatures verified, so they are checked against a MAC instead
//! (decision 0085).

mod early_history_reader;
mod outbox_and_sequences;
mod watched_conversations;

use litemap::LiteMap;

use self::outbox_and_sequences::{load_outbox, load_sequence_numbers};
use crate::certificates::EvidenceCache;
use crate::engine::Engine;
use crate::engine::feeds::FeedManager;
use crate::engine::io::canonical_text::into_string;
use crate::engine::io::{
    CorruptRowError, Effect, EngineStep, LocalAgent, OpenError, StepBuilder, StepContext,
};
use crate::engine::notices::PostNoticeTracker;
use crate::engine::protocol::stored::{
    CompletedPosts, ConversationLoader, MacCheck, RowVerificationContext, corrupt_row_error,
    posts_by_conversation, require_matching_page_entry, stored_conversation_ids,
};
use crate::engine::protocol::{Conversations, SequenceNumbers, SharedState};
use crate::engine::topics::{Tombstones, WatchedConversation, WatchedConversationTable};
use crate::store::rows::{
    CertifiedRecordRow, ConversationStateRow, DeletionProgressRow, IdentityBindingRow, PAGE_RECORDS,
    PostIntentRow, RateLimitBucketsRow, RecordPageRow, SequenceKind, TombstoneRow, WatchedConversationRow,
};
use crate::store::transition::{BindIdentity, PutChainMac};
use crate::store::{Key, KeyPart, Row, Snapshot, Table};
use crate::values::ConversationId;

pub use self::early_history_reader::{EarlyHistoryPlan, EarlyHistoryReader, EarlyHistoryReaderBuilder};
pub use self::outbox_and_sequences::check_outbox_versions;
pub(super) use self::outbox_and_sequences::{load_next_number, load_pending_envelope};
pub(super) use self::watched_conversations::load_watched_conversation;

impl Engine {
    /// Opens an engine from all the rows of a store by running [`StartupVerifier`] to completion, retrying
    /// with its [fallback](StartupVerifier::fallback_config) if necessary.
    ///
    /// # Errors
    /// [`OpenError`]; see [`StartupVerifier::start`] and [`StartupVerifier::finish`].
    pub fn open(
        local: LocalAgent,
        rows: &Snapshot,
        context: StepContext<'_>,
    ) -> Result<(Engine, EngineStep), OpenError> {
        let run = |local: LocalAgent| {
            let mut startup = StartupVerifier::start(local, rows)?;
            for (key, bytes) in rows.range(Table::CertifiedRecords, &Key::default()) {
                startup.verify_record(key, bytes)?;
            }
            while !startup.advance()? {}
            Ok(startup)
        };
        run(local.clone())
            .or_else(|error| run(StartupVerifier::fallback_config(local, &error).ok_or(error)?))?
            .finish(context)
    }
}

/// Verifies a store one certified record at a time, so that a browser page stays responsive.
///
/// Pass each certified record to [`verify_record`](Self::verify_record) in key order; the record can be
/// dropped afterwards. Then call [`advance`](Self::advance) and [`finish`](Self::finish). After an error,
/// retry with the [`fallback_config`](Self::fallback_config).
///
/// This type reads no clock, so the caller decides when to yield. Dropping it has no side effects.
pub struct StartupVerifier<'a> {
    rows: &'a Snapshot,
    local: LocalAgent,
    /// The cache of verified signatures. It is handed over to the engine, because an app reads the newest
    /// records first.
    cache: EvidenceCache,
    identity: IdentityBindingRow,
    posts: LiteMap<ConversationId, Vec<PostIntentRow>>,
    unloaded: std::vec::IntoIter<ConversationId>,
    loader: Option<(ConversationLoader, MacCheck)>,
    /// The MACs that this startup has extended or replaced, and that need to be stored.
    new_macs: Vec<PutChainMac>,
    /// The stored checkpoint page covering the record verified last, if a lazy engine has written one.
    page: Option<RecordPageRow>,
    /// The forgotten conversations that still have records to delete.
    deletions: Vec<DeletionProgressRow>,
    completions: CompletedPosts,
    conversations: Conversations,
    unloaded_entries: std::vec::IntoIter<WatchedConversationRow>,
    watched: LiteMap<ConversationId, Box<WatchedConversation>>,
    verified: u64,
    total: u64,
}

impl<'a> StartupVerifier<'a> {
    /// Starts verification with the quick checks: that the store belongs to this agent, that the outbox's
    /// wire versions are live, and that no row is orphaned. `rows` are the
    /// [live rows](crate::store::LiveRows); any certified records among them are ignored.
    ///
    /// # Errors
    /// [`OpenError`] if the key does not match the agent card, the store belongs to another agent, a pending
    /// envelope's version is no longer live, or a row belongs to no conversation.
    pub fn start(local: LocalAgent, rows: &'a Snapshot) -> Result<Self, OpenError> {
        if local.key.public_key() != local.card.public_key() {
            return Err(OpenError::Identity("the key does not match the card"));
        }
        let identity = IdentityBindingRow {
            agent_id: local.card.agent_id(),
            canonical_agent_card: into_string(local.card.encoded().to_canonical_bytes()),
            key_used_elsewhere: false,
        };
        let states = rows.rows::<ConversationStateRow>()?;
        match rows.row::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())? {
            Some(bound) if bound.key_used_elsewhere => return Err(OpenError::KeyUsedElsewhere),
            Some(bound) if bound != identity => {
                return Err(OpenError::Identity("the store belongs to another agent or card"));
            }
            Some(_) => {}
            None if !states.is_empty() => {
                return Err(OpenError::Identity("the store has conversations but no identity"));
            }
            None => {}
        }
        check_outbox_versions(rows, &local.live)?;
        let ids = stored_conversation_ids(rows)?;
        require_no_orphans(rows, &ids)?;
        Ok(StartupVerifier {
            rows,
            cache: EvidenceCache::default(),
            identity,
            posts: posts_by_conversation(rows)?,
            unloaded: ids.into_iter(),
            loader: None,
            new_macs: Vec::new(),
            page: None,
            deletions: rows.rows_with_prefix(&DeletionProgressRow::prefix())?,
            conversations: LiteMap::new(),
            unloaded_entries: rows.rows()?.into_iter(),
            watched: LiteMap::new(),
            verified: 0,
            total: states
                .iter()
                .filter_map(ConversationStateRow::record_count)
                .fold(0, u64::saturating_add),
            completions: CompletedPosts::new(local.card.agent_id()),
            local,
        })
    }

    /// Returns the configuration with which to retry the startup after `error`, or `None` if the error is
    /// final.
    ///
    /// Only a startup that verifies every signature may reject a store as corrupt, because a MAC mismatch
    /// proves nothing and does not identify the row that changed.
    pub fn fallback_config(local: LocalAgent, error: &OpenError) -> Option<LocalAgent> {
        (!local.verify_all && matches!(error, OpenError::Corrupt(_))).then_some(LocalAgent {
            verify_all: true,
            ..local
        })
    }

    /// Returns the number of certified records verified so far, and the total according to the conversations'
    /// stored heads.
    pub fn progress(&self) -> (u64, u64) {
        (self.verified, self.total)
    }

    /// Verifies the next certified record, given the key and bytes of its row.
    ///
    /// # Errors
    /// [`OpenError::Corrupt`] for the first row that is inconsistent or fails verification, in this
    /// conversation or an earlier one.
    pub fn verify_record(&mut self, key: &Key, bytes: &[u8]) -> Result<(), OpenError> {
        let row = CertifiedRecordRow::decode(key, bytes)?;
        if !self.skip_if_forgotten(&row) {
            self.append_record(&row)?;
            self.verified += 1;
        }
        Ok(())
    }

    /// Returns whether a record belongs to a forgotten conversation and is awaiting deletion. Such a record
    /// is counted but not verified.
    fn skip_if_forgotten(&mut self, row: &CertifiedRecordRow) -> bool {
        let has_row = |left: &DeletionProgressRow| {
            left.conversation_id == row.conversation_id && row.ordinal < left.records
        };
        let is_forgotten = self.deletions.iter().any(has_row);
        if is_forgotten {
            self.completions.count_forgotten_record(row);
        }
        is_forgotten
    }

    /// Appends a record to its conversation, after finishing any conversations that precede it in key order.
    fn append_record(&mut self, row: &CertifiedRecordRow) -> Result<(), OpenError> {
        loop {
            if let Some((loader, mac)) = &mut self.loader
                && *loader.membership().conversation_id() == row.conversation_id
            {
                let mut trust = RowVerificationContext::new(&self.local, &mut self.cache);
                let facts =
                    loader.append_record(row, mac.add_record(row), &mut self.completions, &mut trust)?;
                if row.ordinal.is_multiple_of(PAGE_RECORDS) {
                    let key = RecordPageRow::key_for(row.conversation_id, row.ordinal / PAGE_RECORDS);
                    self.page = self.rows.row(&key)?;
                }
                if let Some(page) = &self.page {
                    require_matching_page_entry(page, row.ordinal, facts.as_ref())?;
                }
                return Ok(());
            }
            let is_stored = self
                .rows
                .bytes(Table::Memberships, &Key::single(row.conversation_id))
                .is_some();
            if !is_stored || !self.advance_to_next_conversation()? {
                return Err(corrupt_row_error(row, "the conversation is not stored").into());
            }
        }
    }

    /// Finishes loading the current conversation and starts the next. Returns `false` if none is left.
    fn advance_to_next_conversation(&mut self) -> Result<bool, OpenError> {
        let mut trust = RowVerificationContext::new(&self.local, &mut self.cache);
        if let Some((loader, mac)) = self.loader.take() {
            let conversation_id = *loader.membership().conversation_id();
            let posts = self.posts.remove(&conversation_id).unwrap_or_default();
            let mut conversation = loader.finish(self.rows, posts, &self.local, &mut trust)?;
            let (mac, is_new) = mac.finish()?;
            conversation.restore_mac(mac);
            self.conversations.insert(conversation_id, conversation);
            self.new_macs
                .extend(is_new.then_some(PutChainMac { conversation_id, mac }));
        }
        let Some(id) = self.unloaded.next() else {
            return Ok(false);
        };
        let loader = ConversationLoader::start(self.rows, id, &mut trust)?;
        let mac = MacCheck::start(
            &self.local,
            loader.membership(),
            self.rows.require_row(&Key::single(id))?,
        );
        self.loader = Some((loader, mac));
        Ok(true)
    }

    /// Verifies one more conversation, pending invitation or contact, and returns `true` once none is left.
    /// Call this after the last certified record.
    ///
    /// # Errors
    /// [`OpenError::Corrupt`] for the first row that is inconsistent or fails verification.
    pub fn advance(&mut self) -> Result<bool, OpenError> {
        if self.advance_to_next_conversation()? {
            return Ok(false);
        }
        match self.posts.values().flatten().next() {
            Some(row) => Err(corrupt_row_error(row, "the conversation is not stored").into()),
            None => self.load_next_watched_conversation(),
        }
    }

    /// Verifies the next `WatchedConversation` entry (a conversation, pending invitation or contact). Returns
    /// `true` if none is left.
    fn load_next_watched_conversation(&mut self) -> Result<bool, OpenError> {
        let Some(row) = self.unloaded_entries.next() else {
            return match self
                .conversations
                .keys()
                .find(|id| !self.watched.contains_key(id))
            {
                Some(id) => Err(CorruptRowError::at(
                    Table::WatchedConversations,
                    &Key::single(id),
                    "the row is missing",
                )
                .into()),
                None => Ok(true),
            };
        };
        let trust = RowVerificationContext::new(&self.local, &mut self.cache);
        let watched = load_watched_conversation(row, &mut self.conversations, &self.local, &trust)?;
        self.watched.insert(watched.id(), Box::new(watched));
        Ok(false)
    }

    /// Finishes any remaining verification and returns the engine with its first step.
    ///
    /// The step binds the store to the agent, stores the new MACs and repeats all unacknowledged deliveries
    /// in order. The engine neither sends nor reads anything until the first
    /// [`Input::RouterInstance`](crate::engine::Input::RouterInstance).
    ///
    /// # Errors
    /// The same as `advance`, plus [`OpenError::Corrupt`] for an invalid envelope, counter or cursor.
    pub fn finish(mut self, context: StepContext<'_>) -> Result<(Engine, EngineStep), OpenError> {
        while !self.advance()? {}
        let numbers = load_sequence_numbers(self.rows, &self.completions)?;
        let (engine, builder) = self.build(numbers, context)?;
        Ok((engine, builder.step))
    }

    /// Builds the engine from the state verified so far.
    pub(super) fn build(
        self,
        numbers: SequenceNumbers,
        context: StepContext<'_>,
    ) -> Result<(Engine, StepBuilder<'_>), OpenError> {
        let StartupVerifier {
            rows,
            local,
            watched,
            identity,
            deletions,
            completions,
            cache,
            new_macs,
            mut conversations,
            ..
        } = self;
        let mut builder = StepBuilder::new(context);
        builder.commit(BindIdentity { identity });
        for mac in new_macs {
            builder.commit(mac);
        }
        let outbox = load_outbox(rows, &local, &mut conversations)?;
        let (deliveries, pending) = completions.into_deliveries();
        builder
            .step
            .effects
            .extend(pending.into_iter().map(Effect::Deliver));
        let shared = SharedState::new(local, numbers, outbox, deliveries, cache);
        let topics = WatchedConversationTable::new(watched, load_next_number(rows, SequenceKind::Watch)?);
        let feeds = FeedManager::new(rows.rows()?);
        let notices = PostNoticeTracker::load(rows.rows()?, &conversations, &shared)?;
        let mut engine = Engine::new(shared, conversations, notices, topics, feeds, &mut builder);
        engine.tombstones = Tombstones::new(
            &rows.rows_with_prefix(&TombstoneRow::prefix())?,
            deletions,
            &mut builder,
        );
        engine.restore_buckets(
            rows.row(&RateLimitBucketsRow::singleton_key())?
                .unwrap_or_default(),
        );
        Ok((engine, builder))
    }
}

/// The tables whose keys must start with the id of a stored conversation.
pub(super) const CONVERSATION_TABLES: [Table; 7] = [
    Table::ConversationState,
    Table::Anchors,
    Table::ProposalLocks,
    Table::StagedRecords,
    Table::ProtocolEvidence,
    Table::DisseminationObligations,
    Table::Reanchors,
];

/// Checks that every row of the tables in `CONVERSATION_TABLES` belongs to one of the stored
/// conversations `ids`.
pub(super) fn require_no_orphans(rows: &Snapshot, ids: &[ConversationId]) -> Result<(), CorruptRowError> {
    // `ids` were read from a table in key order, so their string forms are sorted.
    let stored: Vec<KeyPart> = ids.iter().map(KeyPart::from).collect();
    for table in CONVERSATION_TABLES {
        for key in rows.keys(table) {
            if key
                .parts()
                .first()
                .is_none_or(|first| stored.binary_search(first).is_err())
            {
                return Err(CorruptRowError::at(table, key, "the conversation is not stored"));
            }
        }
    }
    Ok(())
}
