#![forbid(unsafe_code)]
//! The rules of push notifications (PUSH), with two channels: webhooks and Web Push. The caller supplies storage, time,
//! randomness and the network (docs/decisions/0061-push.md).
//!
//! - [`dispatcher`]: stores recipients, subscriptions and waiting deliveries, and chooses what to send. Start here;
//! - [`request`]: the checks of the RPCs that need no storage; [`calls`]: what the Worker and the objects send each other;
//! - [`event`]: which envelopes wake which subscribers;
//! - [`target`]: where a recipient's pushes go; `webhook` and `web_push` are its two channels;
//! - [`settings`], [`address`]: the operator's settings, and the URLs that they allow.

pub mod address;
pub mod calls;
pub mod dispatcher;
pub mod event;
pub mod request;
pub mod settings;
pub mod target;
mod web_push;
mod webhook;

pub use dispatcher::Dispatcher;
pub use settings::PushSettings;
pub use target::Post;
