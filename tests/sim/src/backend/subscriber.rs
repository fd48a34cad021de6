//! A client that reads a Subscribe stream, adds and removes topics at random, and resumes on a new stream
//! whenever the current one ends.

use std::{cell::RefCell, collections::BTreeMap, pin::pin, rc::Rc};

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_proto::{
    Rpc as _,
    xmtp::backend::v1::{
        Ping, Pong, SubscribeRequest, SubscribeResponse, Topic,
        subscribe_request::{Request, Update},
        subscribe_response::Response,
        subscription_service::Subscribe,
    },
};
use conclave_topiclog::{CallContext, RequestSender};
use futures_util::future::{Either, select};
use prost::Message as _;

use super::{
    client::{Client, stored_meta, to_query},
    edge::Worker,
    faults::Fault,
    history::{meta_id, meta_topic},
    subscription::{ClientBehaviour, Event, SentUpdate, Subscription},
    world::MILLI_NS,
};

/// The minimum virtual time between a client's Pings, well within the rate limit.
const PING_EVERY_NS: u64 = 3_000 * MILLI_NS;

struct Subscriber {
    client: Client,
    /// The read position of every topic that the client may subscribe to.
    positions: BTreeMap<Bytes, u64>,
    behaviour: ClientBehaviour,
    pinged_ns: u64,
}

/// Runs a subscriber until the simulation ends, reconnecting whenever its stream closes. An unexpected status
/// stops it and is recorded as a liveness failure.
pub(super) async fn run(client: Client, topics: Vec<Bytes>, behaviour: ClientBehaviour) {
    let mut subscriber = Subscriber {
        positions: topics.into_iter().map(|topic| (topic, 0)).collect(),
        behaviour,
        pinged_ns: 0,
        client,
    };
    loop {
        let status = subscriber.follow_stream().await;
        let is_fair = matches!(
            status.code,
            Code::Ok
                | Code::Unavailable
                | Code::ResourceExhausted
                | Code::DeadlineExceeded
                | Code::InvalidArgument
        );
        if !is_fair {
            let text = format!("a Subscribe stream ended with {status}");
            subscriber
                .client
                .history
                .borrow_mut()
                .liveness_failures
                .push(text);
            return;
        }
        subscriber.client.back_off().await;
    }
}

/// The client's end of one stream.
struct OpenStream {
    requests: RequestSender<Worker>,
    /// The stream's index in `History::subscriptions`.
    number: usize,
    last_update: u64,
    is_half_closed: bool,
}

impl Subscriber {
    /// Opens a stream, reads it until it ends, and returns its final status.
    async fn follow_stream(&mut self) -> Status {
        let world = Rc::clone(&self.client.world);
        let edge = world.random.below(self.client.edges.len());
        let (cancellation, backend) = self.client.edges[edge].current();
        world.wait_for_network().await;
        let context = CallContext::operator();
        let opening = backend.open_bidi_stream(Subscribe::PATH, &context);
        let (mut session, requests) = match cancellation.clone().run_until_cancelled(opening).await {
            None => return Status::unavailable("the Worker was lost"),
            Some(Err(status)) => return status,
            Some(Ok(opened)) => opened,
        };
        self.client.edges[edge].set_shard_links(requests.shard_links());
        let number = {
            let mut history = self.client.history.borrow_mut();
            history
                .subscriptions
                .push(Subscription::new(self.client.index, self.behaviour));
            history.subscriptions.len() - 1
        };
        let mut stream = OpenStream {
            requests,
            number,
            last_update: 0,
            is_half_closed: false,
        };
        self.update(&mut stream, 700, 0);
        let status = loop {
            let pause_ms = world.random.between(20, 600);
            let next = {
                let frame = pin!(cancellation.clone().run_until_cancelled(session.next()));
                let pause = pin!(world.sleep_ms(pause_ms));
                match select(frame, pause).await {
                    Either::Left((frame, _)) => Some(frame),
                    Either::Right(_) => None,
                }
            };
            match next {
                None => self.act_randomly(&mut stream).await,
                Some(None) => break Status::unavailable("the Worker was lost"),
                Some(Some(None)) => break Status::ok(),
                Some(Some(Some(Err(status)))) => break status,
                Some(Some(Some(Ok(frame)))) => self.handle_frame(&stream, &frame),
            }
            if world.should_inject(Fault::Edge) {
                let mut history = self.client.history.borrow_mut();
                history.subscriptions[number].is_open = false;
                return Status::new(Code::Unavailable, "the client leaves");
            }
        };
        let mut history = self.client.history.borrow_mut();
        let subscription = &mut history.subscriptions[number];
        subscription.is_open = false;
        subscription.ended = Some(status.code);
        status
    }

