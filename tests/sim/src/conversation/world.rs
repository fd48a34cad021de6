//! The simulation's state and event loop: virtual time, the event queue, the Router and the members. Start at
//! `World::run`.

use super::{
    adversary::{Adversary, Forgeries},
    bugs::Bug,
    crowd::{Host, HostEvent},
    damage::StoreTamperer,
    false_notices::Liar,
    faults::{Fault, Rates},
    history::{History, MessageSummary},
    member::Member,
    router::{Router, Topic},
    strangers::Strangers,
};
use crate::random::Random;
use conclave_conversation::{
    binding::{OutgoingEnvelope, TopicKeys},
    engine::{AttemptId, Feed, Input, PublishAttempt, SendOutcome, TimerId},
    membership::Membership,
    values::{AnchorHash, ConversationId, DeliveryToken, RecordHash},
};
use conclave_crypto::MessageId;
use std::{collections::BTreeMap, rc::Rc};

/// One millisecond, in microseconds.
pub(super) const MS: u64 = 1_000;
pub(super) const SECOND: u64 = 1_000 * MS;

pub(super) enum ScheduledEvent {
    Open {
        member: usize,
    },
    /// Restarts a member after a crash, unless it has been reopened in the meantime. `life` identifies the
    /// run that crashed.
    Reopen {
        member: usize,
        life: u32,
    },
    Attach {
        member: usize,
        life: u32,
    },
    /// A publish reaches the Router. `sends_response` is false for a duplicate, or if the response will be
    /// lost.
    Arrive {
        member: usize,
        life: u32,
        transmit: Rc<PublishAttempt>,
        sends_response: bool,
    },
    Outcome {
        member: usize,
        life: u32,
        id: AttemptId,
        outcome: SendOutcome,
    },
    /// A member finishes its current batch of inputs.
    EndBatch {
        member: usize,
        life: u32,
    },
    Deliver {
        member: usize,
        life: u32,
        feed: Feed,
    },
    Timer {
        member: usize,
        life: u32,
        id: TimerId,
        set: u64,
    },
    /// The store or the host responds to a request from the engine.
    Respond {
        member: usize,
        life: u32,
        input: Box<Input>,
    },
    Post {
        member: usize,
        conversation: usize,
    },
    Acknowledge {
        member: usize,
        life: u32,
        token: DeliveryToken,
    },
    /// An event for the host of the member that loads its conversations lazily.
    Host(Box<HostEvent>),
    /// The fault injector runs one round.
    Chaos,
    /// The Router restarts with a new instance id.
    Restart,
    /// A dishonest member publishes a false post notice.
    FalseNotice,
    /// The strangers run their next attack.
    Flood,
    Offline {
        member: usize,
    },
    Online {
        member: usize,
    },
    /// A Byzantine member runs an attack.
    Attack {
        member: usize,
    },
    /// A Byzantine member sends a delayed message.
    SendDelayed {
        member: usize,
        conversation: ConversationId,
        plaintext: Vec<u8>,
    },
}

pub(super) struct World {
    pub(super) random: Random,
    pub(super) rates: Rates,
    pub(super) bug: Option<Bug>,
    pub(super) now_us: u64,
    queue: BTreeMap<(u64, u64), ScheduledEvent>,
    pub(super) queued: u64,
    pub(super) router: Router,
    pub(super) members: Vec<Member>,
    pub(super) conversations: Vec<Membership>,
    pub(super) adversary: Option<Adversary>,
    pub(super) forgeries: Forgeries,
    pub(super) strangers: Option<Strangers>,
    pub(super) liar: Option<Liar>,
    pub(super) tamperer: Option<StoreTamperer>,
    /// The host of the member that loads its conversations lazily, if there is such a member.
    pub(super) host: Option<Host>,
    /// The stored envelopes whose webhooks have not been sent yet. `None` unless members sleep between
    /// webhooks.
    pub(super) pushed: Option<Vec<OutgoingEnvelope>>,
    /// The keys of every topic that an engine has read.
    pub(super) keys: BTreeMap<Topic, TopicKeys>,
    /// The hashes of each conversation's newest certified record and anchor, across all honest members.
    pub(super) tips: BTreeMap<ConversationId, (RecordHash, AnchorHash)>,
    pub(super) history: History,
    pub(super) inputs: u64,
    /// Whether an honest member has had a fatal error. If so, the seed has failed and the run can stop.
    pub(super) is_broken: bool,
    pub(super) summaries: BTreeMap<MessageId, MessageSummary>,
    pub(super) requests: u64,
}

impl World {
    pub(super) fn new(
        random: Random,
        rates: Rates,
        router: Router,
        members: Vec<Member>,
        conversations: Vec<Membership>,
        history: History,
    ) -> Self {
        World {
            random,
            rates,
            bug: None,
            now_us: 0,
            queue: BTreeMap::new(),
            queued: 0,
            router,
            members,
            conversations,
            adversary: None,
            forgeries: Forgeries::default(),
            strangers: None,
            liar: None,
            tamperer: None,
            host: None,
            pushed: None,
            keys: BTreeMap::new(),
            tips: BTreeMap::new(),
            history,
            inputs: 0,
            is_broken: false,
            summaries: BTreeMap::new(),
            requests: 0,
        }
    }

