//! Registers a session's topics with their shards, and acknowledges an update once all of its topics' heads
//! are known (API-252).
//!
//! [`super::topic_registrar`] builds the requests, and this module sends them.

use std::collections::{BTreeMap, BTreeSet};

use conclave_envelope::{Topic, request::TopicPosition};
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{from_shard::Registered, to_shard::Message as Outgoing},
    xmtp::backend::v1 as wire,
};

use super::{
    frames,
    state_machine::Session,
    topic_registrar::TopicChange,
    update_queue::{AckKind, ActiveTopicUpdate},
};

impl Session {
    /// Starts applying an update: removes and adds its topics, and notifies their shards. `ack` selects
    /// the frame that acknowledges the update once the shards have reported the heads.
    pub(super) fn start_topic_update(
        &mut self,
        ack: AckKind,
        adds: Vec<TopicPosition>,
        removes: &[Topic],
    ) -> Result<(), Status> {
        let mut changes: BTreeMap<usize, TopicChange> = BTreeMap::new();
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
        let mut applying = ActiveTopicUpdate {
            ack,
            added: Vec::with_capacity(adds.len()),
            pending_links: BTreeSet::new(),
        };
        self.registrations.reserve(adds.len());
        for TopicPosition { topic, cursor } in adds {
            let link_index = self
                .registrar
                .ensure_link(self.routing.shard_for(topic.as_bytes()));
            let id = self.registrations.add(topic, link_index, cursor);
            changes.entry(link_index).or_default().adds.push_back(id);
            applying.added.push(id);
            applying.pending_links.insert(link_index);
        }
        self.updates.active = Some(applying);
        for (link_index, change) in changes {
            self.send_change(link_index, change);
        }
        self.finish_update()
    }

    pub(super) fn send_change(&mut self, link_index: usize, change: TopicChange) {
        if let Some(request) = self
            .registrar
            .request_change(link_index, change, &self.registrations)
        {
            self.outbox.push(link_index, Outgoing::Register(request));
        }
    }

    /// Handles a shard's response to a Register request, recording the topic heads that it reports. An error
    /// ends the stream.
    pub(super) fn on_registered(&mut self, link_index: usize, registered: Registered) -> Result<(), Status> {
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
            .on_response(link_index, registered, &self.registrations)?
        else {
            return Ok(());
        };
        for (id, head) in heads.by_registration {
            self.registrations.record_head(id, head);
        }
        if let Some(request) = heads.next_part {
            self.outbox.push(link_index, Outgoing::Register(request));
            return Ok(());
        }
        if let Some(applying) = &mut self.updates.active {
            applying.pending_links.remove(&link_index);
        }
        self.finish_update()?;
        self.apply_queued_updates()
    }

    /// Acknowledges the current update if every shard has reported its heads.
    fn finish_update(&mut self) -> Result<(), Status> {
        let applied = self
            .updates
            .active
            .take_if(|applying| applying.pending_links.is_empty());
        let Some(ActiveTopicUpdate { ack, added, .. }) = applied else {
            return Ok(());
        };
        let targets = added
            .iter()
            .filter_map(|id| Some((*id, self.registrations.get(*id)?)))
            .map(|(id, registration)| wire::CatchupTarget {
                topic: Some(wire::Topic {
                    topic: registration.topic(),
                }),
                through_sequence_id: self.registrations.catch_up_target(id),
            })
            .collect();
        self.output.push_frame(match ack {
            AckKind::Started => frames::encode_static_started(self.keepalive_interval_ms, targets),
            AckKind::Applied(id) => frames::encode_applied(id, targets),
        })?;
        self.is_started = true;
        self.registrations.start_delivery(added);
        Ok(())
    }

    /// Registers all topics again with a shard that has forgotten them, and requeues any pending read on that
    /// shard, which may have been lost too.
    pub(super) fn reregister_topics(&mut self, link_index: usize) {
        self.abandon_read(link_index);
        if let Some(request) = self.registrar.request_full_sync(link_index, &self.registrations) {
            self.outbox.push(link_index, Outgoing::Register(request));
        }
    }

    /// Connects to shard 0 if the stream has never had a topic. A deploy ends streams by closing their shard
    /// connections, so a stream without one would keep accepting a credential that the deploy has deleted.
    pub(super) fn connect_if_unlinked(&mut self) {
        if !self.registrar.has_links() {
            let link_index = self.registrar.ensure_link(0);
            self.reregister_topics(link_index);
        }
    }
}
