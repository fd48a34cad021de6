//! Decides when the cache's next *tick* runs, and tracks the conversations that ticks load.
//!
//! A scheduled load takes two ticks. The first chooses the conversation and commits a load attempt, and the
//! second loads it. The attempt therefore counts even if the load crashes the process.

use crate::engine::io::{StepBuilder, TimerId};
use crate::values::ConversationId;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum TickPhase {
    /// Between two ticks. Holds the time of the next one, if its timer is set.
    Waiting(Option<u64>),
    /// A tick is running, and ends with the current batch.
    Ticking,
    /// The engine is about to close, and accepts no more work.
    Closing,
}

/// The tick timer, and the conversations that are loaded on schedule rather than on demand.
pub(super) struct TickScheduler {
    phase: TickPhase,
    /// The conversations that the next tick loads.
    next_loads: Vec<ConversationId>,
    /// The conversations that earlier ticks have loaded.
    scheduled_loads: Vec<ConversationId>,
}

impl TickScheduler {
    pub(super) fn new() -> Self {
        TickScheduler {
            phase: TickPhase::Waiting(None),
            next_loads: Vec::new(),
            scheduled_loads: Vec::new(),
        }
    }

    pub(super) fn is_closing(&self) -> bool {
        self.phase == TickPhase::Closing
    }

    /// Returns the conversations that the next tick loads.
    pub(super) fn next_loads(&self) -> &[ConversationId] {
        &self.next_loads
    }

    /// Returns the conversations that were loaded on schedule, including any that were evicted since the last
    /// tick.
    pub(super) fn loaded_on_schedule(&self) -> &[ConversationId] {
        &self.scheduled_loads
    }

    /// Makes the next tick load a conversation.
    pub(super) fn schedule_load(&mut self, id: ConversationId) {
        self.next_loads.push(id);
    }

    /// Starts a tick (one round of the cache's periodic work), and returns the conversations to load now.
    pub(super) fn start_tick(&mut self, is_loaded: impl Fn(&ConversationId) -> bool) -> Vec<ConversationId> {
        if self.is_closing() {
            return Vec::new();
        }
        self.phase = TickPhase::Ticking;
        self.scheduled_loads.retain(is_loaded);
        self.scheduled_loads.extend(&self.next_loads);
        std::mem::take(&mut self.next_loads)
    }

    /// Ends the running tick, and returns whether there was one.
    pub(super) fn end_tick(&mut self) -> bool {
        let was_ticking = self.phase == TickPhase::Ticking;
        if was_ticking {
            self.phase = TickPhase::Waiting(None);
        }
        was_ticking
    }

    /// Sets the timer so that the next tick runs no later than `at_ms`. Does nothing during a tick or while
    /// closing.
    pub(super) fn schedule_tick(&mut self, at_ms: u64, builder: &mut StepBuilder<'_>) {
        if let TickPhase::Waiting(timer_ms) = self.phase
            && timer_ms.is_none_or(|timer_ms| at_ms < timer_ms)
        {
            self.phase = TickPhase::Waiting(Some(at_ms));
            builder.set_timer(TimerId::CacheTick, at_ms);
        }
    }

    /// Stops the ticks, and returns the conversations that the next tick would have loaded.
    pub(super) fn close(&mut self, builder: &mut StepBuilder<'_>) -> Vec<ConversationId> {
        self.phase = TickPhase::Closing;
        builder.cancel_timer(TimerId::CacheTick);
        std::mem::take(&mut self.next_loads)
    }
}
