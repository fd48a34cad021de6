//! Decodes requests, checks them against the limits, and turns them into plans (validated, typed requests)
//! for the shards.
//!
//! Implements the rules in sections 3 to 7 of the contract that need no storage. Code that executes a plan
//! need not repeat these checks.

pub mod identity;
pub mod publish;
pub mod read;
pub mod stream;
pub mod wire;

pub use identity::{decode_lookup, decode_verification};
pub use publish::{AdmittedPublish, PublishFailure};
pub use read::{NewestPlan, ReadPlan, RequestFailure, TopicPosition, parse_newest, parse_queries};
pub use stream::{SubscribeStaticPlan, UpdatePlan, decode_frame, parse_static, parse_update};
