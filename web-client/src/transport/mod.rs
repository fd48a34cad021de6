//! Typed calls, the endpoint's subscription, and publishing.
//!
//! TypeScript moves the bytes and decides what is retried, for this module and for the `Backend` client alike. Start at
//! `ts/owner/core_transport.ts`.

mod call;
mod feed;
mod publish;
mod query;

pub use call::Transport;
pub(crate) use call::{CallError, ErrorKind};
pub(crate) use feed::{FeedEvent, Feeds};
pub(crate) use publish::{publish, why_not_accepted};
pub(crate) use query::query;
