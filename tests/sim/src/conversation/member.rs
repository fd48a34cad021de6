//! The state of one simulated endpoint: its engine, store, clock and feed positions.

use std::{
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use conclave_conversation::{
    engine::{Engine, Feed, LocalAgent, ResourcePolicy, RouterKind, StepBatch, TimerId},
    store::{MemoryStore, Snapshot, Transition},
    test_support::{self, Agent},
};
use conclave_crypto::{Randomness, RouterInstanceId};

use super::router::Topic;
use crate::random::Random;

pub(super) struct RandomBytes(Random);

impl RandomBytes {
    pub(super) fn new(seed: u64) -> Self {
        Self(Random::new(seed))
    }
}

impl Randomness for RandomBytes {
    fn fill(&mut self, bytes: &mut [u8]) {
        for chunk in bytes.chunks_mut(8) {
            chunk.copy_from_slice(&self.0.next().to_le_bytes()[..chunk.len()]);
        }
    }
}

/// A member's read position in a feed.
#[derive(Clone, Debug)]
pub(super) struct FeedReader {
    pub(super) topic: Topic,
    /// The id that the engine assigned to this reader.
    pub(super) reading: u64,
    pub(super) instance: RouterInstanceId,
    pub(super) last: u64,
    /// When the member subscribed.
    pub(super) since_us: u64,
    /// Whether the next delivery is already scheduled.
    pub(super) is_due: bool,
}

pub(super) struct Member {
    pub(super) agent: Rc<Agent>,
    pub(super) policy: ResourcePolicy,
    pub(super) store: MemoryStore,
    pub(super) engine: Option<Engine>,
    pub(super) router: RouterKind,
    pub(super) batch: StepBatch,
    /// Whether the end of the batch is scheduled.
    pub(super) is_batch_open: bool,
    /// The number of times the endpoint has been opened. Events that were scheduled under an earlier value
    /// are dropped.
    pub(super) life: u32,
    pub(super) randomness: RandomBytes,
    pub(super) is_online: bool,
    /// Whether the engine had a fatal error. This is allowed for a Byzantine member, because the adversary
    /// also uses its key.
    pub(super) is_broken: bool,
    /// How far this member's clock is ahead, in milliseconds.
    pub(super) clock_ms: i64,
    pub(super) readers: BTreeMap<Feed, FeedReader>,
    /// Every topic that the member has read. A program's push subscriptions remain active while it sleeps.
    pub(super) subscribed: BTreeSet<Topic>,
    /// When the endpoint was last opened or last received an envelope.
    pub(super) active_us: u64,
    /// The number of unread feed entries that the engine can look ahead at.
    pub(super) page: u64,
    pub(super) timers: BTreeMap<TimerId, (u64, u64)>,
    /// Commits that a planted bug reports as durable too early. `synced` is the store without them.
    pub(super) unsynced: Vec<Vec<Transition>>,
    pub(super) synced: Option<Snapshot>,
    /// Each feed's last delivered position, kept across crashes. A planted bug resumes from here.
    pub(super) handed: BTreeMap<Feed, (RouterInstanceId, u64)>,
}

/// The initial value of every clock, in milliseconds. It is large enough that no backward jump reaches 0.
const CLOCK_START_MS: i64 = 1_000_000_000;

impl Member {
    pub(super) fn new(agent: Rc<Agent>, policy: ResourcePolicy, router: RouterKind, seed: u64) -> Self {
        Self {
            agent,
            policy,
            store: MemoryStore::new(),
            engine: None,
            router,
            batch: StepBatch::default(),
            is_batch_open: false,
            life: 0,
            randomness: RandomBytes::new(seed),
            is_online: true,
            is_broken: false,
            clock_ms: 0,
            readers: BTreeMap::new(),
            subscribed: BTreeSet::new(),
            active_us: 0,
            page: u64::MAX,
            timers: BTreeMap::new(),
            unsynced: Vec::new(),
            synced: None,
            handed: BTreeMap::new(),
        }
    }

    pub(super) fn local(&self) -> LocalAgent {
        let Agent { card, key } = &*self.agent;
        LocalAgent {
            policy: self.policy,
            router: self.router,
            ..LocalAgent::new(card.clone(), key.clone(), test_support::registry())
        }
    }

    /// Reads this member's clock, in milliseconds.
    pub(super) fn clock_now_ms(&self, now_us: u64) -> u64 {
        let now_ms = i64::try_from(now_us / 1_000).unwrap_or(i64::MAX - CLOCK_START_MS);
        u64::try_from(CLOCK_START_MS + now_ms + self.clock_ms).unwrap_or(0)
    }

    /// Returns the virtual time, in microseconds, until this member's clock reaches `at_ms`.
    pub(super) fn delay_until_us(&self, at_ms: u64, now_us: u64) -> u64 {
        at_ms.saturating_sub(self.clock_now_ms(now_us)) * 1_000
    }

    /// Returns the Router instance that the engine last saw.
    pub(super) fn instance(&self) -> Option<RouterInstanceId> {
        self.engine.as_ref().and_then(Engine::router_instance)
    }
}
