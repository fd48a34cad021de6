//! The commit loop's queue, bounded in both items and bytes. Start at `Queue::next`.
//!
//! An item that needs a locked topic is *parked* until the lock is released. Later items that share a topic
//! with it are parked too, so that a publish to many topics cannot starve.
//!
//! Items are ordered by self-clocked fair queueing between callers. An item's *finish tag* is its own work
//! plus the tag of its caller's previous item or the *virtual time* (the tag currently being served),
//! whichever is greater. The lowest tag is served first, so a small publish overtakes another caller's
//! backlog, while one caller's publishes to a topic stay in arrival order.

use std::collections::{BTreeMap, HashSet, VecDeque};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_proto::conclave::internal::v1::{
    Association, Claim, NewEnvelope, Precondition, PrepareResponse, StoreResponse,
};
use futures_channel::oneshot;

use super::{
    commit_decision::{DecisionError, PendingDecision},
    locks::{LockKey, LockTable, Transaction},
};

/// Maximum envelopes per batch. A single publish may exceed it.
const BATCH_ENVELOPES_MAX: usize = 1_000;
/// Maximum bytes per batch. A single publish may exceed it.
const BATCH_BYTES_MAX: usize = 8 << 20;
/// Maximum number of queued publishes.
const QUEUE_PUBLISHES_MAX: usize = 4_096;
/// Maximum queued bytes. A single publish may exceed it.
const QUEUE_BYTES_MAX: usize = 32 << 20;

/// The number of body bytes that count as one unit of work in fair queueing. Each envelope counts as one more
/// unit.
const BYTES_PER_WORK: usize = 4_096;
/// Maximum units of work in a batch that has several callers, so that a small publish does not have to wait
/// for a large one.
const SHARED_BATCH_WORK_MAX: u64 = 256;

/// Envelopes to store, with their preconditions, claims and associations.
#[derive(Clone, Debug, Default)]
pub(super) struct PublishContent {
    /// The callers charged for the publish. Fair queueing attributes the work to the first one.
    pub(super) callers: Vec<CallerId>,
    pub(super) envelopes: Vec<NewEnvelope>,
    pub(super) preconditions: Vec<Precondition>,
    pub(super) claims: Vec<Claim>,
    /// The identifier-to-inbox associations that the publish changes. They need no locks, because their
    /// sequence ids order them regardless of when they are written.
    pub(super) associations: Vec<Association>,
}

impl PublishContent {
    pub(super) fn bytes(&self) -> usize {
        self.envelopes.iter().map(|envelope| envelope.body.len()).sum()
    }

    /// Returns the lock keys for the distinct topics and claims.
    pub(super) fn lock_keys(&self) -> HashSet<LockKey> {
        let topics = self
            .envelopes
            .iter()
            .map(|envelope| LockKey::Topic(envelope.topic.clone()));
        let claims = self.claims.iter().map(|claim| LockKey::Claim(claim.key.clone()));
        topics.chain(claims).collect()
    }

    /// Returns the lowest index in the request of an envelope that has a precondition or claim.
    pub(super) fn first_condition_index(&self) -> Option<u32> {
        let preconditions = self.preconditions.iter().map(|condition| condition.index);
        preconditions
            .chain(self.claims.iter().map(|claim| claim.index))
            .min()
    }
}

/// A single-shard publish that is waiting to be committed.
#[derive(Debug)]
pub(super) struct PendingPublish {
    pub(super) content: PublishContent,
    pub(super) expected_router_instance: Option<String>,
    pub(super) reply: oneshot::Sender<Result<StoreResponse, Status>>,
}

/// This shard's part of a cross-shard publish, waiting to be prepared.
#[derive(Debug)]
pub(super) struct PendingPrepare {
    pub(super) transaction: Transaction,
    pub(super) content: PublishContent,
    /// Whether to wait for locked topics instead of responding with Busy.
    pub(super) wait: bool,
    /// Whether this shard is the coordinator, which needs no prepared rows because it makes the decision.
    pub(super) is_coordinator: bool,
    pub(super) reply: oneshot::Sender<Result<PrepareResponse, Status>>,
}

/// A unit of work for the commit loop.
#[derive(Debug)]
pub(super) enum WorkItem {
    Publish(PendingPublish),
    Prepare(PendingPrepare),
    /// The commit decision for a cross-shard publish that all participants have prepared. It is never
    /// blocked, because it already holds its locks.
    Decide(PendingDecision),
}

impl WorkItem {
    pub(super) fn content(&self) -> Option<&PublishContent> {
        match self {
            Self::Publish(waiting) => Some(&waiting.content),
            Self::Prepare(preparing) => Some(&preparing.content),
            Self::Decide(_) => None,
        }
    }

