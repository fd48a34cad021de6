//! A bounded queue for the strangers' envelopes that are over the rate limit. It serves their feeds round robin, one
//! envelope at a time, so that one flood cannot starve the other strangers.
//!
//! When the backlog is full, the longest feed is closed and later read again from its cursor.

use std::collections::VecDeque;

use crate::engine::io::limits::BACKLOG_BYTES_MAX;
use crate::engine::io::{Delivered, Feed};

/// The waiting envelopes of one feed, in order.
#[derive(Debug)]
struct Waiting {
    feed: Feed,
    envelopes: VecDeque<Delivered>,
    bytes: usize,
}

/// The strangers' waiting feeds, the next to be served first.
#[derive(Debug, Default)]
pub(super) struct Backlog(Vec<Waiting>);

/// The result of serving one feed.
#[derive(Debug)]
pub(crate) struct Dequeued {
    pub(crate) feed: Feed,
    /// `None` if all of the feed's envelopes were dropped for room.
    pub(crate) envelope: Option<Delivered>,
    /// Whether the feed has left the backlog. If it was closed, it must now be read again.
    pub(crate) is_drained: bool,
}

fn memory_bytes(delivered: &Delivered) -> usize {
    size_of::<Delivered>() + delivered.data.len()
}

impl Backlog {
    pub(super) fn bytes(&self) -> usize {
        self.0.iter().map(|waiting| waiting.bytes).sum()
    }

    fn index_of(&self, feed: Feed) -> Option<usize> {
        self.0.iter().position(|waiting| waiting.feed == feed)
    }

    pub(super) fn contains(&self, feed: Feed) -> bool {
        self.index_of(feed).is_some()
    }

    /// Drops a feed's waiting envelopes.
    pub(super) fn remove(&mut self, feed: Feed) {
        if let Some(index) = self.index_of(feed) {
            self.0.remove(index);
        }
    }

    pub(super) fn push(&mut self, delivered: Delivered) {
        let feed = delivered.feed;
        let index = self.index_of(feed).unwrap_or_else(|| {
            self.0.push(Waiting {
                feed,
                envelopes: VecDeque::new(),
                bytes: 0,
            });
            self.0.len() - 1
        });
        self.0[index].bytes += memory_bytes(&delivered);
        self.0[index].envelopes.push_back(delivered);
    }

    /// If the backlog is over its limit, drops the last envelope of the longest feed and returns that feed.
    pub(super) fn shed(&mut self) -> Option<Feed> {
        if self.bytes() <= BACKLOG_BYTES_MAX {
            return None;
        }
        let longest = self.0.iter_mut().max_by_key(|waiting| waiting.bytes)?;
        longest.bytes -= memory_bytes(&longest.envelopes.pop_back()?);
        Some(longest.feed)
    }

    /// The feeds that may be served next. All conversations have one budget, and only one feed is no conversation. So the
    /// first two decide.
    pub(super) fn next_feeds(&self) -> impl Iterator<Item = Feed> {
        self.0.iter().take(2).map(|waiting| waiting.feed)
    }

    /// Takes a feed's first envelope, and moves the feed to the end of the queue.
    pub(super) fn dequeue(&mut self, feed: Feed) -> Option<Dequeued> {
        let mut waiting = self.0.remove(self.index_of(feed)?);
        let envelope = waiting.envelopes.pop_front();
        waiting.bytes -= envelope.as_ref().map_or(0, memory_bytes);
        let is_drained = waiting.envelopes.is_empty();
        if !is_drained {
            self.0.push(waiting);
        }
        Some(Dequeued {
            feed,
            envelope,
            is_drained,
        })
    }
}
