//! The protocol for a single conversation, as the conversation specification describes it. Start at
//! `conversation/`.
//!
//! The protocol deals with members and their messages. It does not know who may write to the local agent, or
//! how a topic is found and encrypted. It learns about the topic only through [`TopicFacts`], and about other
//! members' post notices only through [`Dependency`].
//!
//! A [`Conversation`] is made of components (decision 0041). Each keeps its state private, takes facts as
//! input and returns a decision. Only the conversation itself signs messages, sends them and passes decisions
//! between components.
//!
//! - `authoring` (`Authoring`, `Intents`) decides which local post is proposed, and when the proposal is
//!   resent.
//! - `voting` (`Voting`) decides which action is locked at the head, and whether the lock may move.
//! - `durability` (`ActionProgress`) decides when a record is staged, and when it is certified.
//! - `answering` (`Answering`) decides whether a member's catch-up request is answered now, later or never,
//!   and with what.
//! - `recovery` (`Recovery`, `Candidates`, `Dormancy`) decides when to catch up, and whether to vote for a
//!   re-anchor.
//! - `resend_state` (`ResendState`) decides whether messages that are already on the topic are resent.
//! - `early` (`EarlyRecords`) decides which missed records are applied without signing or voting.
//! - `heads` (`Heads`) decides when to sign, for another member, a statement of where the history ends.
//! - `stall` (`Reported`) decides when the host application is told what a conversation is waiting for.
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
mod early;
mod heads;
mod record_bytes;
mod recovery;
mod resend_state;
mod stall;
pub(crate) mod stored;
mod voting;

pub(crate) use authoring::Dependency;
pub(crate) use chain::{Chain, Next};
pub(crate) use conversation::{
    Conversation, Conversations, Fact, Numbers, OwnPostIds, Shared, TopicFacts, proves_other_use, sealable,
};
pub use conversation::{ConversationView, LockedPost};
pub(crate) use deliveries::Deliveries;
pub(crate) use record_bytes::RecordBytes;
