//! Decides when to tell the host application about a stall or the progress of a recovery. This has no effect
//! on the protocol.
//!
//! The protocol never replaces a stalled proposal, so the host application needs to know which members it is
//! waiting for.

use crate::engine::io::timing::STALL_WAIT_MS;
use crate::engine::io::{ConversationStall, Effect, RecoveryState, StepBuilder, TimerId};
use crate::values::{ActionHash, ConversationId};
use crate::verification::HistoryPosition;

/// A conversation's waiting state. Any change resets the stall timer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum WaitState {
    /// Not waiting, or recovering with retries left.
    #[default]
    NotWaiting,
    /// The conversation is waiting at this position in the chain: either for the local proposal or a locked
    /// action to be certified, or for another member's post that a local post must follow.
    Open(HistoryPosition, Option<ActionHash>),
    /// Recovering, with no retries left.
    Paused,
}

/// The stall and recovery state last reported for a conversation.
#[derive(Clone, Debug, Default)]
pub(super) struct StatusReporter {
    wait: WaitState,
    /// Whether the current wait has lasted for [`STALL_WAIT_MS`].
    is_stalled: bool,
    stall: Option<ConversationStall>,
    recovery: Option<RecoveryState>,
}

impl StatusReporter {
    /// Records what the conversation is currently waiting for, resetting the stall timer if that has changed.
    /// Returns whether the wait counts as a stall.
    pub(super) fn set_wait_state(
        &mut self,
        wait: WaitState,
        id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> bool {
        if wait != self.wait {
            match (self.wait, wait) {
                (_, WaitState::Open(..)) => {
                    builder.set_timer(TimerId::Stall(id), builder.now_ms + STALL_WAIT_MS)
                }
                (WaitState::Open(..), _) => builder.cancel_timer(TimerId::Stall(id)),
                _ => {}
            }
            (self.wait, self.is_stalled) = (wait, false);
        }
        wait == WaitState::Paused || self.is_stalled
    }

    pub(super) fn on_timer(&mut self) {
        self.is_stalled = matches!(self.wait, WaitState::Open(..));
    }

    /// Reports the stall, if it changed.
    pub(super) fn report_stall(
        &mut self,
        stall: Option<ConversationStall>,
        conversation_id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) {
        if stall != self.stall {
            self.stall.clone_from(&stall);
            builder.emit(Effect::Stalled {
                conversation_id,
                stall,
            });
        }
    }

    /// Reports the state of the recovery, if it changed.
    pub(super) fn report_recovery(
        &mut self,
        recovery: Option<RecoveryState>,
        conversation_id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) {
        if recovery != self.recovery {
            self.recovery.clone_from(&recovery);
            builder.emit(Effect::Recovery {
                conversation_id,
                recovery,
            });
        }
    }
}
