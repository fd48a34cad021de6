//! Group commit: combines the steps of several inputs into one commit, and defers commits that nothing is
//! waiting for (decision 0032).
//!
//! If a crash loses a deferred step, it also loses that step's cursor update, so the messages are read again.

use super::Engine;
use super::io::limits::DEFERRED_TRANSITIONS_MAX;
use super::io::timing::COMMIT_DELAY_MS;
use super::io::{Effect, EngineStep, PostStage, StepContext, TimerId};
use crate::store::Transition;

/// The steps accumulated since the last commit. The shell calls [`add`](Self::add) for each ready input's
/// step, and then [`end`](Self::end). Drop the batch together with its engine.
#[derive(Debug, Default)]
pub struct StepBatch {
    step: EngineStep,
    /// Whether something is waiting for the commit, so that it must not be deferred.
    must_commit: bool,
    /// Whether the commit has been deferred and the [`TimerId::Commit`] timer is set.
    is_deferred: bool,
}

impl StepBatch {
    /// Creates a batch containing the step returned by [`Engine::open`].
    pub fn new(step: EngineStep) -> Self {
        StepBatch {
            step,
            must_commit: true,
            is_deferred: false,
        }
    }

    /// Appends a step.
    pub fn add(&mut self, step: EngineStep) {
        self.must_commit |= !can_defer_commit(&step);
        for transition in step.transitions {
            // Coalesce consecutive cursor updates: a member that is catching up advances its cursor over
            // thousands of envelopes that change nothing else.
            if let (Some(Transition::AdvanceCursor(last)), Transition::AdvanceCursor(next)) =
                (self.step.transitions.last(), &transition)
                && last.cursor.feed == next.cursor.feed
            {
                self.step.transitions.pop();
            }
            self.step.transitions.push(transition);
        }
        for effect in step.effects {
            match self.superseded_report(&effect) {
                Some(earlier) => *earlier = effect,
                None => self.step.effects.push(effect),
            }
        }
        self.step.arrivals.extend(step.arrivals);
        for advance in step.progress_times {
            let advances = &mut self.step.progress_times;
            advances.retain(|earlier| earlier.conversation_id != advance.conversation_id);
            advances.push(advance);
        }
    }

    /// Returns the batch's latest post report, if `effect` is about the same post and content and can take
    /// its place. Reports keep their order, and a certification never overtakes another notification.
    fn superseded_report(&mut self, effect: &Effect) -> Option<&mut Effect> {
        let Effect::PostChanged(post) = effect else {
            return None;
        };
        let is_barrier = |earlier: &&mut Effect| match post.stage {
            PostStage::Certified => !is_timer(earlier),
            _ => matches!(earlier, Effect::PostChanged(_)),
        };
        let latest = self.step.effects.iter_mut().rfind(is_barrier)?;
        matches!(latest, Effect::PostChanged(earlier) if earlier.intent == post.intent).then_some(latest)
    }

    /// Forces the next [`end`](Self::end) to commit instead of deferring. Call it when [`TimerId::Commit`]
    /// fires, when the host reads the store, and before closing.
    pub fn force_commit(&mut self) {
        self.must_commit = true;
    }

    /// Lets the engine start its pending publishes, and returns the step to commit and carry out now.
    ///
    /// If the commit can be deferred, the returned step only sets and cancels timers. Timers do not survive a
    /// crash, so they need no commit.
    pub fn end(&mut self, engine: &mut Engine, context: StepContext<'_>) -> EngineStep {
        let id = TimerId::Commit;
        let at_ms = context.now_ms + COMMIT_DELAY_MS;
        self.add(engine.start_publishes(context));
        if self.must_commit || !(1..=DEFERRED_TRANSITIONS_MAX).contains(&self.step.transitions.len()) {
            if self.is_deferred {
                self.step.effects.push(Effect::CancelTimer { id });
            }
            return std::mem::take(self).step;
        }
        let mut timers = EngineStep::default();
        for effect in std::mem::take(&mut self.step.effects) {
            let step = if is_timer(&effect) {
                &mut timers
            } else {
                &mut self.step
            };
            step.effects.push(effect);
        }
        if !std::mem::replace(&mut self.is_deferred, true) {
            timers.effects.push(Effect::SetTimer { id, at_ms });
        }
        timers
    }
}

/// Returns whether a step's commit can be deferred, because nothing is waiting for it.
fn can_defer_commit(step: &EngineStep) -> bool {
    // A reader is waiting to see an announced post, but not its later progress.
    let is_quiet = |effect: &Effect| match effect {
        Effect::PostChanged(post) => post.stage != PostStage::Announced,
        _ => is_timer(effect),
    };
    step.is_behind || (step.transitions.iter().all(is_intermediate) && step.effects.iter().all(is_quiet))
}

fn is_timer(effect: &Effect) -> bool {
    matches!(effect, Effect::SetTimer { .. } | Effect::CancelTimer { .. })
}

/// Returns whether a transition only records intermediate protocol traffic, as opposed to appending a record
/// to the history or persisting a request from the host.
fn is_intermediate(transition: &Transition) -> bool {
    // The engine reads the queue of conversations that are due for loading from the store, so a change to
    // that queue must be committed without delay.
    if let Transition::PutConversationSummary(summary) = transition {
        return summary.is_schedule_unchanged();
    }
    matches!(
        transition,
        Transition::AdvanceCursor(_)
            | Transition::LockProposal(_)
            | Transition::MergeEvidence(_)
            | Transition::AddLateEvidence(_)
            | Transition::StageRecord(_)
            | Transition::PutPostNotice(_)
            | Transition::PutRateLimitBuckets(_)
            | Transition::PutRecordPage(_)
            | Transition::EnqueueOutbound(_)
            | Transition::EnqueueRecordCopy(_)
            | Transition::CompleteOutbound(_)
    )
}
