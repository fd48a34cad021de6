//! Connects one agent's engine to its store and to a deployment.
//!
//! ```text
//! JavaScript, via EndpointHandle ┐                     ┌─ store (one strict transaction a batch)
//! feed, timers, outcomes ────────┴─> Driver ─> engine ─┤
//!                                                      └─ effects: publish, watch, timers, deliveries
//! ```
//!
//! Start at [`driver`]. Only the driver uses the engine, one message at a time, so no locks are needed.

mod agent_keys;
mod agent_proofs;
mod arrival_times;
mod checkpoints;
mod consent_choices;
mod contacts;
mod database_access;
mod deliveries;
mod deployment_check;
mod driver;
mod endpoint_handle;
mod export_signing;
mod feed_events;
mod file_citations;
mod forget_conversation;
mod history;
mod idempotency_keys;
mod identity;
mod idle_state;
mod ignored_messages;
mod invitations;
mod lazy_loading;
mod opening;
mod pending_calls;
mod push;
mod reads_during_verification;
mod registry;
mod resource_policy;
mod seed_vault;
mod send_queue;
mod server_addresses;
mod state_reporting;
mod summary_listing;
mod timers;
mod verification;
mod view_events;
mod waiting_invitations;

pub use endpoint_handle::EndpointHandle;
pub use opening::OpenOptions;
pub(crate) use opening::open;
pub use reads_during_verification::EarlyReadHandle;
