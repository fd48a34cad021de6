//! One conversation, as the specification describes it. Start at `Conversation::on_message`.
//!
//! This part knows members and their messages. It does not know who may write to the owner, or how a topic is found
//! and encrypted. [`TopicFacts`] is all that it learns about the topic, and [`Hold`] about other members' notices.
//!
//! | file | purpose |
//! | - | - |
//! | `conversation`, `chain`, `action_progress` | the state of one conversation |
//! | `shared`, `deliveries` | the state that all conversations use |
//! | `facts` | what a step did, for the other parts |
//! | `messages` | passes a member's message to its handler |
//! | `intents` | stores the local agent's posts, and answers their callers |
//! | `send_keys`, `post_ids` | find a local post by the key or the id that the host gave it |
//! | `author` | proposes a post, resends it, and proposes it again at a new head |
//! | `vote` | decides which action to lock and sign |
//! | `durability` | stages, votes for and certifies records |
//! | `early` | applies missed records without signing or voting |
//! | `recovery` | catches up and re-anchors |
//! | `answer_budget` | limits the bytes of catch-up answers that each agent gets |
//! | `dormancy` | puts off the work after a restart until the conversation is needed |
//! | `stall`, `views` | report what a conversation waits for, and its state |
//! | `heads` | signs where the history ends, when another member asks |
//! | `key_use` | detects that another endpoint uses the agent's key |
//! | `stored` | verifies stored rows, and builds a conversation from them |

mod action_progress;
mod answer_budget;
mod author;
mod chain;
mod conversation;
mod deliveries;
mod dormancy;
mod durability;
mod early;
mod facts;
mod heads;
mod intents;
mod key_use;
mod messages;
mod post_ids;
mod recovery;
mod send_keys;
mod shared;
mod stall;
pub(crate) mod stored;
mod views;
mod vote;

pub(crate) use action_progress::record_bytes;
pub(crate) use chain::{Chain, Next};
pub(crate) use conversation::{Conversation, Conversations, Hold, TopicFacts, sealable};
pub(crate) use deliveries::Deliveries;
pub(crate) use facts::Fact;
pub(crate) use key_use::proves_other_use;
pub(crate) use post_ids::OwnPostIds;
pub(crate) use shared::{Numbers, Shared};
pub use views::{ConversationView, LockedPost};
