//! Verifies one conversation's rows at startup: its chain, and then its lock, candidates and obligations.

use std::collections::BTreeSet;

use super::evidence::load_evidence;
use super::intents::load_intents;
use super::{ChainWalk, Completions, Foundations, Trust, corrupt, load_record, require, verify_row};
use crate::certificates::Subject;
use crate::engine::io::limits::RETAINED_ACTIONS_MAX;
use crate::engine::io::{Corruption, Local};
use crate::engine::protocol::Conversation;
use crate::engine::protocol::action_progress::{ActionProgress, lock_row};
use crate::engine::protocol::conversation::CertifiedFacts;
use crate::engine::protocol::dormancy::Resume;
use crate::engine::protocol::recovery::{Candidate, reanchor_row};
use crate::membership::Membership;
use crate::store::rows::{
    CertifiedRecordRow, ObligationRow, PostIntentRow, ProposalLockRow, ReanchorRow, StagedRecordRow,
};
use crate::store::{Key, Row, Snapshot, Table};
use crate::values::{ActionCore, ActionHash, ClosedValue, ConversationId, ReanchorBody};
use crate::verification::{VerifiedAction, VerifiedRecordCore};

/// Who verifies the hashes and signatures of a certified record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verifier {
    /// [`Loading::step`] does.
    Loader,
    /// Its caller has the same row verified elsewhere.
    Caller,
}

/// A conversation whose chain is being verified.
pub(crate) struct Loading {
    foundations: Foundations,
    walk: ChainWalk,
    conversation: Conversation,
}

impl Loading {
    pub(crate) fn begin(
        rows: &Snapshot,
        id: ConversationId,
        trust: &mut Trust<'_>,
    ) -> Result<Self, Corruption> {
        let foundations = Foundations::load(rows, &id, trust)?;
        let membership = foundations.membership.clone();
        Ok(Loading {
            walk: ChainWalk::begin(&foundations),
            conversation: Conversation::founded(membership, foundations.anchors[0].anchor.clone()),
            foundations,
        })
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.foundations.membership
    }

    /// Takes the next certified record. Only its place in the chain stays in memory, unless it is among the last few.
    pub(crate) fn step(
        &mut self,
        row: &CertifiedRecordRow,
        verifier: Verifier,
        completions: &mut Completions,
        trust: &mut Trust<'_>,
    ) -> Result<(), Corruption> {
        let membership = &self.foundations.membership;
        let action = self.walk.step(&self.foundations, row)?;
        completions.add(row, &action, &mut self.conversation)?;
        let records = self.foundations.state.records().unwrap_or_default();
        if row.ordinal + (RETAINED_ACTIONS_MAX as u64) < records {
            let facts = CertifiedFacts::new(&action, row.record_hash, row.anchor_hash);
            if verifier == Verifier::Loader {
                verify_row(row, action, membership, trust.memory)?;
            }
            self.conversation.index_record(&facts);
            return Ok(());
        }
        let unpacked = verify_row(row, action, membership, trust.memory)?;
        let action_hash = *unpacked.record.action_hash();
        let progress = ActionProgress {
            signatures: unpacked.signatures,
            votes: unpacked.votes,
            ..ActionProgress::new(unpacked.record)
        };
        self.conversation.actions.insert(action_hash, progress);
        self.conversation.advance_head(action_hash);
        Ok(())
    }

    /// Verifies the conversation's rows outside the certified chain. `posts` are its unfinished posts.
    pub(crate) fn finish(
        self,
        rows: &Snapshot,
        posts: Vec<PostIntentRow>,
        local: &Local,
        trust: &mut Trust<'_>,
    ) -> Result<Conversation, Corruption> {
        let Loading {
            foundations,
            walk,
            mut conversation,
        } = self;
        walk.finish(&foundations)?;
        let key = Key::of(foundations.membership.conversation_id());
        for later in &foundations.anchors[1..] {
            conversation.chain.push_anchor(later.anchor.clone());
        }
        conversation.anchor = foundations.current().clone();
        conversation.candidates = load_candidates(rows, &key, &conversation, trust)?;
        let live = load_lock(rows, &key, &conversation, trust)?;
        let staged = usize::from(live.as_ref().is_some_and(|progress| progress.staged));
        if rows.count_below(Table::StagedRecords, &key) != staged {
            return Err(Corruption::at(
                Table::StagedRecords,
                &key,
                "a staged record is not locked",
            ));
        }
        let live_evidence = live
            .as_ref()
            .map_or(0, |progress| progress.signatures.len() + progress.votes.len());
        let reanchor_votes: usize = conversation.candidates.iter().map(|held| held.votes.len()).sum();
        if rows.count_below(Table::ProtocolEvidence, &key) != live_evidence + reanchor_votes {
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
        load_intents(posts, &mut conversation, local)?;
        let owed = load_obligations(rows, &key, &conversation)?;
        conversation.resume = Some(Resume {
            owed,
            pending: BTreeSet::new(),
        });
        Ok(conversation)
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
        candidate.votes = load_evidence(rows, subject, membership, trust)?;
        candidates.push(candidate);
    }
    Ok(candidates)
}

/// Verifies the lock at the head and returns its action's progress. There must be no other lock.
fn load_lock(
    rows: &Snapshot,
    key: &Key,
    conversation: &Conversation,
    trust: &mut Trust<'_>,
) -> Result<Option<ActionProgress>, Corruption> {
    let membership = &conversation.membership;
    let id = *membership.conversation_id();
    let head = conversation.head_record().copied();
    let row: Option<ProposalLockRow> = rows.row(&ProposalLockRow::key_of(id, head))?;
    if rows.count_below(Table::ProposalLocks, key) != usize::from(row.is_some()) {
        return Err(Corruption::at(
            Table::ProposalLocks,
            key,
            "a lock is not at the head",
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
    progress.signatures = load_evidence(rows, progress.record.action_subject(), membership, trust)?;
    let staged_key = key.clone().with(*progress.record.hash());
    if let Some(staged) = rows.row::<StagedRecordRow>(&staged_key)? {
        load_record(&staged, membership)?;
        require(
            &staged,
            progress.action_complete(membership),
            "the action certificate is not complete",
        )?;
        progress.votes = load_evidence(rows, progress.record.durability_subject(), membership, trust)?;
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
            owed.extend(conversation.action_of(&row.record_hash));
        }
    }
    Ok(owed)
}
