//! Runs the conversation cache's periodic work. Start at `Engine::tick_cache`.
//!
//! A *tick* has two halves. When its timer fires, the engine plans evictions and loads the conversations that
//! the previous tick chose. At the end of that batch of inputs, `end_tick` carries out the evictions and
//! chooses due conversations for the free slots. An input in between can still cancel an eviction.
//!
//! A *batch* is a group of inputs that share one commit. The *shell* is the engine's caller, which performs
//! the I/O.

use super::cache::{ConversationCache, EvictionInputs, EvictionPressure};
use crate::engine::Engine;
use crate::engine::dispatch::AffectedConversations;
use crate::engine::io::{EngineStep, Feed, ShellState, StepBuilder, StepContext};
use crate::engine::topics::{ReadStatus, WatchedConversation};

impl Engine {
    /// Handles [`TimerId::CacheTick`](crate::engine::TimerId::CacheTick): loads the conversations chosen by
    /// the previous tick, and decides which ones to evict at the end of the batch.
    pub fn tick_cache(&mut self, shell: &dyn ShellState, context: StepContext<'_>) -> EngineStep {
        self.run_step(AffectedConversations::None, context, |engine, builder| {
            engine.clear_stable_load_attempts(builder);
            engine.plan_evictions(shell, builder.now_ms);
            for id in engine
                .cache
                .as_mut()
                .map(ConversationCache::start_tick)
                .unwrap_or_default()
            {
                engine.load_if_possible(&id, builder);
            }
        })
    }

    /// Returns whether the loaded conversations hold too many open post notices. If so, the shell should end
    /// its batch and call [`tick_cache`](Self::tick_cache) without waiting for the timer.
    pub fn is_cache_overfull(&self) -> bool {
        self.cache
            .as_ref()
            .is_some_and(|cache| !cache.overflow_evictions().is_empty())
    }

    /// Stops reading all feeds, and evicts every conversation at the end of the batch. Once that batch is
    /// committed, [`first_due_ms`](Self::first_due_ms) returns when to reopen the engine.
    pub fn unload_all(&mut self, shell: &dyn ShellState, context: StepContext<'_>) -> EngineStep {
        self.run_step(AffectedConversations::None, context, |engine, builder| {
            let Some(cache) = &mut engine.cache else {
                return;
            };
            let closed = cache.close(builder);
            engine.stop_on_error(closed);
            engine.plan_evictions(shell, builder.now_ms);
            engine.feeds.cursors_mut().store_invitations(builder);
            engine.feeds.stop_all(builder);
        })
    }

    /// Returns whether [`unload_all`](Self::unload_all) has been called, after which no more feeds may be
    /// opened.
    pub(crate) fn is_closing(&self) -> bool {
        self.cache.as_ref().is_some_and(ConversationCache::is_closing)
    }

    /// Carries out the planned evictions, and assigns the free cache slots to due conversations. Runs at the
    /// end of every batch.
    pub(crate) fn end_tick(&mut self, builder: &mut StepBuilder<'_>) {
        self.unload_evicted(builder);
        let ended = self.cache.as_mut().map(|cache| cache.end_batch(builder));
        self.stop_on_error(ended.transpose());
    }

    /// Clears the crash-loop counter (`tries`) of each conversation that has been loaded for a while without
    /// a crash.
    fn clear_stable_load_attempts(&mut self, builder: &mut StepBuilder<'_>) {
        for id in self
            .cache
            .as_ref()
            .map(ConversationCache::ids)
            .unwrap_or_default()
        {
            if self
                .cache_entry(&id)
                .is_some_and(|entry| entry.clear_load_attempts_if_stable(builder.now_ms))
            {
                self.store_summary(id, builder);
            }
        }
    }

    fn plan_evictions(&mut self, shell: &dyn ShellState, now_ms: u64) {
        let Some(mut cache) = self.cache.take() else {
            return;
        };
        let taken = cache.slots_needed();
        let overflow = cache.overflow_evictions();
        for id in cache.ids() {
            let inputs = self
                .topics
                .get(&id)
                .map(|watched| self.eviction_inputs(watched, shell));
            let pressure = if overflow.contains(&id) && !cache.is_closing() {
                EvictionPressure::Overflow
            } else {
                cache.eviction_pressure(&id, taken)
            };
            if let Some(entry) = cache.get_mut(&id) {
                entry.plan_eviction(inputs.unwrap_or_default(), pressure, now_ms);
            }
        }
        self.cache = Some(cache);
    }

    /// Collects the state that the eviction policy needs for a conversation, from the engine's parts and from
    /// the shell.
    fn eviction_inputs(&self, watched: &WatchedConversation, shell: &dyn ShellState) -> EvictionInputs {
        let id = watched.id();
        let feed = Feed::Conversation(watched.id());
        let conversation = self.conversations.get(&id);
        let is_at_head = !self.is_reading_throttled(watched)
            && self
                .reader_id(feed)
                .is_some_and(|reader_id| shell.is_caught_up(reader_id));
        let instance = self.shared.router_instance().filter(|_| is_at_head);
        let is_waiting = conversation.is_some_and(|stored| {
            stored.view().unfinished > 0 || stored.current_stall(&self.shared).is_some()
        });
        EvictionInputs {
            is_pinned: conversation.is_some_and(|stored| {
                stored.item_counts().responses > 0
                    || stored.waiting_requests().any(|send| shell.is_send_awaited(send))
            }) || self
                .waiting_sends
                .iter()
                .any(|send| *send.membership.conversation_id() == id),
            is_sending: self.is_sending(watched),
            has_feed: watched.should_read() && watched.keys().is_some(),
            head: instance.map(|instance| {
                (
                    instance,
                    self.feeds.cursors().read_position(feed, instance).unwrap_or(0),
                )
            }),
            is_recovering: conversation.is_some_and(|stored| !stored.is_operating_normally()),
            is_recovery_postponed: conversation.is_some_and(|stored| stored.is_recovery_postponed()),
            has_deliveries: self.shared.deliveries().has_pending(&id),
            is_waiting,
            needs_nudge: is_waiting && self.may_send_wake_up_nudge(watched),
            lacks_room: matches!(
                watched.read_status(),
                Some(ReadStatus::Pending | ReadStatus::QuotaExhausted(_))
            ),
        }
    }
}
