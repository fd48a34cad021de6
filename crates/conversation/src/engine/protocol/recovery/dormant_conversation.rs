//! Defers the work that a conversation must do after the engine opens or the Router instance changes.
//!
//! That work sends messages, so the conversation stays *dormant* until the engine decides to wake it.

use std::collections::BTreeSet;

use crate::values::RecordHash;

/// What a dormant conversation must do when it wakes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DeferredWork {
    /// Resend any messages that a restart may have interrupted.
    Resume,
    /// Catch up, and re-anchor if the conversation is not anchored to the current Router instance.
    Recover,
}

/// The state that determines which messages are resent after a restart.
#[derive(Clone, Debug, Default)]
pub(crate) struct ResumeState {
    unsent_copies: Vec<RecordHash>,
    /// The plaintexts of the messages that are already in the outbox.
    pending: BTreeSet<Vec<u8>>,
}

impl ResumeState {
    /// Returns the staged records whose action-certified copy has not been queued yet.
    pub(crate) fn records_with_unsent_copy(&self) -> &[RecordHash] {
        &self.unsent_copies
    }

    /// Returns whether a message is already in the outbox, and so must not be queued again.
    pub(crate) fn is_in_outbox(&self, plaintext: &[u8]) -> bool {
        self.pending.contains(plaintext)
    }

    /// Forgets which messages were in the outbox, because they have been discarded.
    pub(super) fn clear_outbox_messages(&mut self) {
        self.pending.clear();
    }
}

/// The resumption or recovery that a dormant conversation has deferred until it wakes.
#[derive(Clone, Debug, Default)]
pub(crate) struct DormantConversationState {
    /// The work to do on waking, or `None` while the conversation is awake.
    work: Option<DeferredWork>,
    /// What to resend after the restart. Present from engine startup until the conversation first wakes or
    /// recovers.
    resume: Option<ResumeState>,
}

impl DormantConversationState {
    /// Creates the state for a conversation loaded from the store. `records_with_unsent_copy` lists the
    /// staged records whose action-certified copy has not been queued yet.
    pub(crate) fn after_restart(unsent_copies: Vec<RecordHash>) -> Self {
        let pending = BTreeSet::new();
        DormantConversationState {
            work: None,
            resume: Some(ResumeState {
                unsent_copies,
                pending,
            }),
        }
    }

    /// Records at startup that a message is still in the outbox.
    pub(crate) fn restore_outbox_message(&mut self, plaintext: Vec<u8>) {
        self.resume.get_or_insert_default().pending.insert(plaintext);
    }

    /// Makes the conversation dormant with `work` to do on waking, replacing any work deferred earlier.
    pub(crate) fn defer(&mut self, work: DeferredWork) {
        self.work = Some(work);
    }

    /// Marks the conversation as awake, and returns the deferred work, if any.
    pub(crate) fn wake(&mut self) -> Option<DeferredWork> {
        self.work.take()
    }

    /// Returns the deferred work without waking the conversation.
    pub(crate) fn deferred_work(&self) -> Option<DeferredWork> {
        self.work
    }

    pub(crate) fn take_resume_state(&mut self) -> Option<ResumeState> {
        self.resume.take()
    }

    pub(crate) fn is_awake(&self) -> bool {
        self.work.is_none()
    }
}
