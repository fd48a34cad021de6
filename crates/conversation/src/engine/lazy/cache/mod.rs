//! The conversation cache of a lazy engine: decides which conversations are in memory. Start at `ConversationCache`.
//!
//! It has only the bookkeeping. The conversations themselves are in the engine's other parts. There are two ways to load
//! one:
//!
//! - **On demand,** when an input names it. This never waits, and may exceed the cache's capacity for a while.
//! - **On schedule,** when it is due. A periodic *tick* gives the free slots to due conversations, and the next tick loads
//!   them.
//!
//! A conversation that crashes the process, for example by using too much memory, causes a *reset*, and must not cause a
//! crash loop. So each scheduled load is first counted in the store as a *try*. After too many tries, or if its rows are
//! corrupt, the conversation is *quarantined*: it is not scheduled for a day.
//!
//! The [`Source`] shows only committed rows. So a conversation is evicted only at the end of a batch that is committed at
//! once, and the summaries that the batch changes are read from memory until then.
//!
//! | file | purpose |
//! | - | - |
//! | `entry` | decides when one conversation is evicted, and when it is due again |
//! | `due_queue` | decides which due conversations get the free slots |
//! | `weight` | decides how many slots a conversation takes, and which ones have too many notices to stay |

mod due_queue;
mod entry;
mod weight;

use std::iter::repeat_n;

use litemap::LiteMap;

use self::due_queue::DueQueue;
use crate::engine::io::timing::{CONTENDED_TICK_MS, DAY_MS, TICK_MS};
use crate::engine::io::{CacheEvent, Effect, OpenError, StepBuilder, TimerId};
use crate::store::rows::{Due, Index, IndexRow, Party, SummaryRow};
use crate::store::transition::KeepSummary;
use crate::store::{Key, Read, Source, Table};
use crate::values::ConversationId;

pub(crate) use self::entry::{CacheEntry, ConversationFacts, Pressure};

/// Conversations with more tries than this are loaded one at a time, to learn which of them causes the resets.
const TRUSTED_TRIES_MAX: u32 = 2;

/// A conversation is quarantined after this many tries.
const TRIES_MAX: u32 = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Phase {
    /// Between two ticks. Has the time of the next one, if its timer is set.
    Waiting(Option<u64>),
    /// A tick has begun, and ends with the batch.
    Ticking,
    /// The engine is about to close, and takes no more work.
    Closing,
}

/// An entry for each loaded conversation, and access to the stored summaries of all others.
pub(crate) struct ConversationCache {
    source: Box<dyn Source>,
    /// The capacity.
    slots: usize,
    entries: LiteMap<ConversationId, CacheEntry>,
    /// The summaries that this batch has changed, of conversations that are not loaded.
    changed: LiteMap<ConversationId, Option<SummaryRow>>,
    /// The conversations that the next tick loads. Their try is stored first, so that it counts if the load ends in a
    /// reset.
    chosen: Vec<ConversationId>,
    /// The conversations that were loaded on schedule. Only their slots count as taken when due conversations are chosen.
    /// Otherwise a stranger could starve the due queue, because any member's invitation loads its conversation on demand.
    scheduled: Vec<ConversationId>,
    due_queue: DueQueue,
    phase: Phase,
}

impl ConversationCache {
    /// Creates an empty cache. Its first tick comes at once, and reads the due queue.
    pub(crate) fn new(source: Box<dyn Source>, slots: usize, builder: &mut StepBuilder<'_>) -> Self {
        let mut cache = ConversationCache {
            source,
            slots,
            entries: LiteMap::new(),
            changed: LiteMap::new(),
            chosen: Vec::new(),
            scheduled: Vec::new(),
            due_queue: DueQueue::default(),
            phase: Phase::Waiting(None),
        };
        cache.due_queue.on_added(0);
        cache.set_timer(builder);
        cache
    }

    pub(crate) fn source(&self) -> &dyn Source {
        &*self.source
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
        self.phase == Phase::Closing
    }

    /// Whether a due conversation is not loaded yet.
    pub(crate) fn has_waiting(&self, with_strangers: bool, now_ms: u64) -> bool {
        !self.chosen.is_empty()
            || !self.changed.is_empty()
            || self.due_queue.has_waiting(with_strangers, now_ms)
    }

