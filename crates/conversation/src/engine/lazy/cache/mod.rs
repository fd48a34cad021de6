//! The conversation cache of a lazy engine: decides which conversations are in memory. Start at
//! `ConversationCache`.
//!
//! The cache only does the bookkeeping, and other parts of the engine hold the conversations. There are two
//! ways to load one:
//!
//! - **On demand,** when an input refers to it. This never waits, and may temporarily exceed the capacity.
//! - **On schedule,** when it is due. A periodic *tick* gives the free slots to due conversations, and the
//!   next tick loads them.
//!
//! The [`StoreReader`] shows only committed rows, so a conversation is evicted only at the end of a batch
//! that is committed immediately.
//!
//! | file | purpose |
//! | - | - |
//! | `entry` | decides when one conversation is evicted, and when it is due again |
//! | `summary_store` | reads and writes the summaries of conversations that are not loaded |
//! | `scheduler` | decides when the next tick runs, and tracks what it loads |
//! | `due_queue` | decides which due conversations get the free slots |
//! | `quarantine` | keeps a conversation that crashes the process from causing a crash loop |
//! | `memory_weight` | decides how many slots a conversation takes, and which have too many notices to stay |

mod due_queue;
mod entry;
mod memory_weight;
mod quarantine;
mod scheduler;
mod summary_store;

use std::iter::repeat_n;

use litemap::LiteMap;

use self::due_queue::DueQueue;
use self::quarantine::{CrashSuspectGate, LoadDecision};
use self::scheduler::TickScheduler;
use self::summary_store::SummaryStore;
use crate::engine::io::timing::{CONTENDED_TICK_MS, TICK_MS};
use crate::engine::io::{CacheEvent, Effect, OpenError, StepBuilder};
use crate::store::rows::{ConversationSummaryRow, IndexRange, IndexRow, LoadSchedule, Party};
use crate::store::{Key, StoreReader};
use crate::values::ConversationId;

pub(crate) use self::entry::{CacheEntry, EvictionInputs, EvictionPressure};

/// A lazy engine's cache bookkeeping: an entry for each loaded conversation, and access to the stored
/// summaries of the unloaded ones.
pub(crate) struct ConversationCache {
    /// The capacity of the cache. A large conversation takes several slots.
    slots: usize,
    entries: LiteMap<ConversationId, CacheEntry>,
    summaries: SummaryStore,
    scheduler: TickScheduler,
    due_queue: DueQueue,
}

impl ConversationCache {
    /// Creates an empty cache. Its first tick fires immediately and reads the queue of due conversations.
    pub(crate) fn new(source: Box<dyn StoreReader>, slots: usize, builder: &mut StepBuilder<'_>) -> Self {
        let mut cache = ConversationCache {
            slots,
            entries: LiteMap::new(),
            summaries: SummaryStore::new(source),
            scheduler: TickScheduler::new(),
            due_queue: DueQueue::default(),
        };
        cache.due_queue.on_added(0);
        cache.set_timer(builder);
        cache
    }

    pub(crate) fn store_reader(&self) -> &dyn StoreReader {
        self.summaries.store_reader()
    }

    pub(crate) fn get(&self, id: &ConversationId) -> Option<&CacheEntry> {
        self.entries.get(id)
    }

    pub(crate) fn get_mut(&mut self, id: &ConversationId) -> Option<&mut CacheEntry> {
        self.entries.get_mut(id)
    }

    pub(crate) fn ids(&self) -> Vec<ConversationId> {
        self.entries.keys().copied().collect()
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.scheduler.is_closing()
    }

    /// Returns whether any conversation is due but not loaded yet. Strangers' conversations that are held
    /// back by their slot limit count only if `with_strangers` is set.
    pub(crate) fn has_waiting_loads(&self, with_strangers: bool, now_ms: u64) -> bool {
        !self.scheduler.next_loads().is_empty()
            || self.summaries.has_uncommitted()
            || self.due_queue.has_waiting_loads(with_strangers, now_ms)
    }

    /// Returns a conversation's latest summary, including uncommitted changes, or `None` if the conversation
    /// is unknown.
    pub(crate) fn summary(&self, id: &ConversationId) -> Result<Option<ConversationSummaryRow>, OpenError> {
        match self.entries.get(id) {
            Some(entry) => Ok(entry.summary().cloned()),
            None => self.summaries.get(id),
        }
    }

    /// Reads one page of an index. Returns the summaries that its rows point to, and the cursor for the next
    /// page.
    pub(crate) fn index_page(
        &self,
        after: &Key,
        rows_max: u32,
    ) -> Result<(Vec<ConversationSummaryRow>, Option<Key>), OpenError> {
        let (ids, next) = self.summaries.index_page(after, rows_max)?;
        let mut summaries = Vec::new();
        for id in &ids {
            summaries.extend(self.summary(id)?);
        }
        Ok((summaries, next))
    }

    /// Returns the rows of `index` whose conversations are not loaded.
    pub(crate) fn unloaded_index_rows(&self, index: IndexRange<'_>) -> Result<Vec<IndexRow>, OpenError> {
        let mut rows = self.summaries.index_rows(index)?;
        rows.retain(|row| !self.entries.contains_key(&row.conversation_id));
        Ok(rows)
    }

