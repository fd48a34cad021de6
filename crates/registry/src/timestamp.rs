//! Issues signed timestamps, which cover a caller's hash, the Registry's current time, and the state of each
//! agent that the caller lists.
//!
//! Agent cards never expire, so a timestamp is the only way for the reader of an export to learn that a
//! signer was retired. A state reveals neither a user nor a reason. Nothing is stored, and rate limiting is
//! left to the Worker.

use std::collections::BTreeSet;

use conclave_crypto::{AgentId, IssuedAt, timestamp::Timestamp, user::device_name};
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::{TimestampRequest, TimestampResponse};
use conclave_sql::Sql;

use crate::{Registry, failure::Failure, request, to_seconds};

/// The maximum number of agents in one timestamp, which equals the maximum number of members in a
/// conversation.
pub const TIMESTAMP_AGENTS_MAX: usize = 32;

/// An agent's current state, as reported in a signed timestamp.
#[derive(Clone, Copy)]
enum AgentState {
    /// The agent is registered, and neither retired nor suspended. Idle devices also count as active.
    Active,
    /// The agent is a device that was retired at this time, rounded down to the second. This includes the
    /// devices of erased users.
    Retired(IssuedAt),
    /// The agent is suspended. The time of a suspension is not recorded.
    Suspended,
    /// A lookup finds no agent card, for example because the name is suspended or the card was lost in a
    /// restore.
    Unknown,
}

impl AgentState {
    fn to_json(self) -> String {
        let (since, state) = match self {
            Self::Active => ("null".to_owned(), "active"),
            Self::Retired(since) => (format!(r#""{since}""#), "retired"),
            Self::Suspended => ("null".to_owned(), "suspended"),
            Self::Unknown => ("null".to_owned(), "unknown"),
        };
        format!(r#"{{"since":{since},"state":"{state}"}}"#)
    }
}

impl<S: Sql> Registry<S> {
    pub(crate) fn issue_timestamp(
        &self,
        request: &TimestampRequest,
        now_ns: u64,
    ) -> Result<TimestampResponse, Status> {
        let hash = &request.sha256[..];
        let hash = hash
            .try_into()
            .map_err(|_| Status::invalid_argument(format!("sha256: {} bytes, expected 32", hash.len())))?;
        // Round up to the next second, so that the hash really did exist before the stated time.
        let time = to_issued_at(to_seconds(now_ns) + 1)?;
        let states = self.agent_states_json(&request.agent_ids)?;
        let signers = self.signers.borrow();
        let Timestamp {
            signature, states, ..
        } = Timestamp::sign(hash, time, states, signers.signing_key());
        Ok(TimestampResponse {
            time: time.to_string(),
            signature: signature.as_bytes().to_vec().into(),
            rotations: signers.keys.rotations().to_vec().into(),
            states,
        })
    }

    /// Returns the states of the given agents as canonical JSON.
    fn agent_states_json(&self, agent_ids: &[String]) -> Result<String, Status> {
        if agent_ids.len() > TIMESTAMP_AGENTS_MAX {
            let message = format!("agent_ids: at most {TIMESTAMP_AGENTS_MAX} are allowed");
            return Err(Status::invalid_argument(message));
        }
        // Each field starts with its agent id, so the set sorts the fields into canonical order.
        let mut fields = BTreeSet::new();
        for text in agent_ids {
            let agent: AgentId = request::parse_field("agent_ids", text)?;
            fields.insert(format!(r#""{agent}":{}"#, self.agent_state(agent)?.to_json()));
        }
        Ok(format!("{{{}}}", Vec::from_iter(fields).join(",")))
    }

    fn agent_state(&self, agent: AgentId) -> Result<AgentState, Failure> {
        let device = self.device(&device_name(agent))?;
        if let Some(retired_ms) = device.and_then(|device| device.retired_ms) {
            return Ok(AgentState::Retired(
                to_issued_at(retired_ms / 1_000).map_err(Failure)?,
            ));
        }
        let statement = "SELECT agent_name FROM agent WHERE agent_id = ? AND agent_name NOT IN suspension";
        let Some(row) = self
            .sql
            .query(statement, &[agent.as_bytes().as_slice().into()])?
            .pop()
        else {
            return Ok(AgentState::Unknown);
        };
        let name = row
            .text(0)?
            .parse()
            .map_err(|_| Failure(Status::internal("a stored name is corrupt")))?;
        if self.is_agent_suspended(agent, &name, self.device_owner(&name)?.as_ref())? {
            return Ok(AgentState::Suspended);
        }
        Ok(AgentState::Active)
    }
}

fn to_issued_at(unix_seconds: u64) -> Result<IssuedAt, Status> {
    IssuedAt::from_unix_seconds(unix_seconds)
        .ok_or_else(|| Status::internal("the clock is past the year 9999"))
}
