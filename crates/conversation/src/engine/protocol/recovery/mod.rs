//! Recovers one conversation ("Catch-up and Router restart", `harness-client.md` 4.5 to 4.8). Start at `begin_run`.
//!
//! During a recovery run the conversation is fenced: it sends and processes only recovery traffic. It catches up,
//! re-anchors if the Router instance changed, and then resumes by itself. A run begins when
//!
//! - the conversation is not anchored to the current Router instance (it re-anchors);
//! - it is, but the instance changed while the endpoint was connected or since the feed was last read (it catches up);
//! - the transport reports that messages after the cursor may have expired
//!   ([`Input::FeedGap`](crate::engine::Input::FeedGap));
//! - a valid, unknown certified record arrives that does not extend the head.
//!
//! A cold start needs no run if the anchor and the cursor both name the current instance: the feed resumes at the
//! stored cursor, so nothing is missing. That is why a fenced conversation's cursor is stored only when its run ends.
//! After a crash during a run, the gap is found again.
//!
//! | file | purpose |
//! | - | - |
//! | `run` | the phases of a run: counts answers and retries, and decides what to do next |
//! | `request` | sends the catch-up requests that the run decides on, and verifies the answers |
//! | `kept` | keeps the members' messages that cannot be used yet |
//! | `answer` | answers other members' requests |
//! | `successor` | decides which records to stage during a re-anchor |
//! | `reanchor` | votes for a re-anchor and completes it |
//! | `anchor` | switches the anchor and drops the old anchor's state |
//! | `picture` | reports the state of a run |

mod anchor;
mod answer;
mod kept;
mod picture;
mod reanchor;
mod request;
mod run;
mod successor;

use std::collections::BTreeSet;

use conclave_crypto::AgentId;

use super::conversation::Conversation;
use super::dormancy::Resume;
use super::early::EarlyRecords;
use super::facts::Fact;
use super::shared::Shared;
use crate::certificates::{Subject, VerifiedEvidence, verify_evidence};
use crate::engine::io::{Effect, Ignored, RecoveryReason, StepBuilder, TimerId};
use crate::values::{DirectPacket, EvidenceStatement, Plaintext, RecordHash};

pub(super) use self::answer::{Answering, Asked};
pub(super) use self::reanchor::{Candidate, reanchor_row};
pub(super) use self::run::Run;

impl Conversation {
    /// Fences the conversation and requests the missing history. Replaces any earlier run.
    pub(super) fn begin_run(
        &mut self,
        reason: RecoveryReason,
        resume: Option<Resume>,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let conversation_id = *self.membership.conversation_id();
        builder.cancel_timer(TimerId::Resend(conversation_id));
        shared.outbox.fence(conversation_id, builder);
        shared.tell(&self.membership, Fact::Lost);
        let resume = resume.or_else(|| self.run_mut()?.take_resume());
        let run = Run::new(
            reason,
            self.catch_up_request(shared),
            self.membership.len(),
            resume,
        );
        let is_reanchoring = run.is_reanchoring();
        if is_reanchoring {
            // These messages belong to a previous Router instance. Those still needed are created again.
            shared.outbox.discard(conversation_id, builder);
        }
        self.recovery = Some(Box::new(run));
        // The head's successor may be among the lost messages.
        self.early = EarlyRecords::default();
        if is_reanchoring && self.head.is_none() && self.locked.is_none() {
            // No GENESIS can be certified without the local signature, so there is nothing to request.
            return self.settle(shared, builder);
        }
        self.ask(shared, builder);
    }

    pub(super) fn run(&self) -> Option<&Run> {
        self.recovery.as_deref()
    }

    fn run_mut(&mut self) -> Option<&mut Run> {
        self.recovery.as_deref_mut()
    }