    pub(super) fn schedule(&mut self, delay_us: u64, event: ScheduledEvent) {
        self.queued += 1;
        self.queue.insert((self.now_us + delay_us, self.queued), event);
    }

    /// Runs events until none are left or until `end_us`. Returns false if that takes more than `inputs_max`
    /// inputs.
    pub(super) fn run(&mut self, end_us: u64, inputs_max: u64) -> bool {
        let last = self.inputs + inputs_max + self.strangers.as_ref().map_or(0, |_| Strangers::INPUTS_MAX);
        while let Some(next) = self.queue.first_entry() {
            if next.key().0 > end_us || self.is_broken {
                break;
            }
            let ((at_us, _), event) = next.remove_entry();
            (self.now_us, self.router.now_us) = (at_us, at_us);
            self.handle_event(event);
            if self.inputs > last {
                return false;
            }
        }
        true
    }

    /// Stops the fault injector, the strangers and the false notices.
    pub(super) fn cancel_fault_events(&mut self) {
        self.queue.retain(|_, event| {
            !matches!(
                event,
                ScheduledEvent::Chaos
                    | ScheduledEvent::Flood
                    | ScheduledEvent::FalseNotice
                    | ScheduledEvent::Offline { .. }
            )
        });
    }

    /// Returns whether a publish is in flight to the Router.
    pub(super) fn has_publish_under_way(&self) -> bool {
        self.queue
            .values()
            .any(|event| matches!(event, ScheduledEvent::Arrive { .. }))
    }

    pub(super) fn has_bug(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    pub(super) fn should_inject(&self, fault: Fault) -> bool {
        self.random.chance(self.rates.get(fault))
    }

    /// Returns a one-way network latency, in microseconds.
    pub(super) fn latency_us(&self) -> u64 {
        if let Some(trip_us) = self.history.trip_us {
            return trip_us / 2;
        }
        let usual = self.random.between(MS, 40 * MS);
        if self.should_inject(Fault::Delay) {
            usual + self.random.between(0, 20 * SECOND)
        } else {
            usual
        }
    }

    pub(super) fn handle_event(&mut self, event: ScheduledEvent) {
        match event {
            ScheduledEvent::Open { member } => self.open(member),
            ScheduledEvent::Reopen { member, life } => {
                if self.members[member].life == life {
                    self.open(member);
                }
            }
            ScheduledEvent::Attach { member, life } => {
                if self.is_alive(member, life) && self.members[member].is_online {
                    let router_instance_id = self.router.instance();
                    self.handle_input(member, Input::RouterInstance { router_instance_id });
                    self.resume_feeds(member);
                }
            }
            ScheduledEvent::Arrive {
                member,
                life,
                transmit,
                sends_response,
            } => {
                self.deliver_to_router(member, life, &transmit, sends_response);
            }
            ScheduledEvent::Outcome {
                member,
                life,
                id: attempt,
                outcome,
            } => {
                if self.is_alive(member, life) {
                    self.handle_input(member, Input::SendOutcome { attempt, outcome });
                }
            }
            ScheduledEvent::EndBatch { member, life } => {
                if self.is_alive(member, life) {
                    let step = self.end_batch(member);
                    self.commit_and_run_effects(member, step);
                }
            }
            ScheduledEvent::Deliver { member, life, feed } => {
                if self.is_alive(member, life) {
                    self.deliver_next(member, feed);
                }
            }
            ScheduledEvent::Timer {
                member,
                life,
                id,
                set,
            } => self.fire_timer(member, life, id, set),
            ScheduledEvent::Respond { member, life, input } => {
                if self.is_alive(member, life) {
                    self.handle_input(member, *input);
                }
            }
            ScheduledEvent::Post { member, conversation } => self.post(member, conversation),
            ScheduledEvent::Acknowledge {
                member,
                life,
                token: delivery_token,
            } => {
                if self.is_alive(member, life) {
                    self.handle_input(member, Input::Acknowledge { delivery_token });
                }
            }
            ScheduledEvent::Host(call) => self.on_host_event(*call),
            ScheduledEvent::Chaos => self.inject_faults(),
            ScheduledEvent::Restart => self.restart_router(),
            ScheduledEvent::FalseNotice => self.send_false_notice(),
            ScheduledEvent::Flood => self.attack_as_strangers(),
            ScheduledEvent::Offline { member } => self.go_offline(member),
            ScheduledEvent::Online { member } => self.go_online(member),
            ScheduledEvent::Attack { member } => self.run_attack(member),
            ScheduledEvent::SendDelayed {
                member,
                conversation,
                plaintext,
            } => self.send_delayed(member, &conversation, &plaintext),
        }
    }

    pub(super) fn is_alive(&self, member: usize, life: u32) -> bool {
        let member = &self.members[member];
        member.life == life && member.engine.is_some()
    }
}
