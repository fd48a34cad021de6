//! A test member: one agent's engine, store and timers, and a log of its effects.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use conclave_conversation::engine::{
    CacheEvent, ConversationStall, ConversationStatus, Delivery, Effect, Engine, FatalError, Feed,
    IgnoreReason, LocalAgent, PostProgress, PublishAttempt, ReadId, RecoveryState, RequestId, ResourcePolicy,
    SendError, SentPost, TimerId,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::{MemoryStore, RowRead};
use conclave_conversation::test_support::{self, Agent, router_instance};
use conclave_conversation::values::{ConversationId, PostId, PostIntent};
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{AgentId, RouterInstanceId, WIRE_VERSION, WireVersion, WireVersions};

/// The wire versions of a member's release. Every release accepts both test versions in history.
#[derive(Clone)]
pub(crate) struct Release {
    /// The wire version that the release writes.
    pub(crate) emits: WireVersion,
    /// The wire versions that the release accepts in outer messages.
    pub(crate) live: WireVersions,
}

impl Release {
    pub(crate) fn current() -> Self {
        Release {
            emits: WIRE_VERSION,
            live: WireVersions::for_live_messages(),
        }
    }
}

/// A test member: one agent's engine, store and timers, and a log of its effects.
pub(crate) struct Member {
    pub(crate) agent: Agent,
    pub(crate) store: MemoryStore,
    pub(crate) engine: Option<Engine>,
    pub(crate) randomness: SeededRandomness,
    pub(crate) release: Release,
    pub(crate) policy: ResourcePolicy,
    /// The feed and reader id of each watched topic. The id comes from the `Watch` effect, and is passed back
    /// to the engine with each envelope.
    pub(crate) readers: BTreeMap<Vec<u8>, (Feed, u64)>,
    /// All effects that report a pending invitation or a quota, in order.
    pub(crate) notices: Vec<Effect>,
    /// Whether the member can reach the Router.
    pub(crate) online: bool,
    /// Whether the engine can look ahead at all the envelopes that have been ordered but not yet delivered.
    /// If false, it sees them one at a time.
    pub(crate) sees_unread: bool,
    pub(crate) transmits: VecDeque<PublishAttempt>,
    /// The last delivered position of each watched feed.
    pub(crate) feeds: BTreeMap<Feed, u64>,
    /// The total size in bytes of all envelopes delivered to this member.
    pub(crate) downloaded_bytes: u64,
    /// The Router instance that the positions in `feeds` belong to.
    pub(super) feeds_of: RouterInstanceId,
    /// The store reads that the engine is waiting for.
    pub(super) reads: VecDeque<(ReadId, Vec<RowRead>)>,
    /// All recovery reports, in order.
    pub(crate) recoveries: Vec<(ConversationId, Option<RecoveryState>)>,
    pub(crate) stalls: Vec<(ConversationId, Option<ConversationStall>)>,
    pub(crate) timers: BTreeMap<TimerId, u64>,
    /// All deliveries in order, including repeats after restarts.
    pub(crate) delivered: Vec<Delivery>,
    pub(crate) acknowledged: BTreeSet<String>,
    pub(crate) sent: BTreeMap<RequestId, Result<SentPost, SendError>>,
    pub(crate) bound: BTreeMap<RequestId, PostId>,
    /// All post reports, in order.
    pub(crate) progress: Vec<PostProgress>,
    /// The posts in the engine's latest preview of the newest unread posts.
    pub(crate) preview: Vec<PostIntent>,
    pub(crate) ignored: Vec<IgnoreReason>,
    pub(crate) status: BTreeMap<ConversationId, ConversationStatus>,
    pub(crate) fatal: Option<FatalError>,
    /// Whether the member's engine loads conversations on demand.
    pub(crate) is_lazy: bool,
    pub(crate) cache_events: Vec<CacheEvent>,
}

