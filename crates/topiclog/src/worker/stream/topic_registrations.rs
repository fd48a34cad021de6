//! A session's registered topics, with their cursors, their shards and the round-robin queue for history
//! reads.
//!
//! Registration ids are never reused, so if a topic is removed and added again, a late response for the old
//! registration cannot be applied to the new one.

use std::collections::{BTreeMap, VecDeque};

use conclave_envelope::Topic;

pub(super) use super::registration_slab::RegistrationId;
use super::registration_slab::{Registration, RegistrationSlab};

/// The topics that a session has registered, and the order in which they take turns to read history.
#[derive(Debug, Default)]
pub(super) struct TopicRegistrations {
    by_id: RegistrationSlab,
    /// The catch-up targets of the update that is being applied: the heads that the shards reported.
    targets: BTreeMap<RegistrationId, u64>,
    /// Registrations waiting for their first history read, served before `turns`. Entries may since have been
    /// removed or caught up.
    first_reads: VecDeque<RegistrationId>,
    /// Registrations waiting for a second or later history read. Entries may since have been removed or
    /// caught up.
    later_reads: VecDeque<RegistrationId>,
}

impl TopicRegistrations {
    /// Returns the number of registered topics.
    pub(super) fn count(&self) -> usize {
        self.by_id.len()
    }

    pub(super) fn memory_bytes(&self) -> usize {
        let turns = self.first_reads.capacity() + self.later_reads.capacity();
        self.by_id.memory_bytes() + turns * size_of::<RegistrationId>()
    }

    /// Reserves capacity for `more` additional topics.
    pub(super) fn reserve(&mut self, more: usize) {
        self.by_id.reserve(more);
    }

    /// Returns the ids of the registrations whose topics are on the shard at `link_index`.
    pub(super) fn ids_on_link(&self, link_index: usize) -> VecDeque<RegistrationId> {
        self.by_id.ids_on_link(link_index).collect()
    }

    /// Returns the catch-up target (the head that its shard reported) of a registration whose delivery has
    /// not started yet, or 0 if there is none.
    pub(super) fn catch_up_target(&self, id: RegistrationId) -> u64 {
        self.targets.get(&id).copied().unwrap_or(0)
    }

    pub(super) fn get(&self, id: RegistrationId) -> Option<&Registration> {
        self.by_id.get(id)
    }

    pub(super) fn find(&self, topic: &[u8]) -> Option<RegistrationId> {
        self.by_id.find(topic)
    }

    /// Registers a new topic, whose shard is at `link_index`.
    pub(super) fn add(&mut self, topic: Topic, link_index: usize, cursor: u64) -> RegistrationId {
        self.by_id.insert(topic, link_index, cursor)
    }

    /// Removes and returns the registration for `topic`, if there is one.
    pub(super) fn remove(&mut self, topic: &[u8]) -> Option<Registration> {
        self.by_id.remove(topic)
    }

    /// Starts delivery for the registrations added by one update. Their catch-up targets must already be
    /// queued for the client.
    pub(super) fn start_delivery(&mut self, mut ids: Vec<RegistrationId>) {
        // Sort by shard, because one read can serve adjacent queue entries on the same shard. Later rounds
        // preserve this order.
        ids.sort_by_cached_key(|id| self.get(*id).map(|registration| registration.link_index()));
        self.targets.clear();
        for id in ids {
            if let Some(registration) = self.by_id.get_mut(id) {
                registration.is_live = true;
            }
            self.queue_read(id);
        }
    }

    /// Records that the topic has an envelope with this sequence id, and schedules a history read if the
    /// registration is behind.
    pub(super) fn record_available_sequence_id(&mut self, id: RegistrationId, sequence_id: u64) {
        if let Some(registration) = self.by_id.get_mut(id) {
            registration.highest_known = registration.highest_known.max(sequence_id);
        }
        self.queue_read(id);
    }

    /// Records the head that the shard read after registering the topic.
    pub(super) fn record_head(&mut self, id: RegistrationId, head: u64) {
        if self.by_id.get(id).is_some_and(|known| !known.is_live) {
            self.targets.insert(id, head);
        }
        self.record_available_sequence_id(id, head);
    }

    /// Records that all envelopes up to this sequence id are queued for the client.
    pub(super) fn mark_delivered(&mut self, id: RegistrationId, sequence_id: u64) {
        if let Some(registration) = self.by_id.get_mut(id) {
            assert!(
                sequence_id >= registration.delivered,
                "a cursor must not move back"
            );
            registration.delivered = sequence_id;
            registration.highest_known = registration.highest_known.max(sequence_id);
        }
        self.queue_read(id);
    }

