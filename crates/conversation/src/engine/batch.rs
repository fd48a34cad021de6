//! Group commit: joins the steps of several inputs into one commit, and defers commits that nobody waits for (decision
//! 0032).
//!
//! A deferred step is lost in a crash together with its cursor, so its messages are read again.

use super::Engine;
use super::io::limits::DEFERRED_TRANSITIONS_MAX;
use super::io::timing::COMMIT_DELAY_MS;
use super::io::{Context, Effect, Step, TimerId};
use crate::store::Transition;

/// The steps since the last commit. The shell [`add`](Self::add)s a step for each ready input, and then calls
/// [`end`](Self::end). Drop the batch together with its engine.
#[derive(Debug, Default)]
pub struct Batch {
    step: Step,
    /// Whether somebody waits for the commit.
    is_hurried: bool,
    /// Whether [`TimerId::Commit`] is set.
    is_deferred: bool,
}

impl Batch {
    /// Starts with the step of [`Engine::open`].
    pub fn new(step: Step) -> Self {
        Batch {
            step,
            is_hurried: true,
            is_deferred: false,
        }
    }

    /// Appends a step.
    pub fn add(&mut self, step: Step) {
        self.is_hurried |= !can_wait(&step);
        for transition in step.transitions {
            // A member that is behind moves its cursor over thousands of envelopes that change nothing else.
            if let (Some(Transition::AdvanceCursor(last)), Transition::AdvanceCursor(next)) =
                (self.step.transitions.last(), &transition)
                && last.cursor.feed == next.cursor.feed
            {
                self.step.transitions.pop();
            }
            self.step.transitions.push(transition);
        }
        self.step.effects.extend(step.effects);
        self.step.arrivals.extend(step.arrivals);
        for advance in step.advances {
            let advances = &mut self.step.advances;
            advances.retain(|earlier| earlier.conversation_id != advance.conversation_id);
            advances.push(advance);
        }
    }

    /// Makes the next [`end`](Self::end) defer nothing. Call it when [`TimerId::Commit`] fires, when the host reads the
    /// store, and before closing.
    pub fn hurry(&mut self) {
        self.is_hurried = true;
    }

    /// Lets the engine begin its publishes, and returns the step to commit and carry out now.
    ///
    /// If the commit can wait, that step only sets and cancels timers. Timers do not survive a crash, so they need no
    /// commit.
    pub fn end(&mut self, engine: &mut Engine, context: Context<'_>) -> Step {
        let id = TimerId::Commit;
        let at_ms = context.now_ms + COMMIT_DELAY_MS;
        self.add(engine.begin(context));
        if self.is_hurried || !(1..=DEFERRED_TRANSITIONS_MAX).contains(&self.step.transitions.len()) {
            if self.is_deferred {
                self.step.effects.push(Effect::CancelTimer { id });
            }
            return std::mem::take(self).step;
        }
        let mut timers = Step::default();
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

/// Whether nobody waits for a step's commit.
fn can_wait(step: &Step) -> bool {
    let is_quiet = |effect| is_timer(effect) || matches!(effect, &Effect::Progress { .. });
    step.is_behind || (step.transitions.iter().all(is_intermediate) && step.effects.iter().all(is_quiet))
}

fn is_timer(effect: &Effect) -> bool {
    matches!(effect, Effect::SetTimer { .. } | Effect::CancelTimer { .. })
}

/// Whether a transition only records traffic. It adds no record to the history, and stores no request of the host.
fn is_intermediate(transition: &Transition) -> bool {
    // The engine reads the due queue from the store, so a change of that queue cannot wait.
    if let Transition::KeepSummary(summary) = transition {
        return summary.keeps_due();
    }
    matches!(
        transition,
        Transition::AdvanceCursor(_)
            | Transition::LockProposal(_)
            | Transition::MergeEvidence(_)
            | Transition::AddLateEvidence(_)
            | Transition::StageRecord(_)
            | Transition::KeepNotice(_)
            | Transition::KeepBuckets(_)
            | Transition::KeepPage(_)
            | Transition::Enqueue(_)
            | Transition::AttachObligation(_)
            | Transition::CompleteOutbound(_)
    )
}
