//! One conversation, as the specification describes it. Start at `conversation/`.
//!
//! The protocol knows members and their messages. It does not know who may write to the owner, or how a topic is found
//! and encrypted. [`TopicFacts`] is all that it learns about the topic, and [`Dependency`] about other members' notices.
//!
//! A [`Conversation`] is made of parts (decision 0041). Each part keeps its state private, takes facts, and returns a
//! decision. Only the conversation signs messages, sends them, and carries a decision from one part to another.
//!
//! | part | main type | decides |
//! | - | - | - |
//! | `authoring` | `Authoring`, `Intents` | which local post is proposed, and when the proposal is sent again |
//! | `voting` | `Voting` | which action is locked at the head, and whether the lock may move |
//! | `durability` | `ActionProgress` | when a record is staged, and when it is certified |
//! | `answering` | `Answering` | whether a member's catch-up request is answered now, later or never, and with what |
//! | `recovery` | `Recovery`, `Candidates`, `Dormancy` | when to catch up, and whether to vote for a re-anchor |
//! | `resend_state` | `ResendState` | whether messages that are on the topic already are sent again |
//! | `early` | `EarlyRecords` | which missed records are applied without signing or voting |
//! | `heads` | `Heads` | when to sign where the history ends, for another member |
//! | `stall` | `Reported` | when the owner learns what a conversation waits for |
//! | `chain` | `Chain` | nothing: it is the certified history, which the other parts read |
//!
//! `stored` verifies stored rows and builds the parts from them. `deliveries` serves all conversations together.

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