    /// Marks a registration as muted (its shard no longer pushes envelopes) and returns it. Returns `None`
    /// without muting unless the registration is behind.
    pub(super) fn mute(&mut self, id: RegistrationId) -> Option<Registration> {
        let registration = self.by_id.get_mut(id).filter(|known| known.is_behind())?;
        registration.is_muted = true;
        Some(*registration)
    }

    /// Unmutes a registration and returns its link index. Returns `None` unless the registration was muted
    /// and has now caught up.
    pub(super) fn unmute(&mut self, id: RegistrationId) -> Option<usize> {
        let registration = self.by_id.get_mut(id);
        let registration = registration.filter(|known| known.is_muted && !known.is_behind())?;
        registration.is_muted = false;
        Some(registration.link_index())
    }

    /// Dequeues the next registration that needs a history read.
    pub(super) fn next_to_read(&mut self) -> Option<RegistrationId> {
        loop {
            let Some(id) = self
                .first_reads
                .pop_front()
                .or_else(|| self.later_reads.pop_front())
            else {
                self.first_reads.shrink_to_fit();
                self.later_reads.shrink_to_fit();
                return None;
            };
            match self.by_id.get_mut(id) {
                Some(registration) if registration.is_behind() => return Some(id),
                Some(registration) => registration.is_read_pending = false,
                None => {}
            }
        }
    }

    /// Puts a dequeued registration back at the front of its history-read queue because it did not get to use
    /// its turn.
    pub(super) fn requeue_front(&mut self, id: RegistrationId) {
        match self.by_id.get(id) {
            Some(registration) if registration.has_read_history => self.later_reads.push_front(id),
            _ => self.first_reads.push_front(id),
        }
    }

    /// Ends a registration's turn to read history, and requeues the registration if it is still behind.
    pub(super) fn finish_read(&mut self, id: RegistrationId) {
        if let Some(registration) = self.by_id.get_mut(id) {
            registration.is_read_pending = false;
            registration.has_read_history = true;
        }
        self.queue_read(id);
    }

    /// Queues a registration for a history read if it is behind. Registrations awaiting their first read take
    /// priority over the rest (API-261).
    fn queue_read(&mut self, id: RegistrationId) {
        let registration = self.by_id.get_mut(id);
        let Some(registration) = registration.filter(|known| known.is_behind() && !known.is_read_pending)
        else {
            return;
        };
        registration.is_read_pending = true;
        // Each registration is queued at most once, so a much longer queue must be full of removed
        // registrations. These accumulate when a client reads slowly and changes its topics often.
        for turns in [&mut self.first_reads, &mut self.later_reads] {
            if turns.len() > 2 * self.by_id.len() {
                turns.retain(|id| self.by_id.get(*id).is_some());
            }
        }
        if self.by_id.get(id).is_some_and(|known| known.has_read_history) {
            self.later_reads.push_back(id);
        } else {
            self.first_reads.push_back(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(number: u128) -> Topic {
        Topic::parse(&[&[0][..], &number.to_be_bytes()].concat()).expect("a topic")
    }

    #[test]
    fn registrations_use_less_than_80_bytes_of_memory_per_topic() {
        let mut registrations = TopicRegistrations::default();
        for number in 1..20_000 {
            registrations.reserve(1);
            registrations.add(topic(number), 0, 0);
            assert!(
                registrations.memory_bytes() < 80 * registrations.count() + 64,
                "{number} topics"
            );
        }
    }

    #[test]
    fn repeatedly_adding_and_removing_a_topic_does_not_grow_the_read_queue() {
        let mut registrations = TopicRegistrations::default();
        let lasting = registrations.add(topic(1), 0, 0);
        for _ in 0..1_000 {
            let id = registrations.add(topic(2), 0, 0);
            registrations.record_head(id, 5);
            registrations.start_delivery(vec![id]);
            registrations.remove(topic(2).as_bytes());
        }
        let waiting = registrations.later_reads.len() + registrations.first_reads.len();
        assert!(waiting <= 8, "{waiting} turns wait for two topics");
        registrations.record_head(lasting, 5);
        registrations.start_delivery(vec![lasting]);
        assert_eq!(registrations.next_to_read(), Some(lasting));
    }
}