    /// Handles a member's message during recovery.
    pub(super) fn on_fenced(
        &mut self,
        sender: AgentId,
        plaintext: Plaintext,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        // At a settled position only a catch-up request restarts the retries: its sender may lack our vote.
        let asks = matches!(plaintext, Plaintext::Packet(DirectPacket::CatchUpRequest(_)));
        if sender != shared.local_id && (asks || self.run().is_some_and(|run| !run.is_settled())) {
            self.rearm(shared, builder);
        }
        match plaintext {
            Plaintext::Evidence(message) => {
                let evidence = verify_evidence(&message, &self.membership, &mut shared.memory)?;
                match evidence.subject() {
                    Subject::Action(_) => Err(Ignored::NotRecovered),
                    Subject::Record { record_hash, .. } => {
                        self.on_successor_vote(record_hash, evidence, shared, builder)
                    }
                    Subject::Reanchor(_) => self.on_reanchor_vote(evidence, shared, builder),
                    Subject::CatchUp => Err(Ignored::NoSubject),
                }
            }
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                if let Some(run) = self.run_mut() {
                    run.kept_mut().keep_proposal(sender, *proposal);
                }
                Err(Ignored::NotRecovered)
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
                self.on_successor(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
                self.on_certified(*record, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpRequest(request)) => {
                self.on_catch_up_request(sender, *request, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpPage(page)) => {
                self.on_page(sender, *page, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CatchUpIncomplete(incomplete)) => {
                self.on_incomplete(sender, *incomplete, shared, builder)
            }
            Plaintext::Packet(DirectPacket::CompletedReanchor(completed)) => {
                self.on_completed_reanchor(sender, *completed, shared, builder)
            }
            // A notice is no message of the protocol.
            Plaintext::Notice(_) => Err(Ignored::NoSubject),
        }
    }

    /// Starts recovery because a valid certified record shows that history is missing.
    ///
    /// The same record does not start two runs in a row. Otherwise one record of a fork (which needs more than `f`
    /// faulty members) would restart recovery forever.
    pub(super) fn on_missed(
        &mut self,
        record: RecordHash,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        if self.is_recovered() && self.missed != Some(record) {
            self.missed = Some(record);
            self.begin_run(RecoveryReason::HistoryMissing, None, shared, builder);
            self.show_status(builder);
        }
    }

    /// Handles a re-anchor vote outside recovery. The vote is not counted. But it implies that the voter has a record,
    /// so an empty conversation catches up again, once per voter.
    pub(super) fn on_vote_after_recovery(
        &mut self,
        vote: &VerifiedEvidence,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), Ignored> {
        let EvidenceStatement::ReanchorVote(statement) = vote.statement() else {
            return Err(Ignored::NotRecovering);
        };
        let of_it = statement.reanchor.membership_hash == *self.membership.hash();
        let is_new = of_it && self.head.is_none() && *vote.signer() != shared.local_id;
        if !is_new || !self.missed_by.insert(*vote.signer()) {
            return Err(Ignored::NotRecovering);
        }
        self.begin_run(RecoveryReason::HistoryMissing, None, shared, builder);
        self.show_status(builder);
        Ok(())
    }

    /// After the head or anchor changed, drops the old position's buffered messages and requests the next item.
    pub(super) fn move_on(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if let Some(run) = self.run_mut() {
            run.on_moved();
            self.ask(shared, builder);
        }
    }

    /// Ends the run and resumes normal traffic.
    fn recovered(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let conversation_id = *self.membership.conversation_id();
        let Some(mut run) = self.recovery.take() else {
            return;
        };
        builder.cancel_timer(TimerId::CatchUp(conversation_id));
        shared.outbox.release(conversation_id);
        shared.recovered.push(conversation_id);
        self.show_status(builder);
        if self.staged_successor().is_some() {
            self.show_successor(None, shared, builder);
        }
        let pending = match run.take_resume() {
            Some(Resume { owed, pending }) => {
                for action_hash in owed {
                    if self.actions.contains_key(&action_hash) {
                        self.send_copy(action_hash, shared, builder);
                    }
                }
                self.resend_evidence(&pending, shared, builder);
                pending
            }
            None => BTreeSet::new(),
        };
        self.evaluate_locked(shared, builder);
        for (sender, proposal) in run.kept_mut().take_proposals() {
            if self.is_recovered() && self.locked.is_none() {
                // Ignore a proposal that is still not acceptable.
                let _ = self.on_proposal(sender, proposal, shared, builder);
            }
        }
        if self.is_recovered() {
            self.resume_open_proposal(&pending, shared, builder);
        }
    }

    /// Reports the conversation's status.
    pub(crate) fn show_status(&self, builder: &mut StepBuilder<'_>) {
        builder.effect(Effect::ConversationState {
            conversation_id: *self.membership.conversation_id(),
            status: self.status(),
        });
    }
}
