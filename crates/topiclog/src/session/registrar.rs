//! Decides which Register requests a session sends, so that each shard knows the session's topics.
//!
//! A *link* is the session's connection to one shard. Links are indexed in the order of their first use.
//!
//! A long list goes to a shard in parts, each after the answer to the one before. The shard serves other calls in
//! between. A shard that has restarted asks for the whole set once, and not once for each part.

use std::collections::{HashMap, VecDeque};

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{from_shard::Registered, to_shard::Register};

use super::registrations::{RegistrationId, Registrations};

/// The most topics that one message adds.
const REGISTER_TOPICS: usize = 2_048;

/// What one update changes on one shard.
#[derive(Debug, Default)]
pub(super) struct Change {
    pub(super) adds: VecDeque<RegistrationId>,
    pub(super) removes: Vec<Bytes>,
}

/// A shard's answer to the request that its link waited for.
pub(super) struct Heads {
    /// The highest sequence id of each topic in that request.
    pub(super) by_registration: Vec<(RegistrationId, u64)>,
    /// The request for the list's next part. Without one, the shard has reported every head.
    pub(super) next_part: Option<Register>,
}

/// The links of one session, each with its unanswered request.
#[derive(Debug, Default)]
pub(super) struct Registrar {
    links: Vec<Link>,
    link_by_shard: HashMap<u32, usize>,
    /// The shards of the newest links, to which the driver has yet to connect.
    unconnected: Vec<u32>,
}

#[derive(Debug, Default)]
struct Link {
    /// The id of the last request; 0 before the first.
    last_id: u64,
    pending: Option<Pending>,
}

/// An unanswered request. Only one with the whole set replaces it.
#[derive(Debug)]
struct Pending {
    id: u64,
    asked: Vec<RegistrationId>,
    /// Topics that did not fit this message, or came after it. They are sent when it is answered.
    unsent: VecDeque<RegistrationId>,
    /// A check for stalled shards has seen it.
    has_waited: bool,
}

impl Registrar {
    /// The index of the link to `shard`, if there is one.
    pub(super) fn link_to(&self, shard: u32) -> Option<usize> {
        self.link_by_shard.get(&shard).copied()
    }

    /// Like [`Self::link_to`], but adds a missing link.
    pub(super) fn ensure_link_to(&mut self, shard: u32) -> usize {
        *self.link_by_shard.entry(shard).or_insert_with(|| {
            self.unconnected.push(shard);
            self.links.push(Link::default());
            self.links.len() - 1
        })
    }

    /// Takes the shards of the links that were added since the last call, in the order of their indexes.
    pub(super) fn take_unconnected(&mut self) -> Vec<u32> {
        std::mem::take(&mut self.unconnected)
    }

    /// The request that tells a shard of `change`, which `topics` includes already. `None` if nothing can be sent yet.
    pub(super) fn request_change(
        &mut self,
        link_index: usize,
        change: Change,
        topics: &Registrations,
    ) -> Option<Register> {
        let link = self.links.get_mut(link_index)?;
        let Change { mut adds, removes } = change;
        if link.last_id == 0 {
            return self.request_whole_set(link_index, topics);
        }
        // The heads of a pending request are still needed, so the new topics become the next part of its list.
        if let Some(pending) = &mut link.pending {
            pending.unsent.append(&mut adds);
        }
        let request = match (adds.is_empty(), removes.is_empty()) {
            (true, true) => return None,
            (true, false) => link.next_request(),
            (false, _) => link.ask_for_heads(adds, topics),
        };
        Some(Register { removes, ..request })
    }

    /// The request that replaces all that a shard knows of this session. `None` for an unknown link.
    pub(super) fn request_whole_set(
        &mut self,
        link_index: usize,
        topics: &Registrations,
    ) -> Option<Register> {
        let link = self.links.get_mut(link_index)?;
        Some(Register {
            is_whole: true,
            ..link.ask_for_heads(topics.members(link_index), topics)
        })
    }

    /// Returns `None` for the answer to a request that was superseded, or only removed topics.
    ///
    /// # Errors
    /// INTERNAL if the answer does not fit its request.
    pub(super) fn take_answer(
        &mut self,
        link_index: usize,
        answer: Registered,
        topics: &Registrations,
    ) -> Result<Option<Heads>, Status> {
        let Some(link) = self.links.get_mut(link_index) else {
            return Ok(None);
        };
        let Some(Pending { asked, unsent, .. }) = link.pending.take_if(|pending| pending.id == answer.id)
        else {
            return Ok(None);
        };
        if answer.heads.len() != asked.len() {
            return Err(Status::internal(
                "a shard answered another number of heads than of topics",
            ));
        }
        Ok(Some(Heads {
            by_registration: asked.into_iter().zip(answer.heads).collect(),
            next_part: (!unsent.is_empty()).then(|| link.ask_for_heads(unsent, topics)),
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

impl Link {
    /// An empty request with a new id.
    fn next_request(&mut self) -> Register {
        self.last_id += 1;
        Register {
            id: self.last_id,
            ..Register::default()
        }
    }

    /// Asks for the first part of `unsent`, and keeps the rest until the shard answers.
    fn ask_for_heads(
        &mut self,
        mut unsent: VecDeque<RegistrationId>,
        registered: &Registrations,
    ) -> Register {
        // A topic may have been removed while its part waited.
        let (asked, topics) = std::iter::from_fn(|| unsent.pop_front())
            .filter_map(|id| Some((id, registered.get(id)?.topic())))
            .take(REGISTER_TOPICS)
            .unzip();
        let request = Register {
            topics,
            ..self.next_request()
        };
        self.pending = Some(Pending {
            id: request.id,
            asked,
            unsent,
            has_waited: false,
        });
        request
    }
}
