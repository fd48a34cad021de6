#![forbid(unsafe_code)]
//! The push notification logic (PUSH) for two channels: webhooks and Web Push. The caller supplies storage,
//! time, randomness and the network (docs/decisions/0061-push-dispatcher.md).
//!
//! - [`dispatcher`]: stores recipients, subscriptions and pending deliveries, and chooses what to send. Start
//!   here;
//! - [`request`]: the RPC validation that needs no storage;
//! - [`internal_messages`]: the messages between the Worker and the Durable Objects;
//! - [`event`]: which envelopes wake which subscribers;
//! - [`target`]: where a recipient's pushes are sent, with `webhook` and `web_push` as the two channels;
//! - `response`: whether and when an attempt is retried;
//! - [`settings`], [`allowed_hosts`]: the operator's settings, and the URLs that they allow.

pub mod allowed_hosts;
pub mod dispatcher;
pub mod event;
pub mod internal_messages;
pub mod request;
mod response;
pub mod settings;
pub mod target;
mod web_push;
mod webhook;

pub use dispatcher::Dispatcher;
pub use response::{PushResponse, RETRY_AFTER_MS_MAX};
pub use settings::PushSettings;
pub use target::PushRequest;
