//! Runs several engines in one process on one ordered message log, without faults, delays or timers.

use std::collections::{BTreeMap, VecDeque};

use conclave_conversation::engine::{
    Context, ConversationStatus, Delivered, Effect, Engine, Feed, Input, Local, RequestId, SendRequest, Step,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::{MemoryStore, Snapshot};
use conclave_conversation::test_support::{Agent, history, registry, router_instance};
use conclave_conversation::values::{Content, ConversationId};
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{AgentId, EncodedSignedMessage, RouterInstanceId};

pub(crate) struct Member {
    pub(crate) agent: Agent,
    engine: Engine,
    store: MemoryStore,
    randomness: SeededRandomness,
    statuses: BTreeMap<ConversationId, ConversationStatus>,
}

/// The envelopes of one topic, and the place, feed and reading of each member that reads it.
#[derive(Default)]
struct Topic {
    envelopes: Vec<Vec<u8>>,
    readers: Vec<(usize, Feed, u64)>,
}

impl Topic {
    fn input(
        &self,
        index: usize,
        (place, feed, reading): (usize, Feed, u64),
        router_instance_id: RouterInstanceId,
    ) -> (usize, Input) {
        let delivered = Delivered {
            feed,
            reading,
            data: self.envelopes[index].clone(),
            position: index as u64 + 1,
            router_instance_id,
            stored_ms: 0,
        };
        (place, Input::Delivered(Box::new(delivered)))
    }
}

pub(crate) struct Room {
    pub(crate) members: Vec<Member>,
    places: BTreeMap<AgentId, usize>,
    /// Every message sent, in Router order.
    pub(crate) log: Vec<EncodedSignedMessage>,
    topics: BTreeMap<Vec<u8>, Topic>,
    instance: RouterInstanceId,
    inputs: VecDeque<(usize, Input)>,
    requests: u64,
    finished: u64,
}

impl Room {
    pub(crate) fn new(members: usize) -> Self {
        let mut room = Room {
            members: Vec::new(),
            places: BTreeMap::new(),
            log: Vec::new(),
            topics: BTreeMap::new(),
            instance: router_instance(0),
            inputs: VecDeque::new(),
            requests: 0,
            finished: 0,
        };
        for place in 0..members {
            let agent = Agent::new(place);
            room.places.insert(agent.id(), place);
            let store = MemoryStore::new();
            let mut randomness = SeededRandomness::new(place as u64);
            let context = Context {
                now_ms: 0,
                randomness: &mut randomness,
            };
            let opened = Engine::open(local(&agent), &store.snapshot(), context);
            let (engine, step) = opened.unwrap_or_else(|error| panic!("{error}"));
            room.members.push(Member {
                agent,
                engine,
                store,
                randomness,
                statuses: BTreeMap::new(),
            });
            room.carry_out(place, step);
        }
        room.attach();
        room
    }

    pub(crate) fn membership(&self, places: &[usize]) -> Membership {
        let cards = places
            .iter()
            .map(|place| self.members[*place].agent.card.clone())
            .collect();
        Membership::from_cards(cards, &history()).expect("a membership")
    }

    pub(crate) fn everyone(&self) -> Membership {
        self.membership(&(0..self.members.len()).collect::<Vec<_>>())
    }

    /// Sends a post and runs the engines until they are idle.
    pub(crate) fn post(&mut self, author: usize, membership: &Membership, text: &str) {
        self.requests += 1;
        let request = SendRequest {
            request_id: RequestId(self.requests),
            membership: membership.clone(),
            content: Content::text(text).expect("a content"),
            post_id: None,
            key: None,
        };
        self.inputs.push_back((author, Input::Send(Box::new(request))));
        self.run();
        assert_eq!(self.finished, self.requests, "every post is certified");
    }

    /// Restarts the Router as a new instance and runs the engines until they are idle.
    pub(crate) fn restart_router(&mut self) {
        self.instance = router_instance(1);
        self.topics.clear();
        self.attach();
    }

    pub(crate) fn require_recovered(&self) {
        let statuses = self.members.iter().flat_map(|member| member.statuses.values());
        assert!(
            statuses
                .into_iter()
                .all(|status| *status == ConversationStatus::Recovered)
        );
    }

    /// Returns a member's identity and a snapshot of its store.
    pub(crate) fn stored(&self, place: usize) -> (Local, Snapshot) {
        let member = &self.members[place];
        (local(&member.agent), member.store.snapshot())
    }

    pub(crate) fn place_of(&self, agent: &AgentId) -> usize {
        self.places[agent]
    }

    fn attach(&mut self) {
        let router_instance_id = self.instance;
        for place in 0..self.members.len() {
            self.inputs
                .push_back((place, Input::RouterInstance { router_instance_id }));
        }
        self.run();
    }

    fn run(&mut self) {
        while let Some((place, input)) = self.inputs.pop_front() {
            let member = &mut self.members[place];
            let context = Context {
                now_ms: 0,
                randomness: &mut member.randomness,
            };
            let step = member.engine.handle(input, context);
            let context = Context {
                now_ms: 0,
                randomness: &mut member.randomness,
            };
            let begun = member.engine.begin(context);
            self.carry_out(place, step);
            self.carry_out(place, begun);
        }
    }

    fn carry_out(&mut self, place: usize, step: Step) {
        let store = self.members[place].store.clone();
        store
            .apply(&step.transitions)
            .unwrap_or_else(|error| panic!("{error}"));
        for effect in step.effects {
            match effect {
                Effect::Transmit(transmit) => {
                    let (attempt, outcome) = (transmit.attempt, transmit.accepted());
                    self.log.extend(transmit.messages);
                    self.inputs
                        .push_back((place, Input::SendOutcome { attempt, outcome }));
                    for envelope in transmit.envelopes {
                        let topic = self.topics.entry(envelope.topic).or_default();
                        // Only a conversation's first envelopes are ever repeated: the topic signatures.
                        if !topic
                            .envelopes
                            .iter()
                            .take(128)
                            .any(|stored| *stored == envelope.data)
                        {
                            topic.envelopes.push(envelope.data);
                            for reader in &topic.readers {
                                self.inputs.push_back(topic.input(
                                    topic.envelopes.len() - 1,
                                    *reader,
                                    self.instance,
                                ));
                            }
                        }
                    }
                }
                Effect::Watch {
                    feed, topic, reading, ..
                } => {
                    let (topic, reader) = (self.topics.entry(topic).or_default(), (place, feed, reading));
                    if !topic.readers.contains(&reader) {
                        topic.readers.push(reader);
                        for index in 0..topic.envelopes.len() {
                            self.inputs.push_back(topic.input(index, reader, self.instance));
                        }
                    }
                }
                Effect::Read { read_id, reads } => {
                    let rows = store.read(&reads);
                    let rows = Box::new(rows);
                    self.inputs.push_back((place, Input::Rows { read_id, rows }));
                }
                Effect::Sent { result, .. } => {
                    result.unwrap_or_else(|error| panic!("{error}"));
                    self.finished += 1;
                }
                Effect::ConversationState {
                    conversation_id,
                    status,
                } => {
                    self.members[place].statuses.insert(conversation_id, status);
                }
                Effect::Fatal { reason } => panic!("{reason}"),
                _ => {}
            }
        }
    }
}

fn local(agent: &Agent) -> Local {
    let mut local = Local::new(agent.card.clone(), agent.key.clone(), registry());
    // The clock stands still, and no owner agrees to more.
    local.policy.is_paced = false;
    local.policy.contact_bytes = u64::MAX;
    local.policy.strangers_bytes = u64::MAX;
    local.policy.beginner_bytes = u64::MAX;
    local
}
