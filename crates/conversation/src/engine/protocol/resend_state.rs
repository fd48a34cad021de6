//! Suppresses needless resends of messages that are already on the topic. Start at `ResendState`.
//!
//! Once a proposal has been read back, it stays on the topic until a later post is proposed, so another copy
//! would not help an absent member. Without this suppression, an agent that starts afresh for each webhook
//! would resend at every start. Resends resume when another member sends a message.

use crate::values::ActionHash;

/// The hash of the locked action, and whether its record is staged.
pub(super) type LockProgress = (ActionHash, bool);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum ResendPhase {
    /// The open proposal is resent on its normal schedule.
    #[default]
    Active,
    /// The open proposal is resent only until it has been read back from the topic.
    UntilEcho,
    /// Like `UntilEcho`, the open proposal is resent only until it has been read back. In addition, the
    /// local agent has held back its messages for the locked action, which it normally resends at startup.
    Withholding(LockProgress),
}

/// What the conversation must do when resends resume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum ResumeAction {
    Nothing,
    /// Set the resend timer.
    Wait,
    /// Resend the local signature, vote and proposal.
    Repeat,
}

/// Tracks whether one conversation's resends are active or suppressed. In its methods, `sleeps` indicates
/// that the local agent starts afresh for each piece of work.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ResendState {
    phase: ResendPhase,
}

impl ResendState {
    /// Records that a proposal was opened.
    pub(super) fn on_proposed(&mut self, sleeps: bool) {
        self.phase = if sleeps {
            ResendPhase::UntilEcho
        } else {
            ResendPhase::Active
        };
    }

    /// Records that an action was already locked at startup, and suppresses further resends for it. A
    /// sleeping agent has withheld its messages about that action, whereas any other agent has just resent
    /// them once.
    pub(super) fn on_restart(&mut self, found: LockProgress, sleeps: bool) {
        self.phase = if sleeps {
            ResendPhase::Withholding(found)
        } else {
            ResendPhase::UntilEcho
        };
    }

    /// Returns whether the resend timer may send the open proposal again.
    pub(super) fn allows_resend(&self, is_read_back: bool) -> bool {
        !is_read_back || self.phase == ResendPhase::Active
    }

    /// Resumes resends, because another member is online. Withheld messages are no longer needed if the
    /// locked action has progressed in the meantime.
    pub(super) fn resume(&mut self, lock_progress: Option<LockProgress>) -> ResumeAction {
        match std::mem::take(&mut self.phase) {
            ResendPhase::Active => ResumeAction::Nothing,
            ResendPhase::Withholding(found) if Some(found) == lock_progress => ResumeAction::Repeat,
            ResendPhase::UntilEcho | ResendPhase::Withholding(_) => ResumeAction::Wait,
        }
    }

    /// Returns whether a new local post should trigger a resend of the open proposal, which is the case if
    /// that proposal has been withheld since a restart. The resend matters because the invitations published
    /// with a first post may have expired.
    pub(super) fn on_new_local_post(&mut self) -> bool {
        let is_withheld = matches!(self.phase, ResendPhase::Withholding(_));
        if is_withheld {
            self.phase = ResendPhase::UntilEcho;
        }
        is_withheld
    }
}