    /// A conversation's latest summary, even if that is not committed yet. `None` if the conversation is unknown.
    pub(crate) fn summary(&self, id: &ConversationId) -> Result<Option<SummaryRow>, OpenError> {
        if let Some(entry) = self.entries.get(id) {
            return Ok(entry.summary().cloned());
        }
        if let Some(changed) = self.changed.get(id) {
            return Ok(changed.clone());
        }
        let key = SummaryRow::key_of(*id);
        let rows = self.source.read(&[Read::Row(Table::Summaries, key.clone())])?;
        Ok(rows.row(&key)?)
    }

    /// Reads one page of an index. Returns the summaries that its rows point to, and the cursor for the next page.
    pub(crate) fn page(
        &self,
        after: &Key,
        rows_max: u32,
    ) -> Result<(Vec<SummaryRow>, Option<Key>), OpenError> {
        let is_of_index = |key: &Key| key.parts().first() == after.parts().first();
        let (page, mut summaries) = (self.source.page(Table::Summaries, after, rows_max)?, Vec::new());
        for (key, _) in page.rows.iter().filter(|(key, _)| is_of_index(key)) {
            summaries.extend(self.summary(&IndexRow::parse(key)?.conversation_id)?);
        }
        Ok((summaries, page.next.filter(is_of_index)))
    }

    /// The rows of an index whose conversations are not loaded.
    pub(crate) fn unloaded(&self, index: Index<'_>) -> Result<Vec<IndexRow>, OpenError> {
        let rows = self
            .source
            .read(&[Read::Prefix(Table::Summaries, index.prefix())])?;
        let mut found = Vec::new();
        for key in rows.keys(Table::Summaries) {
            let row = IndexRow::parse(key)?;
            found.extend((!self.entries.contains_key(&row.conversation_id)).then_some(row));
        }
        Ok(found)
    }

    /// The earliest time in the committed due queue.
    pub(crate) fn first_due_ms(&self) -> Result<Option<u64>, OpenError> {
        let mut after = Some(Index::Work.prefix());
        while let Some(key) = after {
            let page = self.source.page(Table::Summaries, &key, 1)?;
            if let Some((key, _)) = page.rows.first() {
                return Ok(Some(IndexRow::parse(key)?.number));
            }
            after = page.next;
        }
        Ok(None)
    }

    /// Adds the entry of a conversation that was just loaded. Without a summary, it caches that no such conversation
    /// exists.
    pub(crate) fn insert(
        &mut self,
        id: ConversationId,
        summary: Option<SummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        self.changed.remove(&id);
        self.entries.insert(id, CacheEntry::new(summary, builder.now_ms));
        self.set_timer(builder);
    }

    /// Stores the summary of a loaded conversation, if it has changed.
    pub(crate) fn store_summary(
        &mut self,
        id: ConversationId,
        summary: Option<SummaryRow>,
        builder: &mut StepBuilder<'_>,
    ) {
        let entry = self.entries.get_mut(&id);
        // If the engine forgot to load a stored conversation, `before` is wrong, and the store refuses the whole commit.
        let [before, after] = match entry {
            Some(entry) => entry.replace_summary(summary),
            None => [None, summary],
        };
        commit(id, before, after, builder);
    }

    /// Reschedules a conversation that is not loaded.
    fn set_due(&mut self, summary: SummaryRow, due: Due, builder: &mut StepBuilder<'_>) {
        let (id, due) = (summary.conversation_id, Some(due));
        let after = SummaryRow {
            due,
            ..summary.clone()
        };
        if after != summary {
            self.changed.insert(id, Some(after.clone()));
            commit(id, Some(summary), Some(after), builder);
        }
    }

    /// Makes a topic's conversation due, because a webhook or a sweep has reported an envelope at `position`. `is_read`
    /// says whether a summary shows that this envelope was read already.
    pub(crate) fn on_new_envelope(
        &mut self,
        topic: &str,
        position: u64,
        is_read: &dyn Fn(&SummaryRow) -> bool,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), OpenError> {
        let now_ms = builder.now_ms;
        for entry in self.with_topic(topic) {
            entry.on_new_envelope(position, now_ms);
        }
        for row in self.unloaded(Index::Topic(topic))? {
            let Some(summary) = self
                .summary(&row.conversation_id)?
                .filter(|summary| !is_read(summary))
            else {
                continue;
            };
            // Another webhook neither postpones a due conversation nor ends its quarantine.
            if summary.due.is_none_or(|due| due.at_ms > now_ms && due.tries == 0) {
                let (at_ms, since_ms) = (now_ms, now_ms);
                self.set_due(
                    summary,
                    Due {
                        at_ms,
                        since_ms,
                        tries: 0,
                    },
                    builder,
                );
            }
        }
        Ok(())
    }

