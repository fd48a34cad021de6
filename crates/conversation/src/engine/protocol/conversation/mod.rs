//! A [`Conversation`] passes facts to its parts, and acts on their decisions. Start at `on_message` in `messages`.
//!
//! The first five files follow a post from its author to its certificate.
//!
//! | file | purpose |
//! | - | - |
//! | `sending` | stores a local post |
//! | `proposing` | proposes it, resends the proposal, and proposes again at a new head |
//! | `messages` | passes a member's message to its handler |
//! | `signing` | signs the locked action, and takes the members' signatures and votes |
//! | `certifying` | stages a record, votes for it, and certifies it |
//! | `genesis` | founds a conversation, and replaces its anchor while it has no record |
//! | `answers` | answers the members' catch-up requests |
//! | `catching_up` | wakes a conversation, and carries out a recovery run |
//! | `resuming` | resumes after a restart, and keeps a program that sleeps from repeating itself |
//! | `reanchoring`, `successors` | vote for a re-anchor and complete it, unless a successor of the head is staged |
//! | `queries`, `reports` | tell the engine and the owner about the conversation |
//! | `shared`, `facts`, `post_ids` | the state that all conversations use, and what a step did |
//! | `key_use` | detects that another endpoint uses the agent's key |

mod answers;
mod catching_up;
mod certifying;
mod facts;
mod genesis;
mod key_use;
mod messages;
mod post_ids;
mod proposing;
mod queries;
mod reanchoring;
mod reports;
mod resuming;
mod sending;
mod shared;
mod signing;
mod successors;

use std::sync::Arc;

use conclave_crypto::AgentId;
use litemap::LiteMap;

use super::answering::Answering;
use super::authoring::{Authoring, Intents};
use super::chain::Chain;
use super::durability::Recent;
use super::early::EarlyRecords;
use super::heads::Heads;
use super::recovery::{Candidates, Dormancy, Recovery};
use super::resend_state::ResendState;
use super::stall::Reported;
use super::voting::Voting;
use crate::membership::Membership;
use crate::store::rows::ChainMac;
use crate::values::ConversationId;

pub(crate) use self::facts::Fact;
pub(crate) use self::genesis::sealable;
pub(crate) use self::key_use::proves_other_use;
pub(crate) use self::post_ids::OwnPostIds;
pub use self::queries::{ConversationView, LockedPost};
pub(crate) use self::shared::{Numbers, Shared};

/// The stored conversations.
pub(crate) type Conversations = LiteMap<ConversationId, Conversation>;

/// All that the protocol knows about a conversation's topic.
#[derive(Clone, Debug)]
pub(crate) struct TopicFacts {
    /// Whether the local agent can publish on the topic. Until then it proposes nothing.
    pub(crate) has_secret: bool,
    /// The members that have yet to confirm that they use this topic. Until all have, no GENESIS is staged.
    pub(crate) unconfirmed: Vec<AgentId>,
}

/// The in-memory state of a stored conversation.
#[derive(Clone, Debug)]
pub(crate) struct Conversation {
    membership: Arc<Membership>,
    topic: TopicFacts,

    // The certified history.
    chain: Chain,
    recent: Recent,
    /// Covers the records before `recent`. A lazy engine resumes no MAC, so there it may cover none.
    mac: ChainMac,
    early: EarlyRecords,

    // The way of the next post. The locked action moves from `voting` to `recent` when it is certified.
    intents: Intents,
    authoring: Authoring,
    voting: Voting,
    resend_state: ResendState,

    // Missing history: the other members', and our own.
    answering: Answering,
    recovery: Recovery,
    candidates: Candidates,
    dormancy: Dormancy,

    // These two have no effect on the history.
    reported: Reported,
    heads: Heads,
}

impl Conversation {
    /// Joins the parts whose state is stored. The conversation proposes and stages nothing before
    /// [`set_topic`](Self::set_topic).
    pub(super) fn of_parts(
        membership: Arc<Membership>,
        chain: Chain,
        recent: Recent,
        intents: Intents,
        voting: Voting,
        candidates: Candidates,
        dormancy: Dormancy,
    ) -> Self {
        Conversation {
            topic: TopicFacts {
                has_secret: false,
                unconfirmed: membership.agent_ids(),
            },
            membership,
            chain,
            recent,
            mac: ChainMac::default(),
            early: EarlyRecords::default(),
            intents,
            authoring: Authoring::default(),
            voting,
            resend_state: ResendState::default(),
            answering: Answering::default(),
            recovery: Recovery::default(),
            candidates,
            dormancy,
            reported: Reported::default(),
            heads: Heads::default(),
        }
    }

    /// Replaces the facts about the topic. Call this when the conversation is new, and whenever they change before
    /// the first record.
    pub(crate) fn set_topic(&mut self, topic: TopicFacts) {
        self.topic = topic;
    }

    /// Continues the MAC that a start has computed.
    pub(crate) fn resume_mac(&mut self, mac: ChainMac) {
        self.mac = mac;
    }

    fn id(&self) -> ConversationId {
        *self.membership.conversation_id()
    }
}
