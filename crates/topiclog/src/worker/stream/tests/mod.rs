//! Tests the state machine without I/O. `Stream` feeds it shard and client messages and decodes its output.

mod liveness;
mod muting;
mod static_streams;
mod updates;

use bytes::Bytes;
use conclave_envelope::{
    Topic,
    request::{SubscribeStaticPlan, TopicPosition as Position},
};
use conclave_grpc_web::{Code, Status};
use conclave_proto::{
    conclave::internal::v1::{
        FromShard, StoredEnvelope, ToShard,
        from_shard::{Link, Message as Incoming, Page, Push, Registered, Reintroduce, Run},
        to_shard::Message as Outgoing,
    },
    xmtp::backend::v1 as wire,
};
use prost::Message as _;

use super::state_machine::Session;
use crate::{Configuration, messages::routing::ShardRouting};

/// An encoded ClientEnvelope with an empty group message.
const EMPTY_GROUP_MESSAGE: &[u8] = &[0x0a, 0];

/// A message to a shard, with topics given as numbers.
#[derive(Debug, PartialEq, Eq)]
enum SentToShard {
    /// A Register request that replaces the whole topic set.
    Whole(Vec<u8>),
    /// A Register request with the added topics and the removed topics.
    Change(Vec<u8>, Vec<u8>),
    /// A history read, with its id and its `(topic, cursor)` positions.
    Read(u64, Vec<(u8, u64)>),
}

/// A frame to the client. Each pair is a topic number and a target or sequence id.
#[derive(Clone, Debug, PartialEq, Eq)]
enum ClientFrame {
    Started(u32),
    StaticStarted(Vec<(u8, u64)>),
    Applied(u64, Vec<(u8, u64)>),
    Messages(Vec<(u8, u64)>),
    Keepalive,
    Ping(u64),
    Pong(u64),
}

fn topic(n: u8) -> Topic {
    let mut bytes = [n; 17];
    bytes[0] = 0;
    Topic::parse(&bytes).expect("a topic")
}

fn topic_number(topic: &[u8]) -> u8 {
    topic[1]
}

fn stored_envelope(n: u8, sequence_id: u64) -> StoredEnvelope {
    let meta = wire::EnvelopeMeta {
        cursor: Some(wire::Cursor { sequence_id }),
        topic: Some(topic(n).to_wire()),
        ..Default::default()
    };
    StoredEnvelope {
        meta: Some(meta),
        envelope: Bytes::from_static(EMPTY_GROUP_MESSAGE),
    }
}

fn push(n: u8, previous: u64, sequence_id: u64) -> Incoming {
    Incoming::Push(Push {
        links: vec![Link {
            stored: Some(stored_envelope(n, sequence_id)),
            previous,
        }],
    })
}

fn page(id: u64, runs: &[(u8, &[u64], bool)]) -> Incoming {
    let runs = runs.iter().map(|(n, ids, has_more)| Run {
        envelopes: ids.iter().map(|id| stored_envelope(*n, *id)).collect(),
        has_more: *has_more,
    });
    Incoming::Page(Page {
        id,
        runs: runs.collect(),
        delay_ms: None,
    })
}

fn configuration() -> Configuration {
    let mut configuration = Configuration {
        keepalive_interval_ms: 1_000,
        max_pong_wait_ms: 3_000,
        shard_count: 1,
        ..Configuration::default()
    };
    configuration.limits.max_envelope_bytes = 50_000;
    configuration.limits.max_response_bytes = 100_000;
    configuration
}

/// A session with a fake clock.
struct Stream {
    session: Session,
    now_ns: u64,
}

impl Stream {
    /// Opens a Subscribe stream and takes its Started frame.
    fn open() -> Self {
        Self::open_with(&configuration())
    }

    fn open_with(configuration: &Configuration) -> Self {
        let routing = ShardRouting::initial(configuration.shard_count);
        let session = Session::new_bidirectional(configuration, &routing, 0).expect("opens");
        let mut stream = Self { session, now_ns: 0 };
        assert_eq!(
            stream.take_frames(),
            [ClientFrame::Started(configuration.keepalive_interval_ms)]
        );
        stream
    }

    /// Opens a static stream over topics 1, 2, … on one shard, starting from `cursors`.
    fn open_static(cursors: &[u64]) -> Self {
        let positions = (1u8..).zip(cursors).map(|(n, cursor)| Position {
            topic: topic(n),
            cursor: *cursor,
        });
        let plan = SubscribeStaticPlan {
            positions: positions.collect(),
        };
        let session =
            Session::new_static(plan, &configuration(), &ShardRouting::initial(1), 0).expect("opens");
        Self { session, now_ns: 0 }
    }

    fn request(&mut self, request: wire::subscribe_request::Request) -> Result<(), Status> {
        let frame = wire::SubscribeRequest {
            request: Some(request),
        };
        self.session
            .on_client_message(frame.encode_to_vec().into(), self.now_ns)
    }

    fn update(&mut self, id: u64, adds: &[(u8, u64)], removes: &[u8]) -> Result<(), Status> {
        let adds = adds.iter().map(|(n, cursor)| wire::TopicQuery {
            topic: Some(topic(*n).to_wire()),
            cursor: Some(wire::Cursor { sequence_id: *cursor }),
        });
        let update = wire::subscribe_request::Update {
            id,
            adds: adds.collect(),
            removes: removes.iter().map(|n| topic(*n).to_wire()).collect(),
        };
        self.request(wire::subscribe_request::Request::Update(update))
    }