impl Member {
    /// Creates a member for test agent `number`, without opening its engine.
    pub(super) fn new(number: usize) -> Self {
        Member {
            agent: Agent::new(number),
            store: MemoryStore::new(),
            engine: None,
            randomness: SeededRandomness::new(number as u64),
            release: Release::current(),
            // Disable pacing, because the clock does not advance while the world settles.
            policy: ResourcePolicy {
                is_rate_limited: false,
                ..ResourcePolicy::default()
            },
            readers: BTreeMap::new(),
            notices: Vec::new(),
            online: true,
            sees_unread: false,
            transmits: VecDeque::new(),
            feeds: BTreeMap::new(),
            downloaded_bytes: 0,
            feeds_of: router_instance(0),
            reads: VecDeque::new(),
            recoveries: Vec::new(),
            stalls: Vec::new(),
            timers: BTreeMap::new(),
            delivered: Vec::new(),
            acknowledged: BTreeSet::new(),
            sent: BTreeMap::new(),
            bound: BTreeMap::new(),
            progress: Vec::new(),
            preview: Vec::new(),
            ignored: Vec::new(),
            status: BTreeMap::new(),
            fatal: None,
            is_lazy: false,
            cache_events: Vec::new(),
        }
    }

    pub(crate) fn local(&self) -> LocalAgent {
        let mut local = LocalAgent::new(
            self.agent.card.clone(),
            self.agent.key.clone(),
            test_support::registry(),
        );
        local.history = test_support::history_versions();
        local.wire_version = self.release.emits;
        local.policy = self.policy;
        local.live = self.release.live.clone();
        local
    }

    pub(crate) fn id(&self) -> AgentId {
        self.agent.id()
    }

    /// Records an effect, or queues it for the test to carry out.
    pub(super) fn apply_effect(&mut self, effect: Effect, current: RouterInstanceId) {
        match effect {
            Effect::Transmit(transmit) => self.transmits.push_back(*transmit),
            Effect::Watch {
                feed,
                after,
                topic,
                reader_id,
            } => {
                self.readers.insert(topic, (feed, reader_id));
                if self.feeds_of != current {
                    self.feeds_of = current;
                    self.feeds.clear();
                }
                self.feeds.entry(feed).or_insert(after.unwrap_or(0));
            }
            Effect::Unwatch { feed } => {
                self.feeds.remove(&feed);
                self.readers.retain(|_, (read, _)| *read != feed);
            }
            Effect::SetTimer { id, at_ms } => {
                self.timers.insert(id, at_ms);
            }
            Effect::CancelTimer { id } => {
                self.timers.remove(&id);
            }
            Effect::IntentStored {
                request_id, post_id, ..
            } => {
                self.bound.insert(request_id, post_id);
            }
            Effect::Sent { request_id, result } => {
                let before = self.sent.insert(request_id, result);
                assert!(before.is_none(), "a send ends once");
            }
            Effect::Deliver(delivery) => self.delivered.push(delivery),
            Effect::Acknowledged { .. } => {}
            Effect::Preview { posts, .. } => self.preview = posts,
            Effect::PostChanged(post) => self.progress.push(*post),
            Effect::ConversationState {
                conversation_id,
                status,
            } => {
                self.status.insert(conversation_id, status);
            }
            Effect::Read { read_id, reads } => self.reads.push_back((read_id, reads)),
            Effect::Recovery {
                conversation_id,
                recovery,
            } => self.recoveries.push((conversation_id, recovery)),
            Effect::Stalled {
                conversation_id,
                stall,
            } => self.stalls.push((conversation_id, stall)),
            Effect::InvitationPending { .. } | Effect::Quota { .. } | Effect::MemberQuotaFull { .. } => {
                self.notices.push(effect)
            }
            Effect::Cache(event) => self.cache_events.push(event),
            Effect::Fatal { reason } => self.fatal = Some(reason),
        }
    }

    /// Returns the last reported stall, unless it has ended.
    pub(crate) fn stall(&self, of: &Membership) -> Option<ConversationStall> {
        last_report(&self.stalls, of).flatten()
    }

    /// Returns the last reported recovery state, unless recovery has ended.
    pub(crate) fn recovery(&self, of: &Membership) -> Option<RecoveryState> {
        last_report(&self.recoveries, of).flatten()
    }

    /// Returns the texts of all deliveries.
    pub(crate) fn texts(&self) -> Vec<String> {
        self.delivered
            .iter()
            .map(|delivery| message_text(&delivery.canonical_message(&self.store).expect("a message")))
            .collect()
    }
}

fn last_report<T: Clone>(reported: &[(ConversationId, T)], of: &Membership) -> Option<T> {
    let mut latest = reported.iter().rev();
    latest
        .find(|(id, _)| id == of.conversation_id())
        .map(|(_, what)| what.clone())
}

pub(crate) fn message_text(canonical_message: &str) -> String {
    let message: serde_json::Value = serde_json::from_str(canonical_message).expect("a message");
    message["content"][0]["text"].as_str().expect("a text").to_owned()
}