    /// Records a frame and advances the read positions. Replies to a Ping if this client responds to Pings.
    fn handle_frame(&mut self, stream: &OpenStream, frame: &[u8]) {
        let frame = SubscribeResponse::decode(frame).expect("a frame decodes");
        let event = match frame.response.expect("a response") {
            Response::Started(_) => Event::Started,
            Response::Applied(applied) => {
                let targets = applied.added_targets.into_iter().map(|target| {
                    let topic = target.topic.map(|topic| topic.topic).unwrap_or_default();
                    (topic, target.through_sequence_id)
                });
                Event::Applied(applied.id, targets.collect())
            }
            Response::Messages(messages) => {
                let metas: Vec<_> = messages.envelopes.iter().map(stored_meta).collect();
                for meta in &metas {
                    if let Some(position) = self.positions.get_mut(&meta_topic(meta)) {
                        *position = (*position).max(meta_id(meta));
                    }
                }
                Event::Messages(metas)
            }
            Response::Ping(ping) => Event::Pinged(ping.nonce),
            Response::Pong(pong) => Event::Ponged(pong.nonce),
        };
        let pinged = match &event {
            Event::Pinged(nonce) => Some(*nonce),
            _ => None,
        };
        self.record(stream, event);
        if let Some(nonce) = pinged.filter(|_| self.behaviour.responds_to_pings) {
            self.send(stream, Request::Pong(Pong { nonce }), Event::SentPong(nonce));
        }
    }

    /// Performs a random action on the stream, such as an update, a Ping or a pause in reading.
    async fn act_randomly(&mut self, stream: &mut OpenStream) {
        let world = Rc::clone(&self.client.world);
        if !world.are_faults_on() || stream.is_half_closed {
            return;
        }
        match world.random.below(24) {
            0..=7 => self.update(stream, 350, 350),
            8..=11 => self.ping(stream),
            12..=14 => {
                let pause_ms = world.random.between(50, 1_500);
                world.sleep_ms(pause_ms).await;
            }
            15 if world.random.chance(300) => {
                stream.is_half_closed = true;
                self.record(stream, Event::EndedItsHalf);
                stream.requests.end();
            }
            16 if world.random.chance(200) => {
                let asked = SentUpdate {
                    id: stream.last_update,
                    ..SentUpdate::default()
                };
                self.client.history.borrow_mut().subscriptions[stream.number].breaks_rules = true;
                self.send_update(stream, asked);
            }
            _ => {}
        }
    }

    /// Sends an update that adds and removes random topics. `adds` and `removes` are probabilities in
    /// thousandths. An added topic starts at or before the client's read position.
    fn update(&mut self, stream: &mut OpenStream, adds: u64, removes: u64) {
        let random = &self.client.world.random;
        stream.last_update += random.between(1, 3);
        let mut asked = SentUpdate {
            id: stream.last_update,
            ..SentUpdate::default()
        };
        for (topic, position) in &self.positions {
            if random.chance(adds) {
                let cursor = match random.below(3) {
                    0 => random.between(0, *position),
                    _ => *position,
                };
                asked.adds.push((topic.clone(), cursor));
            } else if random.chance(removes) {
                asked.removes.push(topic.clone());
            }
        }
        self.send_update(stream, asked);
    }

    fn send_update(&self, stream: &OpenStream, asked: SentUpdate) {
        let update = Update {
            id: asked.id,
            adds: asked.adds.iter().map(to_query).collect(),
            removes: asked
                .removes
                .iter()
                .map(|topic| Topic { topic: topic.clone() })
                .collect(),
        };
        self.send(stream, Request::Update(update), Event::Sent(asked));
    }

    fn ping(&mut self, stream: &OpenStream) {
        let now_ns = self.client.world.executor.now_ns();
        if now_ns < self.pinged_ns + PING_EVERY_NS {
            return;
        }
        self.pinged_ns = now_ns;
        let nonce = self.client.world.random.next();
        self.send(stream, Request::Ping(Ping { nonce }), Event::SentPing(nonce));
    }

    fn send(&self, stream: &OpenStream, request: Request, event: Event) {
        self.record(stream, event);
        let frame = SubscribeRequest {
            request: Some(request),
        };
        stream.requests.push(frame.encode_to_vec().into());
    }

    fn record(&self, stream: &OpenStream, event: Event) {
        let at_ns = self.client.world.executor.now_ns();
        let history: &RefCell<_> = &self.client.history;
        let mut history = history.borrow_mut();
        let moment = history.now();
        history.subscriptions[stream.number]
            .events
            .push((moment, at_ns, event));
    }
}
