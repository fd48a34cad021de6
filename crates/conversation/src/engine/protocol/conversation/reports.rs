//! Works out what a conversation is waiting for, and reports it to the host application. Start at
//! `show_wait`, which runs at the end of each step.

use conclave_crypto::AgentId;

use super::{Conversation, Shared};
use crate::certificates::{SignerMap, quorum};
use crate::engine::io::{Effect, RecoveryPhase, RecoveryState, Stall, StepBuilder, WaitingFor};
use crate::engine::protocol::stall::Wait;

impl Conversation {
    /// Reports any change in what the conversation is stalled on, and in the progress of its recovery.
    pub(crate) fn show_wait(&mut self, shared: &Shared, builder: &mut StepBuilder<'_>) {
        let id = self.id();
        self.reported
            .show_recovery(self.recovery_state(shared), id, builder);
        let is_stalled = self.reported.on_wait(self.wait(), id, builder);
        let stall = is_stalled.then(|| self.stall(shared)).flatten();
        self.reported.show_stall(stall, id, builder);
    }

    /// Reports whether the conversation is recovering.
    pub(crate) fn show_status(&self, builder: &mut StepBuilder<'_>) {
        builder.effect(Effect::ConversationState {
            conversation_id: self.id(),
            status: self.recovery.status(),
        });
    }

    /// Returns which messages the conversation is currently waiting for and from which members, or `None` if
    /// it is idle.
    pub(crate) fn stall(&self, shared: &Shared) -> Option<Stall> {
        let behind_another = self.intents.awaited_author().is_some()
            || self.voting.locked().is_some_and(|progress| {
                *progress.record().author() != shared.local_id && !self.intents.is_empty()
            });
        let (waiting_for, members) = match (self.recovery.run(), self.voting.locked()) {
            (Some(run), _) if !run.is_settled() => {
                let unanswered =
                    |member: &AgentId| *member != shared.local_id && !run.answered().contains(member);
                (WaitingFor::Answers, self.members(unanswered))
            }
            (_, Some(progress)) if progress.is_staged() => {
                (WaitingFor::Votes, self.missing(Some(progress.votes())))
            }
            (Some(_), _) => (
                WaitingFor::ReanchorVotes,
                self.missing(self.reanchor_votes(shared)),
            ),
            (None, Some(progress)) if self.chain.is_empty() && progress.action_complete(&self.membership) => {
                (WaitingFor::Signatures, self.topic.unconfirmed.clone())
            }
            // Every quorum must include the author, so while the author's signature is missing, report only
            // the author as holding up the post.
            (None, Some(progress)) if !progress.signatures().contains(progress.record().author()) => {
                (WaitingFor::Signatures, vec![*progress.record().author()])
            }
            (None, Some(progress)) => (WaitingFor::Signatures, self.missing(Some(progress.signatures()))),
            (None, None) if self.authoring.is_open() => (WaitingFor::Signatures, self.missing(None)),
            (None, None) if self.waits_for_secret() => (
                WaitingFor::Signatures,
                self.members(|member| self.membership.is_among_first_two(member)),
            ),
            (None, None) => (WaitingFor::Proposal, vec![self.intents.awaited_author()?]),
        };
        Some(Stall {
            waiting_for,
            members,
            behind_another,
        })
    }

    /// Handles the stall timer, marking the current wait as a stall. The stall is reported at the end of the
    /// step.
    pub(crate) fn wait_lasts(&mut self) {
        self.reported.on_timer();
    }

    fn waits_for_secret(&self) -> bool {
        !self.intents.is_empty() && !self.topic.has_secret
    }

    fn wait(&self) -> Wait {
        match self.recovery.run() {
            Some(run) if run.is_paused() => Wait::Paused,
            Some(_) => Wait::Not,
            None if self.is_locked() || self.authoring.is_open() || self.waits_for_secret() => {
                let locked = self.voting.locked().map(|locked| *locked.record().action_hash());
                Wait::Open(self.chain.position(), locked)
            }
            None if self.intents.awaited_author().is_some() => Wait::Open(self.chain.position(), None),
            None => Wait::Not,
        }
    }

    /// Returns the state of the current recovery run, or `None` if the conversation is not recovering.
    pub(crate) fn recovery_state(&self, shared: &Shared) -> Option<RecoveryState> {
        let run = self.recovery.run()?;
        let (phase, heard, needed, missing) = match run.answers_needed() {
            None => {
                let successor = self.voting.staged();
                let (phase, votes) = match successor {
                    Some(progress) => (RecoveryPhase::StagedSuccessor, Some(progress.votes())),
                    None => (RecoveryPhase::Reanchor, self.reanchor_votes(shared)),
                };
                let heard = votes.map_or(0, |votes| votes.iter().count());
                (phase, heard, quorum(self.membership.len()), self.missing(votes))
            }
            Some((phase, needed)) => {
                let answered = run.answered();
                let missing = self.members(|member| *member != shared.local_id && !answered.contains(member));
                (phase, answered.len(), needed, missing)
            }
        };
        Some(RecoveryState {
            reason: run.reason(),
            phase,
            heard,
            needed,
            missing,
            retries_left: run.retries_left(),
            paused: run.is_paused(),
        })
    }

    /// Returns the votes to re-anchor to the current Router instance, or `None` until the local agent has
    /// voted.
    fn reanchor_votes(&self, shared: &Shared) -> Option<&SignerMap> {
        self.candidates.votes(shared.instance?)
    }

    pub(super) fn missing(&self, signers: Option<&SignerMap>) -> Vec<AgentId> {
        self.members(|member| !signers.is_some_and(|signers| signers.contains(member)))
    }

    fn members(&self, matches: impl Fn(&AgentId) -> bool) -> Vec<AgentId> {
        let mut members = self.membership.agent_ids();
        members.retain(|member| matches(member));
        members
    }
}
