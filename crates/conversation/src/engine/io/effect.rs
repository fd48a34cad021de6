//! The engine's output: the transitions and effects that the shell must carry out. Start at `Step` and `Effect`.

use std::sync::Arc;

use conclave_crypto::{AgentId, AgentName, EncodedSignedMessage, RouterInstanceId};

use super::error::{AcknowledgeError, Fatal, SendError};
use super::ignored::Ignored;
use super::input::{AttemptId, Feed, ReadId, RequestId, SendOutcome, TimerId};
use crate::binding::Publication;
use crate::membership::Membership;
use crate::store::{Read, Transition};
use crate::values::{ConversationId, DeliveryToken, PostId, PostIntent, PostIntentHash, RecordHash};

/// The result of one input.
///
/// The shell commits `transitions` in order, in one strict transaction, and only then carries out `effects` in order.
/// So nothing is sent before it is durable. If the commit fails, skip the effects and drop the engine, because its
/// memory is ahead of the store. Then open a new engine from the store.
#[derive(Clone, Debug, Default)]
pub struct Step {
    /// The changes to commit to the store.
    pub transitions: Vec<Transition>,
    /// The effects to carry out after the commit.
    pub effects: Vec<Effect>,
    /// The feed and position of the envelope that this step handled. A stranger's envelope may wait for a timer's step.
    pub envelope: Option<(Feed, u64)>,
    /// Why the delivered envelope was ignored, or a reason for each of its messages that was. Never a local fault.
    pub ignored: Vec<Ignored>,
    /// Whether the step applied a missed record, and later ones wait unread. Its commit can then wait for theirs.
    pub is_behind: bool,
    /// The posts of other members that `transitions` store for the first time, if they came from their own authors.
    pub arrivals: Vec<Arrival>,
    /// The last advance of each conversation that an envelope has advanced.
    pub advances: Vec<Advance>,
}

/// When the Router stored an envelope that made this member lock, stage or certify a post. The wait for the next step
/// begins then.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Advance {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// In milliseconds since the epoch, by the Router's clock.
    pub router_ms: u64,
}

/// When the Router stored the notice or the proposal with which a post's author first showed it to this member.
///
/// A post that another member has passed on has none, because that member would choose the time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Arrival {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The post. Its id would not do, because an author can announce one content and propose another.
    pub hash: PostIntentHash,
    /// In milliseconds since the epoch, by the Router's clock.
    pub router_ms: u64,
}

/// The mode in which an envelope is sent to the Router.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendMode {
    /// The Router has not ordered the envelope.
    Initial,
    /// The Router may already have ordered the envelope.
    Retry,
}

/// One attempt to send, answered by one [`SendOutcome`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Transmit {
    /// The id to return with the outcome.
    pub attempt: AttemptId,
    /// Whether this is an initial send or a retry.
    pub mode: SendMode,
    /// The Router instance that must order the envelope.
    pub expected_router_instance_id: RouterInstanceId,
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The envelopes to publish in this order, all or none. Never empty.
    pub envelopes: Vec<Publication>,
    /// The signed messages in the last envelopes, exactly as stored. Empty if there are only invitations or notices.
    pub messages: Vec<EncodedSignedMessage>,
    /// For each message, the index of the envelope that carries it. Neighbours may share one.
    pub carriers: Vec<usize>,
}

impl Transmit {
    /// The outcome if the expected Router instance stores every message unchanged.
    pub fn accepted(&self) -> SendOutcome {
        SendOutcome::Accepted {
            router_instance_id: self.expected_router_instance_id,
            digests: self.messages.iter().map(EncodedSignedMessage::digest).collect(),
        }
    }
}

/// A finished post.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SentPost {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The post.
    pub post_id: PostId,
    /// The certified record that carries it.
    pub record_hash: RecordHash,
}

/// Another member's post, for the host. Until acknowledged, it is repeated unchanged after each restart.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Delivery {
    /// The token with which the host acknowledges the delivery.
    pub delivery_token: DeliveryToken,
    /// Sequence number in local commit order. Deliveries are emitted in this order.
    pub delivery_sequence: u64,
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The certified record.
    pub record_hash: RecordHash,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The author's name.
    pub author_name: AgentName,
    /// The hash by which other posts name this one.
    pub post_intent_hash: PostIntentHash,
    /// Read it with [`canonical_message`](Self::canonical_message).
    pub message: DeliveredMessage,
}

