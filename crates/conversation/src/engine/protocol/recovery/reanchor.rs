//! Stages a re-anchor candidate, votes for it, counts the votes and completes it. Start at `settle`.

use conclave_crypto::RouterInstanceId;

use super::run::Run;
use crate::certificates::{CertificateRule, Merge, SignerMap, Subject, VerifiedEvidence};
use crate::engine::io::text::canonical;
use crate::engine::io::{Ignored, StepBuilder};
use crate::engine::protocol::action_progress::evidence_row;
use crate::engine::protocol::{Conversation, Fact, Shared};
use crate::store::rows::ReanchorRow;
use crate::store::transition::{HeadLock, MergeEvidence, StageReanchor};
use crate::values::{
    CompletedReanchor, EvidenceStatement, ReanchorBody, ReanchorBodyKind, ReanchorVoteKind,
    ReanchorVoteStatement,
};
use crate::verification::VerifiedCompletedReanchor;

/// A locally staged re-anchor away from the current anchor, with its votes.
#[derive(Clone, Debug)]
pub(in crate::engine::protocol) struct Candidate {
    pub(in crate::engine::protocol) body: ReanchorBody,
    pub(in crate::engine::protocol) votes: SignerMap,
}

impl Candidate {
    pub(in crate::engine::protocol) fn new(body: ReanchorBody) -> Self {
        let votes = SignerMap::new(Subject::Reanchor(body.hash()));
        Candidate { body, votes }
    }
}

pub(in crate::engine::protocol) fn reanchor_row(
    body: &ReanchorBody,
    completed: Option<&CompletedReanchor>,
) -> ReanchorRow {
    ReanchorRow {
        conversation_id: body.conversation_id,
        anchor_hash: body.hash(),
        previous_anchor_hash: body.previous_anchor_hash,
        router_instance_id: body.router_instance_id,
        selected_record_hash: body.selected_record_hash,
        canonical_body: canonical(body),
        canonical_completed_reanchor: completed.map(canonical),
    }
}

impl Conversation {
    /// Whether a re-anchor replaces the current anchor and selects the current head.
    pub(super) fn is_here(&self, body: &ReanchorBody) -> bool {
        body.previous_anchor_hash == *self.anchor.hash()
            && self.head_record() == Some(&body.selected_record_hash)
    }

    /// Whether the local agent voted to leave the current anchor. If so, it stages and votes for no record under it.
    pub(in crate::engine::protocol) fn has_candidate(&self) -> bool {
        !self.candidates.is_empty()
    }

    fn candidate_of(&self, instance: &RouterInstanceId) -> Option<usize> {
        self.candidates
            .iter()
            .position(|candidate| candidate.body.router_instance_id == *instance)
    }

    /// Ends the run or starts the re-anchor, once catch-up has found no further item.
    pub(super) fn settle(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(instance) = shared.instance else { return };
        if self.anchored_instance() == instance {
            if self.run().is_some_and(Run::has_left_anchor) {
                self.relay(shared, builder);
            }
            return self.recovered(shared, builder);
        }
        // A GENESIS staged here may be certified elsewhere, so send it instead of restarting.
        let is_holder = self.staged_successor().is_some();
        if self.head.is_none() && !is_holder {
            return self.restart_empty(instance, shared, builder);
        }
        self.schedule_retry(builder);
        if is_holder {
            return self.show_successor(None, shared, builder);
        }
        match self.candidate_of(&instance) {
            None => self.stage_candidate(instance, shared, builder),
            Some(place) if self.is_here(&self.candidates[place].body) => {
                self.send_own_vote(place, shared, builder);
            }
            // The head moved past our candidate. We must not vote twice, so wait for another member's re-anchor.
            Some(_) => return,
        }
        let held = self.run_mut().map(|run| run.kept_mut().take_reanchor_votes());
        for (_, vote) in held.unwrap_or_default() {
            if self.run().is_none_or(|run| !run.is_settled()) {
                return;
            }
            if let Err(reason) = self.on_reanchor_vote(vote, shared, builder) {
                builder.ignore(reason);
            }
        }
        self.complete_candidate(shared, builder);
    }

    fn stage_candidate(
        &mut self,
        instance: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        assert!(
            self.staged_successor().is_none(),
            "no re-anchor drops a staged record"
        );
        let Some(head) = self.head_action() else { return };
        let body = ReanchorBody {
            // All members must build the same body, so the version comes from the head, not this binary.
            sharness_version: head.record.sharness_version(),
            kind: ReanchorBodyKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            previous_anchor_hash: *self.anchor.hash(),
            selected_record_hash: *head.record.hash(),
            router_instance_id: instance,
        };
        builder.commit(StageReanchor {
            candidate: reanchor_row(&body, None),
            locked: self.head_lock(),
        });
        let statement = ReanchorVoteStatement {
            sharness_version: body.sharness_version,
            kind: ReanchorVoteKind,
            signer_agent_id: shared.local_id,
            anchor_hash: body.hash(),
            reanchor: body.clone(),
        };
        let mut candidate = Candidate::new(body);
        let Some(vote) = shared.sign(statement.into()) else {
            return;
        };
        self.keep_vote(&vote, builder);
        // Cannot fail: the map's subject is this body.
        let _ = candidate.votes.merge(vote);
        self.candidates.push(candidate);
        self.send_own_vote(self.candidates.len() - 1, shared, builder);
        shared.tell(&self.membership, Fact::Made);
    }

