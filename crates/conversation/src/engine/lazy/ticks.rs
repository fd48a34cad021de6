//! Carries facts between `residence` and the other parts of a lazy engine (decision 0074). Start at `Engine::make_round`.

use super::cache::{Facts, Residence};
use crate::engine::Engine;
use crate::engine::io::{Context, Feed, Step, StepBuilder, Use};
use crate::engine::run::Touched;
use crate::engine::topics::{Verdict, Watched};

impl Engine {
    /// Handles [`TimerId::Round`](crate::engine::TimerId::Round): loads the conversations whose turn it is, and decides which leave at
    /// the end of the batch.
    pub fn make_round(&mut self, shell: &dyn Use, context: Context<'_>) -> Step {
        self.step(Touched::None, context, |engine, builder| {
            engine.prove_residents(builder);
            engine.judge_residents(shell, builder.now_ms);
            for id in engine
                .residence
                .as_mut()
                .map(Residence::begin_round)
                .unwrap_or_default()
            {
                let _ = engine.need(&id, builder);
            }
        })
    }

    /// Stops reading, and lets every conversation leave at the end of the batch. When that is committed,
    /// [`first_due_ms`](Self::first_due_ms) says when to open the engine again.
    pub fn rest(&mut self, shell: &dyn Use, context: Context<'_>) -> Step {
        self.step(Touched::None, context, |engine, builder| {
            let Some(residence) = &mut engine.residence else {
                return;
            };
            let rested = residence.rest(builder);
            let _ = engine.or_stop(rested);
            engine.judge_residents(shell, builder.now_ms);
            engine.feeds.cursors_mut().store_invitations(builder);
            engine.feeds.stop_all(builder);
        })
    }

    /// Whether [`rest`](Self::rest) was called, so that no feed may be opened any more.
    pub(crate) fn is_closing(&self) -> bool {
        self.residence.as_ref().is_some_and(Residence::is_resting)
    }

    /// Lets the conversations leave that a round has judged, and gives their places to others.
    pub(crate) fn end_round(&mut self, builder: &mut StepBuilder<'_>) {
        self.unload_leaving(builder);
        let ended = self
            .residence
            .as_mut()
            .map(|residence| residence.end_batch(builder));
        let _ = self.or_stop(ended.transpose());
    }

    fn prove_residents(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self.residence.as_ref().map(Residence::ids).unwrap_or_default() {
            if self
                .resident(&id)
                .is_some_and(|resident| resident.prove(builder.now_ms))
            {
                self.keep_summary(id, builder);
            }
        }
    }

    fn judge_residents(&mut self, shell: &dyn Use, now_ms: u64) {
        let Some(mut residence) = self.residence.take() else {
            return;
        };
        let taken = residence.places_needed();
        for id in residence.ids() {
            let facts = self.topics.get(&id).map(|watched| self.facts(watched, shell));
            let pressure = residence.pressure(&id, taken);
            if let Some(resident) = residence.get_mut(&id) {
                resident.judge(facts.unwrap_or_default(), pressure, now_ms);
            }
        }
        self.residence = Some(residence);
    }

    fn facts(&self, watched: &Watched, shell: &dyn Use) -> Facts {
        let (id, feed) = (watched.id(), Feed::Conversation(watched.id()));
        let conversation = self.conversations.get(&id);
        let is_at_head = !self.is_behind(watched)
            && self
                .reading(feed)
                .is_some_and(|reading| shell.is_read_to_head(reading));
        let instance = self.shared.instance().filter(|_| is_at_head);
        let is_waiting = conversation
            .is_some_and(|stored| stored.view().unfinished > 0 || stored.stall(&self.shared).is_some());
        Facts {
            is_pinned: conversation.is_some_and(|stored| {
                stored.held_items().answers > 0 || stored.senders().any(|send| shell.awaits(send))
            }) || self
                .waiting
                .iter()
                .any(|send| *send.membership.conversation_id() == id),
            is_sending: self.is_sending(watched),
            has_feed: watched.is_read() && watched.keys().is_some(),
            head: instance.map(|instance| {
                (
                    instance,
                    self.feeds.cursors().read_up_to(feed, instance).unwrap_or(0),
                )
            }),
            is_recovering: conversation.is_some_and(|stored| !stored.is_recovered()),
            has_deliveries: self.shared.deliveries().has_pending(&id),
            is_waiting,
            needs_nudge: is_waiting && self.may_nudge(watched),
            lacks_room: matches!(watched.verdict(), Some(Verdict::Waits | Verdict::UsedUp(_))),
        }
    }
}
