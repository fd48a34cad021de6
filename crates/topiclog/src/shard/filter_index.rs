//! An inverted index over the topic filters of the streams that a shard had before it hibernated or restarted. It finds
//! the streams that the shard must ask to register again.
//!
//! Asking a stream costs two messages and a registration. So a publish asks only the streams whose filter matches.

use std::collections::BTreeSet;

use super::topic_filter::{HashPrefix, TopicFilter, hash_prefix};
use crate::platform::SocketId;

#[derive(Debug, Default)]
pub(super) struct FilterIndex {
    /// The streams that nobody has asked yet.
    unasked: BTreeSet<SocketId>,
    /// The prefixes of all filters, sorted.
    prefixes: Vec<(HashPrefix, SocketId)>,
    /// The streams whose filter matches every topic.
    unfiltered: Vec<SocketId>,
}

impl FilterIndex {
    pub(super) fn new(streams: impl Iterator<Item = (SocketId, TopicFilter)>) -> Self {
        let mut index = Self::default();
        for (socket, filter) in streams {
            index.unasked.insert(socket);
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

    /// Returns the streams that may want one of `topics`. No stream is returned twice.
    pub(super) fn take_matching(&mut self, topics: &mut dyn Iterator<Item = &[u8]>) -> Vec<SocketId> {
        if self.unasked.is_empty() {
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
        matching.retain(|socket| self.unasked.remove(socket));
        matching
    }

    /// Returns all streams that were not returned before.
    pub(super) fn take_all(&mut self) -> Vec<SocketId> {
        std::mem::take(self).unasked.into_iter().collect()
    }
}
