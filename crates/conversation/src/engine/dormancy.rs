//! Resumes or recovers conversations after the engine opens or the Router's instance changes.
//!
//! Both send messages. Strangers can leave thousands of conversations behind, and a blocked agent must not see that the
//! owner is online. So such a conversation stays *dormant* until it is read and a member or the owner writes to it.

use super::effect::RecoveryReason;
use super::input::{Feed, TimerId};
use super::limits::STRANGERS_WOKEN_MAX;
use super::run::{Engine, Resume};
use super::stall::Touched;
use super::step_builder::StepBuilder;
use crate::values::ConversationId;

/// What a dormant conversation must do when it wakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Dormant {
    /// Send again what a restart may have interrupted.
    Resume,
    /// Catch up, and re-anchor if the Router's instance is not the anchor's.
    Recover,
}

impl Engine {
    /// Makes every conversation dormant, then wakes all that are read, except the older ones of strangers.
    pub(super) fn restart_conversations(&mut self, was_connected: bool, builder: &mut StepBuilder<'_>) {
        let instance = self.shared.instance;
        for (id, conversation) in &mut self.conversations {
            let cursor = self.cursors.get(&Feed::Conversation(*id));
            let read_elsewhere = cursor.is_some_and(|cursor| Some(cursor.router_instance_id) != instance);
            conversation.dormant = Some(Dormant::Resume);
            if was_connected || read_elsewhere || Some(conversation.anchored_instance()) != instance {
                conversation.dormant = Some(Dormant::Recover);
                self.shared.outbox.fence(*id, builder);
                builder.cancel_timer(TimerId::Resend(*id));
                builder.cancel_timer(TimerId::CatchUp(*id));
            }
        }
        let mut strangers = 0;
        for id in self.by_priority(self.conversations.keys().copied().collect()) {
            let is_read = self.shared.is_read(&id);
            strangers += usize::from(is_read && self.is_paced(Feed::Conversation(id)));
            if is_read && strangers <= STRANGERS_WOKEN_MAX {
                self.wake(&id, builder);
            } else if let Some(conversation) = self.conversations.get(&id) {
                conversation.show_status(builder);
            }
        }
    }

    /// Wakes a conversation if it is dormant. Call this before the conversation handles anything.
    pub(super) fn wake(&mut self, id: &ConversationId, builder: &mut StepBuilder<'_>) {
        let (Some(conversation), Some(current)) = (self.conversations.get_mut(id), self.shared.instance)
        else {
            return;
        };
        let Some(dormant) = conversation.dormant.take() else {
            return;
        };
        let (shared, resume) = (&mut self.shared, self.unresumed.remove(id));
        match dormant {
            Dormant::Recover => {
                let reason = match conversation.anchored_instance() {
                    anchored if anchored != current => {
                        RecoveryReason::RouterInstanceChanged { anchored, current }
                    }
                    _ => RecoveryReason::HistoryMissing,
                };
                conversation.begin_run(reason, resume, shared, builder);
                conversation.show_status(builder);
            }
            Dormant::Resume => {
                conversation.show_status(builder);
                let Resume { owed, pending } = resume.unwrap_or_default();
                for action_hash in owed {
                    conversation.send_copy(action_hash, shared, builder);
                }
                conversation.resend_evidence(&pending, shared, builder);
                if let Some(locked) = conversation.locked {
                    conversation.evaluate(locked, shared, builder);
                }
                conversation.resume_proposal(&pending, shared, builder);
            }
        }
        self.show_waits(Touched::One(*id), builder);
    }
}