/// Where a delivery's message is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeliveredMessage {
    /// In memory, as canonical JSON.
    Text(String),
    /// In its record's row. A lazy engine leaves it there, so that a long queue of deliveries takes little memory.
    Stored {
        /// The members, which the row omits. The conversation may be unloaded when the message is read.
        membership: Arc<Membership>,
        /// The local agent.
        recipient: AgentId,
        /// The record's index in the chain.
        ordinal: u64,
    },
}

/// The stage that a post has reached, for progress reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stage {
    /// The Router has stored a local post's notice. The members can read the post, even if the author leaves now.
    Sent,
    /// The post was proposed and its action verified.
    Proposed,
    /// A member signed the action.
    ActionSigned {
        /// The member.
        by: AgentId,
    },
    /// Enough members signed the action.
    ActionComplete,
    /// A member stored the record.
    Stored {
        /// The member.
        by: AgentId,
    },
    /// Enough members stored the record, and it is the head of the local history.
    Certified {
        /// The record's index in the history, from 0.
        ordinal: u64,
    },
}

/// Whether a conversation accepts posts or is recovering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConversationStatus {
    /// The conversation works normally.
    Recovered,
    /// The conversation is recovering. Local posts wait until it has recovered.
    Recovering {
        /// Why recovery is needed.
        reason: RecoveryReason,
    },
}

/// Why a conversation needs recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RecoveryReason {
    /// The Router may have dropped unread messages, or other members have certified records that are missing here.
    #[error("the conversation's history is not complete here")]
    HistoryMissing,
    /// The conversation is not anchored to the current Router instance, so it must re-anchor.
    #[error("the conversation is anchored to {anchored} while the Router is {current}")]
    RouterInstanceChanged {
        /// The instance of its current anchor.
        anchored: RouterInstanceId,
        /// The Router's instance.
        current: RouterInstanceId,
    },
}

/// The phase of a conversation's recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryPhase {
    /// Waiting for enough other members to answer the catch-up request.
    CatchUp,
    /// Like [`CatchUp`](Self::CatchUp), but waiting for all other members while retries remain: one of them may have a
    /// completed re-anchor to an earlier instance.
    EveryMember,
    /// Waiting for a quorum of re-anchor votes.
    Reanchor,
    /// Waiting for a quorum of votes for a staged, uncertified record. Until then, no other vote is cast.
    StagedSuccessor,
}

/// The complete state of a conversation's recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryState {
    /// Why recovery is needed.
    pub reason: RecoveryReason,
    /// The current phase.
    pub phase: RecoveryPhase,
    /// How many members answered or voted. In [`Reanchor`](RecoveryPhase::Reanchor) and
    /// [`StagedSuccessor`](RecoveryPhase::StagedSuccessor) the local agent is one of them.
    pub heard: usize,
    /// How many answers or votes are needed.
    pub needed: usize,
    /// The members that have not answered or voted, sorted by id. Recovery may finish without some of them.
    pub missing: Vec<AgentId>,
    /// Remaining retries of the pending request or, at a settled position, of the messages sent there.
    pub retries_left: u32,
    /// Whether the retries ran out. Activity from a member, the host or the transport restarts them.
    pub paused: bool,
}

/// The messages that a stalled conversation waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WaitingFor {
    /// Members' signatures on the action that is locked at the head.
    Signatures,
    /// Members' votes for the record that is staged at the head.
    Votes,
    /// Members' answers to a catch-up request.
    Answers,
    /// Members' votes to re-anchor.
    ReanchorVotes,
    /// A member's proposal of a post that it announced before the waiting local post was written.
    Proposal,
}

/// A conversation that makes no progress by itself, and the members it waits for.
///
/// A listed member is not necessarily at fault: a quorum is enough, and a member that locked another proposal can never
/// sign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stall {
    /// The kind of message that is missing.
    pub waiting_for: WaitingFor,
    /// The members whose message is missing, sorted by id. An author that has not signed its own proposal is listed alone.
    pub members: Vec<AgentId>,
    /// Whether a local post waits behind another member's post.
    pub behind_another: bool,
}