    pub(crate) fn on_subscribed(&mut self, topic: &str, now_ms: u64) {
        for entry in self.with_topic(topic) {
            entry.on_subscribed(now_ms);
        }
    }

    fn with_topic(&mut self, topic: &str) -> impl Iterator<Item = &mut CacheEntry> {
        let entries = self.entries.iter_mut().map(|(_, entry)| entry);
        entries.filter(move |entry| {
            entry
                .summary()
                .is_some_and(|row| row.topic.as_deref() == Some(topic))
        })
    }

    /// Returns the conversations that were loaded since the last call, each with whether a nudge is due.
    pub(crate) fn complete_loads(&mut self, now_ms: u64) -> Vec<(ConversationId, bool)> {
        self.entries
            .iter_mut()
            .filter_map(|(id, entry)| Some((*id, entry.complete_load(now_ms)?)))
            .collect()
    }

    /// Postpones a conversation for a day, and tells the host. After that day it gets one more try.
    pub(crate) fn quarantine(
        &mut self,
        summary: SummaryRow,
        damage: Option<OpenError>,
        builder: &mut StepBuilder<'_>,
    ) {
        let address = summary.address.clone();
        builder.effect(Effect::Cache(CacheEvent::Quarantined { address, damage }));
        let due = Due {
            at_ms: builder.now_ms + DAY_MS,
            since_ms: builder.now_ms,
            tries: TRIES_MAX - 1,
        };
        self.set_due(summary, due, builder);
    }

    /// Begins a tick. Returns the conversations to load now.
    pub(crate) fn begin_tick(&mut self) -> Vec<ConversationId> {
        if self.is_closing() {
            return Vec::new();
        }
        self.phase = Phase::Ticking;
        self.scheduled.retain(|id| self.entries.contains_key(id));
        self.scheduled.extend(&self.chosen);
        std::mem::take(&mut self.chosen)
    }

    /// Stops the ticks, and takes back the tries of the conversations that were chosen and are not loaded yet.
    pub(crate) fn close(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        self.phase = Phase::Closing;
        builder.cancel_timer(TimerId::CacheTick);
        for id in std::mem::take(&mut self.chosen) {
            let unloaded = self.summary(&id)?.filter(|_| self.get(&id).is_none());
            if let Some((mut due, summary)) = unloaded.and_then(|summary| Some((summary.due?, summary))) {
                due.tries = due.tries.saturating_sub(1);
                self.set_due(summary, due, builder);
            }
        }
        Ok(())
    }

    /// How urgently a loaded conversation's slot is needed. `taken` is the result of [`slots_needed`](Self::slots_needed).
    pub(crate) fn pressure(&self, id: &ConversationId, taken: usize) -> Pressure {
        let summary = self.get(id).and_then(CacheEntry::summary);
        let payer = summary.and_then(|summary| summary.payer);
        // One with many notices gives way even if it was scheduled, or it could keep one out that the host asks for.
        let gives_way =
            !self.scheduled.contains(id) || summary.is_some_and(|row| weight::notice_slots(row) > 0);
        if self.is_closing() {
            Pressure::Closing
        } else if (taken > self.slots && gives_way) || self.due_queue.is_contended(payer) {
            Pressure::Contended
        } else {
            Pressure::None
        }
    }

    /// The conversations under [`Pressure::Overflow`].
    pub(crate) fn overflow(&self) -> Vec<ConversationId> {
        weight::overflow(&self.entries)
    }

    /// The number of slots that all loaded conversations would need.
    pub(crate) fn slots_needed(&self) -> usize {
        self.taken(&self.ids()).len()
    }

