//! Tells the Dispatcher which agents are retired or suspended, so that it sends them no push notifications
//! (docs/decisions/0061-push-dispatcher.md).

use conclave_crypto::{AgentId, AgentName, user::device_name};
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::device::State;
use conclave_sql::Sql;

use crate::{
    Registry,
    failure::Failure,
    request::{self, REQUEST_BYTES_MAX},
};

/// The internal method that reports the states of up to 256 agents. It takes their concatenated 16-byte ids,
/// and returns one byte for each: [`State::Retired`], [`State::Suspended`] or [`State::Active`]. It is not an
/// RPC path, so clients cannot call it.
pub const AGENT_STATES_METHOD: &str = "agent-states";

impl<S: Sql> Registry<S> {
    pub(crate) fn report_agent_states(&self, ids: &[u8]) -> Result<Vec<u8>, Status> {
        if ids.len() > REQUEST_BYTES_MAX {
            return Err(Status::invalid_argument(format!(
                "the agent ids take {} bytes, but the limit is {REQUEST_BYTES_MAX}",
                ids.len()
            )));
        }
        ids.chunks(size_of::<AgentId>())
            .map(|id| Ok(self.revocation_state(request::parse_agent_id(id)?)? as u8))
            .collect()
    }

    /// Returns whether `agent` is retired, suspended or neither. An unknown agent counts as active, because
    /// it may have registered after the backup from which the Registry was restored.
    fn revocation_state(&self, agent: AgentId) -> Result<State, Failure> {
        if self.is_retired(agent)? {
            return Ok(State::Retired);
        }
        let statement = "SELECT agent_name FROM agent WHERE agent_id = ?";
        let rows = self.sql.query(statement, &[agent.as_bytes().as_slice().into()])?;
        let name: AgentName = match rows.first() {
            Some(row) => row
                .text(0)?
                .parse()
                .map_err(|_| Failure(Status::internal("a stored agent name is corrupt")))?,
            None => device_name(agent),
        };
        let user = self.device_owner(&name)?;
        Ok(match self.is_agent_suspended(agent, &name, user.as_ref())? {
            true => State::Suspended,
            false => State::Active,
        })
    }
}