    /// At a settled position, sends the staged successor, or else the local vote for the candidate at the head.
    pub(super) fn show_settled(&self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if self.staged_successor().is_some() {
            return self.show_successor(None, shared, builder);
        }
        let place = shared.instance.and_then(|instance| self.candidate_of(&instance));
        if let Some(place) = place.filter(|place| self.is_here(&self.candidates[*place].body)) {
            self.send_own_vote(place, shared, builder);
        }
    }

    fn send_own_vote(&self, place: usize, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(vote) = self.candidates[place].votes.get(&shared.local_id) {
            shared.enqueue(&self.membership, vote.encoded().clone().into(), None, builder);
        }
    }

    fn keep_vote(&self, vote: &VerifiedEvidence, builder: &mut StepBuilder<'_>) {
        if let Some(evidence) = evidence_row(*self.membership.conversation_id(), vote) {
            builder.commit(MergeEvidence {
                evidence,
                previous_record_hash: None,
            });
        }
    }

    pub(super) fn head_lock(&self) -> Option<HeadLock> {
        self.locked_action().map(|progress| HeadLock {
            action_hash: *progress.record.action_hash(),
            record_hash: *progress.record.hash(),
        })
    }

    /// Counts, buffers or ignores a member's re-anchor vote, depending on its position (`harness-client.md` 4.8).
    pub(super) fn on_reanchor_vote(
        &mut self,
        vote: VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let EvidenceStatement::ReanchorVote(statement) = vote.statement() else {
            return Err(Ignored::NoSubject);
        };
        let body = &statement.reanchor;
        if body.conversation_id != *self.membership.conversation_id()
            || body.membership_hash != *self.membership.hash()
        {
            return Err(Ignored::NoSubject);
        }
        if *vote.signer() == shared.local_id {
            return Err(Ignored::Duplicate);
        }
        let run = self.run().ok_or(Ignored::NotRecovering)?;
        let (here, ready) = (self.is_here(body), run.is_settled());
        let Some(instance) = shared.instance else {
            return Err(Ignored::NotRecovering);
        };
        if body.router_instance_id != instance {
            return if here {
                self.run_mut()
                    .ok_or(Ignored::NotRecovering)?
                    .on_vote_for_other_instance()
            } else {
                Err(Ignored::NotGapFree)
            };
        }
        if !run.is_reanchoring() || self.anchored_instance() == instance {
            return Err(Ignored::NotReanchoring);
        }
        let selects_head = self.head_record() == Some(&body.selected_record_hash);
        if selects_head && self.chain.anchor(&body.previous_anchor_hash).is_none() {
            return Err(Ignored::NotGapFree);
        }
        if !selects_head && !self.chain.holds(&body.selected_record_hash) {
            return self.on_unknown_head(vote, instance, shared, builder);
        }
        let counts = here && ready && self.staged_successor().is_none();
        let place = self.candidate_of(&instance);
        if let (true, Some(place)) = (counts, place)
            && self.is_here(&self.candidates[place].body)
        {
            return self.count_vote(place, vote, shared, builder);
        }
        self.hold_vote(vote);
        Ok(())
    }

    /// Buffers a vote for an unknown head and requests the missing history, once per member and position.
    fn on_unknown_head(
        &mut self,
        vote: VerifiedEvidence,
        instance: RouterInstanceId,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        if self.candidate_of(&instance).is_some() {
            return Err(Ignored::CandidateStaged);
        }
        let signer = *vote.signer();
        self.hold_vote(vote);
        self.ask_for(signer, shared, builder);
        Ok(())
    }

    fn hold_vote(&mut self, vote: VerifiedEvidence) {
        if let Some(run) = self.run_mut() {
            run.kept_mut().keep_reanchor_vote(vote);
        }
    }

    fn count_vote(
        &mut self,
        place: usize,
        vote: VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        match self.candidates[place].votes.merge(vote.clone())? {
            Merge::Added => {}
            Merge::Existing => return Err(Ignored::Duplicate),
            Merge::Different => return Err(Ignored::DifferentCopy),
        }
        self.keep_vote(&vote, builder);
        self.complete_candidate(shared, builder);
        Ok(())
    }

    /// Switches to the new anchor once a quorum has voted for the candidate at the head.
    fn complete_candidate(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let place = shared.instance.and_then(|instance| self.candidate_of(&instance));
        let Some(candidate) = place.map(|place| &self.candidates[place]) else {
            return;
        };
        let complete = candidate
            .votes
            .satisfies(&CertificateRule::Reanchor, self.membership.len());
        if !complete || !self.is_here(&candidate.body) || self.is_recovered() {
            return;
        }
        let (body, votes) = (candidate.body.clone(), candidate.votes.clone());
        let Some(completed) = VerifiedCompletedReanchor::assemble(body, votes, &self.membership) else {
            return shared.fail_own_value("a complete re-anchor does not assemble");
        };
        self.leave_anchor(completed, false, builder);
        self.relay(shared, builder);
        self.recovered(shared, builder);
    }
}
