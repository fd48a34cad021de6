//! Queues a client's unacknowledged updates in arrival order (API-252).

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;

use super::topic_registrations::RegistrationId;

/// The transport pauses reading when this many bytes of updates are queued.
pub(super) const WAITING_BYTES_LOW: usize = 1 << 20;

/// Maximum bytes of queued updates; a single update may exceed it. Updates are queued in encoded form,
/// because one with empty topics is thirty times larger when decoded.
pub(super) const WAITING_BYTES_MAX: usize = 8 << 20;

/// An entry in the update queue.
#[derive(Debug)]
pub(super) enum QueuedUpdate {
    /// An encoded update that has already been checked to decode successfully.
    Update(Bytes),
    /// The end of the client's requests.
    End,
}

/// The kind of frame that acknowledges an update.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AckKind {
    Started,
    Applied(u64),
}

/// An update in progress, waiting for the shards to report the heads of its added topics.
#[derive(Debug)]
pub(super) struct ActiveTopicUpdate {
    pub(super) ack: AckKind,
    /// The new registrations, in request order.
    pub(super) added: Vec<RegistrationId>,
    /// The indexes of the links whose shards have not reported their heads yet.
    pub(super) pending_links: BTreeSet<usize>,
}

#[derive(Debug, Default)]
pub(super) struct UpdateQueue {
    waiting: VecDeque<QueuedUpdate>,
    pub(super) waiting_bytes: usize,
    pub(super) active: Option<ActiveTopicUpdate>,
    /// The id of the most recent update that the session started to apply.
    pub(super) last_id: u64,
    /// Whether the client has finished sending requests. Any later requests are ignored.
    pub(super) is_ending: bool,
    /// Whether the client has finished sending requests and all of its updates have been acknowledged.
    pub(super) is_ended: bool,
}

impl UpdateQueue {
    /// Appends an entry. Returns `false` if the queue is full.
    pub(super) fn push(&mut self, waiting: QueuedUpdate) -> bool {
        let length = waiting.length();
        if !self.waiting.is_empty() && self.waiting_bytes + length > WAITING_BYTES_MAX {
            return false;
        }
        self.waiting_bytes += length;
        self.is_ending |= matches!(waiting, QueuedUpdate::End);
        self.waiting.push_back(waiting);
        true
    }

    /// Takes the next entry, unless an update is still being applied.
    pub(super) fn pop(&mut self) -> Option<QueuedUpdate> {
        if self.active.is_some() {
            return None;
        }
        let next = self.waiting.pop_front()?;
        self.waiting_bytes -= next.length();
        Some(next)
    }

    /// Whether a new update can be applied immediately.
    pub(super) fn is_idle(&self) -> bool {
        self.active.is_none() && self.waiting.is_empty()
    }

    /// Returns whether the update queue is short enough for the transport to keep reading requests.
    pub(super) fn has_room(&self) -> bool {
        self.waiting_bytes < WAITING_BYTES_LOW
    }
}

impl QueuedUpdate {
    fn length(&self) -> usize {
        match self {
            Self::Update(frame) => frame.len(),
            Self::End => 0,
        }
    }
}
