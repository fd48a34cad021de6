//! Records which streams want which topics, in about 20 bytes for each pair.
//!
//! A topic is stored as 64 bits of its hash. If two topics ever shared them, a stream would get a push for a topic that
//! it has not registered, and its session would ignore that push.

use std::collections::{BTreeMap, BTreeSet};

use sha2::{Digest as _, Sha256};

use crate::platform::SocketId;

pub(super) type Fingerprint = [u8; 8];

#[derive(Debug, Default)]
pub(super) struct Interests {
    /// Topics with the numbers of their streams. Includes pairs of closed streams.
    pairs: BTreeSet<(Fingerprint, u32)>,
    closed_pairs: usize,
    streams: BTreeMap<SocketId, Stream>,
    sockets: BTreeMap<u32, SocketId>,
    last_number: u32,
}

#[derive(Debug)]
struct Stream {
    number: u32,
    topics: usize,
}

pub(super) fn fingerprint(topic: &[u8]) -> Fingerprint {
    let hash = Sha256::digest(topic);
    // The first eight bytes chose the shard, so they differ less.
    std::array::from_fn(|index| hash[8 + index])
}

impl Interests {
    pub(super) fn knows(&self, socket: SocketId) -> bool {
        self.streams.contains_key(&socket)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    /// Adds a stream without topics, unless it is known.
    pub(super) fn open(&mut self, socket: SocketId) {
        if self.knows(socket) {
            return;
        }
        self.last_number = self.last_number.wrapping_add(1);
        while self.sockets.contains_key(&self.last_number) {
            self.last_number = self.last_number.wrapping_add(1);
        }
        self.sockets.insert(self.last_number, socket);
        self.streams.insert(
            socket,
            Stream {
                number: self.last_number,
                topics: 0,
            },
        );
    }

    /// Removes a stream. Finding its pairs takes a scan, which waits until it frees a quarter of all pairs.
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

    /// The open streams that want `topic`.
    pub(super) fn sockets_of(&self, topic: &[u8]) -> impl Iterator<Item = SocketId> {
        let topic = fingerprint(topic);
        let pairs = self.pairs.range((topic, 0)..=(topic, u32::MAX));
        pairs.filter_map(|(_, number)| self.sockets.get(number).copied())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closed_streams_get_nothing_and_their_topics_do_not_pile_up() {
        let mut interests = Interests::default();
        let lasting = SocketId(1);
        let passing = SocketId(2);
        interests.open(lasting);
        (0..30).for_each(|topic| interests.add(lasting, &[topic]));
        for _ in 0..100 {
            interests.open(passing);
            assert!(interests.sockets_of(&[0]).eq([lasting]));
            interests.add(passing, &[0]);
            assert!(interests.sockets_of(&[0]).eq([lasting, passing]));
            interests.close(passing);
            assert!(interests.pairs.len() <= 40);
        }
    }
}
