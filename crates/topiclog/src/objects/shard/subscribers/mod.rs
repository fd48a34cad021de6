//! Tracks the topics of each stream connected to a shard, and pushes new envelopes to those streams. Start at
//! `broadcast`.
//!
//! Registrations are kept only in memory. After hibernation or a restart, a shard still has its streams, but
//! only a filter of each stream's topics. A publish then asks the matching streams to register again, and
//! each session catches up to the heads in the response. Recovery asks all streams, because the shard may
//! have stored envelopes without pushing them (docs/decisions/0012-streams-and-websocket-calls.md).
//!
//! - `session_messages`: handles messages from streams;
//! - `subscription_index`: the streams and their topics;
//! - `topic_filter_index`, `topic_filter`: find the streams again after hibernation.

pub(super) mod session_messages;
mod subscription_index;
mod topic_filter;
mod topic_filter_index;

use std::{
    cell::RefCell,
    collections::{BTreeMap, HashMap},
};

use bytes::Bytes;
use conclave_proto::conclave::internal::v1::{
    FromShard, StoredEnvelope,
    from_shard::{Link, Message as Outgoing, Push, Registered, Reintroduce},
    to_shard,
};
use conclave_sql::SqlError;
use prost::Message as _;

use super::{read, rows::envelope_rows::InsertedEnvelope};
use crate::{
    messages::envelope_meta,
    platform::{ObjectPlatform, SocketId},
};
use subscription_index::SubscriptionIndex;
use topic_filter::TopicFilter;
use topic_filter_index::FilterIndex;

/// Maximum body bytes per push message. A single envelope may exceed it.
const PUSH_BYTES_MAX: usize = 1 << 20;

#[derive(Debug, Default)]
pub(super) struct Subscribers {
    subscriptions: RefCell<SubscriptionIndex>,
    /// The topic filters of streams whose registrations were lost. Loaded from the socket attachments on
    /// first use.
    filter_index: RefCell<Option<FilterIndex>>,
}

impl Subscribers {
    /// Adds a new stream. Its first message will register its topics.
    pub(super) fn on_socket_open(&self, socket: SocketId) {
        self.subscriptions.borrow_mut().open(socket);
    }

    /// Removes a stream and its topics.
    pub(super) fn on_socket_close(&self, socket: SocketId) {
        self.subscriptions.borrow_mut().close(socket);
    }

    /// Asks each stream whose registration was lost to register again, if its filter matches one of `topics`.
    pub(super) fn reregister_matching<P: ObjectPlatform>(
        &self,
        platform: &P,
        topics: &mut dyn Iterator<Item = &[u8]>,
    ) {
        self.request_reregistration(platform, |index| index.take_matching(topics));
    }

    /// Asks every stream whose registration was lost to register again.
    pub(super) fn reregister_all<P: ObjectPlatform>(&self, platform: &P) {
        self.request_reregistration(platform, FilterIndex::take_all);
    }

    fn request_reregistration<P: ObjectPlatform>(
        &self,
        platform: &P,
        take: impl FnOnce(&mut FilterIndex) -> Vec<SocketId>,
    ) {
        let interests = self.subscriptions.borrow();
        let is_unknown = |socket: &SocketId| !interests.contains(*socket);
        let filtered = |socket| {
            (
                socket,
                TopicFilter::decode(platform.attachment(socket).as_deref()),
            )
        };
        let load = || FilterIndex::new(platform.sockets().into_iter().filter(is_unknown).map(filtered));
        let taken = take(self.filter_index.borrow_mut().get_or_insert_with(load));
        for socket in taken.into_iter().filter(is_unknown) {
            send(platform, socket, Outgoing::Reintroduce(Reintroduce {}));
        }
    }

