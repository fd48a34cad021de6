//! Decodes requests, checks them against the limits, and turns them into plans (validated, typed requests)
//! for the shards.
//!
//! Implements the rules in sections 3 to 7 of the contract that need no storage. Code that executes a plan
//! need not repeat these checks.

pub mod identity;
pub mod publish;
pub mod read;
pub mod repeated_fields;
pub mod stream;

pub use identity::{decode_inbox_id_lookup, decode_wallet_verification};
pub use publish::{AdmittedPublish, PublishFailure};
pub use read::{QueryNewestPlan, ReadPlan, RequestFailure, TopicPosition, parse_queries, parse_query_newest};
pub use stream::{
    SubscribeStaticPlan, SubscribeUpdatePlan, decode_frame, parse_subscribe_static, parse_update,
};
