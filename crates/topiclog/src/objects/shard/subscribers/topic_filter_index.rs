//! An inverted index over the topic filters of the streams that were connected before a shard hibernated or
//! restarted. It finds the streams that the shard must ask to register their topics again.
//!
//! Each such request costs two messages and a registration, so a publish only triggers it for the streams
//! whose filter matches.

use std::collections::BTreeSet;

use super::topic_filter::{HashPrefix, TopicFilter, hash_prefix};
use crate::platform::SocketId;

#[derive(Debug, Default)]
pub(super) struct FilterIndex {
    /// The streams that have not yet been asked to register their topics again.
    not_notified: BTreeSet<SocketId>,
    /// The topic hash prefixes from all filters, each with its stream, in sorted order.
    prefixes: Vec<(HashPrefix, SocketId)>,
    /// The streams whose filter matches every topic.
    unfiltered: Vec<SocketId>,
}

impl FilterIndex {
    pub(super) fn new(streams: impl Iterator<Item = (SocketId, TopicFilter)>) -> Self {
        let mut index = Self::default();
        for (socket, filter) in streams {
            index.not_notified.insert(socket);
            match filter {
                TopicFilter::Only(prefixes) => index
                    .prefixes
                    .extend(prefixes.into_iter().map(|prefix| (prefix, socket))),
                TopicFilter::Any => index.unfiltered.push(socket),
            }
        }
        index.prefixes.sort_unstable();
        index
    }

    /// Removes and returns the streams whose filter matches any of `topics`. A stream is never returned
    /// twice, even across calls.
    pub(super) fn take_matching(&mut self, topics: &mut dyn Iterator<Item = &[u8]>) -> Vec<SocketId> {
        if self.not_notified.is_empty() {
            *self = Self::default();
            return Vec::new();
        }
        let mut matching = std::mem::take(&mut self.unfiltered);
        for wanted in topics.map(hash_prefix).collect::<BTreeSet<HashPrefix>>() {
            let first = self.prefixes.partition_point(|(prefix, _)| *prefix < wanted);
            let found = self.prefixes[first..]
                .iter()
                .take_while(|(prefix, _)| *prefix == wanted);
            matching.extend(found.map(|(_, socket)| *socket));
        }
        matching.retain(|socket| self.not_notified.remove(socket));
        matching
    }

    /// Removes and returns all streams that have not been returned before.
    pub(super) fn take_all(&mut self) -> Vec<SocketId> {
        std::mem::take(self).not_notified.into_iter().collect()
    }
}
