//! The engine's output: the transitions and effects that the shell must carry out. Start at `EngineStep` and
//! `Effect`.

use std::sync::Arc;

use conclave_crypto::{AgentId, AgentName, EncodedSignedMessage, RouterInstanceId};

use super::error::{AcknowledgeError, FatalError, SendError};
use super::ignore_reason::IgnoreReason;
use super::input::{AttemptId, Feed, ReadId, RequestId, SendOutcome, TimerId};
use crate::binding::OutgoingEnvelope;
use crate::membership::Membership;
use crate::store::{RowRead, Transition};
use crate::values::{ConversationId, DeliveryToken, PostId, PostIntent, PostIntentHash, RecordHash};

/// The result of handling one input: changes to commit, followed by effects to carry out.
///
/// The shell commits `transitions` in order, in one strict transaction, and only then carries out `effects`
/// in order, so nothing is sent before it is durable. If the commit fails, skip the effects and drop the
/// engine, because its in-memory state is ahead of the store. Then open a new engine from the store.
#[derive(Clone, Debug, Default)]
pub struct EngineStep {
    /// The changes to commit to the store.
    pub transitions: Vec<Transition>,
    /// The effects to carry out after the commit.
    pub effects: Vec<Effect>,
    /// The feed and position of the envelope that this step handled. A stranger's envelope may be deferred to
    /// a later step, triggered by a timer.
    pub envelope: Option<(Feed, u64)>,
    /// The reason why the delivered envelope was ignored, or one reason for each ignored message in it. These
    /// never indicate a local fault.
    pub ignored: Vec<IgnoreReason>,
    /// Whether the step applied a missed record while later records are still unread. If so, its commit can
    /// be deferred and batched with theirs.
    pub is_behind: bool,
    /// The arrival times of other members' posts that `transitions` store for the first time. Only posts
    /// received directly from their authors are listed.
    pub arrivals: Vec<PostArrival>,
    /// For each conversation in which an envelope moved a post towards certification, the time of the last
    /// such envelope.
    pub progress_times: Vec<ProgressTimestamp>,
}

/// The time at which the Router stored an envelope that caused this member to lock, stage or certify a post.
/// The wait for the next protocol step is measured from this time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ProgressTimestamp {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// When the Router stored the envelope, in milliseconds since the epoch on the Router's clock.
    pub router_ms: u64,
}

/// The arrival time of a post: when the Router stored the post notice or proposal through which this member
/// first received it from its author.
///
/// A post relayed by another member has no arrival time, because that member would control it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PostArrival {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The hash of the post. The post id would be ambiguous, because an author can propose different content
    /// from what they announced.
    pub hash: PostIntentHash,
    /// When the Router stored the post notice or proposal, in milliseconds since the epoch on the Router's
    /// clock.
    pub router_ms: u64,
}

/// The mode in which an envelope is sent to the Router.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SendMode {
    /// A first attempt: the Router has not ordered the envelope yet.
    Initial,
    /// A repeated attempt: the Router may already have ordered the envelope.
    Retry,
}

/// One attempt to publish envelopes to the Router. The shell must respond with exactly one [`SendOutcome`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublishAttempt {
    /// The id to return with the outcome.
    pub attempt: AttemptId,
    /// Whether this is an initial send or a retry.
    pub mode: SendMode,
    /// The Router instance that must order the envelope.
    pub expected_router_instance_id: RouterInstanceId,
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The envelopes to publish, atomically and in this order. Never empty.
    pub envelopes: Vec<OutgoingEnvelope>,
    /// The signed messages carried by the trailing entries of `envelopes`, exactly as stored. Empty if there
    /// are only invitations or notices.
    pub messages: Vec<EncodedSignedMessage>,
    /// For each entry of `messages`, the index of the envelope that carries it. Adjacent messages may share
    /// an envelope.
    pub envelope_indexes: Vec<usize>,
}

impl PublishAttempt {
    /// Returns the outcome to report if the expected Router instance stores every message unchanged.
    pub fn accepted_outcome(&self) -> SendOutcome {
        SendOutcome::Accepted {
            router_instance_id: self.expected_router_instance_id,
            digests: self.messages.iter().map(EncodedSignedMessage::digest).collect(),
        }
    }
}

/// The result of a successful send: a local post that has been certified.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SentPost {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The post's id.
    pub post_id: PostId,
    /// The hash of the certified record that contains the post.
    pub record_hash: RecordHash,
}

/// Another member's certified post, delivered to the host. It is redelivered unchanged after each restart
/// until the host acknowledges it.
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
    /// The hash by which other posts refer to this one.
    pub post_intent_hash: PostIntentHash,
    /// The delivered message, which may still be in the store. Read it with
    /// [`canonical_message`](Self::canonical_message).
    pub message: DeliveredMessage,
}

/// A delivery's message, either held in memory or left in the store.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeliveredMessage {
    /// The message is held in memory, as canonical JSON.
    Text(String),
    /// The message is in its record's row. A lazy engine leaves it in the store so that a long delivery queue
    /// takes little memory.
    Stored {
        /// The conversation's members, which the row omits. Kept here because the conversation may have been
        /// evicted by the time the message is read.
        membership: Arc<Membership>,
        /// The local agent.
        recipient: AgentId,
        /// The record's index in the chain.
        ordinal: u64,
    },
}

