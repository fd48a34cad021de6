//! Connects one agent's engine to its store and to a deployment.
//!
//! ```text
//! JavaScript ── Handle ──┐                                   ┌── store (one strict transaction a batch)
//! feed, timers, outcomes ┴─> inbox ─> Driver ─> engine ─> step ─┤
//!                                                            └── effects: publish, watch, timers, deliveries
//! ```
//!
//! Start at [`driver`]. Only the driver uses the engine, one message at a time, so no locks are needed.

mod arrival_times;
mod choices;
mod contacts;
mod deliveries;
mod deployment_check;
mod driver;
mod early_reads;
mod export_signing;
mod feed_events;
mod forgetting;
mod handle;
mod history;
mod identity;
mod idle;
mod ignored_messages;
mod invitations;
mod keys;
mod lazy_loading;
mod opening;
mod pending;
mod policy;
mod progress;
mod proofs;
mod push;
mod registry;
mod seed_vault;
mod send_keys;
mod send_queue;
mod server_addresses;
mod summaries;
mod timers;
mod values;
mod verification;
mod view_events;
mod views;
mod waiting_invitations;

pub use early_reads::EarlyHandle;
pub use handle::Handle;
pub use opening::OpenOptions;
pub(crate) use opening::open;
