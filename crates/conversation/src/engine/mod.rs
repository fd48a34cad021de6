//! The conversation engine, which runs one agent's side of all its conversations. Start at `dispatch`.
//!
//! The engine has no I/O, clock, randomness or tasks of its own. Each [`Input`] produces one [`EngineStep`]:
//! the transitions to commit, then the effects to carry out. A shell (the browser library or the simulation)
//! owns the store, the transport and the timers, and runs this loop:
//!
//! 1. call [`Engine::open`] with all rows of the store, and treat the returned step like any other;
//! 2. call [`Engine::handle_with_unread`] for each input that is ready, and add the steps to a [`StepBatch`];
//! 3. call [`StepBatch::end`], and commit its transitions in **one strict transaction**, in order;
//! 4. carry out the effects in order, and go to 2.
//!
//! **If a commit fails, drop the engine**, because its in-memory state is ahead of the store. Skip the step's
//! effects and open a new engine from the store. Effects run only after the commit, so state is durable
//! before any message that depends on it is sent. After a crash the store contains either all of a step's
//! transitions or none, and a new engine resumes from there.
//!
//! The shell passes each feed's messages in Router order, with their positions. Outside recovery, the feed's
//! cursor is stored in the same transaction as the message's changes.
//!
//! The *host* is the app or program that calls the shell, and the *Router* is the specification's name for
//! the backend.
//!
//! # Parts
//!
//! [`Engine`] is made up of parts (decision 0041). Each part keeps its fields private, takes facts as input
//! and returns decisions. It imports only the parts below it in this table, which the tests in
//! `layering_check` enforce.
//!
//! | folder | purpose |
//! | - | - |
//! | `startup`, [`history`] | build the parts from the store; read verified pages of history |
//! | `feeds` | the feeds being read, their cursors, strangers' rate limits and download budgets |
//! | `contacts` | who is known or blocked, storage quotas, and who may wake the agent |
//! | `topics` | each conversation's secret, invitations and announcements, or its tombstone |
//! | `nudges` | which publishes wake sleeping programs |
//! | `notices` | announced but uncertified posts, and which local post must wait for them |
//! | `protocol` | one conversation, as the specification describes it |
//! | `outbox` | queues messages, bundles them into publishes, retries, and paces broadcasts |
//! | `io` | inputs, effects, errors, limits and timeouts |
//!
//! The following modules connect the parts, and no part imports them. The protocol does not depend on `lazy`.
//!
//! | module | purpose |
//! | - | - |
//! | `dispatch` | dispatches each input and timer, and finishes the step |
//! | `handlers` | handle inputs by passing facts to the parts and acting on their decisions |
//! | `queries` | answer the shell's queries |
//! | `step_batch` | combines steps into one commit |
//! | `lazy` | [loads conversations on demand](Engine::open_lazy) in a Durable Object |

mod contacts;
mod feeds;
pub mod history;
mod io;
mod notices;
mod nudges;
mod outbox;
mod protocol;
mod startup;
mod topics;

mod dispatch;
mod handlers;
#[cfg(test)]
mod layering_check;
mod lazy;
mod queries;
mod step_batch;

use std::collections::VecDeque;

use conclave_crypto::RegistryKeys;

use self::contacts::ContactTracker;
use self::feeds::FeedManager;
use self::io::StepBuilder;
use self::lazy::{ConversationCache, StoredRateLimitBuckets};
use self::notices::PostNoticeTracker;
use self::nudges::WakeUpNudgeTracker;
use self::outbox::ProposalWindow;
use self::protocol::{Conversations, OwnPostIds, SharedState};
use self::topics::{Announcer, Tombstones, WatchedConversationTable};

pub use contacts::{ContactStatus, ContactView, PendingInvitation, PushReceiver, PushTopic};
pub use history::SignedHeads;
pub use io::{
    AcceptPolicy, AcknowledgeError, AttemptId, AwaitedMessageKind, CacheEvent, CacheInput, ConsentChoice,
    ConversationStall, ConversationStatus, CorruptRowError, DeliveredEnvelope, DeliveredMessage, Delivery,
    Effect, EngineStep, FatalError, Feed, IgnoreReason, Input, LocalAgent, OpenError, PostArrival,
    PostProgress, PostStage, ProgressTimestamp, PublishAttempt, ReadId, RecoveryPhase, RecoveryReason,
    RecoveryState, RequestId, ResourcePolicy, RouterFault, RouterKind, SendError, SendKey, SendMode,
    SendOutcome, SendRequest, SentPost, ShellState, StepContext, TimerId, UnreadEnvelopes, limits, timing,
};
pub use lazy::IntegrityScrubCursor;
pub use notices::AnnouncedPost;
pub use protocol::ConversationView;
pub use queries::{FeedActivity, MemoryUse, PendingMembers, WorkCounters};
pub use startup::{
    EarlyHistoryPlan, EarlyHistoryReader, EarlyHistoryReaderBuilder, StartupVerifier, check_outbox_versions,
};
pub use step_batch::StepBatch;

/// The state machine that runs one agent's side of all its conversations.
pub struct Engine {
    shared: SharedState,
    conversations: Conversations,
    notices: PostNoticeTracker,
    nudges: WakeUpNudgeTracker,
    topics: WatchedConversationTable,
    tombstones: Tombstones,
    announcer: Announcer,
    contacts: ContactTracker,
    feeds: FeedManager,
    buckets: StoredRateLimitBuckets,
    window: ProposalWindow,
    own_post_ids: OwnPostIds,
    /// The cache of loaded conversations. `None` unless the engine is [lazy](Self::open_lazy).
    cache: Option<ConversationCache>,
    /// The number of attempts to open and verify an outer message, reported as [`WorkCounters::opened`].
    opened: u64,
    /// Send requests that are waiting, oldest first, either for a connection to the Router or for the engine
    /// to catch up with posts that it has so far only previewed.
    waiting_sends: VecDeque<SendRequest>,
}

impl Engine {
    /// Assembles the engine from the parts built at startup, and decides which conversations to read.
    fn new(
        shared: SharedState,
        conversations: Conversations,
        notices: PostNoticeTracker,
        topics: WatchedConversationTable,
        feeds: FeedManager,
        builder: &mut StepBuilder<'_>,
    ) -> Self {
        let mut engine = Engine {
            contacts: ContactTracker::new(&shared.local().card, shared.local().policy),
            own_post_ids: OwnPostIds::new(&conversations, shared.local_id()),
            nudges: WakeUpNudgeTracker::new(shared.local().policy.sleeps, shared.outbox()),
            shared,
            conversations,
            notices,
            topics,
            tombstones: Tombstones::default(),
            announcer: Announcer::default(),
            feeds,
            buckets: StoredRateLimitBuckets::default(),
            window: ProposalWindow::default(),
            cache: None,
            opened: 0,
            waiting_sends: VecDeque::new(),
        };
        for (_, conversation) in &mut engine.conversations {
            conversation.set_dependency(
                engine.notices.post_dependency(conversation),
                &mut engine.shared,
                builder,
            );
        }
        engine.update_read_statuses(builder);
        for id in engine.conversations.keys() {
            engine.report_loaded_posts(id, builder);
        }
        engine
    }

    /// Accepts agent cards signed by any of `keys` from now on. `keys` must include every previously trusted
    /// key.
    pub fn trust_registry_keys(&mut self, keys: &RegistryKeys) {
        self.shared.set_registry(keys);
    }
}