/// The stage that a post has reached.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum PostStage {
    /// A local post is in the store.
    Recorded,
    /// The Router has stored a local post's notice, so the members can read the post even if the author now
    /// goes offline.
    Sent,
    /// Another member's post notice has arrived. Only its author vouches for the post.
    Announced,
    /// The post's proposal has been locked.
    Proposed,
    /// Enough members have signed the post, and its record is staged.
    Stored,
    /// Enough members have stored the record, and it is part of the local history.
    Certified,
}

/// A post's progress towards certification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostProgress {
    /// The post's conversation, author, id and content.
    pub intent: PostIntent,
    /// The stage that the post has reached.
    pub stage: PostStage,
    /// Whether the post is proposed as a GENESIS, which every member must sign.
    pub is_genesis: bool,
    /// The members known to have signed the post at the current head.
    pub signed_by: Vec<AgentId>,
    /// The members known to have stored the post's record.
    pub stored_by: Vec<AgentId>,
}

impl PostProgress {
    /// Describes a post that is not locked, and so has no signatures or votes.
    pub fn unlocked(intent: &PostIntent, stage: PostStage) -> Self {
        PostProgress {
            intent: intent.clone(),
            stage,
            is_genesis: false,
            signed_by: Vec::new(),
            stored_by: Vec::new(),
        }
    }
}

/// Whether a conversation accepts posts or is recovering.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ConversationStatus {
    /// The conversation is operating normally.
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
    /// The Router may have dropped unread messages, or other members have certified records that are missing
    /// locally.
    #[error("the conversation's local history is incomplete")]
    HistoryMissing,
    /// The conversation is not anchored to the current Router instance, so it must re-anchor.
    #[error("the conversation is anchored to {anchored}, but the Router is {current}")]
    RouterInstanceChanged {
        /// The Router instance that the conversation is anchored to.
        anchored: RouterInstanceId,
        /// The current Router instance.
        current: RouterInstanceId,
    },
}

/// The phase of a conversation's recovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryPhase {
    /// Waiting for enough other members to respond to the catch-up request.
    CatchUp,
    /// Like [`CatchUp`](Self::CatchUp), but waiting for all other members for as long as retries remain,
    /// because one of them may hold a completed re-anchor to an earlier Router instance.
    EveryMember,
    /// Waiting for a quorum of re-anchor votes.
    Reanchor,
    /// Waiting for a quorum of votes for a staged but uncertified record. The local agent casts no other vote
    /// in the meantime.
    StagedSuccessor,
}

/// The complete state of a conversation's recovery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecoveryState {
    /// Why recovery is needed.
    pub reason: RecoveryReason,
    /// The current phase.
    pub phase: RecoveryPhase,
    /// The number of members that have responded or voted. In [`Reanchor`](RecoveryPhase::Reanchor) and
    /// [`StagedSuccessor`](RecoveryPhase::StagedSuccessor), this includes the local agent.
    pub responded: usize,
    /// The number of responses or votes needed to finish the current phase.
    pub needed: usize,
    /// The members that have not responded or voted, sorted by id. Recovery may finish without some of them.
    pub missing: Vec<AgentId>,
    /// The retries left for the pending catch-up request or, once the members' responses have settled where
    /// the history ends, for the re-anchor vote or staged record sent at that position.
    pub retries_left: u32,
    /// Whether recovery is paused because its retries ran out. Activity from a member, the host or the
    /// transport restarts them.
    pub paused: bool,
}

/// The kind of message that a stalled conversation is waiting for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AwaitedMessageKind {
    /// Members' signatures on the action that is locked at the head.
    Signatures,
    /// Members' votes for the record that is staged at the head.
    Votes,
    /// Members' responses to a catch-up request.
    Responses,
    /// Members' votes to re-anchor.
    ReanchorVotes,
    /// Another member's proposal of a post that it announced before the pending local post was written. The
    /// local post must wait for that earlier post.
    Proposal,
}

/// Describes a conversation that cannot make progress on its own, and the members it is waiting for.
///
/// A listed member is not necessarily at fault: a quorum is enough, and a member that has locked another
/// proposal can never sign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConversationStall {
    /// The kind of message that is missing.
    pub waiting_for: AwaitedMessageKind,
    /// The members whose message is missing, sorted by id. An author that has not signed its own proposal is
    /// listed alone.
    pub members: Vec<AgentId>,
    /// Whether a local post is queued behind another member's post.
    pub behind_another: bool,
}