/// A task or notification for the shell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Send envelopes to the Router.
    Transmit(Box<Transmit>),
    /// Read a feed after a position (`None`: from the start). Repeating this does not start a second reader.
    Watch {
        /// The feed.
        feed: Feed,
        /// The last position whose effects are durable.
        after: Option<u64>,
        /// The backend's topic.
        topic: Vec<u8>,
        /// The number to pass back with each envelope. It changes after each [`Unwatch`](Self::Unwatch).
        reading: u64,
    },
    /// Stop reading a feed.
    Unwatch {
        /// The feed.
        feed: Feed,
    },
    /// Set a timer on the context's clock. It fires at once if the time has passed.
    SetTimer {
        /// The timer.
        id: TimerId,
        /// When to fire, in milliseconds on the context's clock.
        at_ms: u64,
    },
    /// Stop a timer.
    CancelTimer {
        /// The timer.
        id: TimerId,
    },
    /// A send's post intent is durable. From now on the post proceeds even if its caller goes away.
    Bound {
        /// The send.
        request_id: RequestId,
        /// Its conversation.
        conversation_id: ConversationId,
        /// Its post.
        post_id: PostId,
    },
    /// A send ended. Success means that the certified record is stored.
    Sent {
        /// The send.
        request_id: RequestId,
        /// The certified post, or the error.
        result: Result<SentPost, SendError>,
    },
    /// Deliver another member's post to the host.
    Deliver(Delivery),
    /// An acknowledgment was processed.
    Acknowledged {
        /// The delivery's token.
        delivery_token: DeliveryToken,
        /// Whether the acknowledgment succeeded.
        result: Result<(), AcknowledgeError>,
    },
    /// Another member announced a post. The host may show it, but **must not act on it**: it is not certified, and may
    /// never be. After a restart, [`Engine::open_posts`](crate::engine::Engine::open_posts) has it.
    Notice(Box<PostIntent>),
    /// The newest posts of a conversation that is far behind. The host may show them after all others, but **must not act
    /// on them**. They are not stored. A post leaves the preview when the engine reaches it, after the effects about it.
    Preview {
        /// The conversation.
        conversation_id: ConversationId,
        /// Oldest first. They replace the earlier ones, and none ends the preview.
        posts: Vec<PostIntent>,
    },
    /// A post reached a new stage.
    Progress {
        /// Its conversation.
        conversation_id: ConversationId,
        /// Its author.
        author_agent_id: AgentId,
        /// The post.
        post_id: PostId,
        /// The stage reached.
        stage: Stage,
    },
    /// A conversation was added to the engine, or its status changed.
    ConversationState {
        /// The conversation.
        conversation_id: ConversationId,
        /// Its status.
        status: ConversationStatus,
    },
    /// Read rows from one consistent state of the store and return them with [`Input::Rows`](super::Input::Rows).
    Read {
        /// The id to return with the rows.
        read_id: ReadId,
        /// What to read.
        reads: Vec<Read>,
    },
    /// A conversation's recovery began, changed state or ended.
    Recovery {
        /// The conversation.
        conversation_id: ConversationId,
        /// The new state; `None` if recovery has ended.
        recovery: Option<RecoveryState>,
    },
    /// A conversation's stall began, changed or ended.
    ///
    /// A conversation stalls when its recovery runs out of retries, or when a proposal or locked action has been open
    /// for [`STALL_WAIT_MS`](super::timing::STALL_WAIT_MS). That includes a post that waits behind another member's
    /// proposal. The stall ends when the head or the lock changes, or when activity from a member, the host or the
    /// transport restarts the retries. Remaining resends continue during a stall.
    Stalled {
        /// The conversation.
        conversation_id: ConversationId,
        /// The current stall; `None` if it has ended.
        stall: Option<Stall>,
    },
    /// A stranger's invitation waits for the owner or for room. Repeated when the engine opens.
    InvitationWaits {
        /// The conversation; see [`Engine::pending_invitations`](crate::engine::Engine::pending_invitations).
        conversation_id: ConversationId,
    },
    /// The engine stopped reading a conversation because a storage quota is used up, or that has ended.
    /// [`Choice::Accept`](super::Choice::Accept) ends it. Repeated when the engine opens.
    Quota {
        /// The conversation.
        conversation_id: ConversationId,
        /// The agent whose posts wait; `None` if no quota stops the conversation any more.
        used_up_by: Option<AgentId>,
    },
    /// Another member stopped reading a conversation until its owner agrees to store more.
    MemberFull {
        /// The conversation.
        conversation_id: ConversationId,
        /// The member.
        agent_id: AgentId,
    },
    /// A lazy engine loaded a conversation, evicted it or quarantined it.
    Cache(super::CacheEvent),
    /// The engine stopped permanently. It sends nothing more and repeats this effect for every input.
    Fatal {
        /// Why the engine stopped.
        reason: Fatal,
    },
}
