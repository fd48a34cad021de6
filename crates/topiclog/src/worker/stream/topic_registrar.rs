//! Builds the Register requests that keep each shard informed of a session's topics.
//!
//! A *link* is the session's connection to one shard. Links are indexed in order of first use.
//!
//! A long list of topics is sent in batches, each after the response to the previous one. This lets the shard
//! serve other calls in between, and means that a restarted shard requests the whole set once rather than
//! once per batch.

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{from_shard::Registered, to_shard::Register};

use super::topic_registrations::{RegistrationId, TopicRegistrations};

/// Maximum topics added by one Register request.
const REGISTER_TOPICS: usize = 2_048;

/// The topics that one update adds and removes on one shard.
#[derive(Debug, Default)]
pub(super) struct TopicChange {
    pub(super) adds: VecDeque<RegistrationId>,
    pub(super) removes: Vec<Bytes>,
}

/// The topic heads from a shard's response to a pending Register request.
pub(super) struct RegisteredTopicHeads {
    /// The highest sequence id of each topic in the Register request, paired with the topic's registration
    /// id.
    pub(super) by_registration: Vec<(RegistrationId, u64)>,
    /// The request that registers the next batch of topics, or `None` once the shard has reported every
    /// topic's head.
    pub(super) next_part: Option<Register>,
}

/// Tracks a session's links (its connections to shards) and the pending Register request on each.
#[derive(Debug, Default)]
pub(super) struct TopicRegistrar {
    links: Vec<LinkRegistration>,
    link_by_shard: HashMap<u32, usize>,
    /// The shards of newly added links that the driver has yet to connect to.
    unconnected: Vec<u32>,
}

#[derive(Debug, Default)]
struct LinkRegistration {
    /// The id of the last request; 0 before the first.
    last_id: u64,
    pending: Option<PendingRegister>,
}

/// A Register request that is awaiting its response. It can only be superseded by a request that resends the
/// whole topic set.
#[derive(Debug)]
struct PendingRegister {
    id: u64,
    requested: Vec<RegistrationId>,
    /// Topics that did not fit in this request, or were added after it was sent. They are sent once its
    /// response arrives.
    unsent: VecDeque<RegistrationId>,
    /// Whether the request was already pending at a previous check for stalled shards.
    has_waited: bool,
}

impl TopicRegistrar {
    /// Returns the index of the link (connection) to `shard`, if there is one.
    pub(super) fn find_link(&self, shard: u32) -> Option<usize> {
        self.link_by_shard.get(&shard).copied()
    }

    /// Returns whether the session has a link (connection) to any shard.
    pub(super) fn has_links(&self) -> bool {
        !self.links.is_empty()
    }

    /// Like [`Self::find_link`], but creates the link to `shard` if there is none.
    pub(super) fn ensure_link(&mut self, shard: u32) -> usize {
        *self.link_by_shard.entry(shard).or_insert_with(|| {
            self.unconnected.push(shard);
            self.links.push(LinkRegistration::default());
            self.links.len() - 1
        })
    }

    /// Takes the shards whose links (connections) were added since the last call, in link index order.
    pub(super) fn take_unconnected_shards(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.unconnected)
    }

    /// Builds the request that notifies a shard of `change`, which must already be reflected in `topics`.
    /// Returns `None` if there is nothing to send yet.
    pub(super) fn request_change(
        &mut self,
        link_index: usize,
        change: TopicChange,
        topics: &TopicRegistrations,
    ) -> Option<Register> {
        let link = self.links.get_mut(link_index)?;
        let TopicChange { mut adds, removes } = change;
        if link.last_id == 0 {
            return self.request_full_sync(link_index, topics);
        }
        // The pending request's heads are still needed, so send the new topics in a later batch instead of
        // superseding it.
        if let Some(pending) = &mut link.pending {
            pending.unsent.append(&mut adds);
        }
        let request = match (adds.is_empty(), removes.is_empty()) {
            (true, true) => return None,
            (true, false) => link.next_request(),
            (false, _) => link.request_heads(adds, topics),
        };
        Some(Register { removes, ..request })
    }

    /// Builds the request that replaces the whole set of topics that a shard has registered for this session.
    /// Returns `None` if `link_index` is unknown.
    pub(super) fn request_full_sync(
        &mut self,
        link_index: usize,
        topics: &TopicRegistrations,
    ) -> Option<Register> {
        let link = self.links.get_mut(link_index)?;
        Some(Register {
            is_whole: true,
            ..link.request_heads(topics.ids_on_link(link_index), topics)
        })
    }

    /// Matches a shard's response to the pending Register request, and returns the reported heads. Returns
    /// `None` if the request was superseded or only removed topics.
    ///
    /// # Errors
    /// INTERNAL if the number of heads differs from the number of topics requested.
    pub(super) fn on_response(
        &mut self,
        link_index: usize,
        response: Registered,
        topics: &TopicRegistrations,
    ) -> Result<Option<RegisteredTopicHeads>, Status> {
        let Some(link) = self.links.get_mut(link_index) else {
            return Ok(None);
        };
        let Some(PendingRegister {
            requested, unsent, ..
        }) = link.pending.take_if(|pending| pending.id == response.id)
        else {
            return Ok(None);
        };
        if response.heads.len() != requested.len() {
            return Err(Status::internal(
                "a shard returned the wrong number of heads for the requested topics",
            ));
        }
        Ok(Some(RegisteredTopicHeads {
            by_registration: requested.into_iter().zip(response.heads).collect(),
            next_part: (!unsent.is_empty()).then(|| link.request_heads(unsent, topics)),
        }))
    }

    /// Returns whether a request has been pending since the previous call.
    pub(super) fn check_stalled(&mut self) -> bool {
        let mut requests = self.links.iter_mut().filter_map(|link| link.pending.as_mut());
        requests.any(|pending| std::mem::replace(&mut pending.has_waited, true))
    }

    #[cfg(test)]
    pub(super) fn last_id(&self, link_index: usize) -> u64 {
        self.links[link_index].last_id
    }
}

impl LinkRegistration {
    /// Returns an empty Register request with a new id.
    fn next_request(&mut self) -> Register {
        self.last_id += 1;
        Register {
            id: self.last_id,
            ..Register::default()
        }
    }

    /// Builds the request that registers the first batch of `unsent`, and holds back the rest until the shard
    /// responds with that batch's heads.
    fn request_heads(
        &mut self,
        mut unsent: VecDeque<RegistrationId>,
        registered: &TopicRegistrations,
    ) -> Register {
        // Skip topics that were removed while they were waiting to be sent.
        let (requested, topics) = std::iter::from_fn(|| unsent.pop_front())
            .filter_map(|id| Some((id, registered.get(id)?.topic())))
            .take(REGISTER_TOPICS)
            .unzip();
        let request = Register {
            topics,
            ..self.next_request()
        };
        self.pending = Some(PendingRegister {
            id: request.id,
            requested,
            unsent,
            has_waited: false,
        });
        request
    }
}
