//! A bounded queue for strangers' envelopes that exceed the rate limit. Feeds are served round robin, one
//! envelope at a time, so that one flood cannot starve the other strangers.
//!
//! When the backlog is full, the feed with the most queued bytes is closed, and is later read again from its
//! cursor.

use std::collections::VecDeque;

use crate::engine::io::limits::BACKLOG_BYTES_MAX;
use crate::engine::io::{DeliveredEnvelope, Feed};

/// The queued envelopes of one feed, in order.
#[derive(Debug)]
struct FeedQueue {
    feed: Feed,
    envelopes: VecDeque<DeliveredEnvelope>,
    bytes: usize,
}

/// The round-robin queue of strangers' feeds that have rate-limited envelopes. The first is served next.
#[derive(Debug, Default)]
pub(super) struct RateLimitedBacklog(Vec<FeedQueue>);

/// The result of serving one feed.
#[derive(Debug)]
pub(crate) struct DequeuedEnvelope {
    pub(crate) feed: Feed,
    /// The feed's next envelope, or `None` if all of its envelopes were dropped because the backlog was full.
    pub(crate) envelope: Option<DeliveredEnvelope>,
    /// Whether the feed has left the backlog. If its reader was closed, it must now be restarted.
    pub(crate) is_drained: bool,
}

fn memory_bytes(delivered: &DeliveredEnvelope) -> usize {
    size_of::<DeliveredEnvelope>() + delivered.data.len()
}

impl RateLimitedBacklog {
    pub(super) fn bytes(&self) -> usize {
        self.0.iter().map(|waiting| waiting.bytes).sum()
    }

    fn index_of(&self, feed: Feed) -> Option<usize> {
        self.0.iter().position(|waiting| waiting.feed == feed)
    }

    pub(super) fn contains(&self, feed: Feed) -> bool {
        self.index_of(feed).is_some()
    }

    /// Removes a feed from the backlog, dropping its queued envelopes.
    pub(super) fn remove(&mut self, feed: Feed) {
        if let Some(index) = self.index_of(feed) {
            self.0.remove(index);
        }
    }

    pub(super) fn push(&mut self, delivered: DeliveredEnvelope) {
        let feed = delivered.feed;
        let index = self.index_of(feed).unwrap_or_else(|| {
            self.0.push(FeedQueue {
                feed,
                envelopes: VecDeque::new(),
                bytes: 0,
            });
            self.0.len() - 1
        });
        self.0[index].bytes += memory_bytes(&delivered);
        self.0[index].envelopes.push_back(delivered);
    }

    /// If the backlog is over its limit, drops the newest envelope of the feed with the most queued bytes,
    /// and returns that feed.
    pub(super) fn evict_if_full(&mut self) -> Option<Feed> {
        if self.bytes() <= BACKLOG_BYTES_MAX {
            return None;
        }
        let longest = self.0.iter_mut().max_by_key(|waiting| waiting.bytes)?;
        longest.bytes -= memory_bytes(&longest.envelopes.pop_back()?);
        Some(longest.feed)
    }

    /// Returns the candidates to be served next. The first two feeds suffice, because all conversations share
    /// one budget and only the invitation feed has a different one.
    pub(super) fn next_feeds(&self) -> impl Iterator<Item = Feed> {
        self.0.iter().take(2).map(|waiting| waiting.feed)
    }

    /// Takes a feed's first envelope, and moves the feed to the end of the queue.
    pub(super) fn dequeue(&mut self, feed: Feed) -> Option<DequeuedEnvelope> {
        let mut waiting = self.0.remove(self.index_of(feed)?);
        let envelope = waiting.envelopes.pop_front();
        waiting.bytes -= envelope.as_ref().map_or(0, memory_bytes);
        let is_drained = waiting.envelopes.is_empty();
        if !is_drained {
            self.0.push(waiting);
        }
        Some(DequeuedEnvelope {
            feed,
            envelope,
            is_drained,
        })
    }
}
