//! Suspends callers. The Worker finds them in the access list and rejects their calls. A suspended agent can
//! still sign messages and publish them through another caller, so lookups also report the suspension to its
//! peers.

use conclave_crypto::{AgentId, AgentName, UserId};
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_sql::Sql;

use crate::{Registry, failure::Failure};

pub(crate) const TABLE: &str =
    "CREATE TABLE suspended_caller (caller TEXT NOT NULL PRIMARY KEY) WITHOUT ROWID";

/// The maximum number of suspended callers, which is limited because every Worker isolate keeps the list in
/// memory.
pub const SUSPENDED_CALLERS_MAX: u64 = 1_000;

impl<S: Sql> Registry<S> {
    /// Suspends `caller`. Returns `false` if it was already suspended.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` if [`SUSPENDED_CALLERS_MAX`] callers are already suspended, and `INTERNAL` if
    /// storage fails.
    pub fn suspend_caller(&self, caller: &CallerId) -> Result<bool, Status> {
        self.in_transaction(|| {
            let is_new = self.row_exists(
                "INSERT OR IGNORE INTO suspended_caller VALUES (?) RETURNING 1",
                &[caller.as_str().into()],
            )?;
            if self.query_count("SELECT count(*) FROM suspended_caller")? > SUSPENDED_CALLERS_MAX {
                let message = format!("at most {SUSPENDED_CALLERS_MAX} callers can be suspended");
                return Err(Failure(Status::failed_precondition(message)));
            }
            Ok(is_new)
        })
    }

    /// Lifts the suspension of `caller`. Returns `false` if it was not suspended.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn resume_caller(&self, caller: &CallerId) -> Result<bool, Status> {
        self.in_transaction(|| {
            self.row_exists(
                "DELETE FROM suspended_caller WHERE caller = ? RETURNING 1",
                &[caller.as_str().into()],
            )
        })
    }

    /// Returns whether an agent is suspended by name, by id, or through its account. A device's account is
    /// its `user`; any other agent's account is the app's program with the same `name`.
    pub(crate) fn is_agent_suspended(
        &self,
        agent: AgentId,
        name: &AgentName,
        user: Option<&UserId>,
    ) -> Result<bool, Failure> {
        let account = user.map_or_else(|| CallerId::program(name), CallerId::user);
        self.row_exists(
            "SELECT 1 WHERE ? IN suspension OR ? IN suspended_caller OR ? IN suspended_caller",
            &[
                name.as_str().into(),
                CallerId::agent(agent).as_str().into(),
                account.as_str().into(),
            ],
        )
    }

    /// Returns the ids of the suspended callers as text, in alphabetical order.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn suspended_callers(&self) -> Result<Vec<String>, Status> {
        let rows = self
            .sql
            .query("SELECT caller FROM suspended_caller ORDER BY 1", &[]);
        rows.and_then(|rows| rows.iter().map(|row| row.text(0).map(str::to_owned)).collect())
            .map_err(|error| Failure::from(error).into())
    }
}
