//! Decides whether the local agent votes for a re-anchor, and which of the other members' votes count. Start
//! at `on_caught_up`.
//!
//! A *candidate* is a re-anchor that the local agent has staged and voted for. There is at most one per
//! Router instance, and all of them replace the current anchor.

use conclave_crypto::{AgentId, RouterInstanceId};

use super::recovery_run::RecoveryRun;
use crate::certificates::{CertificateRule, SignerMap, VerifiedEvidence};
use crate::engine::io::IgnoreReason;
use crate::engine::io::canonical_text::to_canonical_text;
use crate::engine::protocol::Chain;
use crate::engine::protocol::durability::add_signer;
use crate::store::rows::ReanchorRow;
use crate::values::{CompletedReanchor, ReanchorBody};

/// What the conversation must do once catch-up has found the end of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum AfterCatchUpAction {
    /// End the recovery run, because the chain is anchored to the current Router instance.
    End,
    /// Restart the conversation under the current Router instance, because it has no record to re-anchor.
    RestartEmpty,
    /// Send the staged successor of the head. It may have been certified elsewhere, so the local agent
    /// neither restarts the conversation nor votes to re-anchor.
    SendSuccessor,
    /// Stage a re-anchor that selects the head, and vote for it.
    Vote,
    /// Resend the local vote to re-anchor at the head.
    RepeatVote,
    /// Wait for another member to relay a completed re-anchor. The local agent voted to re-anchor at a record
    /// that is no longer the head, and it must not vote twice.
    Wait,
}

/// What the conversation must do with another member's re-anchor vote.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum VoteAction {
    /// Count the vote towards the re-anchor that the local agent voted for.
    Count,
    /// Buffer the vote until the local agent has voted.
    Buffer,
    /// Buffer the vote, and request the history that the voter has and we are missing.
    BufferAndCatchUp,
    /// Wait for every member's catch-up response. The vote is for a re-anchor at the end of our chain, but to
    /// a Router instance other than the current one, and that re-anchor may have completed without our
    /// knowledge.
    WaitForAll,
}

#[derive(Clone, Debug)]
struct ReanchorCandidate {
    body: ReanchorBody,
    votes: SignerMap,
}

/// The re-anchors that the local agent has staged and voted for (its candidates), with the votes collected
/// for each.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReanchorCandidates(Vec<ReanchorCandidate>);

impl ReanchorCandidates {
    /// Decides what to do once catch-up has found the end of the history. `has_staged` indicates whether a
    /// successor of the head is staged.
    pub(crate) fn on_caught_up(
        &self,
        instance: RouterInstanceId,
        chain: &Chain,
        has_staged: bool,
    ) -> AfterCatchUpAction {
        if chain.router_instance() == instance {
            return AfterCatchUpAction::End;
        }
        if has_staged {
            return AfterCatchUpAction::SendSuccessor;
        }
        if chain.is_empty() {
            return AfterCatchUpAction::RestartEmpty;
        }
        match self.candidate_for_instance(instance) {
            None => AfterCatchUpAction::Vote,
            Some(own) if chain.is_extended_by(&own.body) => AfterCatchUpAction::RepeatVote,
            Some(_) => AfterCatchUpAction::Wait,
        }
    }

    /// Decides what to do with another member's vote for the re-anchor `body`, based on where that re-anchor
    /// sits in the chain.
    pub(crate) fn on_vote(
        &self,
        body: &ReanchorBody,
        run: &RecoveryRun,
        instance: RouterInstanceId,
        chain: &Chain,
        has_staged: bool,
    ) -> Result<VoteAction, IgnoreReason> {
        let is_here = chain.is_extended_by(body);
        if body.router_instance_id != instance {
            return is_here
                .then_some(VoteAction::WaitForAll)
                .ok_or(IgnoreReason::NotGapFree);
        }
        if !run.is_reanchoring() || chain.router_instance() == instance {
            return Err(IgnoreReason::NotReanchoring);
        }
        let selects_head = chain.head() == Some(&body.selected_record_hash);
        if selects_head && chain.anchor(&body.previous_anchor_hash).is_none() {
            return Err(IgnoreReason::NotGapFree);
        }
        if !chain.contains(&body.selected_record_hash) {
            return match self.candidate_for_instance(instance) {
                Some(_) => Err(IgnoreReason::CandidateStaged),
                None => Ok(VoteAction::BufferAndCatchUp),
            };
        }
        let counts =
            is_here && run.is_caught_up() && !has_staged && self.candidate_at_head(instance, chain).is_some();
        Ok(if counts {
            VoteAction::Count
        } else {
            VoteAction::Buffer
        })
    }

