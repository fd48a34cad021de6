//! Decodes requests, checks their limits, and turns them into plans for the shards.
//!
//! Implements the rules of the contract's sections 3 to 7 that need no storage. Code that runs a plan need not repeat
//! these checks.

pub mod identity;
pub mod publish;
pub mod read;
pub mod stream;
pub mod wire;

pub use identity::{decode_lookup, decode_verification};
pub use publish::{AdmittedPublish, PublishFailure};
pub use read::{NewestPlan, ReadPlan, RequestFailure, TopicPosition, parse_newest, parse_queries};
pub use stream::{StaticPlan, UpdatePlan, decode_frame, parse_static, parse_update};