    /// Lists the slots that these conversations take, each as the party that it counts against.
    fn taken(&self, ids: &[ConversationId]) -> Vec<Option<Party>> {
        let mut taken = Vec::new();
        for entry in ids
            .iter()
            .filter_map(|id| self.get(id))
            .filter(|entry| entry.takes_slot())
        {
            let Some(summary) = entry.summary() else {
                continue;
            };
            taken.extend(repeat_n(summary.payer, weight::slots(summary, self.slots)));
        }
        taken
    }

    /// The conversations that are evicted at the end of this batch.
    pub(crate) fn to_evict(&self) -> Vec<ConversationId> {
        let to_evict = self.entries.iter().filter(|(_, entry)| entry.is_evicting());
        to_evict.map(|(id, _)| *id).collect()
    }

    /// Removes an entry, and stores and returns its final summary. Call [`store_summary`](Self::store_summary) first.
    pub(crate) fn evict(&mut self, id: ConversationId, builder: &mut StepBuilder<'_>) -> Option<SummaryRow> {
        let [before, summary] = self.entries.remove(&id)?.evict();
        commit(id, before, summary.clone(), builder);
        self.changed.insert(id, summary.clone());
        let (conversation_id, address) = (id, summary.as_ref()?.address.clone());
        // The batch cannot defer this effect, so it is committed at once.
        builder.effect(Effect::Cache(CacheEvent::Unloaded {
            conversation_id,
            address,
        }));
        summary
    }

    /// Gives the free slots to due conversations if a tick ends with this batch, and sets the timer for the next tick.
    pub(crate) fn end_batch(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        if self.phase == Phase::Ticking {
            self.phase = Phase::Waiting(None);
            self.choose(builder)?;
        }
        for (id, summary) in std::mem::take(&mut self.changed) {
            if let Some(due) = summary
                .and_then(|summary| summary.due)
                .filter(|_| !self.chosen.contains(&id))
            {
                self.due_queue.on_added(due.at_ms);
            }
        }
        self.set_timer(builder);
        Ok(())
    }

    /// Chooses the conversations that the next tick loads, and counts a try for each. Quarantines those with too many.
    fn choose(&mut self, builder: &mut StepBuilder<'_>) -> Result<(), OpenError> {
        let (now_ms, taken) = (builder.now_ms, self.taken(&self.scheduled));
        let is_skipped = |id: &ConversationId| self.entries.contains_key(id) || self.changed.contains_key(id);
        let mut has_suspect = self.entries.values().any(CacheEntry::is_suspect);
        for (mut due, summary) in
            self.due_queue
                .choose(&*self.source, self.slots, taken, &is_skipped, now_ms)?
        {
            let id = summary.conversation_id;
            due.tries += 1;
            if due.tries > TRIES_MAX {
                self.quarantine(summary, None, builder);
            } else if due.tries > TRUSTED_TRIES_MAX && std::mem::replace(&mut has_suspect, true) {
                self.due_queue.on_added(now_ms + TICK_MS);
            } else {
                self.set_due(summary, due, builder);
                self.chosen.push(id);
            }
        }
        Ok(())
    }

    fn set_timer(&mut self, builder: &mut StepBuilder<'_>) {
        let (Phase::Waiting(set_ms), now_ms) = (self.phase, builder.now_ms) else {
            return;
        };
        let pause_ms = if self.entries.len() > self.slots {
            CONTENDED_TICK_MS
        } else {
            TICK_MS
        };
        let times = [
            (!self.chosen.is_empty()).then_some(now_ms),
            (!self.entries.is_empty()).then_some(now_ms + pause_ms),
            self.due_queue.next_ms(),
        ];
        let next_ms = times.into_iter().flatten().min();
        if let Some(at_ms) = next_ms.filter(|at_ms| set_ms.is_none_or(|set_ms| *at_ms < set_ms)) {
            self.phase = Phase::Waiting(Some(at_ms));
            builder.set_timer(TimerId::CacheTick, at_ms);
        }
    }
}

/// Writes a summary in this step, if it has changed.
fn commit(
    conversation_id: ConversationId,
    before: Option<SummaryRow>,
    after: Option<SummaryRow>,
    builder: &mut StepBuilder<'_>,
) {
    if before != after {
        builder.commit(KeepSummary {
            conversation_id,
            before: before.map(Box::new),
            after: after.map(Box::new),
        });
    }
}