    /// Returns the earliest time at which a conversation is due, ignoring uncommitted changes.
    pub(crate) fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        self.summaries.first_due_ms()
    }

    /// Adds the entry for a conversation that was just loaded. If `summary` is `None`, adds a negative entry,
    /// which caches that the conversation does not exist.
    pub(crate) fn insert(
        &mut self,
        id: ConversationId,
        summary: Option<ConversationSummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        self.summaries.on_loaded(&id);
        self.entries.insert(id, CacheEntry::new(summary, builder.now_ms));
        self.set_timer(builder);
    }

    /// Stores the summary of a loaded conversation, if it has changed.
    pub(crate) fn store_summary(
        &mut self,
        id: ConversationId,
        summary: Option<ConversationSummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        let entry = self.entries.get_mut(&id);
        // A conversation without a cache entry is assumed to be new. If it is in fact stored but was never
        // loaded, `before` is wrong and the store rejects the whole commit.
        let [before, after] = match entry {
            Some(entry) => entry.replace_summary(summary),
            None => [None, summary],
        };
        summary_store::commit_if_changed(id, before, after, builder);
    }

    /// Marks a topic's conversation as due, because a webhook or the sweep for lost webhooks reported an
    /// envelope at `position`. `should_read` returns whether a summary shows that the envelope was already
    /// read.
    pub(crate) fn on_new_envelope(
        &mut self,
        topic: &str,
        position: u64,
        should_read: &dyn Fn(&ConversationSummaryRow) -> bool,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let now_ms = builder.now_ms;
        for entry in self.entries_for_topic(topic) {
            entry.on_new_envelope(position, now_ms);
        }
        for row in self.unloaded_index_rows(IndexRange::Topic(topic))? {
            let Some(summary) = self
                .summary(&row.conversation_id)?
                .filter(|summary| !should_read(summary))
            else {
                continue;
            };
            // Another webhook neither postpones a due conversation nor ends its quarantine.
            if summary.due.is_none_or(|due| due.at_ms > now_ms && due.tries == 0) {
                let due = LoadSchedule {
                    at_ms: now_ms,
                    since_ms: now_ms,
                    tries: 0,
                };
                self.summaries.reschedule_load(summary, due, builder);
            }
        }
        Ok(())
    }

    pub(crate) fn on_subscribed(&mut self, topic: &str, now_ms: u64) {
        for entry in self.entries_for_topic(topic) {
            entry.on_subscribed(now_ms);
        }
    }

    fn entries_for_topic(&mut self, topic: &str) -> impl Iterator<Item = &mut CacheEntry> {
        let entries = self.entries.iter_mut().map(|(_, entry)| entry);
        entries.filter(move |entry| {
            entry
                .summary()
                .is_some_and(|row| row.topic.as_deref() == Some(topic))
        })
    }

    /// Returns the conversations loaded since the last call, each with whether it should send a nudge to wake
    /// its sleeping members.
    pub(crate) fn complete_loads(&mut self, now_ms: u64) -> Vec<(ConversationId, bool)> {
        self.entries
            .iter_mut()
            .filter_map(|(id, entry)| Some((*id, entry.complete_load(now_ms)?)))
            .collect()
    }

    /// Quarantines a conversation for a day, and notifies the host. After that, the conversation gets one
    /// more load attempt.
    pub(crate) fn quarantine(
        &mut self,
        summary: ConversationSummaryRow,
        damage: Option<OpenError>,
        builder: &mut StepBuilder<'_>,
    ) {
        let address = summary.address.clone();
        builder.emit(Effect::Cache(CacheEvent::Quarantined { address, damage }));
        let due = quarantine::retry_schedule(builder.now_ms);
        self.summaries.reschedule_load(summary, due, builder);
    }

    /// Starts a tick (one round of the cache's periodic work), and returns the conversations to load now.
    pub(crate) fn start_tick(&mut self) -> Vec<ConversationId> {
        self.scheduler.start_tick(|id| self.entries.contains_key(id))
    }

    /// Stops ticking, and rolls back the load attempts recorded for conversations that were chosen but not
    /// yet loaded.
    pub(crate) fn close(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        for id in self.scheduler.close(builder) {
            if !self.entries.contains_key(&id)
                && let Some(summary) = self.summaries.get(&id)?
                && let Some(mut due) = summary.due
            {
                due.tries = due.tries.saturating_sub(1);
                self.summaries.reschedule_load(summary, due, builder);
            }
        }
        Ok(())
    }

    /// Returns how urgently a loaded conversation's slot is needed. `taken` is the result of
    /// [`slots_needed`](Self::slots_needed).
    pub(crate) fn eviction_pressure(&self, id: &ConversationId, taken: usize) -> EvictionPressure {
        let summary = self.get(id).and_then(CacheEntry::summary);
        let payer = summary.and_then(|summary| summary.payer);
        // A conversation with many post notices yields its slots even if it was loaded on schedule. Otherwise
        // it could crowd out one that the host has requested.
        let gives_way = !self.scheduler.loaded_on_schedule().contains(id)
            || summary.is_some_and(|row| memory_weight::notice_slots(row) > 0);
        if self.is_closing() {
            EvictionPressure::Closing
        } else if (taken > self.slots && gives_way) || self.due_queue.is_slot_contended(payer) {
            EvictionPressure::Contended
        } else {
            EvictionPressure::None
        }
    }

    /// Returns the conversations that must be evicted immediately because too many post notices are in memory
    /// ([`EvictionPressure::Overflow`]).
    pub(crate) fn overflow_evictions(&self) -> Vec<ConversationId> {
        memory_weight::overflow_evictions(&self.entries)
    }

    /// Returns the total number of slots that the loaded conversations need, which may exceed the capacity.
    pub(crate) fn slots_needed(&self) -> usize {
        self.occupied_slots(&self.ids()).len()
    }

    /// Returns one element per slot that these conversations occupy, identifying the party it is charged to
    /// (`None` for strangers).
    fn occupied_slots(&self, ids: &[ConversationId]) -> Vec<Option<Party>> {
        let mut taken = Vec::new();
        for entry in ids
            .iter()
            .filter_map(|id| self.get(id))
            .filter(|entry| entry.takes_slot())
        {
            let Some(summary) = entry.summary() else {
                continue;
            };
            taken.extend(repeat_n(
                summary.payer,
                memory_weight::slots_needed(summary, self.slots),
            ));
        }
        taken
    }

    /// Returns the conversations that will be evicted at the end of the current batch.
    pub(crate) fn planned_evictions(&self) -> Vec<ConversationId> {
        let planned_evictions = self.entries.iter().filter(|(_, entry)| entry.is_evicting());
        planned_evictions.map(|(id, _)| *id).collect()
    }

    /// Removes a conversation's entry, then stores and returns its final summary. Call
    /// [`store_summary`](Self::store_summary) first.
    pub(crate) fn evict(
        &mut self,
        id: ConversationId,
        builder: &mut StepBuilder<'_>,
    ) -> Option<ConversationSummaryRow> {
        let [before, summary] = self.entries.remove(&id)?.evict();
        self.summaries.replace(id, before, summary.clone(), builder);
        let address = summary.as_ref()?.address.clone();
        // This effect cannot be deferred, so it forces the batch to be committed immediately.
        builder.emit(Effect::Cache(CacheEvent::Unloaded {
            conversation_id: id,
            address,
        }));
        summary
    }

    /// Finishes a batch: if a tick is in progress, assigns the free slots to due conversations, and then sets
    /// the timer for the next tick.
    pub(crate) fn end_batch(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        if self.scheduler.end_tick() {
            self.choose_next_loads(builder)?;
        }
        for (id, summary) in self.summaries.end_batch() {
            if let Some(due) = summary.and_then(|summary| summary.due)
                && !self.scheduler.next_loads().contains(&id)
            {
                self.due_queue.on_added(due.at_ms);
            }
        }
        self.set_timer(builder);
        Ok(())
    }

    /// Chooses the conversations that the next tick will load, and records a load attempt for each.
    /// Quarantines any that have had too many attempts.
    fn choose_next_loads(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        let now_ms = builder.now_ms;
        // Only scheduled loads count against the capacity here. Any member's invitation loads its
        // conversation on demand, so a stranger could otherwise starve the due queue.
        let taken = self.occupied_slots(self.scheduler.loaded_on_schedule());
        let is_skipped =
            |id: &ConversationId| self.entries.contains_key(id) || self.summaries.is_uncommitted(id);
        let candidates =
            self.due_queue
                .assign_slots(&self.summaries, self.slots, taken, &is_skipped, now_ms)?;

        let mut gate = CrashSuspectGate::new(self.entries.values().any(CacheEntry::is_crash_suspect));
        for (mut due, summary) in candidates {
            due.tries += 1;
            match gate.decide_load(due.tries) {
                LoadDecision::Load => {
                    self.scheduler.schedule_load(summary.conversation_id);
                    self.summaries.reschedule_load(summary, due, builder);
                }
                LoadDecision::Postpone => self.due_queue.on_added(now_ms + TICK_MS),
                LoadDecision::Quarantine => self.quarantine(summary, None, builder),
            }
        }
        Ok(())
    }

    /// Schedules the next tick for the earliest time at which a conversation may need to be loaded or
    /// evicted.
    fn set_timer(&mut self, builder: &mut StepBuilder<'_>) {
        let pause_ms = if self.entries.len() > self.slots {
            CONTENDED_TICK_MS
        } else {
            TICK_MS
        };
        let times = [
            (!self.scheduler.next_loads().is_empty()).then_some(builder.now_ms),
            (!self.entries.is_empty()).then_some(builder.now_ms + pause_ms),
            self.due_queue.next_due_ms(),
        ];
        if let Some(at_ms) = times.into_iter().flatten().min() {
            self.scheduler.schedule_tick(at_ms, builder);
        }
    }
}