/// A task or notification for the shell.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Send envelopes to the Router.
    Transmit(Box<PublishAttempt>),
    /// Start reading a feed after the position `after`, or from the beginning if that is `None`. Repeating
    /// this effect does not start a second reader.
    Watch {
        /// The feed to read.
        feed: Feed,
        /// The last position whose effects are durable.
        after: Option<u64>,
        /// The backend topic that carries the feed.
        topic: Vec<u8>,
        /// The reader's id, which the shell passes back with each envelope. It changes after each
        /// [`Unwatch`](Self::Unwatch).
        reader_id: u64,
    },
    /// Stop reading a feed.
    Unwatch {
        /// The feed to stop reading.
        feed: Feed,
    },
    /// Set a timer on the context's clock. It fires immediately if the time has already passed.
    SetTimer {
        /// The timer to set.
        id: TimerId,
        /// When to fire, in milliseconds on the context's clock.
        at_ms: u64,
    },
    /// Cancel a timer.
    CancelTimer {
        /// The timer to cancel.
        id: TimerId,
    },
    /// A send's post intent has been stored durably. From now on, the post proceeds even if the caller goes
    /// away.
    IntentStored {
        /// The id of the send request.
        request_id: RequestId,
        /// The conversation that the post belongs to.
        conversation_id: ConversationId,
        /// The id of the stored post.
        post_id: PostId,
    },
    /// A send has finished. Success means that the post's certified record is stored.
    Sent {
        /// The id of the send request.
        request_id: RequestId,
        /// The certified post, or the error.
        result: Result<SentPost, SendError>,
    },
    /// Deliver another member's post to the host.
    Deliver(Delivery),
    /// The host's acknowledgment of a delivery was processed.
    Acknowledged {
        /// The delivery's token.
        delivery_token: DeliveryToken,
        /// Whether the acknowledgment succeeded.
        result: Result<(), AcknowledgeError>,
    },
    /// A post is new, has advanced, or has started or stopped being the
    /// [`post_with_unsent_signature`](crate::engine::Engine::post_with_unsent_signature) or the
    /// [`post_with_unsent_vote`](crate::engine::Engine::post_with_unsent_vote). Also emitted for each
    /// uncertified post when the engine opens or loads a conversation.
    ///
    /// The host may show an uncertified post, but **must not act on it**. It may never be certified, and a
    /// dishonest author can get different content certified under the same id.
    PostChanged(Box<PostProgress>),
    /// A preview of the newest posts in a conversation that is far behind. The host may show them below all
    /// other posts, but **must not act on them**. They are not stored. A post is removed from the preview
    /// once the engine has caught up to it and emitted its effects.
    Preview {
        /// The conversation.
        conversation_id: ConversationId,
        /// The previewed posts, oldest first. They replace the previous preview, and an empty list ends it.
        posts: Vec<PostIntent>,
    },
    /// A conversation was added to the engine, or its status changed.
    ConversationState {
        /// The conversation.
        conversation_id: ConversationId,
        /// The conversation's current status.
        status: ConversationStatus,
    },
    /// Read rows from one consistent state of the store and return them with
    /// [`Input::Rows`](super::Input::Rows).
    Read {
        /// The id to return with the rows.
        read_id: ReadId,
        /// The reads to perform.
        reads: Vec<RowRead>,
    },
    /// A conversation's recovery started, changed state or ended.
    Recovery {
        /// The conversation.
        conversation_id: ConversationId,
        /// The new recovery state, or `None` if recovery has ended.
        recovery: Option<RecoveryState>,
    },
    /// A conversation stalled, or its stall changed or ended.
    ///
    /// A conversation stalls when its recovery runs out of retries, or when a proposal or locked action has
    /// been open for [`STALL_WAIT_MS`](super::timing::STALL_WAIT_MS). That includes a post queued behind
    /// another member's proposal. The stall ends when the head or the lock changes, or when activity from a
    /// member, the host or the transport restarts the retries. Any remaining resends continue during a stall.
    Stalled {
        /// The conversation.
        conversation_id: ConversationId,
        /// The current stall, or `None` if it has ended.
        stall: Option<ConversationStall>,
    },
    /// A stranger's invitation is waiting for the host's decision or for space in the storage quota. Emitted
    /// again whenever the engine opens.
    InvitationPending {
        /// The conversation; see [`Engine::pending_invitations`](crate::engine::Engine::pending_invitations).
        conversation_id: ConversationId,
    },
    /// The engine stopped reading a conversation because a storage quota is exhausted, or has resumed reading
    /// it. [`ConsentChoice::Accept`](super::ConsentChoice::Accept) renews the quota. Emitted again whenever
    /// the engine opens.
    Quota {
        /// The conversation.
        conversation_id: ConversationId,
        /// The agent whose quota is exhausted, or `None` if the conversation is no longer held up by a quota.
        exhausted_by: Option<AgentId>,
    },
    /// Another member has exhausted a storage quota, and has stopped reading the conversation until its host
    /// agrees to store more.
    MemberQuotaFull {
        /// The conversation.
        conversation_id: ConversationId,
        /// The member that stopped reading.
        agent_id: AgentId,
    },
    /// A lazy engine loaded, evicted or quarantined a conversation.
    Cache(super::CacheEvent),
    /// The engine stopped permanently. It sends nothing more and repeats this effect for every input.
    Fatal {
        /// Why the engine stopped.
        reason: FatalError,
    },
}