    /// Pushes new envelopes, which must already be durable, to the streams that registered their topics.
    ///
    /// A read error loses only this push, and the session detects the gap at the next push.
    pub(super) fn broadcast<P: ObjectPlatform>(&self, platform: &P, fresh: &[InsertedEnvelope]) {
        self.reregister_matching(platform, &mut fresh.iter().map(|new| &new.envelope.topic[..]));
        let interests = self.subscriptions.borrow();
        if interests.is_empty() {
            return;
        }
        let Ok(links) = pair_with_previous_ids(platform, fresh, |topic| {
            interests.subscribers(topic).next().is_some()
        }) else {
            return;
        };
        let mut indexes_by_socket: HashMap<SocketId, Vec<usize>> = HashMap::new();
        for (index, link) in links.iter().enumerate() {
            let topic = link
                .stored
                .as_ref()
                .map(envelope_meta::envelope_topic)
                .unwrap_or_default();
            for socket in interests.subscribers(topic) {
                indexes_by_socket.entry(socket).or_default().push(index);
            }
        }
        // Group the streams that receive the same envelopes, so that each push is encoded only once.
        let mut sockets_by_indexes: BTreeMap<Vec<usize>, Vec<SocketId>> = BTreeMap::new();
        for (socket, indexes) in indexes_by_socket {
            sockets_by_indexes.entry(indexes).or_default().push(socket);
        }
        for (indexes, mut sockets) in sockets_by_indexes {
            sockets.sort_unstable();
            let messages = encode_pushes(indexes.iter().filter_map(|index| links.get(*index)));
            messages
                .iter()
                .for_each(|message| platform.send_to_all(&sockets, message));
        }
    }

    /// Updates a stream's topics, and returns the heads of the added ones.
    pub(super) fn register<P: ObjectPlatform>(
        &self,
        platform: &P,
        socket: SocketId,
        register: to_shard::Register,
        router_instance: &str,
    ) -> Result<Outgoing, SqlError> {
        let mut interests = self.subscriptions.borrow_mut();
        if register.is_whole {
            interests.close(socket);
            interests.open(socket);
        } else if !interests.contains(socket) {
            return Ok(Outgoing::Reintroduce(Reintroduce {}));
        }
        let filter = match register.is_whole {
            true => TopicFilter::NOTHING,
            false => TopicFilter::decode(platform.attachment(socket).as_deref()),
        };
        platform.set_attachment(socket, filter.with_topics(&register.topics).encode());
        for topic in &register.removes {
            interests.remove(socket, topic);
        }
        for topic in &register.topics {
            interests.add(socket, topic);
        }
        Ok(Outgoing::Registered(Registered {
            id: register.id,
            heads: read::read_heads(platform.sql(), &register.topics)?,
            router_instance: router_instance.to_owned(),
        }))
    }
}

/// Pairs each new envelope on a subscribed topic with the preceding sequence id on that topic.
fn pair_with_previous_ids<P: ObjectPlatform>(
    platform: &P,
    fresh: &[InsertedEnvelope],
    interests: impl Fn(&Bytes) -> bool,
) -> Result<Vec<Link>, SqlError> {
    let mut heads: HashMap<i64, u64> = HashMap::new();
    let mut links = Vec::new();
    for stored in fresh.iter().filter(|stored| interests(&stored.envelope.topic)) {
        let sequence_id = stored.receipt.sequence_id;
        let previous = match heads.insert(stored.topic_id, sequence_id) {
            Some(previous) => previous,
            None => read::previous_sequence_id(platform.sql(), stored.topic_id, sequence_id)?,
        };
        links.push(Link {
            stored: Some(to_stored_envelope(stored)),
            previous,
        });
    }
    Ok(links)
}

fn to_stored_envelope(fresh: &InsertedEnvelope) -> StoredEnvelope {
    let new = fresh.envelope.clone();
    let meta = envelope_meta::build(new.topic, new.hash, new.is_commit_or_proposal, fresh.receipt);
    StoredEnvelope {
        meta: Some(meta),
        envelope: new.body,
    }
}

fn encode_pushes<'a>(links: impl Iterator<Item = &'a Link>) -> Vec<Vec<u8>> {
    let mut pushes = vec![Push::default()];
    let mut bytes = 0;
    for link in links {
        let length = link.stored.as_ref().map_or(0, |stored| stored.envelope.len());
        if bytes + length > PUSH_BYTES_MAX && bytes > 0 {
            pushes.push(Push::default());
            bytes = 0;
        }
        bytes += length;
        if let Some(push) = pushes.last_mut() {
            push.links.push(link.clone());
        }
    }
    let encode = |push| {
        FromShard {
            message: Some(Outgoing::Push(push)),
        }
        .encode_to_vec()
    };
    pushes.into_iter().map(encode).collect()
}

pub(super) fn send<P: ObjectPlatform>(platform: &P, socket: SocketId, message: Outgoing) {
    platform.send(
        socket,
        FromShard {
            message: Some(message),
        }
        .encode_to_vec(),
    );
}
