//! Verifies a store and builds the engine from it (`harness-client.md` 3.5). Start at `Startup`.
//!
//! Every row is verified before use. One invalid row fails the startup; nothing is repaired, skipped or deleted.

mod evidence_batch;
mod transport;
mod watched;

use litemap::LiteMap;

use self::transport::{load_deliveries, load_numbers, load_outbox, next_number};
use self::watched::load_watched;
use crate::certificates::EvidenceMemory;
use crate::engine::Engine;
use crate::engine::feeds::Feeds;
use crate::engine::io::text::utf8;
use crate::engine::io::{Context, Corruption, Local, OpenError, Step, StepBuilder};
use crate::engine::notices::Notices;
use crate::engine::protocol::stored::{Loading, Trust, corrupt, held, posts_by_conversation};
use crate::engine::protocol::{Conversations, Shared};
use crate::engine::topics::{Topics, Watched};
use crate::store::rows::{
    ConversationStateRow, IdentityBindingRow, PostIntentRow, Sequence, WatchedConversationRow,
};
use crate::store::transition::BindIdentity;
use crate::store::{Key, KeyPart, Snapshot, Table};
use crate::values::ConversationId;

pub use self::evidence_batch::{EvidenceBatch, EvidenceChecker};
pub use self::transport::admit_outbox;

impl Engine {
    /// Opens an engine from all rows of a store by running [`Startup`] to the end.
    ///
    /// # Errors
    /// [`OpenError`]; see [`Startup::begin`] and [`Startup::advance`].
    pub fn open(local: Local, rows: &Snapshot, context: Context<'_>) -> Result<(Engine, Step), OpenError> {
        let mut startup = Startup::begin(local, rows)?;
        while !startup.advance()? {}
        startup.finish(context)
    }
}

/// Verifies a store one certified record at a time, so that a browser page stays responsive.
///
/// The caller decides when to pause; this type reads no clock. Dropping it has no side effects.
pub struct Startup<'a> {
    rows: &'a Snapshot,
    local: Local,
    memory: EvidenceMemory,
    identity: IdentityBindingRow,
    posts: LiteMap<ConversationId, Vec<PostIntentRow>>,
    unloaded: std::vec::IntoIter<ConversationId>,
    loading: Option<Loading>,
    conversations: Conversations,
    unloaded_entries: std::vec::IntoIter<WatchedConversationRow>,
    watched: LiteMap<ConversationId, Box<Watched>>,
    verified: u64,
    total: u64,
    /// How many rows of evidence the caller has confirmed, if it verifies them.
    confirmed_evidence: Option<usize>,
}

impl<'a> Startup<'a> {
    /// Runs the quick checks: the store's owner, the outbox's versions, and that no row is orphaned.
    ///
    /// # Errors
    /// [`OpenError`] if the key does not match the card, the store belongs to another agent, a pending envelope's
    /// version is no longer live, or a row belongs to no conversation.
    pub fn begin(local: Local, rows: &'a Snapshot) -> Result<Self, OpenError> {
        if local.key.public_key() != local.card.public_key() {
            return Err(OpenError::Identity("the key is not the card's"));
        }
        let identity = IdentityBindingRow {
            agent_id: local.card.agent_id(),
            canonical_agent_card: utf8(local.card.encoded().to_canonical_bytes()),
            key_used_elsewhere: false,
        };
        match rows.row::<IdentityBindingRow>(&IdentityBindingRow::singleton_key())? {
            Some(bound) if bound.key_used_elsewhere => return Err(OpenError::KeyUsedElsewhere),
            Some(bound) if bound != identity => {
                return Err(OpenError::Identity("the store belongs to another agent or card"));
            }
            Some(_) => {}
            None if !rows.rows::<ConversationStateRow>()?.is_empty() => {
                return Err(OpenError::Identity("the store holds conversations of no agent"));
            }
            None => {}
        }
        admit_outbox(rows, &local.live)?;
        let ids = held(rows)?;
        require_every_row_held(rows, &ids)?;
        Ok(Startup {
            rows,
            // Each stored statement is verified only once, so a cache would not help.
            memory: EvidenceMemory::new(0),
            identity,
            posts: posts_by_conversation(rows)?,
            unloaded: ids.into_iter(),
            loading: None,
            conversations: LiteMap::new(),
            unloaded_entries: rows.rows()?.into_iter(),
            watched: LiteMap::new(),
            verified: 0,
            confirmed_evidence: None,
            total: rows.count_below(Table::CertifiedRecords, &Key::default()) as u64,
            local,
        })
    }

    /// Returns the number of certified records verified so far, and their total.
    pub fn progress(&self) -> (u64, u64) {
        (self.verified, self.total)
    }

    /// Like [`begin`](Self::begin), but leaves the rows of evidence to an [`EvidenceChecker`]. The caller must
    /// [confirm](Self::confirm_evidence) them all before it calls [`finish`](Self::finish).
    ///
    /// # Errors
    /// As `begin`.
    pub fn begin_delegating(local: Local, rows: &'a Snapshot) -> Result<Self, OpenError> {
        let mut startup = Self::begin(local, rows)?;
        startup.confirmed_evidence = Some(0);
        Ok(startup)
    }

