//! Records which streams subscribe to which topics, using about 20 bytes per pair.
//!
//! A topic is stored as 64 bits of its hash. If two topics ever collided, a stream would receive a push for a
//! topic that it has not registered, which its session would ignore.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest as _, Sha256};

use crate::platform::SocketId;

pub(super) type TopicFingerprint = [u8; 8];

#[derive(Debug, Default)]
pub(super) struct SubscriptionIndex {
    /// The subscriptions, as pairs of topic fingerprint and stream number. Includes pairs of closed streams
    /// that have not been purged yet.
    pairs: BTreeSet<(TopicFingerprint, u32)>,
    closed_pairs: usize,
    streams: BTreeMap<SocketId, SubscriberEntry>,
    sockets: BTreeMap<u32, SocketId>,
    last_number: u32,
}

#[derive(Debug)]
struct SubscriberEntry {
    number: u32,
    topics: usize,
}

pub(super) fn fingerprint(topic: &[u8]) -> TopicFingerprint {
    let hash = Sha256::digest(topic);
    // Skip the first eight bytes: they select the shard, so they vary less among one shard's topics.
    std::array::from_fn(|index| hash[8 + index])
}

impl SubscriptionIndex {
    pub(super) fn contains(&self, socket: SocketId) -> bool {
        self.streams.contains_key(&socket)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Adds a stream with no topics, unless it is already known.
    pub(super) fn open(&mut self, socket: SocketId) {
        if self.contains(socket) {
            return;
        }
        self.last_number = self.last_number.wrapping_add(1);
        while self.sockets.contains_key(&self.last_number) {
            self.last_number = self.last_number.wrapping_add(1);
        }
        self.sockets.insert(self.last_number, socket);
        self.streams.insert(
            socket,
            SubscriberEntry {
                number: self.last_number,
                topics: 0,
            },
        );
    }

    /// Removes a stream. Purging its subscriptions takes a full scan, so that is deferred until more than a
    /// quarter of all subscriptions belong to closed streams.
    pub(super) fn close(&mut self, socket: SocketId) {
        let Some(stream) = self.streams.remove(&socket) else {
            return;
        };
        self.sockets.remove(&stream.number);
        self.closed_pairs += stream.topics;
        if self.closed_pairs > self.pairs.len() / 4 {
            self.pairs.retain(|(_, number)| self.sockets.contains_key(number));
            self.closed_pairs = 0;
        }
    }

    pub(super) fn add(&mut self, socket: SocketId, topic: &[u8]) {
        if let Some(stream) = self.streams.get_mut(&socket) {
            stream.topics += usize::from(self.pairs.insert((fingerprint(topic), stream.number)));
        }
    }

    pub(super) fn remove(&mut self, socket: SocketId, topic: &[u8]) {
        if let Some(stream) = self.streams.get_mut(&socket)
            && self.pairs.remove(&(fingerprint(topic), stream.number))
        {
            stream.topics = stream.topics.saturating_sub(1);
        }
    }

    /// Returns the open streams that subscribe to `topic`.
    pub(super) fn subscribers(&self, topic: &[u8]) -> impl Iterator<Item = SocketId> {
        let topic = fingerprint(topic);
        let pairs = self.pairs.range((topic, 0)..=(topic, u32::MAX));
        pairs.filter_map(|(_, number)| self.sockets.get(number).copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_streams_are_unsubscribed_and_their_entries_do_not_accumulate() {
        let mut interests = SubscriptionIndex::default();
        let lasting = SocketId(1);
        let passing = SocketId(2);
        interests.open(lasting);
        (0..30).for_each(|topic| interests.add(lasting, &[topic]));
        for _ in 0..100 {
            interests.open(passing);
            assert!(interests.subscribers(&[0]).eq([lasting]));
            interests.add(passing, &[0]);
            assert!(interests.subscribers(&[0]).eq([lasting, passing]));
            interests.close(passing);
            assert!(interests.pairs.len() <= 40);
        }
    }
}
