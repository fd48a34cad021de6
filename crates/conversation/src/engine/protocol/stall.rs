//! Reports stalls and recovery progress. After each step, `show_wait` compares a conversation with its last reported
//! state. This has no effect on the protocol.
//!
//! The protocol never replaces a stalled proposal, so the owner needs to know which members are missing.

use conclave_crypto::AgentId;

use super::conversation::Conversation;
use super::shared::Shared;
use crate::certificates::SignerMap;
use crate::engine::io::timing::STALL_WAIT_MS;
use crate::engine::io::{Effect, RecoveryState, Stall, StepBuilder, TimerId, WaitingFor};
use crate::values::ActionHash;
use crate::verification::Position;

/// A conversation's waiting state. Any change resets the stall timer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Wait {
    /// Not waiting, or recovering with retries left.
    #[default]
    Not,
    /// The local proposal or a locked action is open, or a local post is held, at this position.
    Open(Position, Option<ActionHash>),
    /// Recovering, with no retries left.
    Paused,
}

/// A conversation's last reported state.
#[derive(Clone, Debug, Default)]
pub(super) struct Reported {
    wait: Wait,
    /// The wait has lasted for [`STALL_WAIT_MS`].
    lasts: bool,
    stall: Option<Stall>,
    recovery: Option<RecoveryState>,
}

impl Conversation {
    /// The messages and members that the conversation waits for now, or `None` if it is idle.
    pub(crate) fn stall(&self, shared: &Shared) -> Option<Stall> {
        let behind_another = self.held_behind().is_some()
            || self.locked_action().is_some_and(|progress| {
                *progress.record.author() != shared.local_id && !self.intents.is_empty()
            });
        let (waiting_for, members) = match (self.run(), self.locked_action()) {
            (Some(run), _) if !run.is_settled() => {
                let unanswered =
                    |member: &AgentId| *member != shared.local_id && !run.answered().contains(member);
                (WaitingFor::Answers, self.members(unanswered))
            }
            (_, Some(progress)) if progress.staged => {
                (WaitingFor::Votes, self.missing(Some(&progress.votes)))
            }
            (Some(_), _) => (
                WaitingFor::ReanchorVotes,
                self.missing(self.reanchor_votes(shared)),
            ),
            (None, Some(progress)) if self.head.is_none() && progress.action_complete(&self.membership) => {
                (WaitingFor::Signatures, self.topic.unconfirmed.clone())
            }
            (None, Some(progress)) => (WaitingFor::Signatures, self.missing(Some(&progress.signatures))),
            (None, None) if self.proposal.is_some() => (WaitingFor::Signatures, self.missing(None)),
            (None, None) if self.waits_for_secret() => (
                WaitingFor::Signatures,
                self.members(|member| self.membership.is_among_first_two(member)),
            ),
            (None, None) => (WaitingFor::Proposal, vec![self.held_behind()?]),
        };
        Some(Stall {
            waiting_for,
            members,
            behind_another,
        })
    }

    /// Handles the stall timer. The stall is reported at the end of the step.
    pub(crate) fn wait_lasts(&mut self) {
        self.reported.lasts = matches!(self.reported.wait, Wait::Open(..));
    }

    fn waits_for_secret(&self) -> bool {
        !self.intents.is_empty() && !self.topic.has_secret
    }

    fn wait(&self) -> Wait {
        match self.run() {
            Some(run) if run.is_paused() => Wait::Paused,
            Some(_) => Wait::Not,
            None if self.locked.is_some() || self.proposal.is_some() || self.waits_for_secret() => {
                Wait::Open(self.position(), self.locked)
            }
            None if self.held_behind().is_some() => Wait::Open(self.position(), None),
            None => Wait::Not,
        }
    }

    /// Reports changes in the stall and in the recovery state.
    pub(crate) fn show_wait(&mut self, shared: &Shared, builder: &mut StepBuilder<'_>) {
        let conversation_id = *self.membership.conversation_id();
        let recovery = self.recovery_state(shared);
        if recovery != self.reported.recovery {
            self.reported.recovery.clone_from(&recovery);
            builder.effect(Effect::Recovery {
                conversation_id,
                recovery,
            });
        }
        let wait = self.wait();
        if wait != self.reported.wait {
            let id = TimerId::Stall(conversation_id);
            match (self.reported.wait, wait) {
                (_, Wait::Open(..)) => {
                    let at_ms = builder.now_ms + STALL_WAIT_MS;
                    builder.set_timer(id, at_ms);
                }
                (Wait::Open(..), _) => builder.cancel_timer(id),
                _ => {}
            }
            (self.reported.wait, self.reported.lasts) = (wait, false);
        }
        let stall = (wait == Wait::Paused || self.reported.lasts)
            .then(|| self.stall(shared))
            .flatten();
        if stall != self.reported.stall {
            self.reported.stall.clone_from(&stall);
            builder.effect(Effect::Stalled {
                conversation_id,
                stall,
            });
        }
    }

    /// The votes to re-anchor to the current instance, once the local agent has voted.
    pub(super) fn reanchor_votes(&self, shared: &Shared) -> Option<&SignerMap> {
        let here = |instance| Some(instance) == shared.instance;
        let mut candidates = self.candidates.iter();
        candidates
            .find(|candidate| here(candidate.body.router_instance_id))
            .map(|candidate| &candidate.votes)
    }

    pub(super) fn missing(&self, held: Option<&SignerMap>) -> Vec<AgentId> {
        self.members(|member| !held.is_some_and(|held| held.contains(member)))
    }

    pub(super) fn members(&self, matches: impl Fn(&AgentId) -> bool) -> Vec<AgentId> {
        let mut members = self.membership.agent_ids();
        members.retain(|member| matches(member));
        members
    }
}
