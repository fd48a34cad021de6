//! Registers a session's topics with their shards, and acknowledges an update when all heads are known (API-252).
//!
//! A long list goes to a shard in parts, each after the answer to the one before. The shard serves other calls in
//! between. A shard that has restarted asks for the whole set once, and not once for each part.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use conclave_envelope::request::TopicPosition;
use conclave_grpc_web::Status;
use conclave_proto::{
    conclave::internal::v1::{
        from_shard::Registered,
        to_shard::{Message as Outgoing, Register},
    },
    xmtp::backend::v1 as wire,
};

use super::{
    frames,
    machine::Session,
    registrations::{PendingRegister, RegistrationId},
    updates::{Answer, Applying},
};

/// The most topics that one message adds.
const REGISTER_TOPICS: usize = 2_048;

impl Session {
    /// Registers new topics, and sends the additions and removals to their shards.
    pub(super) fn register(
        &mut self,
        answer: Answer,
        adds: Vec<TopicPosition>,
        mut removes: BTreeMap<usize, Vec<Bytes>>,
    ) -> Result<(), Status> {
        let mut added = Vec::with_capacity(adds.len());
        let mut added_by_link: BTreeMap<usize, Vec<RegistrationId>> = BTreeMap::new();
        self.registrations.reserve(adds.len());
        for position in adds {
            let (id, link_index, is_new) =
                self.registrations
                    .add(position.topic, position.cursor, &self.routing);
            if is_new {
                self.connects.push(self.registrations.links()[link_index].shard);
            }
            added.push(id);
            added_by_link.entry(link_index).or_default().push(id);
        }
        let waits_for: BTreeSet<usize> = added_by_link.keys().copied().collect();
        self.updates.applying = Some(Applying {
            answer,
            added,
            waits_for: waits_for.clone(),
        });
        for link_index in waits_for {
            let left = removes.remove(&link_index).unwrap_or_default();
            self.send_change(
                link_index,
                added_by_link.remove(&link_index).unwrap_or_default(),
                left,
            );
        }
        for (link_index, left) in removes {
            self.send_change(link_index, Vec::new(), left);
        }
        self.finish_applying()
    }

    pub(super) fn take_registered(
        &mut self,
        link_index: usize,
        registered: Registered,
    ) -> Result<(), Status> {
        // A stream without topics has no shard connection for a restore to close.
        if *self
            .router_instance
            .get_or_insert_with(|| registered.router_instance.clone())
            != registered.router_instance
        {
            return Err(Status::unavailable(
                "the Router instance has changed since this stream opened",
            ));
        }
        let register = self
            .registrations
            .link_mut(link_index)
            .and_then(|link| link.register.take_if(|register| register.id == registered.id));
        // Ignore the answer to a request that was superseded or only removed topics.
        let Some(register) = register else {
            return Ok(());
        };
        if registered.heads.len() != register.asked.len() {
            return Err(Status::internal(
                "a shard answered another number of heads than of topics",
            ));
        }
        for (id, head) in register.asked.into_iter().zip(registered.heads) {
            self.registrations.take_head(id, head);
        }
        if !register.unsent.is_empty() {
            self.send_register(link_index, register.unsent, Vec::new(), false);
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

    /// Resends all topics to a shard that has forgotten them. Retries its pending read, which may be lost too.
    pub(super) fn reintroduce(&mut self, link_index: usize) {
        self.give_read_up(link_index);
        self.send_whole(link_index);
    }

    /// Sends a shard the added and removed topics, or the whole set if necessary.
    fn send_change(&mut self, link_index: usize, adds: Vec<RegistrationId>, removes: Vec<Bytes>) {
        let Some(known) = self.registrations.link_mut(link_index) else {
            return;
        };
        // This request would replace a pending one whose heads are still needed, so resend the whole set.
        let is_overtaking = known.register.is_some() && !adds.is_empty();
        if known.last_register == 0 || is_overtaking {
            return self.send_whole(link_index);
        }
        self.send_register(link_index, adds.into(), removes, false);
    }

    fn send_whole(&mut self, link_index: usize) {
        self.send_register(
            link_index,
            self.registrations.members(link_index),
            Vec::new(),
            true,
        );
    }

    /// Sends the first part of `unsent`, and keeps the rest until the shard answers.
    fn send_register(
        &mut self,
        link_index: usize,
        mut unsent: VecDeque<RegistrationId>,
        removes: Vec<Bytes>,
        is_whole: bool,
    ) {
        let needs_answer = is_whole || !unsent.is_empty();
        // A topic may have been removed while its part waited.
        let (asked, topics) = std::iter::from_fn(|| unsent.pop_front())
            .filter_map(|id| Some((id, self.registrations.get(id)?.topic())))
            .take(REGISTER_TOPICS)
            .unzip();
        let Some(known) = self.registrations.link_mut(link_index) else {
            return;
        };
        known.last_register += 1;
        let id = known.last_register;
        if needs_answer {
            known.register = Some(PendingRegister {
                id,
                asked,
                unsent,
                has_waited: false,
            });
        }
        self.outbox.push(
            link_index,
            Outgoing::Register(Register {
                id,
                topics,
                removes,
                is_whole,
            }),
        );
    }
}
