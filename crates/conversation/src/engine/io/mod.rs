//! The plain data types that the engine exchanges with its shell, and the constants shared by all its parts.
//! Start at `Input` and `EngineStep`.

mod cache_events;
pub(crate) mod canonical_text;
mod effect;
mod error;
mod ignore_reason;
mod input;
mod leaky_bucket;
pub mod limits;
mod local_agent;
mod resource_policy;
mod step_builder;
pub mod timing;
mod unread_envelopes;

pub use cache_events::{CacheEvent, CacheInput, ShellState};
pub use effect::{
    AwaitedMessageKind, ConversationStall, ConversationStatus, DeliveredMessage, Delivery, Effect,
    EngineStep, PostArrival, PostProgress, PostStage, ProgressTimestamp, PublishAttempt, RecoveryPhase,
    RecoveryReason, RecoveryState, SendMode, SentPost,
};
pub use error::{AcknowledgeError, CorruptRowError, FatalError, OpenError, RouterFault, SendError};
pub use ignore_reason::IgnoreReason;
pub use input::{
    AttemptId, ConsentChoice, DeliveredEnvelope, Feed, Input, ReadId, RequestId, SendKey, SendOutcome,
    SendRequest, StepContext, TimerId,
};
pub(crate) use leaky_bucket::LeakyBucket;
pub use local_agent::{LocalAgent, RouterKind};
pub use resource_policy::{AcceptPolicy, ResourcePolicy};
pub(crate) use step_builder::StepBuilder;
pub(crate) use unread_envelopes::NoUnreadEnvelopes;
pub use unread_envelopes::UnreadEnvelopes;

/// Increments the counter and returns its previous value.
pub(crate) fn fetch_and_increment(number: &mut u64) -> u64 {
    let taken = *number;
    *number += 1;
    taken
}
