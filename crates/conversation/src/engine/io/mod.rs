//! The plain data types that the engine exchanges with its shell, and the constants shared by all its parts.
//! Start at `Input` and `Step`.

mod cache;
mod effect;
mod error;
mod ignore_reason;
mod input;
mod leaky_bucket;
pub mod limits;
mod local_agent;
mod policy;
mod step_builder;
pub(crate) mod text;
pub mod timing;
mod unread;

pub use cache::{CacheEvent, CacheInput, ShellState};
pub use effect::{
    Arrival, ConversationStatus, DeliveredMessage, Delivery, Effect, ProgressTime, PublishAttempt,
    RecoveryPhase, RecoveryReason, RecoveryState, SendMode, SentPost, Stage, Stall, Step, WaitingFor,
};
pub use error::{AcknowledgeError, Corruption, FatalError, OpenError, RouterFault, SendError};
pub use ignore_reason::IgnoreReason;
pub use input::{
    AttemptId, ConsentChoice, Context, DeliveredEnvelope, Feed, Input, ReadId, RequestId, SendKey,
    SendOutcome, SendRequest, TimerId,
};
pub(crate) use leaky_bucket::LeakyBucket;
pub use local_agent::{LocalAgent, RouterKind};
pub use policy::{AcceptPolicy, Policy};
pub(crate) use step_builder::StepBuilder;
pub(crate) use unread::NoUnreadEnvelopes;
pub use unread::UnreadEnvelopes;

/// Increments the counter and returns its previous value.
pub(crate) fn post_increment(number: &mut u64) -> u64 {
    let taken = *number;
    *number += 1;
    taken
}
