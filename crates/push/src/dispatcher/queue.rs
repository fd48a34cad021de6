//! The queue of recipients that are due for a push in one lane (browsers, webhooks or the Worker's own
//! agents), served round robin by account. Start at `CandidateQueue::refill`.
//!
//! The durable queue is the column `recipient.due_ms`. This module caches its front, to avoid re-reading rows
//! for every push. Entries can be stale, so the caller checks each against its row.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    rc::Rc,
};

use bytes::Bytes;
use conclave_sql::{Sql, SqlError, Value};

use super::{
    concurrency_slots::{PushCandidate, RecipientLane},
    recipients::agent_from_row,
};

/// The maximum number of recipients due for a push that each queue reads ahead into memory. The rest wait in
/// the database, in the order in which they became due.
pub const READ_AHEAD_MAX: usize = 10_000;
/// The number of additions after which a full queue is reloaded from the database. The amortised cost is ten
/// rows read per addition.
const ADDED_MAX: usize = READ_AHEAD_MAX / 10;

const DUE_AFTER_CURSOR: &str = "SELECT due_ms, id, account, host, agent FROM recipient \
     WHERE lane = ?1 AND (due_ms, id) > (?2, ?3) AND due_ms <= ?4 ORDER BY due_ms, id LIMIT ?5";

#[derive(Debug, Default)]
pub(super) struct CandidateQueue {
    /// The `due_ms` and `id` of the last row read. Every recipient up to this position is either in the queue
    /// or has an attempt in flight.
    cursor: (u64, Bytes),
    candidates: BTreeSet<Rc<PushCandidate>>,
    /// Each account's candidates, keyed by the account's turn number. The account with the lowest number has
    /// waited longest.
    rotation: BTreeMap<u64, VecDeque<Rc<PushCandidate>>>,
    turns: BTreeMap<String, u64>,
    last_turn: u64,
    /// The number of candidates added since `refill` last started from an empty queue.
    added: usize,
}

impl CandidateQueue {
    /// Loads the recipients that have become due into the queue.
    pub(super) fn refill(
        &mut self,
        sql: &impl Sql,
        lane: RecipientLane,
        now_ms: u64,
    ) -> Result<(), SqlError> {
        if now_ms < self.cursor.0 {
            // The clock moved backwards, so some queued entries are no longer due.
            self.clear();
        }
        self.clear_if_stale();
        let was_empty = self.candidates.is_empty();
        let parameters = [
            lane.into(),
            Value::integer(self.cursor.0)?,
            Value::Blob(self.cursor.1.clone()),
            Value::integer(now_ms)?,
            Value::integer(READ_AHEAD_MAX.saturating_sub(self.candidates.len()) as u64)?,
        ];
        for row in sql.query(DUE_AFTER_CURSOR, &parameters)? {
            let candidate = PushCandidate {
                recipient: row.blob(1)?,
                lane,
                account: row.text(2)?.to_owned(),
                host: row.text(3)?.to_owned(),
                agent: agent_from_row(&row, 4)?,
            };
            self.cursor = (row.unsigned(0)?, candidate.recipient.clone());
            self.push(candidate);
        }
        if was_empty {
            self.added = 0;
        }
        Ok(())
    }

    /// Queues a recipient whose `due_ms` was just updated, if `refill` has already read past that position
    /// and would miss it.
    pub(super) fn on_rescheduled(&mut self, candidate: PushCandidate, due_ms: u64) {
        if (due_ms, &candidate.recipient) <= (self.cursor.0, &self.cursor.1) {
            self.push(candidate);
        }
        self.clear_if_stale();
    }

    /// Clears the queue if it is full and may be clogged with stale entries. A stale entry is only discovered
    /// when a concurrency slot is free for it, so an account that is at its concurrency limit could otherwise
    /// fill the queue and starve everyone else, by repeatedly changing or deleting its recipients.
    fn clear_if_stale(&mut self) {
        if self.candidates.len() >= READ_AHEAD_MAX && self.added >= ADDED_MAX {
            self.clear();
        }
    }

    /// Empties the queue, so that `refill` starts again from the first row.
    pub(super) fn clear(&mut self) {
        *self = Self::default();
    }

    /// Iterates over the candidates, starting with those of the account that has waited longest.
    pub(super) fn iter(&self) -> impl Iterator<Item = &PushCandidate> {
        self.rotation.values().flatten().map(Rc::as_ref)
    }

    /// Removes a candidate and moves its account to the back of the rotation.
    pub(super) fn remove(&mut self, candidate: &PushCandidate) {
        self.candidates.remove(candidate);
        let turn = self.turns.get(&candidate.account);
        if let Some(waiting) = turn.and_then(|turn| self.rotation.get_mut(turn))
            && let Some(index) = waiting.iter().position(|other| **other == *candidate)
        {
            waiting.remove(index);
        }
        self.move_to_back(&candidate.account);
    }

    /// Moves an account to the back of the round-robin rotation.
    pub(super) fn move_to_back(&mut self, account: &str) {
        let turn = self.turns.remove(account);
        let waiting = turn.and_then(|turn| self.rotation.remove(&turn));
        if let Some(waiting) = waiting.filter(|waiting| !waiting.is_empty()) {
            *self.account_queue_mut(account) = waiting;
        }
    }

    fn push(&mut self, candidate: PushCandidate) {
        let candidate = Rc::new(candidate);
        if self.candidates.insert(Rc::clone(&candidate)) {
            self.added += 1;
            self.account_queue_mut(&candidate.account)
                .push_back(Rc::clone(&candidate));
        }
    }

    /// Returns the account's waiting candidates, adding the account to the back of the rotation if it is not
    /// in it yet.
    fn account_queue_mut(&mut self, account: &str) -> &mut VecDeque<Rc<PushCandidate>> {
        self.last_turn += 1;
        let turn = self.turns.entry(account.to_owned()).or_insert(self.last_turn);
        self.rotation.entry(*turn).or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn repeatedly_rescheduling_one_recipient_to_new_hosts_does_not_fill_the_queue() {
        let mut queue = CandidateQueue::default();
        let mut most = 0;
        for host in 0..2 * READ_AHEAD_MAX {
            let moved = PushCandidate {
                recipient: Bytes::new(),
                lane: RecipientLane::Webhooks,
                account: "mover".to_owned(),
                host: host.to_string(),
                agent: None,
            };
            queue.on_rescheduled(moved, 0);
            most = most.max(queue.candidates.len());
        }
        assert_eq!(
            most,
            READ_AHEAD_MAX - 1,
            "`refill` always has room for another recipient"
        );
    }
}
