//! The phases of one recovery run. A [`RecoveryRun`] takes responses, timers and activity as input, and
//! returns the next [`RecoveryTask`].
//!
//! ```text
//! start ──▶ Requesting ── enough responses ──▶ CaughtUp
//!              │  ▲                            ▲  │  ▲
//!   no retries │  │ activity                   │  │  │ activity
//!              ▼  │                            │  ▼  │
//!           NoResponse ── enough responses ────┘ Unfinished
//! ```
//!
//! A sleeping agent (one that starts afresh for each piece of work) moves from `Requesting` to `Suspended`
//! immediately, and back again when there is activity.

use std::collections::BTreeSet;

use conclave_crypto::{AgentId, Randomness};

use super::dormant_conversation::ResumeState;
use super::message_buffer::MessageBuffer;
use crate::certificates::catch_up_responses_needed;
use crate::engine::io::timing::{CATCH_UP_BASE_MS, CATCH_UP_RETRIES_MAX, backoff_ms};
use crate::engine::io::{IgnoreReason, RecoveryPhase, RecoveryReason};
use crate::values::CatchUpRequest;

/// How many members must respond "incomplete" before the requested position counts as the end of the history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum RequiredResponders {
    /// Enough other members to form a quorum with the local agent: `q(n) - 1`.
    Quorum,
    /// All other members, because a member voted at this position to re-anchor to an earlier Router instance.
    EveryMember,
    /// Enough other members to form a quorum (`q(n) - 1`). The retries have already run out once, so
    /// re-anchor votes that arrive later no longer raise the requirement to every member.
    QuorumFinal,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// The catch-up request has been sent and is being retried.
    Requesting {
        required: RequiredResponders,
        retries: u32,
    },
    /// The catch-up request is not retried until there is activity from a member, the host or the transport.
    Suspended { required: RequiredResponders },
    /// The catch-up request ran out of retries. Late responses still count.
    NoResponse,
    /// Catch-up has found the end of the history. The local re-anchor vote or staged successor is being sent
    /// and retried.
    CaughtUp { retries: u32 },
    /// The end of the history was found, but the re-anchor vote or staged successor ran out of retries.
    Unfinished,
}

/// What the conversation must do next for its recovery run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(crate) enum RecoveryTask {
    Wait,
    /// Send the catch-up request, and set the retry timer.
    Request,
    /// Cancel the retry timer, and either end the run or re-anchor, because enough members have responded.
    EndCatchUp,
    /// End the run or restart the empty conversation, even though too few members have responded. A member
    /// that never saw the GENESIS cannot respond, and only learns of the conversation from a new proposal.
    ///
    /// This is safe because a GENESIS needs every member's signature. A member that has a certified GENESIS
    /// signs no other, and this endpoint adopts that GENESIS when it arrives.
    EndCatchUpEmpty,
    /// Resend the local re-anchor vote or staged successor, and set the retry timer. A member that missed it
    /// cannot get it any other way.
    Repeat,
}

/// One recovery run of one conversation.
#[derive(Clone, Debug)]
pub(crate) struct RecoveryRun {
    reason: RecoveryReason,
    members: usize,
    phase: Phase,
    /// The latest catch-up request.
    request: CatchUpRequest,
    /// The members that have responded to `request` with "incomplete", meaning that they have no further
    /// item.
    responded: BTreeSet<AgentId>,
    /// The members that have triggered a new catch-up request at this position. Each may do so only once.
    prompted: BTreeSet<AgentId>,
    buffer: MessageBuffer,
    /// The resends that an engine restart calls for, deferred until this run ends.
    resume: Option<ResumeState>,
    has_anchor_changed: bool,
}

impl RecoveryRun {
    pub(super) fn new(
        reason: RecoveryReason,
        request: CatchUpRequest,
        members: usize,
        resume: Option<ResumeState>,
    ) -> Self {
        let mut run = RecoveryRun {
            reason,
            members,
            phase: Phase::Requesting {
                required: RequiredResponders::Quorum,
                retries: 0,
            },
            request,
            responded: BTreeSet::new(),
            prompted: BTreeSet::new(),
            buffer: MessageBuffer::default(),
            resume,
            has_anchor_changed: false,
        };
        // A re-anchor starts by discarding the outbox, so forget which messages were in it at startup.
        if run.is_reanchoring()
            && let Some(resume) = &mut run.resume
        {
            resume.clear_outbox_messages();
        }
        run
    }

    /// Switches to a new catch-up request. Responses to earlier requests no longer count.
    pub(super) fn set_request(&mut self, request: CatchUpRequest, needs_everyone: bool) -> RecoveryTask {
        let required = if needs_everyone {
            RequiredResponders::EveryMember
        } else {
            RequiredResponders::Quorum
        };
        self.request = request;
        self.responded.clear();
        self.enter_phase(Phase::Requesting { required, retries: 0 }, RecoveryTask::Request)
    }

