//! The conversation engine: runs one agent's side of all its conversations. Start at `run`.
//!
//! The engine has no I/O, clock, randomness or tasks of its own. Each [`Input`] gives one [`Step`]: the transitions to
//! commit, then the effects to carry out. A shell (the browser library or the simulation) owns the store, the transport
//! and the timers, and runs this loop:
//!
//! 1. call [`Engine::open`] with all rows of the store, and treat the returned step like any other;
//! 2. call [`Engine::handle`] for each input that is ready, and add the steps to a [`Batch`];
//! 3. call [`Batch::end`], and commit its transitions in **one strict transaction**, in order;
//! 4. carry out the effects in order, and go to 2.
//!
//! **If a commit fails, drop the engine**: its memory is ahead of the store. Skip the step's effects and open a new
//! engine from the store. Effects run only after the commit, so state is durable before any message that depends on it
//! is sent (`harness-client.md`, section 4). After a crash the store has all or none of a step's transitions, and a new
//! engine resumes from there.
//!
//! The shell passes each feed's messages in Router order, with their positions. Outside recovery, the feed's cursor is
//! stored in the same transaction as the message's changes.
//!
//! | file | purpose |
//! | - | - |
//! | `run` | dispatches each input |
//! | `router` | handles Router connections, restarts and send outcomes |
//! | `dormancy` | resumes or recovers conversations after a restart, at once or when they are needed |
//! | `feeds` | advances cursors and dispatches delivered messages |
//! | `host` | binds posts (stores their intents) and acknowledges deliveries |
//! | `invitation` | verifies received invitations, and limits requests |
//! | `beginning` | brings all members onto one topic: secrets and topic signatures |
//! | `watched` | keeps each conversation's topic, and opens and closes feeds |
//! | `contacts`, `policy` | the owner's choices and settings: accept, block, sizes of shares |
//! | `shares`, `pacing` | limit other agents' use of the store, and strangers' use of time |
//! | `envelopes`, `announce` | make the envelopes to publish, with a message and without one |
//! | `key_use` | detects that another endpoint uses the agent's key |
//! | `author` | proposes a post, resends it, and proposes it again at a new head |
//! | `vote` | decides which action to lock and sign |
//! | `durability` | stages, votes for and certifies records, and creates deliveries |
//! | `recovery` | catches up and re-anchors each conversation separately |
//! | `stall` | reports the messages and members that a conversation waits for |
//! | `outbox`, `bundle`, `drain` | queue messages, join them into one publish, and send and retry it |
//! | `echoes` | recognizes the engine's own messages when they come back |
//! | `batch` | joins steps into one commit |
//! | `startup`, `stored`, `stored_evidence` | load and verify the store |
//! | [`history`] | reads verified pages of history |
//! | `heads` | signs where the history ends, and asks other members to do so |
//! | `memory_use` | reports memory used because of other agents' messages |

mod action_progress;
mod announce;
mod author;
mod batch;
mod beginning;
mod bundle;
mod chain;
mod contacts;
mod conversation;
mod dormancy;
mod drain;
mod durability;
mod echoes;
mod effect;
mod envelopes;
mod error;
mod feeds;
mod heads;
pub mod history;
mod host;
mod ignored;
mod input;
mod invitation;
mod key_use;
pub mod limits;
mod memory_use;
mod new_keys;
mod outbox;
mod pacing;
mod policy;
mod recovery;
mod router;
mod run;
mod shared;
mod shares;
mod stall;
mod startup;
mod step_builder;
mod stored;
mod stored_evidence;
mod text;
pub mod timing;
mod vote;
mod watched;

use conclave_crypto::{AgentCard, AgentKey, RegistryKeys, WireVersion, WireVersions};

pub use batch::Batch;
pub use bundle::RouterKind;
pub use contacts::{Choice, ContactView, RequestView, Standing};
pub use effect::{
    ConversationStatus, Delivery, Effect, RecoveryPhase, RecoveryReason, RecoveryState, SendMode, SentPost,
    Stage, Stall, Step, Transmit, WaitingFor,
};
pub use error::{AcknowledgeError, Corruption, Fatal, OpenError, RouterFault, SendError};
pub use heads::SignedHeads;
pub use ignored::Ignored;
pub use input::{
    AttemptId, Context, Delivered, Feed, Input, ReadId, RequestId, SendOutcome, SendRequest, TimerId,
};
pub use memory_use::MemoryUse;
pub use policy::{Accept, Policy};
pub use run::{ConversationView, Engine, LockedPost};
pub use startup::{EvidenceBatch, EvidenceChecker, Startup, admit_outbox};

/// The local agent's identity, the trusted Registry key, and the accepted wire versions.
#[derive(Clone)]
pub struct Local {
    /// The local agent's card, verified under `registry`.
    pub card: AgentCard,
    /// The local agent's key.
    pub key: AgentKey,
    /// The pinned key of the Registry, and its successors.
    pub registry: RegistryKeys,
    /// The version written into new intents, packets and envelopes.
    pub wire_version: WireVersion,
    /// The versions an outer envelope may carry.
    pub live: WireVersions,
    /// The versions that nested and stored values may carry.
    pub history: WireVersions,
    /// The owner's settings for requests and shares.
    pub policy: Policy,
    /// What the Router promises about a publish.
    pub router: RouterKind,
}

impl Engine {
    /// Accepts cards signed by any of `keys` from now on. They must include every key that was trusted before.
    pub fn trust(&mut self, keys: &RegistryKeys) {
        if self.shared.local.registry != *keys {
            self.shared.local.registry = keys.clone();
        }
    }
}

impl Local {
    /// Creates a local identity with this build's wire versions.
    pub fn new(card: AgentCard, key: AgentKey, registry: impl Into<RegistryKeys>) -> Self {
        Local {
            card,
            key,
            registry: registry.into(),
            wire_version: conclave_crypto::WIRE_VERSION,
            live: WireVersions::live(),
            history: WireVersions::history(),
            policy: Policy::default(),
            router: RouterKind::default(),
        }
    }
}
