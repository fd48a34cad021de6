//! The protocol for a single conversation, as the conversation specification describes it. Start at
//! `conversation/`.
//!
//! The protocol deals with members and their messages. It does not know who may write to the local agent, or
//! how a topic is found and encrypted. It learns about the topic only through [`TopicState`], and about other
//! members' post notices only through [`PostDependency`].
//!
//! A [`Conversation`] is made of components (decision 0041). Each keeps its state private, takes facts as
//! input and returns a decision. Only the conversation itself signs messages, sends them and passes decisions
//! between components.
//!
//! - `authoring` (`Proposer`, `OwnPosts`) decides which local post is proposed, and when the proposal is
//!   resent.
//! - `proposal_lock` (`ProposalLock`) decides which action is locked at the head, and whether the lock may
//!   move.
//! - `durability` (`CertificationProgress`) decides when a record is staged, and when it is certified.
//! - `answering` (`CatchUpResponder`) decides whether a member's catch-up request is answered now, later or
//!   never, and with what.
//! - `recovery` (`Recovery`, `ReanchorCandidates`, `DormantConversationState`) decides when to catch up, and
//!   whether to vote for a re-anchor.
//! - `resend_state` (`ResendState`) decides whether messages that are already on the topic are resent.
//! - `early_applied_records` (`EarlyAppliedRecords`) decides which missed records are applied without signing
//!   or voting.
//! - `head_exchange` (`HeadExchange`) decides when to sign, for another member, a statement of where the
//!   history ends.
//! - `status_reporter` (`StatusReporter`) decides when the host application is told what a conversation is
//!   waiting for.
//! - `chain` (`Chain`) decides nothing: it is the certified history, which the other components read.
//!
//! `stored` verifies stored rows and builds the components from them. `deliveries` is shared by all
//! conversations.

mod answering;
mod authoring;
mod chain;
mod conversation;
mod deliveries;
mod durability;
mod early_applied_records;
mod head_exchange;
mod proposal_lock;
mod record_size;
mod recovery;
mod resend_state;
mod status_reporter;
pub(crate) mod stored;

pub(crate) use authoring::PostDependency;
pub(crate) use chain::{Chain, ChainItem};
pub use conversation::ConversationView;
pub(crate) use conversation::{
    Conversation, Conversations, OwnPostIds, ProtocolEvent, SequenceNumbers, SharedState, TopicState,
    can_seal_to_all, proves_key_used_elsewhere,
};
pub(crate) use deliveries::DeliveryTracker;
pub(crate) use record_size::RecordSizeEstimate;
