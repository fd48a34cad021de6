//! Decides when a conversation recovers, and what it does next ("Catch-up and Router restart" in the
//! conversation specification). Start at [`Recovery`].
//!
//! During a recovery *run* the conversation is *fenced*: it sends and processes only recovery traffic. It
//! catches up, re-anchors if the Router instance has changed, and then resumes automatically. A run starts
//! when:
//!
//! - the conversation is not anchored to the current Router instance (it re-anchors);
//! - it is anchored to the current instance, but the instance changed while the endpoint was connected or
//!   since the feed was last read (it catches up);
//! - the specification's Router reports that it has dropped messages after the cursor
//!   ([`Input::FeedGap`](crate::engine::Input::FeedGap));
//! - a valid, unknown certified record arrives that does not extend the head. This is how a member finds out
//!   that posts have expired unread, because the backend retains the record that precedes the latest
//!   proposal.
//!
//! A cold start needs no run if the anchor and the cursor both refer to the current instance: the feed
//! resumes at the stored cursor, so nothing is missing. For this reason, a fenced conversation's cursor is
//! only persisted when its run ends, so that the gap is detected again after a crash during the run.
//!
//! | file | decides |
//! | - | - |
//! | `recovery_run` | when a run sends a request, retries, pauses, or has found the end of the history |
//! | `message_buffer` | which of the members' messages are buffered until they can be used |
//! | `reanchor_candidates` | whether the local agent votes for a re-anchor, and which votes count |
//! | `dormant_conversation` | what a restart or a new instance defers until the conversation is needed |

mod dormant_conversation;
mod message_buffer;
mod reanchor_candidates;
mod recovery_run;

use std::collections::BTreeSet;

use conclave_crypto::AgentId;

use self::message_buffer::MessageBuffer;
use crate::engine::io::{ConversationStatus, IgnoreReason, RecoveryReason};
use crate::values::{CatchUpRequest, RecordHash};

pub(super) use self::dormant_conversation::{DeferredWork, DormantConversationState, ResumeState};
pub(super) use self::reanchor_candidates::{
    AfterCatchUpAction, ReanchorCandidates, VoteAction, reanchor_row,
};
pub(super) use self::recovery_run::{RecoveryRun, RecoveryTask};

#[derive(Clone, Debug, Default)]
enum Phase {
    #[default]
    Recovered,
    /// A recovery run is in progress, and normal traffic is suspended until it ends.
    Running(Box<RecoveryRun>),
}

/// One conversation's recovery state. Unless a run is in progress, timers and messages produce no
/// [`RecoveryTask`].
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    phase: Phase,
    /// The last record that triggered a recovery run by revealing missing history.
    missed: Option<RecordHash>,
    /// The members whose re-anchor votes have already triggered a recovery run while the conversation had no
    /// records.
    missed_by: BTreeSet<AgentId>,
}

impl Recovery {
    /// Decides whether a valid certified record that does not extend the head should trigger a recovery run.
    ///
    /// The same record never triggers two runs in a row. Otherwise a single record from a fork (which
    /// requires more than `f` faulty members) would restart recovery forever.
    pub(super) fn on_missed_record(&mut self, record: RecordHash) -> bool {
        self.is_idle() && self.missed.replace(record) != Some(record)
    }

    /// Decides whether a member's re-anchor vote should trigger a recovery run in a conversation with no
    /// records. The vote implies that the voter has a record. Each voter can trigger at most one run.
    pub(super) fn on_vote_while_empty(&mut self, voter: AgentId) -> bool {
        self.missed_by.insert(voter)
    }

    /// Starts a recovery run, replacing any current run and inheriting the messages that it was due to
    /// resend. Returns whether the new run re-anchors.
    pub(super) fn start(
        &mut self,
        reason: RecoveryReason,
        request: CatchUpRequest,
        members: usize,
        resume: Option<ResumeState>,
    ) -> bool {
        let resume = resume.or_else(|| self.current_run_mut()?.take_resume_state());
        self.phase = Phase::Running(Box::new(RecoveryRun::new(reason, request, members, resume)));
        self.is_reanchoring()
    }

    /// Ends the recovery run and returns it, so that the caller can process its buffered messages and
    /// deferred resends.
    pub(super) fn end(&mut self) -> Option<Box<RecoveryRun>> {
        match std::mem::take(&mut self.phase) {
            Phase::Recovered => None,
            Phase::Running(run) => Some(run),
        }
    }

    /// Switches the run to a new catch-up request. Responses to earlier requests no longer count.
    pub(super) fn set_request(&mut self, request: CatchUpRequest, needs_everyone: bool) -> RecoveryTask {
        self.current_run_mut()
            .map_or(RecoveryTask::Wait, |run| run.set_request(request, needs_everyone))
    }

