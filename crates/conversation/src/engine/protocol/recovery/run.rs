//! The phases of one recovery run. A [`Run`] takes answers, timers and activity, and returns the next [`Task`].
//!
//! ```text
//!     ask ──▶ Asking ─── enough answers ──▶ Settled
//!              │  ▲                        ▲  │  ▲
//!   no retries │  │ activity               │  │  │ activity
//!              ▼  │                        │  ▼  │
//!           Unanswered ── enough answers ──┘ Unfinished
//! ```
//!
//! A program that sleeps goes from `Asking` to `Parked` at once, and activity brings it back.

use std::collections::BTreeSet;

use conclave_crypto::{AgentId, Randomness};

use super::buffer::MessageBuffer;
use super::dormancy::Resume;
use crate::certificates::readiness_answers;
use crate::engine::io::timing::{CATCH_UP_BASE_MS, CATCH_UP_RETRIES_MAX, backoff_ms};
use crate::engine::io::{Ignored, RecoveryPhase, RecoveryReason};
use crate::values::CatchUpRequest;

/// Whose "incomplete" answers settle the requested position as the end of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Needs {
    /// `q(n) - 1` others.
    Quorum,
    /// All others, because a member voted here to re-anchor to an earlier instance.
    EveryMember,
    /// `q(n) - 1` others, whatever votes arrive, because the retries ran out once.
    QuorumForGood,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The request is sent and retried.
    Asking { needs: Needs, retries: u32 },
    /// The request is not retried before there is activity.
    Parked { needs: Needs },
    /// The request's retries ran out. Late answers still count.
    Unanswered,
    /// The position is the end of the history. The local re-anchor vote or staged successor is sent and retried.
    Settled { retries: u32 },
    /// The retries at the settled position ran out.
    Unfinished,
}

/// What the conversation must do next for its run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum Task {
    Wait,
    /// Send the request, and set the retry timer.
    Request,
    /// Enough members have answered: cancel the retry timer, and end the run or re-anchor.
    Settle,
    /// End the run or restart an empty conversation without enough answers. A member that never saw the GENESIS cannot
    /// answer, and learns of the conversation only from a new proposal.
    ///
    /// This is safe because a GENESIS needs every member's signature. A member that has a certified GENESIS signs no
    /// other, and this endpoint adopts that GENESIS when it arrives.
    SettleEmpty,
    /// Send the local re-anchor vote or staged successor again, and set the retry timer. A member that missed it has no
    /// other source.
    Repeat,
}

/// One recovery run of one conversation.
#[derive(Clone, Debug)]
pub(crate) struct Run {
    reason: RecoveryReason,
    members: usize,
    phase: Phase,
    /// The latest catch-up request.
    request: CatchUpRequest,
    /// The members that answered it with "incomplete".
    answered: BTreeSet<AgentId>,
    /// The members that triggered a new request at this position. Each may do so once.
    prompted: BTreeSet<AgentId>,
    buffer: MessageBuffer,
    /// The messages to resend after a restart, once this run ends.
    resume: Option<Resume>,
    has_left_anchor: bool,
}

impl Run {
    pub(super) fn new(
        reason: RecoveryReason,
        request: CatchUpRequest,
        members: usize,
        resume: Option<Resume>,
    ) -> Self {
        let mut run = Run {
            reason,
            members,
            phase: Phase::Asking {
                needs: Needs::Quorum,
                retries: 0,
            },
            request,
            answered: BTreeSet::new(),
            prompted: BTreeSet::new(),
            buffer: MessageBuffer::default(),
            resume,
            has_left_anchor: false,
        };
        // A re-anchor begins by discarding the outbox.
        if run.is_reanchoring()
            && let Some(resume) = &mut run.resume
        {
            resume.forget_pending();
        }
        run
    }

    /// Begins to ask about a position. Earlier answers no longer count.
    pub(super) fn ask(&mut self, request: CatchUpRequest, needs_everyone: bool) -> Task {
        let needs = if needs_everyone {
            Needs::EveryMember
        } else {
            Needs::Quorum
        };
        self.request = request;
        self.answered.clear();
        self.enter(Phase::Asking { needs, retries: 0 }, Task::Request)
    }

    pub(super) fn park(&mut self) {
        if let Phase::Asking { needs, .. } = self.phase {
            self.phase = Phase::Parked { needs };
        }
    }

    pub(super) fn is_parked(&self) -> bool {
        matches!(self.phase, Phase::Parked { .. })
    }

