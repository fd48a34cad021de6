//! Looks up and lists agent cards. Any caller may read them, and is expected to verify them. Cards with a
//! suspended name are omitted. Devices are not listed, because their names can be resolved to user ids, which
//! may be email addresses.

use crate::{Registry, failure::Failure, registration::has_device_prefix, request::LookupKey};
use conclave_crypto::{AgentId, AgentName};
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::{ListResponse, LookupResponse};
use conclave_sql::{Sql, SqlError, Value};

/// The maximum number of agent cards per page of a List response.
pub const LIST_PAGE_LENGTH: usize = 100;

/// A partial index of the agents that appear in List responses. It excludes devices, so the cost of a page
/// does not depend on how many there are.
pub(crate) const LISTED: &str =
    "CREATE INDEX agent_listed ON agent (agent_id) WHERE agent_name NOT GLOB 'u-*'";

impl<S: Sql> Registry<S> {
    pub(crate) fn lookup(&self, key: &LookupKey) -> Result<LookupResponse, Failure> {
        let (column, value) = match key {
            LookupKey::AgentId(id) => ("agent_id", Value::from(id.as_bytes().as_slice())),
            LookupKey::AgentName(name) => ("agent_name", Value::from(name.as_str())),
        };
        let statement = format!("SELECT card, agent_id, agent_name FROM agent WHERE {column} = ?");
        let Some(row) = self.sql.query(&statement, &[value])?.pop() else {
            // Peers still have the card of an agent that a restore has lost, and its name can be suspended.
            let is_suspended = match key {
                LookupKey::AgentName(name) => !has_device_prefix(name) && self.is_suspended(name)?,
                LookupKey::AgentId(_) => false,
            };
            return Ok(LookupResponse {
                agent_card: None,
                is_suspended,
            });
        };
        let agent = AgentId::from_bytes(row.array(1)?);
        let name: AgentName = row
            .text(2)?
            .parse()
            .map_err(|_| Failure(Status::internal("a stored agent name is corrupt")))?;
        let is_suspended = self.is_agent_suspended(agent, &name, None)?;
        let is_hidden = is_suspended && self.is_suspended(&name)?;
        Ok(LookupResponse {
            agent_card: (!is_hidden).then(|| row.blob(0)).transpose()?,
            // A device's state is reported by LookupUser, which also accounts for its user.
            is_suspended: is_suspended && !has_device_prefix(&name),
        })
    }

    pub(crate) fn list(&self, after: Option<AgentId>) -> Result<ListResponse, Status> {
        // Read one extra row to see whether there is a next page. Blobs sort bytewise, so an empty `after`
        // sorts before every id.
        let limit = u32::try_from(LIST_PAGE_LENGTH + 1).unwrap_or(u32::MAX);
        let after = after.map_or(Vec::new(), |id| id.as_bytes().to_vec());
        let mut cards = self.query_cards(
            "SELECT card FROM agent INDEXED BY agent_listed
             WHERE agent_id > ? AND agent_name NOT GLOB 'u-*' AND agent_name NOT IN suspension ORDER BY agent_id LIMIT ?",
            &[after.into(), limit.into()],
        )?;
        let has_more = cards.len() > LIST_PAGE_LENGTH;
        cards.truncate(LIST_PAGE_LENGTH);
        Ok(ListResponse {
            agent_cards: cards.into_iter().map(Into::into).collect(),
            has_more,
        })
    }

    fn query_cards(&self, statement: &str, parameters: &[Value]) -> Result<Vec<Vec<u8>>, Status> {
        let read = || -> Result<Vec<Vec<u8>>, SqlError> {
            let rows = self.sql.query(statement, parameters)?;
            rows.iter().map(|row| row.blob(0).map(Vec::from)).collect()
        };
        read().map_err(|error| Failure::from(error).into())
    }

    /// Returns the number of registered agents, including suspended ones.
    ///
    /// # Errors
    /// `INTERNAL` if storage fails.
    pub fn agent_count(&self) -> Result<u64, Status> {
        Ok(self.query_count("SELECT count(*) FROM agent")?)
    }
}
