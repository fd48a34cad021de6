//! A [`Conversation`] passes facts to its components and acts on their decisions. Start at `on_message` in
//! `messages`.
//!
//! The first five files follow a post from its author to its certificate.
//!
//! | file | purpose |
//! | - | - |
//! | `sending` | stores a local post |
//! | `proposing` | proposes it, resends the proposal, and proposes again at a new head |
//! | `messages` | dispatches a member's message to its handler |
//! | `signing` | signs the locked action, and collects the members' signatures and votes |
//! | `certifying` | stages a record, votes for it, and certifies it |
//! | `genesis` | creates a conversation, and replaces its anchor while it has no record |
//! | `catch_up_responses` | answers the members' catch-up requests |
//! | `catching_up` | wakes a conversation, and carries out a recovery run |
//! | `resuming` | resumes after a restart, and keeps a sleeping agent from resending needlessly |
//! | `reanchoring` | votes for a re-anchor and completes it |
//! | `staged_successor_records` | handles a staged successor of the head, which rules out a re-anchor vote |
//! | `queries`, `status_reports` | expose the conversation's state to the engine and the host application |
//! | `shared_state`, `events`, `post_ids` | hold the state shared by all conversations, and a step's events |
//! | `key_reuse_detection` | detects that another endpoint is using the agent's key |

mod catch_up_responses;
mod catching_up;
mod certifying;
mod events;
mod genesis;
mod key_reuse_detection;
mod messages;
mod post_ids;
mod proposing;
mod queries;
mod reanchoring;
mod resuming;
mod sending;
mod shared_state;
mod signing;
mod staged_successor_records;
mod status_reports;

use std::sync::Arc;

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::answering::CatchUpResponder;
use super::authoring::{OwnPosts, Proposer};
use super::chain::Chain;
use super::durability::RecentActions;
use super::early_applied_records::EarlyAppliedRecords;
use super::head_exchange::HeadExchange;
use super::proposal_lock::ProposalLock;
use super::recovery::{DormantConversationState, ReanchorCandidates, Recovery};
use super::resend_state::ResendState;
use super::status_reporter::StatusReporter;
use crate::membership::Membership;
use crate::store::rows::ChainMac;
use crate::values::ConversationId;

pub(crate) use self::events::ProtocolEvent;
pub(crate) use self::genesis::can_seal_to_all;
pub(crate) use self::key_reuse_detection::proves_key_used_elsewhere;
pub(crate) use self::post_ids::OwnPostIds;
pub use self::queries::ConversationView;
pub(crate) use self::shared_state::{SequenceNumbers, SharedState};

/// The stored conversations, by id.
pub(crate) type Conversations = LiteMap<ConversationId, Conversation>;

/// Everything that the protocol knows about a conversation's topic.
#[derive(Clone, Debug)]
pub(crate) struct TopicState {
    /// Whether the local agent has the topic's secret, and so can publish on it. Nothing is proposed without
    /// it.
    pub(crate) has_secret: bool,
    /// The members that have yet to confirm that they use this topic. Until all have, no GENESIS is staged.
    pub(crate) unconfirmed: Vec<AgentId>,
}

/// The in-memory state of a stored conversation.
#[derive(Clone, Debug)]
pub(crate) struct Conversation {
    membership: Arc<Membership>,
    topic: TopicState,

    // The certified history.
    chain: Chain,
    recent: RecentActions,
    /// The chained MAC over the records older than `recent`, which lets a later startup skip verifying their
    /// signatures. A lazy engine does not restore the MAC, so there it may cover no records.
    mac: ChainMac,
    early: EarlyAppliedRecords,

    // The progress of the next post. The locked action moves from `lock` to `recent` once it is certified.
    intents: OwnPosts,
    proposer: Proposer,
    lock: ProposalLock,
    resend_state: ResendState,

    // Catch-up and recovery, both the other members' and our own.
    responder: CatchUpResponder,
    recovery: Recovery,
    candidates: ReanchorCandidates,
    dormancy: DormantConversationState,

    // These two fields have no effect on the history.
    status_reporter: StatusReporter,
    head_exchange: HeadExchange,
}

impl Conversation {
    /// Assembles a conversation from the components whose state is persisted. It does not propose or stage
    /// anything until [`set_topic`](Self::set_topic) is called.
    pub(super) fn from_parts(
        membership: Arc<Membership>,
        chain: Chain,
        recent: RecentActions,
        intents: OwnPosts,
        lock: ProposalLock,
        candidates: ReanchorCandidates,
        dormancy: DormantConversationState,
    ) -> Self {
        Conversation {
            topic: TopicState {
                has_secret: false,
                unconfirmed: membership.agent_ids(),
            },
            membership,
            chain,
            recent,
            mac: ChainMac::default(),
            early: EarlyAppliedRecords::default(),
            intents,
            proposer: Proposer::default(),
            lock,
            resend_state: ResendState::default(),
            responder: CatchUpResponder::default(),
            recovery: Recovery::default(),
            candidates,
            dormancy,
            status_reporter: StatusReporter::default(),
            head_exchange: HeadExchange::default(),
        }
    }

    /// Updates what the conversation knows about its topic. Call this when the conversation is created, and
    /// whenever the facts change before the first record is certified.
    pub(crate) fn set_topic(&mut self, topic: TopicState) {
        self.topic = topic;
    }

    /// Sets the chained MAC that was computed over the stored records at startup, so that later records
    /// extend it.
    pub(crate) fn restore_mac(&mut self, mac: ChainMac) {
        self.mac = mac;
    }

    fn id(&self) -> ConversationId {
        *self.membership.conversation_id()
    }
}