    /// Records that an [`EvidenceBatch`] with this many rows is valid. Call it once for each batch.
    pub fn confirm_evidence(&mut self, rows: usize) {
        if let Some(confirmed) = &mut self.confirmed_evidence {
            *confirmed += rows;
        }
    }

    /// Verifies the next certified record, or a conversation's remaining rows. Returns true when all are verified.
    ///
    /// # Errors
    /// [`OpenError::Corrupt`] for the first row that is inconsistent or does not verify.
    pub fn advance(&mut self) -> Result<bool, OpenError> {
        let mut trust = Trust::new(&self.local, &mut self.memory);
        trust.is_evidence_delegated = self.confirmed_evidence.is_some();
        let mut loading = match self.loading.take() {
            Some(loading) => loading,
            None => {
                let Some(id) = self.unloaded.next() else {
                    return match self.posts.values().flatten().next() {
                        Some(row) => Err(corrupt(row, "the conversation is not held").into()),
                        None => self.load_entry(),
                    };
                };
                let posts = self.posts.remove(&id).unwrap_or_default();
                Loading::begin(self.rows, id, posts, &self.local, &mut trust)?
            }
        };
        if loading.step(self.rows, &mut trust)? {
            self.verified += 1;
            self.loading = Some(loading);
        } else {
            let conversation = loading.finish(self.rows, &mut trust)?;
            let id = *conversation.membership().conversation_id();
            self.conversations.insert(id, conversation);
        }
        Ok(false)
    }

    /// Verifies the next entry of a conversation, request or contact. Returns true if none is left.
    fn load_entry(&mut self) -> Result<bool, OpenError> {
        let Some(row) = self.unloaded_entries.next() else {
            return match self
                .conversations
                .keys()
                .find(|id| !self.watched.contains_key(id))
            {
                Some(id) => {
                    Err(
                        Corruption::at(Table::WatchedConversations, &Key::of(id), "the row is missing")
                            .into(),
                    )
                }
                None => Ok(true),
            };
        };
        let trust = Trust::new(&self.local, &mut self.memory);
        let watched = load_watched(row, &mut self.conversations, &self.local, &trust)?;
        self.watched.insert(watched.id(), Box::new(watched));
        Ok(false)
    }

    /// Finishes any remaining verification and returns the engine with its first step.
    ///
    /// The step binds the store to the agent and repeats all unacknowledged deliveries in order. The engine sends and
    /// reads nothing before the first [`Input::RouterInstance`](crate::engine::Input::RouterInstance).
    ///
    /// # Errors
    /// As `advance`, and [`OpenError::Corrupt`] for an invalid envelope, delivery or cursor, or for delegated evidence
    /// that was not confirmed.
    pub fn finish(mut self, context: Context<'_>) -> Result<(Engine, Step), OpenError> {
        while !self.advance()? {}
        let evidence = self.rows.count_below(Table::ProtocolEvidence, &Key::default());
        if self
            .confirmed_evidence
            .is_some_and(|confirmed| confirmed != evidence)
        {
            return Err(Corruption::at(
                Table::ProtocolEvidence,
                &Key::default(),
                "not every row is verified",
            )
            .into());
        }
        let Startup {
            rows,
            local,
            watched,
            identity,
            mut conversations,
            ..
        } = self;
        let mut builder = StepBuilder::new(context);
        builder.commit(BindIdentity { identity });
        let outbox = load_outbox(rows, &local, &mut conversations)?;
        let deliveries = load_deliveries(rows, &conversations, &mut builder)?;
        let shared = Shared::new(local, load_numbers(rows)?, outbox, deliveries);
        let topics = Topics::new(watched, next_number(rows, Sequence::Watch)?);
        let feeds = Feeds::new(rows.rows()?);
        let notices = Notices::load(rows.rows()?, &conversations, &shared)?;
        let engine = Engine::new(shared, conversations, notices, topics, feeds, &mut builder);
        Ok((engine, builder.step))
    }
}

/// The tables whose keys must begin with the id of a stored conversation.
const OF_HELD_CONVERSATIONS: [Table; 9] = [
    Table::ConversationState,
    Table::Anchors,
    Table::ProposalLocks,
    Table::StagedRecords,
    Table::ProtocolEvidence,
    Table::CertifiedRecords,
    Table::PendingDeliveries,
    Table::DisseminationObligations,
    Table::Reanchors,
];

/// Checks that every row of those tables belongs to a stored conversation.
fn require_every_row_held(rows: &Snapshot, ids: &[ConversationId]) -> Result<(), Corruption> {
    // `ids` come from a table in key order, so their texts are sorted.
    let held: Vec<KeyPart> = ids.iter().map(KeyPart::from).collect();
    for table in OF_HELD_CONVERSATIONS {
        for key in rows.keys(table) {
            if key
                .parts()
                .first()
                .is_none_or(|first| held.binary_search(first).is_err())
            {
                return Err(Corruption::at(table, key, "the conversation is not held"));
            }
        }
    }
    Ok(())
}