    /// Adds a re-anchor candidate. It must already be stored, or be stored in the current step.
    pub(crate) fn add(&mut self, body: ReanchorBody, votes: SignerMap) {
        self.0.push(ReanchorCandidate { body, votes });
    }

    /// Counts a vote towards the local candidate for re-anchoring to `instance`.
    pub(crate) fn count_vote(
        &mut self,
        instance: RouterInstanceId,
        vote: VerifiedEvidence,
    ) -> Result<(), IgnoreReason> {
        let own = self
            .0
            .iter_mut()
            .find(|own| own.body.router_instance_id == instance);
        add_signer(&mut own.ok_or(IgnoreReason::NoSubject)?.votes, vote)
    }

    /// Returns the candidate for re-anchoring to `instance` at the head, with its votes, once a quorum has
    /// voted for it.
    pub(crate) fn candidate_with_quorum(
        &self,
        instance: RouterInstanceId,
        chain: &Chain,
        members: usize,
    ) -> Option<(ReanchorBody, SignerMap)> {
        let own = self.candidate_at_head(instance, chain)?;
        let is_complete = own.votes.satisfies(&CertificateRule::Reanchor, members);
        is_complete.then(|| (own.body.clone(), own.votes.clone()))
    }

    /// Drops all candidates, because the anchor changed.
    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }

    /// Returns whether the local agent has voted to leave the current anchor. If so, it must not stage or
    /// vote for any record under that anchor.
    pub(crate) fn has_voted(&self) -> bool {
        !self.0.is_empty()
    }

    /// Returns the votes to re-anchor to `instance`, or `None` until the local agent has voted.
    pub(crate) fn votes(&self, instance: RouterInstanceId) -> Option<&SignerMap> {
        self.candidate_for_instance(instance).map(|own| &own.votes)
    }

    /// Returns the local vote to re-anchor to `instance`, if that vote selects the head.
    pub(crate) fn own_vote(
        &self,
        instance: RouterInstanceId,
        chain: &Chain,
        local: &AgentId,
    ) -> Option<&VerifiedEvidence> {
        self.candidate_at_head(instance, chain)?.votes.get(local)
    }

    /// Returns the votes of each re-anchor candidate that selects the head but targets a Router instance
    /// other than `current`.
    pub(crate) fn votes_for_other_instances(
        &self,
        current: Option<RouterInstanceId>,
        chain: &Chain,
    ) -> impl Iterator<Item = &SignerMap> {
        let is_earlier = move |own: &&ReanchorCandidate| {
            chain.is_extended_by(&own.body) && Some(own.body.router_instance_id) != current
        };
        self.0.iter().filter(is_earlier).map(|own| &own.votes)
    }

    /// Returns the total number of votes across all candidates.
    pub(crate) fn vote_count(&self) -> usize {
        self.0.iter().map(|own| own.votes.len()).sum()
    }

    fn candidate_for_instance(&self, instance: RouterInstanceId) -> Option<&ReanchorCandidate> {
        self.0.iter().find(|own| own.body.router_instance_id == instance)
    }

    fn candidate_at_head(&self, instance: RouterInstanceId, chain: &Chain) -> Option<&ReanchorCandidate> {
        self.candidate_for_instance(instance)
            .filter(|own| chain.is_extended_by(&own.body))
    }
}

/// Builds the store row for a re-anchor candidate or, if `completed` is given, for a completed re-anchor.
pub(crate) fn reanchor_row(body: &ReanchorBody, completed: Option<&CompletedReanchor>) -> ReanchorRow {
    ReanchorRow {
        conversation_id: body.conversation_id,
        anchor_hash: body.hash(),
        previous_anchor_hash: body.previous_anchor_hash,
        router_instance_id: body.router_instance_id,
        selected_record_hash: body.selected_record_hash,
        canonical_body: to_canonical_text(body),
        canonical_completed_reanchor: completed.map(to_canonical_text),
    }
}
