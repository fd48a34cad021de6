//! Decides when a conversation recovers, and what it does next ("Catch-up and Router restart" in the conversation
//! specification). Start at [`Recovery`].
//!
//! During a recovery run the conversation is fenced: it sends and processes only recovery traffic. It catches up,
//! re-anchors if the Router instance changed, and then resumes by itself. A run begins when
//!
//! - the conversation is not anchored to the current Router instance (it re-anchors);
//! - it is, but the instance changed while the endpoint was connected or since the feed was last read (it catches up);
//! - the specification's Router reports that it has dropped messages after the cursor
//!   ([`Input::FeedGap`](crate::engine::Input::FeedGap));
//! - a valid, unknown certified record arrives that does not extend the head. This is how a member finds out that posts
//!   have expired unread, because the backend keeps the record that precedes the latest proposal.
//!
//! A cold start needs no run if the anchor and the cursor both name the current instance: the feed resumes at the
//! stored cursor, so nothing is missing. That is why a fenced conversation's cursor is stored only when its run ends.
//! After a crash during a run, the gap is found again.
//!
//! | file | decides |
//! | - | - |
//! | `run` | when a run asks, asks again, pauses, and has found the end of the history |
//! | `buffer` | which of the members' messages are buffered until they can be used |
//! | `candidates` | whether the local agent votes for a re-anchor, and which votes count |
//! | `dormancy` | what is deferred until the conversation is needed, after a restart or at a new instance |

mod buffer;
mod candidates;
mod dormancy;
mod run;

use std::collections::BTreeSet;

use conclave_crypto::AgentId;

use self::buffer::MessageBuffer;
use crate::engine::io::{ConversationStatus, Ignored, RecoveryReason};
use crate::values::{CatchUpRequest, RecordHash};

pub(super) use self::candidates::{Candidates, Settlement, VoteUse, reanchor_row};
pub(super) use self::dormancy::{Dormancy, Resume, Work};
pub(super) use self::run::{Run, Task};

#[derive(Clone, Debug, Default)]
enum Phase {
    #[default]
    Recovered,
    /// The conversation is fenced until this run ends.
    Running(Box<Run>),
}

/// Whether one conversation is recovering. Without a run, no timer or message causes a [`Task`].
#[derive(Clone, Debug, Default)]
pub(super) struct Recovery {
    phase: Phase,
    /// The last record that started a run by revealing missing history.
    missed: Option<RecordHash>,
    /// The members whose votes have already started a run of this empty conversation.
    missed_by: BTreeSet<AgentId>,
}

impl Recovery {
    /// Decides whether a valid certified record that does not extend the head starts a run.
    ///
    /// The same record does not start two runs in a row. Otherwise one record of a fork (which needs more than `f`
    /// faulty members) would restart recovery forever.
    pub(super) fn on_missed(&mut self, record: RecordHash) -> bool {
        self.is_recovered() && self.missed.replace(record) != Some(record)
    }

    /// Decides whether a member's re-anchor vote starts a run of an empty conversation. The vote implies that the voter
    /// has a record. Each voter starts one run at most.
    pub(super) fn on_vote_while_empty(&mut self, voter: AgentId) -> bool {
        self.missed_by.insert(voter)
    }

    /// Begins a run in place of any other, and inherits that one's messages to resend. Returns whether it re-anchors.
    pub(super) fn begin(
        &mut self,
        reason: RecoveryReason,
        request: CatchUpRequest,
        members: usize,
        resume: Option<Resume>,
    ) -> bool {
        let resume = resume.or_else(|| self.run_mut()?.take_resume());
        self.phase = Phase::Running(Box::new(Run::new(reason, request, members, resume)));
        self.is_reanchoring()
    }

    /// Ends the run, and returns it with all that it kept for this moment.
    pub(super) fn end(&mut self) -> Option<Box<Run>> {
        match std::mem::take(&mut self.phase) {
            Phase::Recovered => None,
            Phase::Running(run) => Some(run),
        }
    }

