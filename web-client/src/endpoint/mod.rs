//! Connects one agent's engine to its store and to a deployment.
//!
//! ```text
//! JavaScript ── Handle ──┐                                   ┌── store (one strict transaction a batch)
//! feed, timers, outcomes ┴─> inbox ─> Driver ─> engine ─> step ─┤
//!                                                            └── effects: publish, watch, timers, deliveries
//! ```
//!
//! Start at [`driver`]. Only the driver uses the engine, one message at a time, so no locks are needed.

mod agent_keys;
mod agent_proofs;
mod arrival_times;
mod consent_choices;
mod contacts;
mod database_access;
mod deliveries;
mod deployment_check;
mod driver;
mod export_signing;
mod feed_events;
mod forget_conversation;
mod handle;
mod history;
mod idempotency_keys;
mod identity;
mod idle;
mod ignored_messages;
mod invitations;
mod lazy_loading;
mod opening;
mod pending_calls;
mod policy;
mod post_progress;
mod push;
mod reads_during_verification;
mod registry;
mod seed_vault;
mod send_queue;
mod server_addresses;
mod state_reporting;
mod summaries;
mod timers;
mod verification;
mod view_events;
mod waiting_invitations;

pub use handle::Handle;
pub use opening::OpenOptions;
pub(crate) use opening::open;
pub use reads_during_verification::EarlyHandle;
