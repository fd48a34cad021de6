//! The Dispatcher: the single Durable Object that holds all of a deployment's push recipients, subscriptions
//! and pending deliveries.
//!
//! - `recipients`, `subscriptions`: the RPCs, and the limits per *account* (the caller that registered a
//!   recipient);
//! - `fan_out`: turns a shard's envelopes into deliveries. Start here;
//! - `allowlist`: which users' invitations may wake a browser;
//! - `sending`: starts and finishes delivery attempts;
//! - `agent_states`: stops pushes to retired and suspended agents;
//! - `audit`: deletes the recipients of retired devices after an erasure or a restore;
//! - `queue`: decides which recipient is served next;
//! - `concurrency_slots`: limits the number of concurrent attempts;
//! - `maintenance`: deletes expired recipients, and finds the topics that shards no longer need to watch;
//! - `schema`: the tables;
//! - `metric_counters`: the metrics;
//! - `secrets`: the VAPID key, and the salt that hides account ids.
//!
//! Each method runs in one transaction. The caller must not send any request or response until that
//! transaction is durable.

mod agent_states;
mod allowlist;
mod audit;
mod concurrency_slots;
mod fan_out;
mod maintenance;
mod metric_counters;
mod queue;
mod recipients;
mod schema;
mod secrets;
mod sending;
mod subscriptions;

use std::{
    cell::{RefCell, RefMut},
    collections::BTreeMap,
};

use conclave_grpc_web::Status;
use conclave_limits::LimitScale;
use conclave_sql::SqlError;

use crate::PushSettings;
pub use agent_states::{AgentQuery, QUERY_AGENTS_MAX, STATE_LIFETIME_MS};
pub use audit::{AuditStep, schedule_audit};
pub use fan_out::WAITING_MAX;
pub use metric_counters::read_counts;
pub use queue::READ_AHEAD_MAX;
pub use recipients::ACCOUNT_RECIPIENTS_MAX;
pub use schema::{SALT_TABLE, SCHEMA};
pub use sending::{AlarmPhase, Attempt, Outgoing};
pub use subscriptions::{ACCOUNT_SUBSCRIBERS_MAX, RunningUpdate};

/// The I/O-free logic that manages push recipients and schedules their deliveries. Times are in milliseconds
/// since the Unix epoch.
#[derive(Debug)]
pub struct Dispatcher {
    settings: PushSettings,
    scale: LimitScale,
    capacity_bytes: u64,
    /// The cache of signed VAPID tokens, keyed by their claims.
    vapid_tokens: RefCell<BTreeMap<String, String>>,
    queues: [RefCell<queue::CandidateQueue>; concurrency_slots::RecipientLane::ALL.len()],
    slots: RefCell<concurrency_slots::AttemptSlots>,
    agent_states: RefCell<agent_states::AgentStateCache>,
    updates: subscriptions::RunningUpdates,
}

impl Dispatcher {
    /// Creates a Dispatcher. `scale` adjusts the per-account limits. Once the database reaches
    /// `capacity_bytes`, new recipients and subscriptions are rejected.
    #[must_use]
    pub fn new(settings: PushSettings, scale: LimitScale, capacity_bytes: u64) -> Self {
        Self {
            settings,
            scale,
            capacity_bytes,
            vapid_tokens: RefCell::default(),
            queues: Default::default(),
            slots: RefCell::default(),
            agent_states: RefCell::default(),
            updates: subscriptions::RunningUpdates::default(),
        }
    }

    fn queue(&self, lane: concurrency_slots::RecipientLane) -> RefMut<'_, queue::CandidateQueue> {
        self.queues[lane as usize].borrow_mut()
    }
}

/// Why a request to the Dispatcher failed. A failed request changes nothing.
#[derive(Debug, thiserror::Error)]
pub enum DispatcherError {
    /// The request was rejected, with the status to return to the caller.
    #[error("{0}")]
    Rejected(Status),
    /// The database failed.
    #[error(transparent)]
    Storage(#[from] SqlError),
}

fn resource_exhausted(message: String) -> DispatcherError {
    DispatcherError::Rejected(Status::resource_exhausted(message))
}
