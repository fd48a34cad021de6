//! Suspends names. A suspended name cannot be looked up or registered, and the Worker refuses its agent's
//! proofs.

use crate::{Registry, failure::Failure};
use conclave_crypto::{AgentId, AgentName};
use conclave_grpc_web::Status;
use conclave_limits::CallerId;
use conclave_sql::Sql;

/// The maximum number of suspended names, which is limited because every Worker isolate keeps the list in
/// memory.
pub const SUSPENDED_NAMES_MAX: u64 = 10_000;

impl<S: Sql> Registry<S> {
    /// Returns whether an agent or a device has registered `name`.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn is_registered(&self, name: &AgentName) -> Result<bool, Status> {
        Ok(self.is_name_taken(name)?)
    }

    /// Suspends `name`, which need not be registered. Returns `false` if it was already suspended.
    ///
    /// # Errors
    /// `FAILED_PRECONDITION` if [`SUSPENDED_NAMES_MAX`] names are already suspended, and `INTERNAL` if
    /// storage fails.
    pub fn suspend(&self, name: &AgentName) -> Result<bool, Status> {
        if self.is_suspended(name)? {
            return Ok(false);
        }
        if self.query_count("SELECT count(*) FROM suspension")? >= SUSPENDED_NAMES_MAX {
            return Err(Status::failed_precondition(format!(
                "at most {SUSPENDED_NAMES_MAX} names can be suspended"
            )));
        }
        self.in_transaction(|| {
            Ok(self
                .sql
                .execute("INSERT INTO suspension VALUES (?)", &[name.as_str().into()])?)
        })?;
        Ok(true)
    }

    /// Lifts the suspension of `name`. Returns `false` if it was not suspended.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn resume(&self, name: &AgentName) -> Result<bool, Status> {
        self.in_transaction(|| {
            self.row_exists(
                "DELETE FROM suspension WHERE agent_name = ? RETURNING 1",
                &[name.as_str().into()],
            )
        })
    }

    /// Returns the suspended names, in alphabetical order.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn suspended_names(&self) -> Result<Vec<String>, Status> {
        let rows = self
            .sql
            .query("SELECT agent_name FROM suspension ORDER BY 1", &[]);
        rows.and_then(|rows| rows.iter().map(|row| row.text(0).map(str::to_owned)).collect())
            .map_err(|error| Failure::from(error).into())
    }

    pub(crate) fn is_suspended(&self, name: &AgentName) -> Result<bool, Failure> {
        self.row_exists(
            "SELECT 1 FROM suspension WHERE agent_name = ?",
            &[name.as_str().into()],
        )
    }

    /// Returns the [`CallerId`], in text form, of each agent whose name is suspended.
    pub(crate) fn suspended_agents(&self) -> Result<Vec<String>, Failure> {
        // CROSS JOIN forces SQLite to scan the smaller table, `suspension`.
        let rows = self.sql.query(
            "SELECT agent_id FROM suspension CROSS JOIN agent USING (agent_name)",
            &[],
        )?;
        rows.iter()
            .map(|row| Ok(CallerId::agent(AgentId::from_bytes(row.array(0)?)).to_string()))
            .collect()
    }
}