    pub(super) fn suspend_retries(&mut self) {
        if let Phase::Requesting { required, .. } = self.phase {
            self.phase = Phase::Suspended { required };
        }
    }

    pub(super) fn are_retries_suspended(&self) -> bool {
        matches!(self.phase, Phase::Suspended { .. })
    }

    /// Counts a member's "incomplete" response, which states that it has no item after the requested
    /// position.
    pub(super) fn on_incomplete_response(&mut self, sender: AgentId) -> Result<RecoveryTask, IgnoreReason> {
        if !self.responded.insert(sender) {
            return Err(IgnoreReason::Duplicate);
        }
        Ok(self.end_catch_up_if_complete())
    }

    /// Handles the retry timer. `is_empty` indicates that the conversation has no records yet.
    pub(super) fn on_timer(&mut self, is_empty: bool) -> RecoveryTask {
        match self.phase {
            Phase::Requesting { required, retries } if retries < CATCH_UP_RETRIES_MAX => {
                let retries = retries + 1;
                self.enter_phase(Phase::Requesting { required, retries }, RecoveryTask::Request)
            }
            Phase::Requesting { .. } if is_empty => {
                self.enter_phase(Phase::CaughtUp { retries: 0 }, RecoveryTask::EndCatchUpEmpty)
            }
            Phase::Requesting { .. } => {
                self.phase = Phase::NoResponse;
                self.end_catch_up_if_complete()
            }
            Phase::CaughtUp { retries } if retries < CATCH_UP_RETRIES_MAX => {
                self.enter_phase(Phase::CaughtUp { retries: retries + 1 }, RecoveryTask::Repeat)
            }
            Phase::CaughtUp { .. } => self.enter_phase(Phase::Unfinished, RecoveryTask::Wait),
            Phase::Suspended { .. } | Phase::NoResponse | Phase::Unfinished => RecoveryTask::Wait,
        }
    }

    /// Ends catch-up on the responses of a quorum, as if the retries had run out. Returns `None` if too few
    /// members have responded.
    pub(super) fn end_catch_up_early(&mut self) -> Option<RecoveryTask> {
        let is_asking = matches!(self.phase, Phase::Requesting { .. });
        (is_asking && self.responded.len() >= catch_up_responses_needed(self.members))
            .then(|| self.enter_phase(Phase::CaughtUp { retries: 0 }, RecoveryTask::EndCatchUp))
    }

    /// Restarts the retries of a paused run, following activity from a member, the host or the transport.
    pub(super) fn on_activity(&mut self) -> RecoveryTask {
        match self.phase {
            Phase::Suspended { required } => {
                self.enter_phase(Phase::Requesting { required, retries: 0 }, RecoveryTask::Request)
            }
            Phase::NoResponse => {
                let required = RequiredResponders::QuorumFinal;
                self.enter_phase(Phase::Requesting { required, retries: 0 }, RecoveryTask::Request)
            }
            Phase::Unfinished => self.enter_phase(Phase::CaughtUp { retries: 0 }, RecoveryTask::Repeat),
            Phase::Requesting { .. } | Phase::CaughtUp { .. } => RecoveryTask::Wait,
        }
    }

    /// Requires a response from every member for as long as retries remain, because a member voted at this
    /// position to re-anchor to a different Router instance.
    pub(super) fn on_vote_for_other_instance(&mut self) -> Result<(), IgnoreReason> {
        match &mut self.phase {
            Phase::Requesting { required, .. } | Phase::Suspended { required }
                if *required == RequiredResponders::Quorum =>
            {
                *required = RequiredResponders::EveryMember;
                Ok(())
            }
            _ => Err(IgnoreReason::Duplicate),
        }
    }

    /// Records that `member` appears to have more history than we do. Returns whether to send a new catch-up
    /// request.
    pub(super) fn on_member_ahead(&mut self, member: AgentId) -> bool {
        // No new request is needed while one is pending: it or its retry will be answered.
        !matches!(self.phase, Phase::Requesting { .. } | Phase::Suspended { .. })
            && self.prompted.insert(member)
    }

    /// Discards the state tied to the previous position, after the head or the anchor has changed.
    pub(super) fn on_position_changed(&mut self) {
        self.buffer.drop_successor();
        self.prompted.clear();
    }

    pub(super) fn on_anchor_changed(&mut self) {
        self.has_anchor_changed = true;
    }

    fn enter_phase(&mut self, phase: Phase, task: RecoveryTask) -> RecoveryTask {
        self.phase = phase;
        task
    }

    fn end_catch_up_if_complete(&mut self) -> RecoveryTask {
        match self.responses_needed() {
            Some((_, needed)) if self.responded.len() >= needed => {
                self.enter_phase(Phase::CaughtUp { retries: 0 }, RecoveryTask::EndCatchUp)
            }
            _ => RecoveryTask::Wait,
        }
    }