    /// Counts a member's answer that it has no next item.
    pub(super) fn on_incomplete(&mut self, sender: AgentId) -> Result<Task, Ignored> {
        if !self.answered.insert(sender) {
            return Err(Ignored::Duplicate);
        }
        Ok(self.settle_if_answered())
    }

    /// Handles the retry timer. `is_empty` says whether the conversation has no record yet.
    pub(super) fn on_timer(&mut self, is_empty: bool) -> Task {
        match self.phase {
            Phase::Asking { needs, retries } if retries < CATCH_UP_RETRIES_MAX => {
                let retries = retries + 1;
                self.enter(Phase::Asking { needs, retries }, Task::Request)
            }
            Phase::Asking { .. } if is_empty => self.enter(Phase::Settled { retries: 0 }, Task::SettleEmpty),
            Phase::Asking { .. } => {
                self.phase = Phase::Unanswered;
                self.settle_if_answered()
            }
            Phase::Settled { retries } if retries < CATCH_UP_RETRIES_MAX => {
                self.enter(Phase::Settled { retries: retries + 1 }, Task::Repeat)
            }
            Phase::Settled { .. } => self.enter(Phase::Unfinished, Task::Wait),
            Phase::Parked { .. } | Phase::Unanswered | Phase::Unfinished => Task::Wait,
        }
    }

    /// Settles with a quorum's answers, as if the retries had run out. `None` if there are too few.
    pub(super) fn settle_early(&mut self) -> Option<Task> {
        let is_asking = matches!(self.phase, Phase::Asking { .. });
        (is_asking && self.answered.len() >= readiness_answers(self.members))
            .then(|| self.enter(Phase::Settled { retries: 0 }, Task::Settle))
    }

    /// Restarts the retries if they ran out, after activity from a member, the host or the transport.
    pub(super) fn on_activity(&mut self) -> Task {
        match self.phase {
            Phase::Parked { needs } => self.enter(Phase::Asking { needs, retries: 0 }, Task::Request),
            Phase::Unanswered => {
                let needs = Needs::QuorumForGood;
                self.enter(Phase::Asking { needs, retries: 0 }, Task::Request)
            }
            Phase::Unfinished => self.enter(Phase::Settled { retries: 0 }, Task::Repeat),
            Phase::Asking { .. } | Phase::Settled { .. } => Task::Wait,
        }
    }

    /// Waits for every member while retries remain, because one voted at this position for another instance.
    pub(super) fn on_vote_for_other_instance(&mut self) -> Result<(), Ignored> {
        match &mut self.phase {
            Phase::Asking { needs, .. } | Phase::Parked { needs } if *needs == Needs::Quorum => {
                *needs = Needs::EveryMember;
                Ok(())
            }
            _ => Err(Ignored::Duplicate),
        }
    }

    /// Notes that a member seems to have more history. Returns whether that is worth a new request.
    pub(super) fn on_hint(&mut self, member: AgentId) -> bool {
        // No new request is needed while one is pending: it or its retry will be answered.
        !matches!(self.phase, Phase::Asking { .. } | Phase::Parked { .. }) && self.prompted.insert(member)
    }

    /// Forgets what belongs to the old position, after the head or the anchor changed.
    pub(super) fn on_moved(&mut self) {
        self.buffer.drop_successor();
        self.prompted.clear();
    }

    pub(super) fn on_anchor_left(&mut self) {
        self.has_left_anchor = true;
    }

    fn enter(&mut self, phase: Phase, task: Task) -> Task {
        self.phase = phase;
        task
    }

    fn settle_if_answered(&mut self) -> Task {
        match self.answers_needed() {
            Some((_, needed)) if self.answered.len() >= needed => {
                self.enter(Phase::Settled { retries: 0 }, Task::Settle)
            }
            _ => Task::Wait,
        }
    }

    /// The phase to report and the number of answers that end it; `None` once the position is settled.
    pub(crate) fn answers_needed(&self) -> Option<(RecoveryPhase, usize)> {
        match self.phase {
            Phase::Asking {
                needs: Needs::EveryMember,
                ..
            }
            | Phase::Parked {
                needs: Needs::EveryMember,
            } => Some((RecoveryPhase::EveryMember, self.members - 1)),
            Phase::Asking { .. } | Phase::Parked { .. } | Phase::Unanswered => {
                Some((RecoveryPhase::CatchUp, readiness_answers(self.members)))
            }
            Phase::Settled { .. } | Phase::Unfinished => None,
        }
    }

    fn retries(&self) -> u32 {
        match self.phase {
            Phase::Asking { retries, .. } | Phase::Settled { retries } => retries,
            Phase::Parked { .. } | Phase::Unanswered | Phase::Unfinished => CATCH_UP_RETRIES_MAX,
        }
    }

