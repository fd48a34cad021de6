//! Suppresses needless resends of messages that are on the topic already. Start at `ResendState`.
//!
//! A proposal that was read back stays on the topic until a later post is proposed, so a copy helps no absent member.
//! Without this, a program that starts anew for each webhook would resend at every start. Resends resume when another
//! member writes.

use crate::values::ActionHash;

/// The locked action, and whether its record is staged.
pub(super) type LockProgress = (ActionHash, bool);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Phase {
    /// The open proposal is resent on its schedule.
    #[default]
    Active,
    /// It is resent only until it is read back.
    UntilEcho,
    /// As `UntilEcho`, and the messages that a restart sends again were not sent. They were about this lock.
    Withholding(LockProgress),
}

/// What the conversation must do when resends resume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
pub(super) enum Resumption {
    Nothing,
    /// Set the resend timer.
    Wait,
    /// Send the local signature, vote and proposal again.
    Repeat,
}

/// Whether one conversation resends its messages. `sleeps` says whether the local agent is a program that starts anew for
/// each piece of work.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ResendState {
    phase: Phase,
}

impl ResendState {
    /// Notes that a proposal was opened.
    pub(super) fn on_proposed(&mut self, sleeps: bool) {
        self.phase = if sleeps { Phase::UntilEcho } else { Phase::Active };
    }

    /// Notes that a restart found a lock. A program that sleeps has sent nothing about it, and any other agent one copy.
    pub(super) fn on_restart(&mut self, found: LockProgress, sleeps: bool) {
        self.phase = if sleeps {
            Phase::Withholding(found)
        } else {
            Phase::UntilEcho
        };
    }

    /// Whether the resend timer may send the open proposal again.
    pub(super) fn allows_resend(&self, is_read_back: bool) -> bool {
        !is_read_back || self.phase == Phase::Active
    }

    /// Resumes resends, because another member is online. What was withheld is needless once the action has moved on.
    pub(super) fn resume(&mut self, lock_progress: Option<LockProgress>) -> Resumption {
        match std::mem::take(&mut self.phase) {
            Phase::Active => Resumption::Nothing,
            Phase::Withholding(found) if Some(found) == lock_progress => Resumption::Repeat,
            Phase::UntilEcho | Phase::Withholding(_) => Resumption::Wait,
        }
    }

    /// Decides whether a new local post brings a copy of the open proposal. The earlier invitations may have expired.
    pub(super) fn on_post(&mut self) -> bool {
        let is_withheld = matches!(self.phase, Phase::Withholding(_));
        if is_withheld {
            self.phase = Phase::UntilEcho;
        }
        is_withheld
    }
}
