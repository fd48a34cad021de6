//! A deterministic test environment: members with engines, stores and timers, and a fake Router that can lose
//! responses. The test controls every step. Start at `World`.
//!
//! | file | purpose |
//! | - | - |
//! | `router` | orders messages and responds to transmissions |
//! | `member` | holds one agent and the log of its effects |
//! | `transport` | delivers messages and advances time |
//! | `inspection` | inspects sent messages and stores, and injects crafted messages |
//! | `invariants` | checks the safety invariants |

mod inspection;
mod invariants;
mod member;
mod router;
mod transport;

use std::collections::BTreeMap;

use conclave_conversation::engine::{
    ConsentChoice, Delivery, Engine, EngineStep, Input, RequestId, ResourcePolicy, RouterKind, SendKey,
    SendRequest, StepContext, TimerId,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::test_support::{self, Agent, router_instance};
use conclave_conversation::values::{Content, PostId};

pub(crate) use self::inspection::plaintext_kind;
pub(crate) use self::member::{Member, Release, message_text};
pub(crate) use self::router::{LogEntry, Router};

/// The point at which a member crashes while handling its next input.
#[derive(Clone, Copy, Debug)]
pub(crate) enum CrashPoint {
    /// Before the commit, so none of the step is persisted.
    BeforeCommit,
    /// After the step's transitions are persisted, but before any of its effects are carried out.
    AfterCommit,
}

pub(crate) struct World {
    pub(crate) now_ms: u64,
    /// The members that will crash while handling their next input, and at which point.
    pub(crate) crash_at: BTreeMap<usize, CrashPoint>,
    /// Byzantine members. The test builds their messages, and the invariants do not apply to them.
    pub(crate) byzantine: Vec<usize>,
    pub(crate) router: Router,
    pub(crate) members: Vec<Member>,
    next_request: u64,
}

impl World {
    /// Creates a world with `members` members, all connected to the Router. Members are sorted by agent id,
    /// so 0 and 1 have the two lowest ids.
    pub(crate) fn new(members: usize) -> Self {
        Self::with_router(RouterKind::Backend, members)
    }

    /// Creates a world like [`new`](Self::new), but with the conversation specification's Router, which takes
    /// one message at a time and is not used in production. Use it only to stop between two messages that
    /// would otherwise be bundled, or to test that Router's retry identities.
    pub(crate) fn unbundled(members: usize) -> Self {
        Self::with_router(RouterKind::Specification, members)
    }

    /// Creates a world like [`new`](Self::new), with custom agents. `agent` receives each member's index and
    /// agent number, and may return that agent with a different agent card.
    pub(crate) fn from_agents(members: usize, agent: impl Fn(usize, usize) -> Agent) -> Self {
        let mut world = Self::opened_with(RouterKind::Backend, members, agent);
        for member in 0..members {
            world.attach(member);
        }
        world
    }

    fn with_router(kind: RouterKind, members: usize) -> Self {
        let mut world = Self::opened_with(kind, members, |_, number| Agent::new(number));
        for member in 0..members {
            world.attach(member);
        }
        world
    }

    /// Creates a world like [`new`](Self::new), but without connecting the members to the Router.
    pub(crate) fn detached(members: usize) -> Self {
        Self::opened_with(RouterKind::Backend, members, |_, number| Agent::new(number))
    }

    fn opened_with(kind: RouterKind, members: usize, agent: impl Fn(usize, usize) -> Agent) -> Self {
        let router = Router {
            instance: router_instance(0),
            log: Vec::new(),
            now_ms: 0,
            known: BTreeMap::new(),
            kind,
        };
        let mut numbers: Vec<usize> = (0..members).collect();
        numbers.sort_by_cached_key(|number| Agent::new(*number).id());
        let members = numbers.into_iter().enumerate().map(|(index, number)| {
            let mut member = Member::new(number);
            member.agent = agent(index, number);
            member
        });
        let mut world = World {
            now_ms: 1_000_000,
            crash_at: BTreeMap::new(),
            byzantine: Vec::new(),
            router,
            members: members.collect(),
            next_request: 0,
        };
        for member in 0..world.members.len() {
            world.open(member);
        }
        world
    }

    /// Returns the membership of a conversation between the members at these indexes.
    pub(crate) fn membership(&self, members: &[usize]) -> Membership {
        let cards = members
            .iter()
            .map(|member| self.members[*member].agent.card.clone())
            .collect();
        Membership::from_cards(cards, &test_support::history_versions()).expect("a membership")
    }

    pub(crate) fn everyone(&self) -> Membership {
        self.membership(&(0..self.members.len()).collect::<Vec<_>>())
    }

    /// Opens a member's engine from its store.
    pub(crate) fn open(&mut self, member: usize) {
        let this = &mut self.members[member];
        this.transmits.clear();
        this.feeds.clear();
        this.readers.clear();
        this.timers.clear();
        let mut local = this.local();
        local.router = self.router.kind;
        let context = StepContext {
            now_ms: self.now_ms,
            randomness: &mut this.randomness,
        };
        let opened = if this.is_lazy {
            Engine::open_lazy(local, this.store.source(), context)
        } else {
            Engine::open(local, &this.store.snapshot(), context)
        };
        let (engine, step) = opened.unwrap_or_else(|error| panic!("{error}"));
        this.engine = Some(engine);
        self.commit(member, step);
    }

    pub(crate) fn attach(&mut self, member: usize) {
        let router_instance_id = self.router.instance;
        self.handle(member, Input::RouterInstance { router_instance_id });
    }

    /// Crashes and restarts a member. Only committed state survives.
    pub(crate) fn restart(&mut self, member: usize) {
        self.crash(member);
        self.open(member);
        self.attach(member);
    }

    pub(crate) fn crash(&mut self, member: usize) {
        let this = &mut self.members[member];
        this.engine = None;
        this.transmits.clear();
        this.feeds.clear();
        this.readers.clear();
        this.timers.clear();
    }

    /// Handles one input, commits the step and carries out its effects.
    pub(crate) fn handle(&mut self, member: usize, input: Input) {
        let crash = self.crash_at.remove(&member);
        let step = self.step(member, input);
        match crash {
            None => self.commit(member, step),
            Some(CrashPoint::BeforeCommit) => self.crash(member),
            Some(CrashPoint::AfterCommit) => {
                self.members[member]
                    .store
                    .apply(&step.transitions)
                    .expect("a commit");
                self.crash(member);
            }
        }
    }

    /// Handles one input and starts the resulting publishes, but returns the step without committing it.
    pub(crate) fn step(&mut self, member: usize, input: Input) -> EngineStep {
        let unread = self.unread(member);
        let heads = matches!(input, Input::Timer(TimerId::CacheTick)).then(|| self.heads(member));
        let step = self.call_engine(member, |engine, context| match heads {
            Some(heads) => engine.tick_cache(&heads, context),
            None => engine.handle_with_unread(input, &unread, context),
        });
        self.end_batch(member, step)
    }

    /// Unloads a lazy member's conversations and closes it. Returns the time at which it is next due to wake,
    /// if any.
    pub(crate) fn unload_all(&mut self, member: usize) -> Option<u64> {
        let heads = self.heads(member);
        let step = self.call_engine(member, |engine, context| engine.unload_all(&heads, context));
        let step = self.end_batch(member, step);
        self.commit(member, step);
        let due_ms = self.engine(member).first_due_ms().expect("a due queue");
        self.crash(member);
        due_ms
    }

    fn end_batch(&mut self, member: usize, mut step: EngineStep) -> EngineStep {
        let started = self.call_engine(member, Engine::start_publishes);
        step.transitions.extend(started.transitions);
        step.effects.extend(started.effects);
        step
    }

    /// Calls a member's engine with the world's time.
    pub(crate) fn call_engine(
        &mut self,
        member: usize,
        call: impl FnOnce(&mut Engine, StepContext<'_>) -> EngineStep,
    ) -> EngineStep {
        self.router.now_ms = self.now_ms;
        let this = &mut self.members[member];
        let context = StepContext {
            now_ms: self.now_ms,
            randomness: &mut this.randomness,
        };
        call(this.engine.as_mut().expect("an open engine"), context)
    }

    /// Commits a step and carries out its effects.
    pub(crate) fn commit(&mut self, member: usize, step: EngineStep) {
        let this = &mut self.members[member];
        this.store.apply(&step.transitions).unwrap_or_else(|error| {
            panic!("member {member}: {error}");
        });
        this.ignored.extend(step.ignored);
        let current = self.router.instance;
        for effect in step.effects {
            self.members[member].apply_effect(effect, current);
        }
        while let Some((read_id, reads)) = self.members[member].reads.pop_front() {
            let rows = self.members[member].store.read(&reads);
            let rows = Box::new(rows);
            self.handle(member, Input::Rows { read_id, rows });
        }
    }

    pub(crate) fn engine(&self, member: usize) -> &Engine {
        self.members[member].engine.as_ref().expect("an open engine")
    }

    pub(crate) fn choose(&mut self, member: usize, choice: ConsentChoice) {
        self.handle(member, Input::Choice(Box::new(choice)));
    }

    /// Applies `change` to a member's policy and restarts the member.
    pub(crate) fn set_policy(&mut self, member: usize, change: impl FnOnce(&mut ResourcePolicy)) {
        change(&mut self.members[member].policy);
        self.restart(member);
    }

    /// Posts `text`, lets the world settle, and returns whether the author has certified the post.
    pub(crate) fn post(&mut self, member: usize, membership: &Membership, text: &str) -> bool {
        let request = self.send(member, membership, text);
        self.settle();
        self.members[member].sent.get(&request).is_some_and(Result::is_ok)
    }

    /// Submits `text` as a post from `member`, without letting the world settle.
    pub(crate) fn send(&mut self, member: usize, membership: &Membership, text: &str) -> RequestId {
        self.send_as(None, member, membership, text)
    }

    /// Submits `text` as a post, with the host-generated `post_id` if one is given.
    pub(crate) fn send_as(
        &mut self,
        post_id: Option<PostId>,
        member: usize,
        membership: &Membership,
        text: &str,
    ) -> RequestId {
        self.request(post_id, None, member, membership, text)
    }

    /// Submits `text` as a post with the idempotency key `key`.
    pub(crate) fn send_with_key(
        &mut self,
        member: usize,
        membership: &Membership,
        key: &str,
        text: &str,
    ) -> RequestId {
        let key = SendKey::try_from(key.to_owned()).expect("a key");
        self.request(None, Some(key), member, membership, text)
    }

    fn request(
        &mut self,
        post_id: Option<PostId>,
        key: Option<SendKey>,
        member: usize,
        membership: &Membership,
        text: &str,
    ) -> RequestId {
        self.next_request += 1;
        let request_id = RequestId(self.next_request);
        let content = Content::text(text).expect("content");
        let request = SendRequest {
            request_id,
            membership: membership.clone(),
            content,
            post_id,
            key,
        };
        self.handle(member, Input::Send(Box::new(request)));
        request_id
    }

    pub(crate) fn acknowledge(&mut self, member: usize, delivery: &Delivery) {
        self.members[member]
            .acknowledged
            .insert(delivery.delivery_token.to_string());
        self.handle(
            member,
            Input::Acknowledge {
                delivery_token: delivery.delivery_token,
            },
        );
    }
}