    fn ping(&mut self, nonce: u64) -> Result<(), Status> {
        self.request(wire::subscribe_request::Request::Ping(wire::Ping { nonce }))
    }

    fn pong(&mut self, nonce: u64) -> Result<(), Status> {
        self.request(wire::subscribe_request::Request::Pong(wire::Pong { nonce }))
    }

    /// Delivers a message from the first shard.
    fn receive_from_shard(&mut self, message: Incoming) -> Result<(), Status> {
        let message = FromShard {
            message: Some(message),
        };
        self.session.on_shard_message(0, message.encode_to_vec(), 0)
    }

    /// Delivers a message from the shard at `link_index`.
    fn receive_on_link(&mut self, link_index: usize, message: Incoming) {
        let message = FromShard {
            message: Some(message),
        };
        self.session
            .on_shard_message(link_index, message.encode_to_vec(), 0)
            .expect("taken");
    }

    /// Responds with `heads` to the latest Register request sent to the first shard.
    fn respond_with_heads(&mut self, heads: &[u64]) -> Result<(), Status> {
        let id = self.session.registrar.last_id(0);
        self.respond_to_register(id, heads)
    }

    fn respond_to_register(&mut self, id: u64, heads: &[u64]) -> Result<(), Status> {
        self.receive_from_shard(Incoming::Registered(Registered {
            id,
            heads: heads.to_vec(),
            router_instance: "rti_x".to_owned(),
        }))
    }

    fn reintroduce(&mut self) -> Result<(), Status> {
        self.receive_from_shard(Incoming::Reintroduce(Reintroduce {}))
    }

    /// Takes the messages sent to shards since the previous call.
    fn take_sent(&mut self) -> Vec<SentToShard> {
        let numbers = |topics: Vec<Bytes>| topics.iter().map(|topic| topic_number(topic)).collect();
        let decode =
            |(_, bytes): (usize, Vec<u8>)| match ToShard::decode(&bytes[..]).expect("decodes").message {
                Some(Outgoing::Register(register)) if register.is_whole => {
                    SentToShard::Whole(numbers(register.topics))
                }
                Some(Outgoing::Register(register)) => {
                    SentToShard::Change(numbers(register.topics), numbers(register.removes))
                }
                Some(Outgoing::Read(read)) => {
                    let positions = read.positions.iter();
                    let positions = positions.map(|position| (topic_number(&position.topic), position.after));
                    SentToShard::Read(read.id, positions.collect())
                }
                Some(Outgoing::Store(_)) | None => panic!("no message of a session"),
            };
        self.session.take_outbox().into_iter().map(decode).collect()
    }

    /// Takes the queued frames, in order.
    fn take_frames(&mut self) -> Vec<ClientFrame> {
        let mut frames = Vec::new();
        while let Some(frame) = self.session.pop_frame(self.now_ns) {
            frames.push(match self.session.output.kind() {
                super::output_queue::StreamKind::Static => decode_static_frame(&frame),
                super::output_queue::StreamKind::Bidirectional => decode_frame(&frame),
            });
        }
        frames
    }

    /// Takes the queued frames and returns their envelopes, in order.
    fn take_delivered(&mut self) -> Vec<(u8, u64)> {
        let messages = self.take_frames().into_iter().filter_map(|frame| match frame {
            ClientFrame::Messages(ids) => Some(ids),
            _ => None,
        });
        messages.flatten().collect()
    }

    fn advance_ms(&mut self, milliseconds: u64) {
        self.now_ns += milliseconds * 1_000_000;
    }
}

fn targets(targets: Vec<wire::CatchupTarget>) -> Vec<(u8, u64)> {
    let target = |target: wire::CatchupTarget| {
        let topic = target.topic.expect("a topic").topic;
        (topic_number(&topic), target.through_sequence_id)
    };
    targets.into_iter().map(target).collect()
}

fn ids(envelopes: Vec<wire::ServerEnvelope>) -> Vec<(u8, u64)> {
    let id = |stored: wire::ServerEnvelope| {
        let meta = stored.meta.expect("metadata");
        let sequence_id = meta.cursor.expect("a cursor").sequence_id;
        (topic_number(&meta.topic.expect("a topic").topic), sequence_id)
    };
    envelopes.into_iter().map(id).collect()
}

fn decode_static_frame(frame: &[u8]) -> ClientFrame {
    use wire::subscribe_static_response::Response;
    match wire::SubscribeStaticResponse::decode(frame)
        .expect("decodes")
        .response
    {
        Some(Response::Started(started)) => ClientFrame::StaticStarted(targets(started.targets)),
        Some(Response::Messages(messages)) => ClientFrame::Messages(ids(messages.envelopes)),
        Some(Response::Keepalive(_)) => ClientFrame::Keepalive,
        None => panic!("an empty frame"),
    }
}

fn decode_frame(frame: &[u8]) -> ClientFrame {
    use wire::subscribe_response::Response;
    match wire::SubscribeResponse::decode(frame).expect("decodes").response {
        Some(Response::Started(started)) => ClientFrame::Started(started.keepalive_interval_ms),
        Some(Response::Applied(applied)) => ClientFrame::Applied(applied.id, targets(applied.added_targets)),
        Some(Response::Messages(messages)) => ClientFrame::Messages(ids(messages.envelopes)),
        Some(Response::Ping(ping)) => ClientFrame::Ping(ping.nonce),
        Some(Response::Pong(pong)) => ClientFrame::Pong(pong.nonce),
        None => panic!("an empty frame"),
    }
}

fn code(outcome: Result<(), Status>) -> Option<Code> {
    outcome.err().map(|status| status.code)
}
