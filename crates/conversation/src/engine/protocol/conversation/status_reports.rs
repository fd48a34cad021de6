//! Works out what a conversation is waiting for, and reports it to the host application. Start at
//! `report_wait_state`, which runs at the end of each step.

use conclave_crypto::AgentId;

use super::{Conversation, SharedState};
use crate::certificates::{SignerMap, quorum};
use crate::engine::io::{
    AwaitedMessageKind, ConversationStall, Effect, RecoveryPhase, RecoveryState, StepBuilder,
};
use crate::engine::protocol::status_reporter::WaitState;

impl Conversation {
    /// Reports any change in what the conversation is stalled on, and in the progress of its recovery.
    pub(crate) fn report_wait_state(&mut self, shared: &SharedState, builder: &mut StepBuilder<'_>) {
        let id = self.id();
        self.status_reporter
            .report_recovery(self.recovery_state(shared), id, builder);
        let is_stalled = self
            .status_reporter
            .set_wait_state(self.wait_state(), id, builder);
        let stall = is_stalled.then(|| self.current_stall(shared)).flatten();
        self.status_reporter.report_stall(stall, id, builder);
    }

    /// Reports whether the conversation is recovering.
    pub(crate) fn report_status(&self, builder: &mut StepBuilder<'_>) {
        builder.emit(Effect::ConversationState {
            conversation_id: self.id(),
            status: self.recovery.status(),
        });
    }

    /// Returns which messages the conversation is currently waiting for and from which members, or `None` if
    /// it is idle.
    pub(crate) fn current_stall(&self, shared: &SharedState) -> Option<ConversationStall> {
        let behind_another = self.intents.blocking_author().is_some()
            || self.lock.locked_action().is_some_and(|progress| {
                *progress.record().author() != shared.local_id && !self.intents.is_empty()
            });
        let (waiting_for, members) = match (self.recovery.current_run(), self.lock.locked_action()) {
            (Some(run), _) if !run.is_caught_up() => {
                let has_not_responded =
                    |member: &AgentId| *member != shared.local_id && !run.responders().contains(member);
                (
                    AwaitedMessageKind::Responses,
                    self.filter_members(has_not_responded),
                )
            }
            (_, Some(progress)) if progress.is_staged() => (
                AwaitedMessageKind::Votes,
                self.members_not_in(Some(progress.votes())),
            ),
            (Some(_), _) => (
                AwaitedMessageKind::ReanchorVotes,
                self.members_not_in(self.reanchor_votes(shared)),
            ),
            (None, Some(progress))
                if self.chain.is_empty() && progress.has_enough_signatures(&self.membership) =>
            {
                (AwaitedMessageKind::Signatures, self.topic.unconfirmed.clone())
            }
            // Every quorum must include the author, so while the author's signature is missing, report only
            // the author as holding up the post.
            (None, Some(progress)) if !progress.signatures().contains(progress.record().author()) => {
                (AwaitedMessageKind::Signatures, vec![*progress.record().author()])
            }
            (None, Some(progress)) => (
                AwaitedMessageKind::Signatures,
                self.members_not_in(Some(progress.signatures())),
            ),
            (None, None) if self.proposer.is_open() => {
                (AwaitedMessageKind::Signatures, self.members_not_in(None))
            }
            (None, None) if self.is_waiting_for_secret() => (
                AwaitedMessageKind::Signatures,
                self.filter_members(|member| self.membership.can_derive_secret(member)),
            ),
            (None, None) => (
                AwaitedMessageKind::Proposal,
                vec![self.intents.blocking_author()?],
            ),
        };
        Some(ConversationStall {
            waiting_for,
            members,
            behind_another,
        })
    }

    /// Handles the stall timer, marking the current wait as a stall. The stall is reported at the end of the
    /// step.
    pub(crate) fn on_stall_timer(&mut self) {
        self.status_reporter.on_timer();
    }

    fn is_waiting_for_secret(&self) -> bool {
        !self.intents.is_empty() && !self.topic.has_secret
    }

    fn wait_state(&self) -> WaitState {
        match self.recovery.current_run() {
            Some(run) if run.is_paused() => WaitState::Paused,
            Some(_) => WaitState::NotWaiting,
            None if self.is_locked() || self.proposer.is_open() || self.is_waiting_for_secret() => {
                let locked = self
                    .lock
                    .locked_action()
                    .map(|locked| *locked.record().action_hash());
                WaitState::Open(self.chain.position(), locked)
            }
            None if self.intents.blocking_author().is_some() => WaitState::Open(self.chain.position(), None),
            None => WaitState::NotWaiting,
        }
    }

    /// Returns the state of the current recovery run, or `None` if the conversation is not recovering.
    pub(crate) fn recovery_state(&self, shared: &SharedState) -> Option<RecoveryState> {
        let run = self.recovery.current_run()?;
        let (phase, responded, needed, missing) = match run.responses_needed() {
            None => {
                let successor = self.lock.staged_action();
                let (phase, votes) = match successor {
                    Some(progress) => (RecoveryPhase::StagedSuccessor, Some(progress.votes())),
                    None => (RecoveryPhase::Reanchor, self.reanchor_votes(shared)),
                };
                let heard = votes.map_or(0, |votes| votes.iter().count());
                (
                    phase,
                    heard,
                    quorum(self.membership.len()),
                    self.members_not_in(votes),
                )
            }
            Some((phase, needed)) => {
                let answered = run.responders();
                let missing =
                    self.filter_members(|member| *member != shared.local_id && !answered.contains(member));
                (phase, answered.len(), needed, missing)
            }
        };
        Some(RecoveryState {
            reason: run.reason(),
            phase,
            responded,
            needed,
            missing,
            retries_left: run.retries_left(),
            paused: run.is_paused(),
        })
    }

    /// Returns the votes to re-anchor to the current Router instance, or `None` until the local agent has
    /// voted.
    fn reanchor_votes(&self, shared: &SharedState) -> Option<&SignerMap> {
        self.candidates.votes(shared.instance?)
    }

    pub(super) fn members_not_in(&self, signers: Option<&SignerMap>) -> Vec<AgentId> {
        self.filter_members(|member| !signers.is_some_and(|signers| signers.contains(member)))
    }

    fn filter_members(&self, matches: impl Fn(&AgentId) -> bool) -> Vec<AgentId> {
        let mut members = self.membership.agent_ids();
        members.retain(|member| matches(member));
        members
    }
}