    /// Returns the recovery phase to report and the number of responses needed to complete it, or `None` once
    /// the end of the history has been found.
    pub(crate) fn responses_needed(&self) -> Option<(RecoveryPhase, usize)> {
        match self.phase {
            Phase::Requesting {
                required: RequiredResponders::EveryMember,
                ..
            }
            | Phase::Suspended {
                required: RequiredResponders::EveryMember,
            } => Some((RecoveryPhase::EveryMember, self.members - 1)),
            Phase::Requesting { .. } | Phase::Suspended { .. } | Phase::NoResponse => {
                Some((RecoveryPhase::CatchUp, catch_up_responses_needed(self.members)))
            }
            Phase::CaughtUp { .. } | Phase::Unfinished => None,
        }
    }

    fn retries(&self) -> u32 {
        match self.phase {
            Phase::Requesting { retries, .. } | Phase::CaughtUp { retries } => retries,
            Phase::Suspended { .. } | Phase::NoResponse | Phase::Unfinished => CATCH_UP_RETRIES_MAX,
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

    /// Returns whether the run started because the conversation is anchored to a different Router instance.
    pub(super) fn is_reanchoring(&self) -> bool {
        matches!(self.reason, RecoveryReason::RouterInstanceChanged { .. })
    }

    /// Returns whether catch-up has found the end of the history.
    pub(crate) fn is_caught_up(&self) -> bool {
        matches!(self.phase, Phase::CaughtUp { .. } | Phase::Unfinished)
    }

    /// Returns whether the run's retries have run out or are suspended. Nothing is sent until
    /// [activity](Self::on_activity) restarts them.
    pub(crate) fn is_paused(&self) -> bool {
        matches!(
            self.phase,
            Phase::Suspended { .. } | Phase::NoResponse | Phase::Unfinished
        )
    }

    /// Returns whether the anchor changed during this run.
    pub(crate) fn has_anchor_changed(&self) -> bool {
        self.has_anchor_changed
    }

    pub(crate) fn request(&self) -> &CatchUpRequest {
        &self.request
    }

    /// Returns the members that have responded to the latest catch-up request with "incomplete", meaning that
    /// they have no further item.
    pub(crate) fn responders(&self) -> &BTreeSet<AgentId> {
        &self.responded
    }

    pub(crate) fn buffer_mut(&mut self) -> &mut MessageBuffer {
        &mut self.buffer
    }

    /// Returns the number of members' messages that are buffered for later.
    pub(crate) fn buffered_count(&self) -> usize {
        self.buffer.len()
    }

    pub(crate) fn take_resume_state(&mut self) -> Option<ResumeState> {
        self.resume.take()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::test_support::Conversation;
    use crate::values::CatchUpRequestKind;

    /// Returns a new run for the first of four members, and the ids of the other three.
    fn asking() -> (RecoveryRun, Vec<AgentId>) {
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
        (
            RecoveryRun::new(RecoveryReason::HistoryMissing, request, 4, None),
            others,
        )
    }

    fn use_up_retries(run: &mut RecoveryRun, task: RecoveryTask) {
        for _ in 0..CATCH_UP_RETRIES_MAX {
            assert_eq!(run.on_timer(false), task);
        }
    }

    #[test]
    fn recovery_that_requires_every_member_falls_back_to_a_quorum_when_retries_run_out() {
        let (mut run, others) = asking();
        run.on_vote_for_other_instance().unwrap();
        assert_eq!(run.on_incomplete_response(others[0]), Ok(RecoveryTask::Wait));
        assert_eq!(run.on_incomplete_response(others[1]), Ok(RecoveryTask::Wait));
        use_up_retries(&mut run, RecoveryTask::Request);
        assert_eq!(run.on_timer(false), RecoveryTask::EndCatchUp);
    }

    #[test]
    fn a_late_vote_for_another_router_instance_does_not_make_recovery_wait_for_every_member() {
        let (mut run, others) = asking();
        use_up_retries(&mut run, RecoveryTask::Request);
        assert_eq!((run.on_timer(false), run.is_paused()), (RecoveryTask::Wait, true));
        assert_eq!(run.on_activity(), RecoveryTask::Request);
        assert_eq!(run.on_vote_for_other_instance(), Err(IgnoreReason::Duplicate));
        assert_eq!(run.on_incomplete_response(others[0]), Ok(RecoveryTask::Wait));
        assert_eq!(
            run.on_incomplete_response(others[1]),
            Ok(RecoveryTask::EndCatchUp)
        );
    }

    #[test]
    fn retries_are_reset_when_catch_up_ends_and_when_activity_resumes_a_paused_run() {
        let (mut run, _) = asking();
        use_up_retries(&mut run, RecoveryTask::Request);
        assert_eq!(run.on_timer(true), RecoveryTask::EndCatchUpEmpty);
        use_up_retries(&mut run, RecoveryTask::Repeat);
        assert_eq!((run.on_timer(false), run.is_paused()), (RecoveryTask::Wait, true));
        assert_eq!(
            (run.on_activity(), run.retries_left()),
            (RecoveryTask::Repeat, CATCH_UP_RETRIES_MAX)
        );
    }
}
