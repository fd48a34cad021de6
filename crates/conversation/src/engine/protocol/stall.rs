//! Decides when to tell the host application about a stall or the progress of a recovery. This has no effect
//! on the protocol.
//!
//! The protocol never replaces a stalled proposal, so the host application needs to know which members it is
//! waiting for.

use crate::engine::io::timing::STALL_WAIT_MS;
use crate::engine::io::{Effect, RecoveryState, Stall, StepBuilder, TimerId};
use crate::values::{ActionHash, ConversationId};
use crate::verification::Position;

/// A conversation's waiting state. Any change resets the stall timer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Wait {
    /// Not waiting, or recovering with retries left.
    #[default]
    Not,
    /// The conversation is waiting at this position in the chain: either for the local proposal or a locked
    /// action to be certified, or for another member's post that a local post must follow.
    Open(Position, Option<ActionHash>),
    /// Recovering, with no retries left.
    Paused,
}

/// The stall and recovery state last reported for a conversation.
#[derive(Clone, Debug, Default)]
pub(super) struct Reported {
    wait: Wait,
    /// Whether the current wait has lasted for [`STALL_WAIT_MS`].
    lasts: bool,
    stall: Option<Stall>,
    recovery: Option<RecoveryState>,
}

impl Reported {
    /// Records what the conversation is currently waiting for, resetting the stall timer if that has changed.
    /// Returns whether the wait counts as a stall.
    pub(super) fn on_wait(&mut self, wait: Wait, id: ConversationId, builder: &mut StepBuilder<'_>) -> bool {
        if wait != self.wait {
            match (self.wait, wait) {
                (_, Wait::Open(..)) => builder.set_timer(TimerId::Stall(id), builder.now_ms + STALL_WAIT_MS),
                (Wait::Open(..), _) => builder.cancel_timer(TimerId::Stall(id)),
                _ => {}
            }
            (self.wait, self.lasts) = (wait, false);
        }
        wait == Wait::Paused || self.lasts
    }

    pub(super) fn on_timer(&mut self) {
        self.lasts = matches!(self.wait, Wait::Open(..));
    }

    /// Reports the stall, if it changed.
    pub(super) fn show_stall(
        &mut self,
        stall: Option<Stall>,
        conversation_id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) {
        if stall != self.stall {
            self.stall.clone_from(&stall);
            builder.effect(Effect::Stalled {
                conversation_id,
                stall,
            });
        }
    }

    /// Reports the state of the recovery, if it changed.
    pub(super) fn show_recovery(
        &mut self,
        recovery: Option<RecoveryState>,
        conversation_id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) {
        if recovery != self.recovery {
            self.recovery.clone_from(&recovery);
            builder.effect(Effect::Recovery {
                conversation_id,
                recovery,
            });
        }
    }
}