    fn reject(self, status: Status) {
        match self {
            Self::Publish(waiting) => drop(waiting.reply.send(Err(status))),
            Self::Prepare(preparing) => drop(preparing.reply.send(Err(status))),
            Self::Decide(deciding) => drop(deciding.reply.send(Err(DecisionError::Rejected(status)))),
        }
    }

    fn envelope_count(&self) -> usize {
        match self {
            Self::Decide(deciding) => deciding.local.envelopes.len(),
            _ => self.content().map_or(0, |content| content.envelopes.len()),
        }
    }
}

#[derive(Debug)]
struct QueueEntry {
    item: WorkItem,
    keys: HashSet<LockKey>,
    bytes: usize,
    caller: Option<CallerId>,
    work: u64,
    finish_tag: u64,
}

impl QueueEntry {
    /// Returns the entry's share of the queue's capacity, in bytes: its size, but at least
    /// `QUEUE_BYTES_MAX / QUEUE_PUBLISHES_MAX`.
    fn weight(&self) -> usize {
        self.bytes.max(QUEUE_BYTES_MAX / QUEUE_PUBLISHES_MAX)
    }
}

/// The error returned when an item is dropped because the commit queue is full.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct QueueFull;

impl From<QueueFull> for Status {
    fn from(_: QueueFull) -> Self {
        Self::unavailable("too many publishes are waiting on this shard; nothing was stored")
    }
}

/// The commit loop's next action.
#[derive(Debug)]
pub(super) enum CommitLoopAction {
    Nothing,
    /// Prepare this part of a cross-shard publish, whose topics are unlocked.
    Prepare(PendingPrepare),
    /// Respond with Busy, because one of the part's topics is locked or contended and the prepare request
    /// must not wait.
    Busy(PendingPrepare),
    /// Publishes and decisions that are committed together.
    Batch(Vec<WorkItem>),
}

/// The commit loop's queue, which is fair between callers and first in, first out for each caller and topic.
#[derive(Debug, Default)]
pub(super) struct Queue {
    waiting: VecDeque<QueueEntry>,
    /// Entries that are blocked because a topic or claim they need is locked, or is needed by an earlier
    /// parked entry.
    parked: VecDeque<QueueEntry>,
    /// The topics and claims that the parked (blocked) entries need.
    contended_keys: HashSet<LockKey>,
    /// The virtual time for fair queueing: the highest finish tag of any entry that has left `waiting`.
    virtual_time: u64,
    bytes: usize,
}

impl Queue {
    /// Adds an item unless the queue is full. Decisions are always accepted.
    pub(super) fn push(&mut self, item: WorkItem) -> Result<(), QueueFull> {
        let (bytes, keys) = item.content().map_or((0, HashSet::new()), |content| {
            (content.bytes(), content.lock_keys())
        });
        let caller = item
            .content()
            .and_then(|content| content.callers.first())
            .map(CallerId::ipv6_site_or_self);
        let work = (item.envelope_count() + bytes / BYTES_PER_WORK).max(1) as u64;
        let previous = self.waiting.iter().rfind(|entry| entry.caller == caller);
        let finish_tag = previous
            .map_or(0, |entry| entry.finish_tag)
            .max(self.virtual_time)
            + work;
        let entry = QueueEntry {
            item,
            keys,
            bytes,
            caller,
            work,
            finish_tag,
        };
        while self.is_full_for(&entry) {
            self.evict_for(&entry)?;
        }
        self.bytes += bytes;
        let index = self
            .waiting
            .partition_point(|earlier| earlier.finish_tag <= finish_tag);
        self.waiting.insert(index, entry);
        Ok(())
    }

    fn is_full_for(&self, entry: &QueueEntry) -> bool {
        let length = self.waiting.len() + self.parked.len();
        let is_full = length >= QUEUE_PUBLISHES_MAX || self.bytes + entry.bytes > QUEUE_BYTES_MAX;
        is_full && length > 0 && !matches!(entry.item, WorkItem::Decide(_))
    }

    /// Makes space for `newcomer` by rejecting the last item of the caller that occupies the most of the
    /// queue. Fails if no other caller occupies more than the newcomer's caller would.
    fn evict_for(&mut self, newcomer: &QueueEntry) -> Result<(), QueueFull> {
        let mut weights: BTreeMap<&Option<CallerId>, usize> = BTreeMap::new();
        for entry in self.waiting.iter().chain(&self.parked).chain([newcomer]) {
            *weights.entry(&entry.caller).or_default() += entry.weight();
        }
        let own = weights[&newcomer.caller];
        let heavier = weights
            .into_iter()
            .filter(|(caller, weight)| caller.is_some() && *weight > own);
        let heaviest = heavier
            .max_by_key(|(_, weight)| *weight)
            .ok_or(QueueFull)?
            .0
            .clone();
        let take_last = |entries: &mut VecDeque<QueueEntry>| {
            entries.remove(entries.iter().rposition(|entry| entry.caller == heaviest)?)
        };
        let last = take_last(&mut self.waiting)
            .or_else(|| take_last(&mut self.parked))
            .ok_or(QueueFull)?;
        self.bytes -= last.bytes;
        last.item.reject(QueueFull.into());
        Ok(())
    }

