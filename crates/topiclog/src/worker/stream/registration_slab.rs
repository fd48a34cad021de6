//! A slab of a session's registrations: a single array, indexed by topic. A registration takes 64 bytes and
//! its index entry about 8, because neither needs its own allocation.

use std::hash::{BuildHasher as _, RandomState};

use bytes::Bytes;
use conclave_envelope::Topic;
use hashbrown::HashTable;

/// A generational id for one topic registration. A later registration that reuses the slot has a different
/// generation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct RegistrationId {
    slot: u32,
    generation: u32,
}

/// A stream's subscription to one topic, which lasts from the update that adds the topic to the update that
/// removes it.
#[derive(Clone, Copy, Debug)]
pub(super) struct Registration {
    topic: Topic,
    link_index: u16,
    generation: u32,
    is_removed: bool,
    /// The sequence id up to which every envelope has been queued for the client or is covered by the
    /// client's initial cursor.
    pub(super) delivered: u64,
    /// The highest sequence id known to exist, or `delivered + 1` if more exist but their ids are unknown.
    pub(super) highest_known: u64,
    /// Whether delivery has started for this topic, which happens once its catch-up target has been queued
    /// for the client.
    pub(super) is_live: bool,
    /// Whether a history read is queued or running for this topic.
    pub(super) is_read_pending: bool,
    /// Whether at least one history read has completed for this topic.
    pub(super) has_read_history: bool,
    /// Whether the shard has been told to [stop pushing this topic's envelopes](super::lagging_topic_muting).
    pub(super) is_muted: bool,
}

const _: () = assert!(size_of::<Registration>() <= 64);

impl Registration {
    pub(super) fn topic(&self) -> Bytes {
        Bytes::copy_from_slice(self.topic.as_bytes())
    }

    /// Returns the index of the session's link (connection) to this topic's shard.
    pub(super) fn link_index(&self) -> usize {
        self.link_index.into()
    }

    /// Whether delivery has started and undelivered envelopes are known to exist.
    pub(super) fn is_behind(&self) -> bool {
        self.is_live && self.highest_known > self.delivered
    }
}

#[derive(Debug, Default)]
pub(super) struct RegistrationSlab {
    slots: Vec<Registration>,
    free: Vec<u32>,
    by_topic: HashTable<u32>,
    hasher: RandomState,
}

impl RegistrationSlab {
    pub(super) fn len(&self) -> usize {
        self.by_topic.len()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        self.slots.capacity() * size_of::<Registration>()
            + self.free.capacity() * size_of::<u32>()
            + self.by_topic.allocation_size()
    }

    /// Reserves capacity for `more` additional registrations. Grows in small steps, because a `Vec`'s usual
    /// doubling would leave up to half of the memory unused.
    pub(super) fn reserve(&mut self, more: usize) {
        let missing = more.saturating_sub(self.free.len());
        if self.slots.len() + missing > self.slots.capacity() {
            self.slots.reserve_exact(missing.max(self.slots.len() / 32));
        }
    }

    pub(super) fn get(&self, id: RegistrationId) -> Option<&Registration> {
        self.slots
            .get(id.slot as usize)
            .filter(|found| found.generation == id.generation)
    }

    pub(super) fn get_mut(&mut self, id: RegistrationId) -> Option<&mut Registration> {
        self.slots
            .get_mut(id.slot as usize)
            .filter(|found| found.generation == id.generation)
    }

    pub(super) fn find(&self, topic: &[u8]) -> Option<RegistrationId> {
        let has_topic = |slot: &u32| self.slots[*slot as usize].topic.as_bytes() == topic;
        let slot = *self.by_topic.find(self.hasher.hash_one(topic), has_topic)?;
        Some(RegistrationId {
            slot,
            generation: self.slots[slot as usize].generation,
        })
    }

    /// Returns the ids of the registrations whose topics are on the shard at `link_index`.
    pub(super) fn ids_on_link(&self, link_index: usize) -> impl Iterator<Item = RegistrationId> {
        (0..)
            .zip(&self.slots)
            .filter(move |(_, found)| !found.is_removed && found.link_index() == link_index)
            .map(|(slot, found)| RegistrationId {
                slot,
                generation: found.generation,
            })
    }

    /// Adds a registration for `topic`, which must not already be registered.
    pub(super) fn insert(&mut self, topic: Topic, link_index: usize, cursor: u64) -> RegistrationId {
        let slot = self.free.pop().unwrap_or(self.slots.len() as u32);
        let generation = self.slots.get(slot as usize).map_or(0, |old| old.generation);
        let registration = Registration {
            topic,
            link_index: u16::try_from(link_index).expect("a deployment has at most 1024 shards"),
            generation,
            is_removed: false,
            delivered: cursor,
            highest_known: 0,
            is_live: false,
            is_read_pending: false,
            has_read_history: false,
            is_muted: false,
        };
        match self.slots.get_mut(slot as usize) {
            Some(old) => *old = registration,
            None => self.slots.push(registration),
        }
        let hash = |slot: &u32| self.hasher.hash_one(self.slots[*slot as usize].topic.as_bytes());
        self.by_topic.insert_unique(hash(&slot), slot, hash);
        RegistrationId { slot, generation }
    }

    pub(super) fn remove(&mut self, topic: &[u8]) -> Option<Registration> {
        let has_topic = |slot: &u32| self.slots[*slot as usize].topic.as_bytes() == topic;
        let (slot, _) = self
            .by_topic
            .find_entry(self.hasher.hash_one(topic), has_topic)
            .ok()?
            .remove();
        self.free.push(slot);
        let registration = &mut self.slots[slot as usize];
        registration.is_removed = true;
        registration.generation = registration.generation.wrapping_add(1);
        Some(*registration)
    }
}
