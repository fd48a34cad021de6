//! The simulation's state and event loop: virtual time, the event queue, the Router and the members. Start at
//! `World::run`.

use super::{
    adversary::{Adversary, Forgeries},
    bugs::Bug,
    crowd::{Call, Host},
    damage::Vandal,
    false_notices::Liar,
    faults::{Fault, Rates},
    history::{History, Said},
    member::Member,
    router::{Router, Topic},
    strangers::Strangers,
};
use crate::random::Random;
use conclave_conversation::{
    binding::{Publication, TopicKeys},
    engine::{AttemptId, Feed, Input, SendOutcome, TimerId, Transmit},
    membership::Membership,
    values::{AnchorHash, ConversationId, DeliveryToken, RecordHash},
};
use conclave_crypto::MessageId;
use std::{collections::BTreeMap, rc::Rc};

/// One millisecond, in microseconds.
pub(super) const MS: u64 = 1_000;
pub(super) const SECOND: u64 = 1_000 * MS;

/// A scheduled event.
pub(super) enum Future {
    Open {
        member: usize,
    },
    /// A member restarts after the crash that ended this life, unless it was opened since.
    Reopen {
        member: usize,
        life: u32,
    },
    Attach {
        member: usize,
        life: u32,
    },
    /// A transmission reaches the Router. `is_answered` is false for a duplicate, or if the answer will be
    /// lost.
    Arrive {
        member: usize,
        life: u32,
        transmit: Rc<Transmit>,
        is_answered: bool,
    },
    Outcome {
        member: usize,
        life: u32,
        id: AttemptId,
        outcome: SendOutcome,
    },
    /// A member has taken the inputs of a batch.
    EndBatch {
        member: usize,
        life: u32,
    },
    Hand {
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
    /// The store or the host answers the engine.
    Answer {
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
    /// Something happens to the lazy member's host.
    Host(Box<Call>),
    /// A round of the fault injector.
    Chaos,
    /// The Router becomes a new instance.
    Restart,
    /// The liar publishes a false notice.
    FalseNotice,
    /// The strangers attack.
    Flood,
    Offline {
        member: usize,
    },
    Online {
        member: usize,
    },
    /// A Byzantine member runs an attack.
    Mischief {
        member: usize,
    },
    /// A Byzantine member sends a delayed message.
    Tell {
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
    queue: BTreeMap<(u64, u64), Future>,
    pub(super) queued: u64,
    pub(super) router: Router,
    pub(super) members: Vec<Member>,
    pub(super) conversations: Vec<Membership>,
    pub(super) adversary: Option<Adversary>,
    pub(super) forgeries: Forgeries,
    pub(super) strangers: Option<Strangers>,
    pub(super) liar: Option<Liar>,
    pub(super) vandal: Option<Vandal>,
    /// The host of the lazy member, if there is one.
    pub(super) host: Option<Host>,
    /// The stored envelopes for which no webhooks were sent yet. `None` unless members sleep.
    pub(super) pushed: Option<Vec<Publication>>,
    /// The keys of every topic that an engine has read.
    pub(super) keys: BTreeMap<Topic, TopicKeys>,
    /// The newest certified record and anchor of each conversation, at whichever honest member has them.
    pub(super) tips: BTreeMap<ConversationId, (RecordHash, AnchorHash)>,
    pub(super) history: History,
    pub(super) inputs: u64,
    /// An honest member had a fatal error. The seed has failed, so the run can stop.
    pub(super) is_broken: bool,
    pub(super) said: BTreeMap<MessageId, Said>,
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
            vandal: None,
            host: None,
            pushed: None,
            keys: BTreeMap::new(),
            tips: BTreeMap::new(),
            history,
            inputs: 0,
            is_broken: false,
            said: BTreeMap::new(),
            requests: 0,
        }
    }

    pub(super) fn schedule(&mut self, delay_us: u64, future: Future) {
        self.queued += 1;
        self.queue.insert((self.now_us + delay_us, self.queued), future);
    }

    /// Runs events until none are left or until `end_us`. Returns false if that takes more than `inputs_max`
    /// inputs.
    pub(super) fn run(&mut self, end_us: u64, inputs_max: u64) -> bool {
        let last = self.inputs + inputs_max + self.strangers.as_ref().map_or(0, |_| Strangers::INPUTS_MAX);
        while let Some(next) = self.queue.first_entry() {
            if next.key().0 > end_us || self.is_broken {
                break;
            }
            let ((at_us, _), future) = next.remove_entry();
            (self.now_us, self.router.now_us) = (at_us, at_us);
            self.happen(future);
            if self.inputs > last {
                return false;
            }
        }
        true
    }

    /// Stops the fault injector, the strangers and the false notices.
    pub(super) fn drop_chaos(&mut self) {
        self.queue.retain(|_, future| {
            !matches!(
                future,
                Future::Chaos | Future::Flood | Future::FalseNotice | Future::Offline { .. }
            )
        });
    }

    /// Whether a publish is on its way to the Router.
    pub(super) fn has_publish_under_way(&self) -> bool {
        self.queue
            .values()
            .any(|future| matches!(future, Future::Arrive { .. }))
    }

    pub(super) fn breaks(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    pub(super) fn rolls(&self, fault: Fault) -> bool {
        self.random.chance(self.rates.of(fault))
    }

    /// Returns the latency of one way, in microseconds.
    pub(super) fn latency(&self) -> u64 {
        if let Some(trip_us) = self.history.trip_us {
            return trip_us / 2;
        }
        let usual = self.random.between(MS, 40 * MS);
        if self.rolls(Fault::Delay) {
            usual + self.random.between(0, 20 * SECOND)
        } else {
            usual
        }
    }

    pub(super) fn happen(&mut self, future: Future) {
        match future {
            Future::Open { member } => self.open(member),
            Future::Reopen { member, life } => {
                if self.members[member].life == life {
                    self.open(member);
                }
            }
            Future::Attach { member, life } => {
                if self.is_alive(member, life) && self.members[member].is_online {
                    let router_instance_id = self.router.instance();
                    self.input(member, Input::RouterInstance { router_instance_id });
                    self.read_on(member);
                }
            }
            Future::Arrive {
                member,
                life,
                transmit,
                is_answered,
            } => {
                self.arrive(member, life, &transmit, is_answered);
            }
            Future::Outcome {
                member,
                life,
                id: attempt,
                outcome,
            } => {
                if self.is_alive(member, life) {
                    self.input(member, Input::SendOutcome { attempt, outcome });
                }
            }
            Future::EndBatch { member, life } => {
                if self.is_alive(member, life) {
                    let step = self.end_batch(member);
                    self.finish(member, step);
                }
            }
            Future::Hand { member, life, feed } => {
                if self.is_alive(member, life) {
                    self.hand(member, feed);
                }
            }
            Future::Timer {
                member,
                life,
                id,
                set,
            } => self.ring(member, life, id, set),
            Future::Answer { member, life, input } => {
                if self.is_alive(member, life) {
                    self.input(member, *input);
                }
            }
            Future::Post { member, conversation } => self.post(member, conversation),
            Future::Acknowledge {
                member,
                life,
                token: delivery_token,
            } => {
                if self.is_alive(member, life) {
                    self.input(member, Input::Acknowledge { delivery_token });
                }
            }
            Future::Host(call) => self.on_call(*call),
            Future::Chaos => self.chaos(),
            Future::Restart => self.restart_router(),
            Future::FalseNotice => self.lie_in_notice(),
            Future::Flood => self.attack_as_strangers(),
            Future::Offline { member } => self.go_offline(member),
            Future::Online { member } => self.online(member),
            Future::Mischief { member } => self.mischief(member),
            Future::Tell {
                member,
                conversation,
                plaintext,
            } => self.tell_prepared(member, &conversation, &plaintext),
        }
    }

    pub(super) fn is_alive(&self, member: usize, life: u32) -> bool {
        let member = &self.members[member];
        member.life == life && member.engine.is_some()
    }
}
