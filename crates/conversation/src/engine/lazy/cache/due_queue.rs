//! A priority queue of the conversations that are due to be loaded, earliest first. Start at
//! `DueQueue::assign_slots`.
//!
//! The queue itself is an index in the store ([`IndexRange::Work`]). `DueQueue` scans it a few pages at a
//! time, and assigns the free cache slots to the due rows. For fairness, each party (a user, or an agent
//! without a user) may take only a fraction of the slots, and all strangers count as one party. The rows of a
//! party that is at its limit are left for a later scan.

use std::iter::repeat_n;

use super::memory_weight;
use super::summary_store::SummaryStore;
use crate::engine::io::OpenError;
use crate::engine::io::limits::PARTIES_TO_FILL_CACHE;
use crate::engine::io::timing::CONTENDED_TICK_MS;
use crate::store::rows::{ConversationSummaryRow, IndexRange, IndexRow, LoadSchedule, Party};
use crate::store::{CorruptRowError, Key, Table};
use crate::values::ConversationId;

/// The sizes of the successive pages that one tick reads from the due queue. Most ticks need only the first
/// few rows.
const PAGE_ROWS: [u32; 3] = [4, 64, 256];

/// The state of one pass over the due queue. Each tick resumes where the previous one stopped, so a party
/// with thousands of due conversations cannot starve the ones queued behind them.
#[derive(Debug, Default)]
struct DueQueueScan {
    /// The last key that was read, after which the scan resumes.
    after: Option<Key>,
    /// Whether the scan may have missed a row before `after`, because a row was added during the scan, or
    /// because a conversation was given a cache slot but then not loaded.
    is_outdated: bool,
    /// The parties whose rows were skipped because they had reached their slot limit. `None` stands for all
    /// strangers.
    at_limit: Vec<Option<Party>>,
}

/// The in-memory state for scanning the stored queue of conversations that are due to be loaded.
#[derive(Debug, Default)]
pub(super) struct DueQueue {
    scan: DueQueueScan,
    /// The parties whose rows the last complete scan skipped because they had reached their slot limit.
    waiting: Vec<Option<Party>>,
    /// Whether a conversation is due to be loaded but all cache slots are taken.
    is_full: bool,
    /// The time at which the queue should next be scanned.
    next_ms: Option<u64>,
}

impl DueQueue {
    /// Records that a conversation due at `at_ms` was added to the queue.
    pub(super) fn on_added(&mut self, at_ms: u64) {
        self.scan.is_outdated |= self.scan.after.is_some();
        self.on_due(at_ms);
    }

    fn on_due(&mut self, at_ms: u64) {
        self.next_ms = Some(self.next_ms.map_or(at_ms, |next_ms| next_ms.min(at_ms)));
    }

    pub(super) fn next_due_ms(&self) -> Option<u64> {
        self.next_ms
    }

    /// Returns whether a due conversation is waiting for a slot held by `payer`, because either the cache is
    /// full or that party is at its limit.
    pub(super) fn is_slot_contended(&self, payer: Option<Party>) -> bool {
        self.is_full || self.waiting.contains(&payer)
    }

    /// Returns whether any due conversation is waiting to be chosen. Strangers' conversations that are held
    /// back by their slot limit count only if `with_strangers` is set.
    pub(super) fn has_waiting_loads(&self, with_strangers: bool, now_ms: u64) -> bool {
        let counts = |payer: &Option<Party>| with_strangers || payer.is_some();
        self.is_full || self.waiting.iter().any(counts) || self.next_ms.is_some_and(|at_ms| at_ms <= now_ms)
    }

    /// Assigns the free slots to due conversations, and returns those conversations. `slots` is the cache's
    /// capacity, and `taken` lists the party of each slot in use. `is_skipped` identifies the conversations
    /// whose rows are stale because they are loaded or were changed by the current batch.
    pub(super) fn assign_slots(
        &mut self,
        summaries: &SummaryStore,
        slots: usize,
        mut taken: Vec<Option<Party>>,
        is_skipped: &dyn Fn(&ConversationId) -> bool,
        now_ms: u64,
    ) -> Result<Vec<(LoadSchedule, ConversationSummaryRow)>, OpenError> {
        let mut chosen = Vec::new();
        if self.next_ms.take_if(|at_ms| *at_ms <= now_ms).is_none() {
            return Ok(chosen);
        }
        self.is_full = false;
        let per_party = slots.div_ceil(PARTIES_TO_FILL_CACHE);
        for rows_max in PAGE_ROWS {
            let after = self.scan.after.clone().unwrap_or(IndexRange::Work.prefix());
            let page = summaries
                .store_reader()
                .page(Table::Summaries, &after, rows_max)?;
            for (key, _) in page.rows {
                let row = IndexRow::parse(&key)?;
                let due_ms = row.number;
                if due_ms > now_ms {
                    self.on_due(due_ms);
                    self.end_scan(now_ms);
                    return Ok(chosen);
                }
                if is_skipped(&row.conversation_id) {
                    // The row is stale, so just advance the cursor.
                } else if taken.len() >= slots {
                    self.is_full = true;
                    self.on_due(now_ms + CONTENDED_TICK_MS);
                    return Ok(chosen);
                } else if taken.iter().filter(|payer| **payer == row.party).count() < per_party {
                    let (due, summary) = read_due_summary(summaries, row.conversation_id)?;
                    taken.extend(repeat_n(row.party, memory_weight::slots_needed(&summary, slots)));
                    chosen.push((due, summary));
                } else if !self.scan.at_limit.contains(&row.party) {
                    self.scan.at_limit.push(row.party);
                }
                self.scan.after = Some(key);
            }
            if page.next.is_none() {
                self.end_scan(now_ms);
                return Ok(chosen);
            }
            self.scan.after = page.next;
        }
        self.on_due(now_ms);
        Ok(chosen)
    }

    fn end_scan(&mut self, now_ms: u64) {
        let scan = std::mem::take(&mut self.scan);
        self.waiting = scan.at_limit;
        if scan.is_outdated || !self.waiting.is_empty() {
            self.on_due(now_ms + CONTENDED_TICK_MS);
        }
    }
}

/// Reads the summary and due time of a conversation listed in the due queue.
fn read_due_summary(
    summaries: &SummaryStore,
    id: ConversationId,
) -> Result<(LoadSchedule, ConversationSummaryRow), OpenError> {
    let problem = "the due queue lists a conversation that is not due";
    summaries
        .get(&id)?
        .and_then(|summary| Some((summary.due?, summary)))
        .ok_or_else(|| {
            CorruptRowError::at(Table::Summaries, &ConversationSummaryRow::key_for(id), problem).into()
        })
}