    /// Begins to ask about a position. Earlier answers no longer count.
    pub(super) fn ask(&mut self, request: CatchUpRequest, needs_everyone: bool) -> Task {
        self.run_mut()
            .map_or(Task::Wait, |run| run.ask(request, needs_everyone))
    }

    /// Stops the retries of a run's request until there is activity.
    pub(super) fn park(&mut self) {
        if let Some(run) = self.run_mut() {
            run.park();
        }
    }

    pub(super) fn is_parked(&self) -> bool {
        self.run().is_some_and(Run::is_parked)
    }

    /// Handles the retry timer. `is_empty` says whether the conversation has no record yet.
    pub(super) fn on_timer(&mut self, is_empty: bool) -> Task {
        self.run_mut().map_or(Task::Wait, |run| run.on_timer(is_empty))
    }

    /// Stops waiting for every member, if a quorum has answered.
    pub(super) fn settle_early(&mut self) -> Option<Task> {
        self.run_mut()?.settle_early()
    }

    /// Restarts a paused run's retries, after activity from the host or the transport.
    pub(super) fn on_activity(&mut self) -> Task {
        self.run_mut().map_or(Task::Wait, Run::on_activity)
    }

    /// Takes another member's message as activity. At a settled position only a catch-up request counts: its sender may
    /// lack our vote.
    pub(super) fn on_message(&mut self, is_request: bool) -> Task {
        let run = self.run_mut().filter(|run| is_request || !run.is_settled());
        run.map_or(Task::Wait, Run::on_activity)
    }

    /// Checks that an answer is another member's, and is for the latest request.
    pub(super) fn require_asked(&self, sender: AgentId, request: &CatchUpRequest) -> Result<(), Ignored> {
        let asked = self.run().ok_or(Ignored::NotRecovering)?.request();
        if sender == asked.requester_agent_id || request != asked {
            return Err(Ignored::NotAsked);
        }
        Ok(())
    }

    /// Counts a member's verified answer that it has no next item.
    pub(super) fn on_incomplete(&mut self, sender: AgentId) -> Result<Task, Ignored> {
        self.run_mut()
            .ok_or(Ignored::NotRecovering)?
            .on_incomplete(sender)
    }

    /// Notes that a member voted at this position to re-anchor to another instance.
    pub(super) fn on_vote_for_other_instance(&mut self) -> Result<(), Ignored> {
        self.run_mut()
            .ok_or(Ignored::NotRecovering)?
            .on_vote_for_other_instance()
    }

    /// Notes that a member seems to have more history. Returns whether that is worth a new request.
    pub(super) fn on_hint(&mut self, member: AgentId) -> bool {
        self.run_mut().is_some_and(|run| run.on_hint(member))
    }

    /// Notes that the head or the anchor changed. Returns whether a run must ask about the new position.
    pub(super) fn on_moved(&mut self) -> bool {
        self.run_mut().map(Run::on_moved).is_some()
    }

    pub(super) fn on_anchor_left(&mut self) {
        if let Some(run) = self.run_mut() {
            run.on_anchor_left();
        }
    }

    /// The messages that the run keeps for later.
    pub(super) fn buffer_mut(&mut self) -> Option<&mut MessageBuffer> {
        self.run_mut().map(Run::buffer_mut)
    }

    pub(super) fn is_recovered(&self) -> bool {
        self.run().is_none()
    }

    /// Whether a run began because the conversation is anchored to another instance.
    pub(super) fn is_reanchoring(&self) -> bool {
        self.run().is_some_and(Run::is_reanchoring)
    }

    pub(super) fn status(&self) -> ConversationStatus {
        match &self.phase {
            Phase::Recovered => ConversationStatus::Recovered,
            Phase::Running(run) => ConversationStatus::Recovering { reason: run.reason() },
        }
    }

    pub(super) fn run(&self) -> Option<&Run> {
        match &self.phase {
            Phase::Recovered => None,
            Phase::Running(run) => Some(run),
        }
    }

    fn run_mut(&mut self) -> Option<&mut Run> {
        match &mut self.phase {
            Phase::Recovered => None,
            Phase::Running(run) => Some(run),
        }
    }
}
