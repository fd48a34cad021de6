//! Buffers the members' messages that a recovering conversation cannot use yet, keeping at most one of each
//! kind per member.

use conclave_crypto::AgentId;
use litemap::LiteMap;

use crate::certificates::VerifiedEvidence;
use crate::engine::io::{IgnoreReason, fetch_and_increment};
use crate::values::ActionProposal;
use crate::verification::VerifiedActionCertifiedRecord;

/// A buffered record that extends the head, and the durability votes received at this position.
#[derive(Clone, Debug, Default)]
struct BufferedSuccessor {
    record: Option<VerifiedActionCertifiedRecord>,
    votes: LiteMap<AgentId, VerifiedEvidence>,
    /// Whether locking the record has already been attempted. It is attempted only once per position.
    is_tried: bool,
}

/// The messages that a recovery run has received but cannot use yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct MessageBuffer {
    successor: BufferedSuccessor,
    /// Each other member's latest re-anchor vote that cannot be counted yet.
    reanchor_votes: LiteMap<AgentId, VerifiedEvidence>,
    /// Each member's latest proposal, with its arrival number. Proposals are processed when the run ends, so
    /// that a member that recovers late locks the same proposal as the others rather than its own post at
    /// that head.
    proposals: LiteMap<AgentId, (u64, ActionProposal)>,
    next_arrival: u64,
}

impl MessageBuffer {
    /// Counts the buffered messages.
    pub(super) fn len(&self) -> usize {
        let successor = usize::from(self.successor.record.is_some()) + self.successor.votes.len();
        successor + self.reanchor_votes.len() + self.proposals.len()
    }

    /// Buffers a record that extends the head, unless one is already buffered at this position.
    pub(crate) fn add_successor(
        &mut self,
        record: VerifiedActionCertifiedRecord,
    ) -> Result<(), IgnoreReason> {
        if self.successor.record.is_some() {
            return Err(IgnoreReason::Duplicate);
        }
        self.successor.record = Some(record);
        Ok(())
    }

    /// Buffers a member's latest durability vote. A vote for the buffered successor is never replaced, so
    /// relaying an old vote cannot displace it.
    pub(crate) fn add_successor_vote(&mut self, vote: VerifiedEvidence) -> Result<(), IgnoreReason> {
        let BufferedSuccessor { record, votes, .. } = &mut self.successor;
        let wanted = record
            .as_ref()
            .map(|buffered| buffered.record().durability_evidence_subject());
        if votes
            .get(vote.signer())
            .is_some_and(|buffered| Some(buffered.subject()) == wanted)
        {
            return Err(IgnoreReason::Duplicate);
        }
        votes.insert(*vote.signer(), vote);
        Ok(())
    }

    /// Returns the buffered successor and its votes as soon as it has `needed` votes. Returns `Some` at most
    /// once per position.
    pub(crate) fn take_successor_with_enough_votes(
        &mut self,
        needed: usize,
    ) -> Option<(VerifiedActionCertifiedRecord, Vec<VerifiedEvidence>)> {
        let successor = &mut self.successor;
        let record = successor.record.as_ref().filter(|_| !successor.is_tried)?;
        let subject = record.record().durability_evidence_subject();
        let votes = successor.votes.values().filter(|vote| vote.subject() == subject);
        let votes: Vec<_> = votes.cloned().collect();
        successor.is_tried = votes.len() >= needed;
        successor.is_tried.then(|| (record.clone(), votes))
    }

    /// Drops the successor and its votes, because the head or the anchor changed.
    pub(super) fn drop_successor(&mut self) {
        self.successor = BufferedSuccessor::default();
    }

    pub(crate) fn add_reanchor_vote(&mut self, vote: VerifiedEvidence) {
        self.reanchor_votes.insert(*vote.signer(), vote);
    }

    pub(crate) fn take_reanchor_votes(&mut self) -> LiteMap<AgentId, VerifiedEvidence> {
        std::mem::take(&mut self.reanchor_votes)
    }

    /// Buffers a member's latest proposal. A resend keeps the original's place in the arrival order.
    pub(crate) fn add_proposal(&mut self, sender: AgentId, proposal: ActionProposal) {
        if self
            .proposals
            .get(&sender)
            .is_none_or(|(_, buffered)| *buffered != proposal)
        {
            self.proposals
                .insert(sender, (fetch_and_increment(&mut self.next_arrival), proposal));
        }
    }

    /// Removes and returns the buffered proposals with their senders, in arrival order.
    pub(crate) fn take_proposals(&mut self) -> impl Iterator<Item = (AgentId, ActionProposal)> + use<> {
        let mut proposals: Vec<_> = std::mem::take(&mut self.proposals).into_iter().collect();
        proposals.sort_by_key(|(_, (arrival, _))| *arrival);
        proposals
            .into_iter()
            .map(|(sender, (_, proposal))| (sender, proposal))
    }
}
