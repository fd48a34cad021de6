//! Resumes or recovers a conversation after the engine opens or the Router's instance changes.
//!
//! Both send messages. So the conversation stays *dormant* until the engine decides to [`wake`](Conversation::wake) it.

use std::collections::BTreeSet;

use super::conversation::Conversation;
use super::recovery::Run;
use super::shared::Shared;
use crate::engine::io::{RecoveryReason, StepBuilder, TimerId};
use crate::values::ActionHash;

/// What a dormant conversation must do when it wakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dormant {
    /// Send again what a restart may have interrupted.
    Resume,
    /// Catch up, and re-anchor if the Router's instance is not the anchor's.
    Recover,
}

/// The state that decides which messages to resend after a restart.
#[derive(Clone, Debug, Default)]
pub(super) struct Resume {
    /// Staged records whose action-certified copy has not been queued.
    pub(super) owed: Vec<ActionHash>,
    /// The plaintexts of the messages already in the outbox.
    pub(super) pending: BTreeSet<Vec<u8>>,
}

impl Conversation {
    /// Notes at startup that a message is still in the outbox, so that waking does not queue it again.
    pub(crate) fn restore_pending(&mut self, plaintext: Vec<u8>) {
        self.resume.get_or_insert_default().pending.insert(plaintext);
    }

    /// Becomes dormant, because the engine has reached a Router instance that is new to it. `may_have_missed` says
    /// whether the engine has read from another instance.
    pub(crate) fn suspend(
        &mut self,
        may_have_missed: bool,
        shared: &mut Shared,
        builder: &mut StepBuilder<'_>,
    ) {
        let id = *self.membership.conversation_id();
        self.dormant = Some(Dormant::Resume);
        if may_have_missed || Some(self.anchored_instance()) != shared.instance {
            self.dormant = Some(Dormant::Recover);
            shared.outbox.fence(id, builder);
            builder.cancel_timer(TimerId::Resend(id));
            builder.cancel_timer(TimerId::CatchUp(id));
        }
    }

    /// Restarts a paused recovery, because the transport has reached the same Router instance again.
    pub(crate) fn on_reconnected(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if self.dormant.is_none() {
            self.rearm(shared, builder);
        }
    }

    /// Recovers, because the Router may have dropped unread messages. A conversation that is dormant or not read puts
    /// this off until it wakes.
    pub(crate) fn on_gap(&mut self, is_read: bool, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        if self.dormant.is_some() || !is_read {
            self.dormant = Some(Dormant::Recover);
            return;
        }
        let reason = self.run().map_or(RecoveryReason::HistoryMissing, Run::reason);
        let resume = self.resume.take();
        self.begin_run(reason, resume, shared, builder);
        self.show_status(builder);
    }

    /// Does the work that was put off, if there is any. Call this before the conversation handles anything.
    pub(crate) fn wake(&mut self, shared: &mut Shared, builder: &mut StepBuilder<'_>) {
        let Some(current) = shared.instance else { return };
        let Some(dormant) = self.dormant.take() else {
            return;
        };
        let resume = self.resume.take();
        match dormant {
            Dormant::Recover => {
                let reason = match self.anchored_instance() {
                    anchored if anchored != current => {
                        RecoveryReason::RouterInstanceChanged { anchored, current }
                    }
                    _ => RecoveryReason::HistoryMissing,
                };
                self.begin_run(reason, resume, shared, builder);
                self.show_status(builder);
            }
            Dormant::Resume => {
                self.show_status(builder);
                let Resume { owed, pending } = resume.unwrap_or_default();
                for action_hash in owed {
                    self.send_copy(action_hash, shared, builder);
                }
                self.resend_evidence(&pending, shared, builder);
                self.evaluate_locked(shared, builder);
                self.resume_proposal(&pending, shared, builder);
            }
        }
        self.show_wait(shared, builder);
    }
}
