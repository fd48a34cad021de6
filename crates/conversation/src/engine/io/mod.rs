//! The plain data types that the engine exchanges with its shell, and the constants shared by all its parts.
//! Start at `Input` and `Step`.

mod cache;
mod effect;
mod error;
mod ignored;
mod input;
mod leaky_bucket;
pub mod limits;
mod local;
mod policy;
mod step_builder;
pub(crate) mod text;
pub mod timing;
mod unread;

pub use cache::{CacheEvent, CacheInput, ShellState};
pub use effect::{
    Advance, Arrival, ConversationStatus, DeliveredMessage, Delivery, Effect, RecoveryPhase, RecoveryReason,
    RecoveryState, SendMode, SentPost, Stage, Stall, Step, Transmit, WaitingFor,
};
pub use error::{AcknowledgeError, Corruption, Fatal, OpenError, RouterFault, SendError};
pub use ignored::Ignored;
pub use input::{
    AttemptId, Choice, Context, Delivered, Feed, Input, ReadId, RequestId, SendKey, SendOutcome, SendRequest,
    TimerId,
};
pub(crate) use leaky_bucket::LeakyBucket;
pub use local::{Local, RouterKind};
pub use policy::{Accept, Policy};
pub(crate) use step_builder::StepBuilder;
pub(crate) use unread::NothingUnread;
pub use unread::Unread;

/// Increments the counter and returns its previous value.
pub(crate) fn take(number: &mut u64) -> u64 {
    let taken = *number;
    *number += 1;
    taken
}