    /// Dequeues the next batch or prepare request. Entries that are blocked by locks are set aside (parked)
    /// until `unpark` is called.
    pub(super) fn next(&mut self, locks: &LockTable) -> CommitLoopAction {
        let mut batch = Vec::new();
        let mut envelopes = 0;
        let mut bytes = 0;
        let mut first_caller = None;
        let mut is_shared = false;
        let mut work = 0;
        while let Some(entry) = self.waiting.pop_front() {
            let is_free = self.is_unblocked(&entry, locks);
            if let WorkItem::Prepare(preparing) = entry.item {
                if !is_free && preparing.wait {
                    self.park(QueueEntry {
                        item: WorkItem::Prepare(preparing),
                        ..entry
                    });
                } else if batch.is_empty() {
                    self.virtual_time = self.virtual_time.max(entry.finish_tag);
                    self.bytes -= entry.bytes;
                    return match is_free {
                        true => CommitLoopAction::Prepare(preparing),
                        false => CommitLoopAction::Busy(preparing),
                    };
                } else {
                    // Commit the batch first, so that the prepare sees its rows.
                    self.waiting.push_front(QueueEntry {
                        item: WorkItem::Prepare(preparing),
                        ..entry
                    });
                    break;
                }
                continue;
            }
            if !is_free {
                self.park(entry);
                continue;
            }
            let more = entry.item.envelope_count();
            is_shared |= *first_caller.get_or_insert_with(|| entry.caller.clone()) != entry.caller;
            work += entry.work;
            let fits = envelopes + more <= BATCH_ENVELOPES_MAX
                && bytes + entry.bytes <= BATCH_BYTES_MAX
                && (!is_shared || work <= SHARED_BATCH_WORK_MAX);
            if !fits && !batch.is_empty() {
                self.waiting.push_front(entry);
                break;
            }
            self.virtual_time = self.virtual_time.max(entry.finish_tag);
            envelopes += more;
            bytes += entry.bytes;
            self.bytes -= entry.bytes;
            batch.push(entry.item);
        }
        if batch.is_empty() {
            return CommitLoopAction::Nothing;
        }
        CommitLoopAction::Batch(batch)
    }

    /// Moves the parked (lock-blocked) entries back to the front of the queue. Call this after releasing
    /// locks.
    pub(super) fn unpark(&mut self) {
        self.contended_keys.clear();
        self.parked.append(&mut self.waiting);
        std::mem::swap(&mut self.parked, &mut self.waiting);
    }

    /// Removes the queued prepares of an aborted transaction.
    pub(super) fn remove_prepares(&mut self, transaction: Transaction) {
        let bytes = &mut self.bytes;
        let mut keep = |entry: &QueueEntry| {
            let goes = matches!(&entry.item, WorkItem::Prepare(one) if one.transaction == transaction);
            *bytes -= if goes { entry.bytes } else { 0 };
            !goes
        };
        self.waiting.retain(&mut keep);
        self.parked.retain(&mut keep);
    }

    fn is_unblocked(&self, entry: &QueueEntry, locks: &LockTable) -> bool {
        // A repeated prepare writes nothing, so let it through. Waiting for the locks that its own
        // transaction holds could deadlock, because the coordinator may be waiting for this prepare.
        let is_repeated = matches!(&entry.item, WorkItem::Prepare(one) if locks.has_holder(one.transaction));
        let is_taken = |key: &LockKey| locks.is_locked(key) || self.contended_keys.contains(key);
        is_repeated || !entry.keys.iter().any(is_taken)
    }

    fn park(&mut self, entry: QueueEntry) {
        self.virtual_time = self.virtual_time.max(entry.finish_tag);
        self.contended_keys.extend(entry.keys.iter().cloned());
        self.parked.push_back(entry);
    }
}

pub(super) fn distinct_topics<'a>(envelopes: impl IntoIterator<Item = &'a NewEnvelope>) -> HashSet<Bytes> {
    envelopes
        .into_iter()
        .map(|envelope| envelope.topic.clone())
        .collect()
}

#[cfg(test)]
#[path = "commit_queue_tests.rs"]
mod tests;