    /// Suspends retries of the catch-up request until there is activity from a member, the host or the
    /// transport.
    pub(super) fn suspend_retries(&mut self) {
        if let Some(run) = self.current_run_mut() {
            run.suspend_retries();
        }
    }

    pub(super) fn are_retries_suspended(&self) -> bool {
        self.current_run().is_some_and(RecoveryRun::are_retries_suspended)
    }

    /// Handles the retry timer. `is_empty` indicates that the conversation has no records yet.
    pub(super) fn on_timer(&mut self, is_empty: bool) -> RecoveryTask {
        self.current_run_mut()
            .map_or(RecoveryTask::Wait, |run| run.on_timer(is_empty))
    }

    /// Ends catch-up without waiting for every member, provided that a quorum has responded.
    pub(super) fn end_catch_up_early(&mut self) -> Option<RecoveryTask> {
        self.current_run_mut()?.end_catch_up_early()
    }

    /// Restarts the retries of a paused recovery run, following activity from the host or the transport.
    pub(super) fn on_activity(&mut self) -> RecoveryTask {
        self.current_run_mut()
            .map_or(RecoveryTask::Wait, RecoveryRun::on_activity)
    }

    /// Handles a message from another member, which restarts a paused recovery run. Once the end of the
    /// history has been found, only a catch-up request restarts it, because the requester may be missing our
    /// re-anchor vote.
    pub(super) fn on_message(&mut self, is_request: bool) -> RecoveryTask {
        let run = self
            .current_run_mut()
            .filter(|run| is_request || !run.is_caught_up());
        run.map_or(RecoveryTask::Wait, RecoveryRun::on_activity)
    }

    /// Checks that a catch-up response comes from another member and matches our latest request.
    pub(super) fn require_matching_request(
        &self,
        sender: AgentId,
        request: &CatchUpRequest,
    ) -> Result<(), IgnoreReason> {
        let asked = self.current_run().ok_or(IgnoreReason::NotRecovering)?.request();
        if sender == asked.requester_agent_id || request != asked {
            return Err(IgnoreReason::Unsolicited);
        }
        Ok(())
    }

    /// Counts a member's verified "incomplete" response, which states that it has no item after the requested
    /// position.
    pub(super) fn on_incomplete_response(&mut self, sender: AgentId) -> Result<RecoveryTask, IgnoreReason> {
        self.current_run_mut()
            .ok_or(IgnoreReason::NotRecovering)?
            .on_incomplete_response(sender)
    }

    /// Records that a member voted at the local position to re-anchor to a Router instance other than the
    /// current one.
    pub(super) fn on_vote_for_other_instance(&mut self) -> Result<(), IgnoreReason> {
        self.current_run_mut()
            .ok_or(IgnoreReason::NotRecovering)?
            .on_vote_for_other_instance()
    }

    /// Records that `member` appears to have more history than we do. Returns whether to send a new catch-up
    /// request.
    pub(super) fn on_member_ahead(&mut self, member: AgentId) -> bool {
        self.current_run_mut()
            .is_some_and(|run| run.on_member_ahead(member))
    }

    /// Handles a change of the head or the anchor. Returns whether a run is in progress, in which case it
    /// must send a catch-up request for the new position.
    pub(super) fn on_position_changed(&mut self) -> bool {
        self.current_run_mut()
            .map(RecoveryRun::on_position_changed)
            .is_some()
    }

    pub(super) fn on_anchor_changed(&mut self) {
        if let Some(run) = self.current_run_mut() {
            run.on_anchor_changed();
        }
    }

    /// Returns the buffer of messages that the recovery run cannot use yet, or `None` if there is no run.
    pub(super) fn buffer_mut(&mut self) -> Option<&mut MessageBuffer> {
        self.current_run_mut().map(RecoveryRun::buffer_mut)
    }

    pub(super) fn is_idle(&self) -> bool {
        self.current_run().is_none()
    }

    /// Returns whether a run is in progress that started because the conversation is anchored to a different
    /// Router instance.
    pub(super) fn is_reanchoring(&self) -> bool {
        self.current_run().is_some_and(RecoveryRun::is_reanchoring)
    }

    pub(super) fn status(&self) -> ConversationStatus {
        match &self.phase {
            Phase::Recovered => ConversationStatus::Recovered,
            Phase::Running(run) => ConversationStatus::Recovering { reason: run.reason() },
        }
    }

    pub(super) fn current_run(&self) -> Option<&RecoveryRun> {
        match &self.phase {
            Phase::Recovered => None,
            Phase::Running(run) => Some(run),
        }
    }

    fn current_run_mut(&mut self) -> Option<&mut RecoveryRun> {
        match &mut self.phase {
            Phase::Recovered => None,
            Phase::Running(run) => Some(run),
        }
    }
}