    pub(crate) fn retries_left(&self) -> u32 {
        CATCH_UP_RETRIES_MAX - self.retries()
    }

    /// Returns the delay until the next retry or, after the last retry, until the run pauses.
    pub(crate) fn retry_delay_ms(&self, randomness: &mut dyn Randomness) -> u64 {
        backoff_ms(
            CATCH_UP_BASE_MS,
            self.retries().min(CATCH_UP_RETRIES_MAX - 1),
            randomness,
        )
    }

    pub(crate) fn reason(&self) -> RecoveryReason {
        self.reason
    }

    /// Whether the run began because the conversation is anchored to another instance.
    pub(super) fn is_reanchoring(&self) -> bool {
        matches!(self.reason, RecoveryReason::RouterInstanceChanged { .. })
    }

    /// Whether catch-up has found the end of the history.
    pub(crate) fn is_settled(&self) -> bool {
        matches!(self.phase, Phase::Settled { .. } | Phase::Unfinished)
    }

    /// Whether the run has no retries. Nothing is sent until [activity](Self::on_activity) restarts them.
    pub(crate) fn is_paused(&self) -> bool {
        matches!(
            self.phase,
            Phase::Parked { .. } | Phase::Unanswered | Phase::Unfinished
        )
    }

    /// Whether the anchor changed during this run.
    pub(crate) fn has_left_anchor(&self) -> bool {
        self.has_left_anchor
    }

    pub(crate) fn request(&self) -> &CatchUpRequest {
        &self.request
    }

    /// The members that answered the request with "incomplete".
    pub(crate) fn answered(&self) -> &BTreeSet<AgentId> {
        &self.answered
    }

    pub(crate) fn buffer_mut(&mut self) -> &mut MessageBuffer {
        &mut self.buffer
    }

    /// Counts the members' messages that are kept for later.
    pub(crate) fn buffered(&self) -> usize {
        self.buffer.len()
    }

    pub(crate) fn take_resume(&mut self) -> Option<Resume> {
        self.resume.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::Conversation;
    use crate::values::CatchUpRequestKind;

    /// A run of the first of four members, and the other three.
    fn asking() -> (Run, Vec<AgentId>) {
        let membership = Conversation::new(4).membership;
        let mut others = membership.agent_ids();
        let request = CatchUpRequest {
            sharness_version: conclave_crypto::WIRE_VERSION,
            kind: CatchUpRequestKind,
            conversation_id: *membership.conversation_id(),
            membership_hash: *membership.hash(),
            requester_agent_id: others.remove(0),
            known_record_hash: None,
            known_anchor_hash: None,
        };
        (Run::new(RecoveryReason::HistoryMissing, request, 4, None), others)
    }

    fn use_up_retries(run: &mut Run, task: Task) {
        for _ in 0..CATCH_UP_RETRIES_MAX {
            assert_eq!(run.on_timer(false), task);
        }
    }

    #[test]
    fn a_run_that_waits_for_every_member_makes_do_with_a_quorum_when_its_retries_end() {
        let (mut run, others) = asking();
        run.on_vote_for_other_instance().unwrap();
        assert_eq!(run.on_incomplete(others[0]), Ok(Task::Wait));
        assert_eq!(run.on_incomplete(others[1]), Ok(Task::Wait));
        use_up_retries(&mut run, Task::Request);
        assert_eq!(run.on_timer(false), Task::Settle);
    }

    #[test]
    fn after_a_pause_no_vote_makes_a_run_wait_for_every_member() {
        let (mut run, others) = asking();
        use_up_retries(&mut run, Task::Request);
        assert_eq!((run.on_timer(false), run.is_paused()), (Task::Wait, true));
        assert_eq!(run.on_activity(), Task::Request);
        assert_eq!(run.on_vote_for_other_instance(), Err(Ignored::Duplicate));
        assert_eq!(run.on_incomplete(others[0]), Ok(Task::Wait));
        assert_eq!(run.on_incomplete(others[1]), Ok(Task::Settle));
    }

    #[test]
    fn a_settled_run_gets_all_its_retries_again_and_activity_restarts_them() {
        let (mut run, _) = asking();
        use_up_retries(&mut run, Task::Request);
        assert_eq!(run.on_timer(true), Task::SettleEmpty);
        use_up_retries(&mut run, Task::Repeat);
        assert_eq!((run.on_timer(false), run.is_paused()), (Task::Wait, true));
        assert_eq!(
            (run.on_activity(), run.retries_left()),
            (Task::Repeat, CATCH_UP_RETRIES_MAX)
        );
    }
}
