//! Verifies a store and builds the engine from it (`harness-client.md` 3.5). Start at `Startup`.
//!
//! Every row is verified before use. One invalid row fails the startup; nothing is repaired, skipped or deleted.

mod completions;
mod transport;
mod watched;

use std::collections::{BTreeSet, VecDeque};

use conclave_crypto::UnverifiedSignature;
use litemap::LiteMap;

use self::completions::{Completions, posts_by_conversation};
use self::transport::{load_cursors, load_deliveries, load_numbers, load_outbox};
use self::watched::load_watched;

pub use self::transport::admit_outbox;
use crate::binding::MisusedCards;
use crate::certificates::{EvidenceMemory, Subject};
use crate::engine::Local;
use crate::engine::action_progress::{ActionProgress, lock_row};
use crate::engine::conversation::Conversation;
use crate::engine::effect::Step;
use crate::engine::error::{Corruption, OpenError};
use crate::engine::input::Context;
use crate::engine::recovery::{Candidate, reanchor_row};
use crate::engine::run::{Engine, Resume};
use crate::engine::shared::Shared;
use crate::engine::step_builder::StepBuilder;
use crate::engine::stored::{ChainWalk, Foundations, Trust, corrupt, held, load_record, require};
use crate::engine::stored_evidence::StoredEvidence;
use crate::engine::text::utf8;
use crate::engine::watched::Watched;
use crate::store::rows::{
    ConversationStateRow, IdentityBindingRow, ObligationRow, PostIntentRow, ProposalLockRow, ReanchorRow,
    StagedRecordRow, WatchedConversationRow,
};
use crate::store::transition::BindIdentity;
use crate::store::{Key, KeyPart, Row, Snapshot, Table};
use crate::values::{ActionCore, ActionHash, ClosedValue, ConversationId, ReanchorBody};
use crate::verification::{VerifiedAction, VerifiedRecordCore};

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
    conversations: LiteMap<ConversationId, Conversation>,
    unresumed: LiteMap<ConversationId, Resume>,
    unloaded_entries: std::vec::IntoIter<WatchedConversationRow>,
    watched: LiteMap<ConversationId, Box<Watched>>,
    verified: u64,
    total: u64,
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
            unresumed: LiteMap::new(),
            unloaded_entries: rows.rows()?.into_iter(),
            watched: LiteMap::new(),
            verified: 0,
            total: rows.count_below(Table::CertifiedRecords, &Key::default()) as u64,
            local,
        })
    }

    /// Returns the number of certified records verified so far, and their total.
    pub fn progress(&self) -> (u64, u64) {
        (self.verified, self.total)
    }

    /// Decodes one more certified record ahead of [`advance`](Self::advance) and returns its signatures, so that the
    /// platform can verify them. `advance` verifies those that the platform has not confirmed.
    ///
    /// Returns `None` at the end of a conversation and after an undecodable record. The caller limits the look-ahead.
    pub fn look_ahead(&mut self) -> Option<Vec<UnverifiedSignature>> {
        let loading = self.loading.as_mut()?;
        loading.walk.look_ahead(&loading.foundations, self.rows)
    }

    /// Verifies the next certified record, or a conversation's remaining rows. Returns true when all are verified.
    ///
    /// # Errors
    /// [`OpenError::Corrupt`] for the first row that is inconsistent or does not verify.
    pub fn advance(&mut self) -> Result<bool, OpenError> {
        let mut trust = Trust::new(&self.local, &mut self.memory);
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
            let id = *loading.foundations.membership.conversation_id();
            let (conversation, resume) = loading.finish(self.rows, &mut trust)?;
            self.conversations.insert(id, conversation);
            self.unresumed.insert(id, resume);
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
        let watched = load_watched(row, &self.conversations, &self.local, &trust)?;
        self.watched
            .insert(watched.row.conversation_id, Box::new(watched));
        Ok(false)
    }

    /// Finishes any remaining verification and returns the engine with its first step.
    ///
    /// The step binds the store to the agent and repeats all unacknowledged deliveries in order. The engine sends and
    /// reads nothing before the first [`Input::RouterInstance`](super::Input::RouterInstance).
    ///
    /// # Errors
    /// As `advance`, and [`OpenError::Corrupt`] for an invalid envelope, delivery or cursor.
    pub fn finish(mut self, context: Context<'_>) -> Result<(Engine, Step), OpenError> {
        while !self.advance()? {}
        let Startup {
            rows,
            local,
            watched,
            identity,
            conversations,
            mut unresumed,
            ..
        } = self;
        let mut builder = StepBuilder::new(context);
        builder.commit(BindIdentity { identity });
        let outbox = load_outbox(rows, &local, &conversations, &mut unresumed)?;
        let deliveries = load_deliveries(rows, &mut builder)?;
        let shared = Shared {
            local_id: local.card.agent_id(),
            instance: None,
            numbers: load_numbers(rows)?,
            outbox,
            deliveries,
            recovered: Vec::new(),
            advanced: Vec::new(),
            watched,
            fatal: None,
            memory: EvidenceMemory::default(),
            local,
        };
        let mut engine = Engine {
            shared,
            conversations,
            cursors: load_cursors(rows)?,
            unstored_invitations: 0,
            readings: LiteMap::new(),
            next_reading: 0,
            opened: VecDeque::new(),
            misused_cards: MisusedCards::default(),
            ledger: Default::default(),
            needs_review: true,
            pace: Default::default(),
            backlog: Default::default(),
            to_announce: Vec::new(),
            announcements: Vec::new(),
            waiting: VecDeque::new(),
            unresumed,
        };
        engine.complete_migrated(&mut builder);
        engine.review(&mut builder);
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

/// A conversation whose chain is being verified.
struct Loading {
    foundations: Foundations,
    walk: ChainWalk,
    completions: Completions,
    conversation: Conversation,
}

impl Loading {
    fn begin(
        rows: &Snapshot,
        id: ConversationId,
        posts: Vec<PostIntentRow>,
        local: &Local,
        trust: &mut Trust<'_>,
    ) -> Result<Self, Corruption> {
        let foundations = Foundations::load(rows, &id, trust)?;
        let membership = foundations.membership.clone();
        Ok(Loading {
            walk: ChainWalk::begin(&foundations, rows)?,
            completions: Completions::load(rows, posts, &membership, local)?,
            conversation: Conversation::founded(membership, foundations.anchors[0].anchor.clone()),
            foundations,
        })
    }

    /// Verifies the next certified record and its local post or delivery. Returns false at the chain's end.
    fn step(&mut self, rows: &Snapshot, trust: &mut Trust<'_>) -> Result<bool, Corruption> {
        let Some((_, record)) = self.walk.step(&self.foundations, rows, trust)? else {
            return Ok(false);
        };
        require_locked(rows, record.record())?;
        self.completions.take(&record, &self.foundations.membership)?;
        let (record, signatures, votes) = record.into_parts();
        let action_hash = *record.action_hash();
        let progress = ActionProgress {
            signatures,
            votes,
            ..ActionProgress::new(record)
        };
        self.conversation.actions.insert(action_hash, progress);
        self.conversation.advance_head(action_hash);
        Ok(true)
    }

    /// Verifies the conversation's rows outside the certified chain.
    fn finish(self, rows: &Snapshot, trust: &mut Trust<'_>) -> Result<(Conversation, Resume), Corruption> {
        let Loading {
            foundations,
            walk,
            completions,
            mut conversation,
        } = self;
        let end = walk.finish(&foundations)?;
        let key = Key::of(foundations.membership.conversation_id());
        for later in &foundations.anchors[1..] {
            conversation.chain.push_anchor(later.anchor.clone());
        }
        conversation.anchor = foundations.current().clone();
        conversation.candidates = load_candidates(rows, &key, &conversation, trust)?;
        let live = load_lock(rows, &key, &conversation, end.records as usize, trust)?;
        let staged_count = rows.count_below(Table::StagedRecords, &key) as u64;
        let live_staged = u64::from(live.as_ref().is_some_and(|progress| progress.staged));
        if staged_count != end.records + live_staged {
            return Err(Corruption::at(
                Table::StagedRecords,
                &key,
                "a staged record is neither certified nor locked",
            ));
        }
        let live_evidence = live
            .as_ref()
            .map_or(0, |progress| progress.signatures.len() + progress.votes.len());
        let reanchor_votes: usize = conversation.candidates.iter().map(|held| held.votes.len()).sum();
        if rows.count_below(Table::ProtocolEvidence, &key) != end.evidence + live_evidence + reanchor_votes {
            return Err(Corruption::at(
                Table::ProtocolEvidence,
                &key,
                "a statement is about nothing that is held",
            ));
        }
        if let Some(progress) = live {
            let action_hash = *progress.record.action_hash();
            conversation.locked = Some(action_hash);
            conversation.actions.insert(action_hash, progress);
        }
        conversation.intents = completions.unfinished()?;
        let owed = load_obligations(rows, &key, &conversation)?;
        Ok((
            conversation,
            Resume {
                owed,
                pending: BTreeSet::new(),
            },
        ))
    }
}

/// Loads the candidates. Each must leave the current anchor, select a certified record and name its own instance.
fn load_candidates(
    rows: &Snapshot,
    key: &Key,
    conversation: &Conversation,
    trust: &mut Trust<'_>,
) -> Result<Vec<Candidate>, Corruption> {
    let mut candidates: Vec<Candidate> = Vec::new();
    for row in rows.below::<ReanchorRow>(key)? {
        let body = ReanchorBody::decode_over(trust.history, row.canonical_body.as_bytes())
            .map_err(|error| corrupt(&row, error))?;
        require(
            &row,
            reanchor_row(&body, None) == row,
            "a column disagrees with the body",
        )?;
        let of_it = body.membership_hash == *conversation.membership.hash()
            && body.previous_anchor_hash == *conversation.anchor.hash()
            && conversation.chain.holds(&body.selected_record_hash);
        require(&row, of_it, "it does not leave the conversation's anchor")?;
        let claimed = candidates
            .iter()
            .any(|held| held.body.router_instance_id == body.router_instance_id);
        require(&row, !claimed, "another candidate is for the same instance")?;
        let mut candidate = Candidate::new(body);
        let (subject, membership) = (Subject::Reanchor(row.anchor_hash), &conversation.membership);
        candidate.votes = StoredEvidence::decode(rows, subject, membership)?.verify(membership, trust)?;
        candidates.push(candidate);
    }
    Ok(candidates)
}

/// Checks that a certified action is locked at its predecessor.
fn require_locked(rows: &Snapshot, record: &VerifiedRecordCore) -> Result<(), Corruption> {
    let expected = lock_row(record);
    let held: ProposalLockRow = rows.required(&expected.key())?;
    require(&held, held == expected, "another action is certified there")
}

/// Verifies the lock at the head and returns its action's progress. Expects exactly `certified` other locks.
fn load_lock(
    rows: &Snapshot,
    key: &Key,
    conversation: &Conversation,
    certified: usize,
    trust: &mut Trust<'_>,
) -> Result<Option<ActionProgress>, Corruption> {
    let membership = &conversation.membership;
    let id = *membership.conversation_id();
    let head = conversation.head_record().copied();
    let row: Option<ProposalLockRow> = rows.row(&ProposalLockRow::key_of(id, head))?;
    let locks = certified + usize::from(row.is_some());
    if rows.count_below(Table::ProposalLocks, key) != locks {
        return Err(Corruption::at(
            Table::ProposalLocks,
            key,
            "a lock is neither at the head nor a certified action's",
        ));
    }
    let Some(row) = row else { return Ok(None) };
    let core = ActionCore::decode_over(trust.history, row.canonical_action_core.as_bytes())
        .map_err(|error| corrupt(&row, error))?;
    let action = VerifiedAction::verify(core, membership).map_err(|error| corrupt(&row, error))?;
    let record = VerifiedRecordCore::of_action(action);
    require(
        &row,
        lock_row(&record) == row,
        "a column disagrees with the action",
    )?;
    require(
        &row,
        record.position() == conversation.position(),
        "the lock is not at the head",
    )?;
    let post = record.core().post_intent();
    require(
        &row,
        !conversation
            .posts
            .contains_key(&(post.author_agent_id, post.post_id)),
        "a certified record already has the post id of the locked action",
    )?;
    let mut progress = ActionProgress::new(record);
    progress.signatures = StoredEvidence::decode(rows, progress.record.action_subject(), membership)?
        .verify(membership, trust)?;
    let staged_key = key.clone().with(*progress.record.hash());
    if let Some(staged) = rows.row::<StagedRecordRow>(&staged_key)? {
        load_record(&staged, membership)?;
        require(
            &staged,
            progress.action_complete(membership),
            "the action certificate is not complete",
        )?;
        progress.votes = StoredEvidence::decode(rows, progress.record.durability_subject(), membership)?
            .verify(membership, trust)?;
        progress.staged = true;
    }
    Ok(Some(progress))
}

/// Verifies the obligations, and returns the actions whose record copy has not been queued.
fn load_obligations(
    rows: &Snapshot,
    key: &Key,
    conversation: &Conversation,
) -> Result<Vec<ActionHash>, Corruption> {
    let mut owed = Vec::new();
    let mut obligations = rows.below::<ObligationRow>(key)?;
    conclave_crypto::sort::by_key(&mut obligations, |row| row.obligation_sequence);
    for row in obligations {
        let staged = rows.bytes(Table::StagedRecords, &row.key()).is_some();
        require(&row, staged, "its record is not staged")?;
        if row.outbound_id.is_none() {
            // If the action's progress is no longer in memory, it was certified long ago and needs no copy.
            owed.extend(conversation.action_of(&row.record_hash));
        }
    }
    Ok(owed)
}
