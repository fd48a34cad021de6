//! The Dispatcher: one object that has all recipients, subscriptions and waiting deliveries of a deployment.
//!
//! - `recipients`, `subscriptions`: the RPCs, and the limits of each *account*, the caller who registered a recipient;
//! - `fan_out`: turns a shard's envelopes into deliveries. Start here;
//! - `allowlist`: whose invitations wake a browser;
//! - `sending`: begins and ends attempts; `queue`: whose turn it is; `slots`: limits how many run at once;
//! - `maintenance`: deletes expired recipients, and finds the topics that shards need not watch any more;
//! - `schema`: the tables; `counts`: the metrics; `secrets`: the VAPID key, and the salt that hides accounts.
//!
//! Each method is one transaction. The caller must let nothing leave before that transaction is durable.

mod allowlist;
mod counts;
mod fan_out;
mod maintenance;
mod queue;
mod recipients;
mod schema;
mod secrets;
mod sending;
mod slots;
mod subscriptions;

use std::{
    cell::{RefCell, RefMut},
    collections::BTreeMap,
};

use conclave_grpc_web::Status;
use conclave_limits::Scale;
use conclave_sql::SqlError;

use crate::PushSettings;
pub use counts::counts;
pub use fan_out::WAITING_MAX;
pub use queue::READ_AHEAD_MAX;
pub use recipients::ACCOUNT_RECIPIENTS_MAX;
pub use schema::{SALT_TABLE, SCHEMA};
pub use sending::{Attempt, Moment};
pub use subscriptions::{ACCOUNT_SUBSCRIBERS_MAX, RunningUpdate};

/// The rules of the Dispatcher. Times are in milliseconds since the Unix epoch.
#[derive(Debug)]
pub struct Dispatcher {
    settings: PushSettings,
    scale: Scale,
    capacity_bytes: u64,
    /// The signed VAPID tokens, by their claims.
    vapid_tokens: RefCell<BTreeMap<String, String>>,
    queues: [RefCell<queue::Queue>; slots::Lane::ALL.len()],
    slots: RefCell<slots::Slots>,
    updates: subscriptions::RunningUpdates,
}

impl Dispatcher {
    /// `scale` applies to the limits of accounts. A database of `capacity_bytes` takes no more recipients or subscriptions.
    #[must_use]
    pub fn new(settings: PushSettings, scale: Scale, capacity_bytes: u64) -> Self {
        Self {
            settings,
            scale,
            capacity_bytes,
            vapid_tokens: RefCell::default(),
            queues: Default::default(),
            slots: RefCell::default(),
            updates: subscriptions::RunningUpdates::default(),
        }
    }

    fn queue(&self, lane: slots::Lane) -> RefMut<'_, queue::Queue> {
        self.queues[lane as usize].borrow_mut()
    }
}

/// Why a request changed nothing.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The status for the caller.
    #[error("{0}")]
    Refused(Status),
    /// The database failed.
    #[error(transparent)]
    Storage(#[from] SqlError),
}

fn exhausted(message: String) -> Failure {
    Failure::Refused(Status::resource_exhausted(message))
}
