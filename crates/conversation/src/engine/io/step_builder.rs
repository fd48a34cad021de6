//! Collects the transitions and effects of the step being built.

use conclave_crypto::Randomness;

use super::effect::{Effect, EngineStep, PostProgress, SentPost};
use super::error::SendError;
use super::ignore_reason::IgnoreReason;
use super::input::{RequestId, StepContext, TimerId};
use crate::store::Transition;

/// The step being built for one input, with the current time and the source of randomness.
pub(crate) struct StepBuilder<'a> {
    pub(crate) now_ms: u64,
    pub(crate) randomness: &'a mut dyn Randomness,
    pub(crate) step: EngineStep,
}

impl<'a> StepBuilder<'a> {
    pub(crate) fn new(context: StepContext<'a>) -> Self {
        StepBuilder {
            now_ms: context.now_ms,
            randomness: context.randomness,
            step: EngineStep::default(),
        }
    }

    /// Appends a transition to commit.
    pub(crate) fn commit(&mut self, transition: impl Into<Transition>) {
        self.step.transitions.push(transition.into());
    }

    /// Appends an effect to carry out after the commit.
    pub(crate) fn emit(&mut self, effect: Effect) {
        self.step.effects.push(effect);
    }

    /// Sets a timer after the commit. `at_ms` is a time on the context's clock.
    pub(crate) fn set_timer(&mut self, id: TimerId, at_ms: u64) {
        self.emit(Effect::SetTimer { id, at_ms });
    }

    /// Cancels a timer after the commit.
    pub(crate) fn cancel_timer(&mut self, id: TimerId) {
        self.emit(Effect::CancelTimer { id });
    }

    /// Reports the result of a send after the commit.
    pub(crate) fn emit_send_result(&mut self, request_id: RequestId, result: Result<SentPost, SendError>) {
        self.emit(Effect::Sent { request_id, result });
    }

    /// Reports a post's progress after the commit.
    pub(crate) fn report_post(&mut self, post: PostProgress) {
        self.emit(Effect::PostChanged(Box::new(post)));
    }

    /// Records why the delivered envelope, or one of its messages, is ignored.
    pub(crate) fn ignore(&mut self, reason: IgnoreReason) {
        self.step.ignored.push(reason);
    }
}
