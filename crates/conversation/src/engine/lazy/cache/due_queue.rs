//! A priority queue of the conversations that must be loaded, earliest first. Start at `DueQueue::choose`.
//!
//! The queue itself is an index in the store ([`Index::Work`]). This type scans it a few pages at a time, and gives the
//! free cache slots to the due rows. For fairness, each party (a user, or an agent without one) may take only a fraction of
//! the slots, and all strangers count as one party. The rows of a party at its limit wait for a later scan.

use std::iter::repeat_n;

use super::weight;
use crate::engine::io::OpenError;
use crate::engine::io::limits::PARTIES_TO_FILL_CACHE;
use crate::engine::io::timing::CONTENDED_TICK_MS;
use crate::store::rows::{Due, Index, IndexRow, Party, SummaryRow};
use crate::store::{Corruption, Key, Read, Source, Table};
use crate::values::ConversationId;

/// The sizes of the pages that one tick reads. Most ticks need only the first few rows of the queue.
const PAGE_ROWS: [u32; 3] = [4, 64, 256];

/// One scan of the queue. Each tick continues where the last one stopped, so a party with thousands of due conversations
/// cannot hide those behind them.
#[derive(Debug, Default)]
struct Scan {
    /// The cursor: the last key that was read.
    after: Option<Key>,
    /// Whether a row was added during the scan, or was chosen and then not loaded. It may lie before `after`.
    is_outdated: bool,
    /// The parties that had no slot left. `None` stands for all strangers.
    at_limit: Vec<Option<Party>>,
}

/// The in-memory state of the queue's reader.
#[derive(Debug, Default)]
pub(super) struct DueQueue {
    scan: Scan,
    /// The parties whose rows the last complete scan had to skip.
    waiting: Vec<Option<Party>>,
    /// Whether a conversation is due, and all slots are taken.
    is_full: bool,
    /// When the queue is worth reading again.
    next_ms: Option<u64>,
}

impl DueQueue {
    /// Notes that the queue has a conversation that is due at this time.
    pub(super) fn on_added(&mut self, at_ms: u64) {
        self.scan.is_outdated |= self.scan.after.is_some();
        self.on_due(at_ms);
    }

    fn on_due(&mut self, at_ms: u64) {
        self.next_ms = Some(self.next_ms.map_or(at_ms, |next_ms| next_ms.min(at_ms)));
    }

    pub(super) fn next_ms(&self) -> Option<u64> {
        self.next_ms
    }

    /// Whether a due conversation waits for a slot that this party has.
    pub(super) fn is_contended(&self, payer: Option<Party>) -> bool {
        self.is_full || self.waiting.contains(&payer)
    }

    /// Whether a due conversation waits to be chosen.
    pub(super) fn has_waiting(&self, with_strangers: bool, now_ms: u64) -> bool {
        let counts = |payer: &Option<Party>| with_strangers || payer.is_some();
        self.is_full || self.waiting.iter().any(counts) || self.next_ms.is_some_and(|at_ms| at_ms <= now_ms)
    }

    /// Returns the due conversations that get some of the `slots`. `taken` has the party of each slot that is in use.
    /// `is_skipped` names the conversations whose rows are out of date: the loaded ones, and those that this batch has
    /// changed.
    pub(super) fn choose(
        &mut self,
        source: &dyn Source,
        slots: usize,
        mut taken: Vec<Option<Party>>,
        is_skipped: &dyn Fn(&ConversationId) -> bool,
        now_ms: u64,
    ) -> Result<Vec<(Due, SummaryRow)>, OpenError> {
        let mut chosen = Vec::new();
        if self.next_ms.take_if(|at_ms| *at_ms <= now_ms).is_none() {
            return Ok(chosen);
        }
        self.is_full = false;
        let per_party = slots.div_ceil(PARTIES_TO_FILL_CACHE);
        for rows_max in PAGE_ROWS {
            let after = self.scan.after.clone().unwrap_or(Index::Work.prefix());
            let page = source.page(Table::Summaries, &after, rows_max)?;
            for (key, _) in page.rows {
                let row = IndexRow::parse(&key)?;
                let due_ms = row.number;
                if due_ms > now_ms {
                    self.on_due(due_ms);
                    self.end_scan(now_ms);
                    return Ok(chosen);
                }
                if is_skipped(&row.conversation_id) {
                    // Only the cursor moves.
                } else if taken.len() >= slots {
                    self.is_full = true;
                    self.on_due(now_ms + CONTENDED_TICK_MS);
                    return Ok(chosen);
                } else if taken.iter().filter(|payer| **payer == row.party).count() < per_party {
                    let (due, summary) = read_due(source, row.conversation_id)?;
                    taken.extend(repeat_n(row.party, weight::slots(&summary, slots)));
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

/// Reads the summary that a row of the queue points to.
fn read_due(source: &dyn Source, id: ConversationId) -> Result<(Due, SummaryRow), OpenError> {
    let key = SummaryRow::key_of(id);
    let summary: Option<SummaryRow> = source
        .read(&[Read::Row(Table::Summaries, key.clone())])?
        .row(&key)?;
    let problem = "the due queue names a conversation that is not due";
    summary
        .and_then(|summary| Some((summary.due?, summary)))
        .ok_or_else(|| Corruption::at(Table::Summaries, &key, problem).into())
}
