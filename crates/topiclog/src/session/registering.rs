//! Registers a session's topics with their shards, and acknowledges an update once all of its topics' heads
//! are known (API-252).
//!
//! [`super::registrar`] builds the requests, and this module sends them.

use std::collections::{BTreeMap, BTreeSet};

use conclave_envelope::{Topic, request::TopicPosition};
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{from_shard::Registered, to_shard::Message as Outgoing},
    xmtp::backend::v1 as wire,
};

use super::{
    frames,
    machine::Session,
    registrar::Change,
    updates::{Answer, Applying},
};

impl Session {
    /// Starts applying an update: removes and adds its topics, and notifies their shards. `answer` selects
    /// the frame that acknowledges the update once the shards have reported the heads.
    pub(super) fn register(
        &mut self,
        answer: Answer,
        adds: Vec<TopicPosition>,
        removes: &[Topic],
    ) -> Result<(), Status> {
        let mut changes: BTreeMap<usize, Change> = BTreeMap::new();
        for removed in removes
            .iter()
            .filter_map(|topic| self.registrations.remove(topic.as_bytes()))
        {
            changes
                .entry(removed.link_index())
                .or_default()
                .removes
                .push(removed.topic());
        }
        let mut applying = Applying {
            answer,
            added: Vec::with_capacity(adds.len()),
            waits_for: BTreeSet::new(),
        };
        self.registrations.reserve(adds.len());
        for TopicPosition { topic, cursor } in adds {
            let link_index = self
                .registrar
                .ensure_link_to(self.routing.shard_of(topic.as_bytes()));
            let id = self.registrations.add(topic, link_index, cursor);
            changes.entry(link_index).or_default().adds.push_back(id);
            applying.added.push(id);
            applying.waits_for.insert(link_index);
        }
        self.updates.applying = Some(applying);
        for (link_index, change) in changes {
            self.send_change(link_index, change);
        }
        self.finish_applying()
    }

    pub(super) fn send_change(&mut self, link_index: usize, change: Change) {
        if let Some(request) = self
            .registrar
            .request_change(link_index, change, &self.registrations)
        {
            self.outbox.push(link_index, Outgoing::Register(request));
        }
    }

    /// Handles a shard's response to a Register request, recording the topic heads that it reports. An error
    /// ends the stream.
    pub(super) fn take_registered(
        &mut self,
        link_index: usize,
        registered: Registered,
    ) -> Result<(), Status> {
        // A restore normally ends a stream by closing its shard connections, but a stream without topics has
        // none, so check the Router instance here.
        if *self
            .router_instance
            .get_or_insert_with(|| registered.router_instance.clone())
            != registered.router_instance
        {
            return Err(Status::unavailable(
                "the Router instance has changed since this stream opened",
            ));
        }
        let Some(heads) = self
            .registrar
            .take_answer(link_index, registered, &self.registrations)?
        else {
            return Ok(());
        };
        for (id, head) in heads.by_registration {
            self.registrations.take_head(id, head);
        }
        if let Some(request) = heads.next_part {
            self.outbox.push(link_index, Outgoing::Register(request));
            return Ok(());
        }
        if let Some(applying) = &mut self.updates.applying {
            applying.waits_for.remove(&link_index);
        }
        self.finish_applying()?;
        self.advance()
    }

    /// Acknowledges the current update if every shard has reported its heads.
    fn finish_applying(&mut self) -> Result<(), Status> {
        let applied = self
            .updates
            .applying
            .take_if(|applying| applying.waits_for.is_empty());
        let Some(Applying { answer, added, .. }) = applied else {
            return Ok(());
        };
        let targets = added
            .iter()
            .filter_map(|id| Some((*id, self.registrations.get(*id)?)))
            .map(|(id, registration)| wire::CatchupTarget {
                topic: Some(wire::Topic {
                    topic: registration.topic(),
                }),
                through_sequence_id: self.registrations.target(id),
            })
            .collect();
        self.output.push_frame(match answer {
            Answer::Started => frames::static_started(self.keepalive_interval_ms, targets),
            Answer::Applied(id) => frames::applied(id, targets),
        })?;
        self.is_started = true;
        self.registrations.go_live(added);
        Ok(())
    }

    /// Registers all topics again with a shard that has forgotten them, and requeues any pending read on that
    /// shard, which may have been lost too.
    pub(super) fn reintroduce(&mut self, link_index: usize) {
        self.give_read_up(link_index);
        if let Some(request) = self.registrar.request_whole_set(link_index, &self.registrations) {
            self.outbox.push(link_index, Outgoing::Register(request));
        }
    }
}
