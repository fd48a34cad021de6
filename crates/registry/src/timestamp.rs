//! Signs a caller's hash together with the Registry's clock, and with the state of each agent that the caller names.
//!
//! A card never expires, so only this can tell the reader of a file that a signer was retired. A state names no user and
//! no reason. Nothing is stored. The Worker limits the rate.

use std::collections::BTreeSet;

use conclave_crypto::{AgentId, IssuedAt, timestamp::Timestamp, user::device_name};
use conclave_grpc_web::Status;
use conclave_proto::conclave::registry::v1::{TimestampRequest, TimestampResponse};
use conclave_sql::Sql;

use crate::{Registry, failure::Failure, request, seconds};

/// The most agents in one timestamp: the members of the largest conversation.
pub const TIMESTAMP_AGENTS_MAX: usize = 32;

/// What the Registry knows of an agent now.
#[derive(Clone, Copy)]
enum AgentState {
    /// Registered, and neither retired nor suspended. An idle device is active too.
    Active,
    /// A device that was retired at this time, rounded down. So are the devices of an erased user.
    Retired(IssuedAt),
    /// A suspension has no time.
    Suspended,
    /// A lookup finds no card: the name is suspended, or a restore has lost it.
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
    pub(crate) fn timestamp(
        &self,
        request: &TimestampRequest,
        now_ns: u64,
    ) -> Result<TimestampResponse, Status> {
        let hash = &request.sha256[..];
        let hash = hash
            .try_into()
            .map_err(|_| Status::invalid_argument(format!("sha256: {} bytes, expected 32", hash.len())))?;
        // The next second, so that "existed before" is true.
        let time = time_of(seconds(now_ns) + 1)?;
        let states = self.states_json(&request.agent_ids)?;
        let signers = self.signers.borrow();
        let Timestamp {
            signature, states, ..
        } = Timestamp::sign(hash, time, states, signers.signing());
        Ok(TimestampResponse {
            time: time.to_string(),
            signature: signature.as_bytes().to_vec().into(),
            rotations: signers.keys.rotations().to_vec().into(),
            states,
        })
    }

    /// The canonical JSON of the agents' states.
    fn states_json(&self, agent_ids: &[String]) -> Result<String, Status> {
        if agent_ids.len() > TIMESTAMP_AGENTS_MAX {
            let message = format!("agent_ids: at most {TIMESTAMP_AGENTS_MAX}");
            return Err(Status::invalid_argument(message));
        }
        // Each field begins with its id, so the set has the canonical order.
        let mut fields = BTreeSet::new();
        for text in agent_ids {
            let agent: AgentId = request::field("agent_ids", text)?;
            fields.insert(format!(r#""{agent}":{}"#, self.state_of(agent)?.to_json()));
        }
        Ok(format!("{{{}}}", Vec::from_iter(fields).join(",")))
    }

    fn state_of(&self, agent: AgentId) -> Result<AgentState, Failure> {
        let device = self.device(&device_name(agent))?;
        if let Some(retired_ms) = device.and_then(|device| device.retired_ms) {
            return Ok(AgentState::Retired(time_of(retired_ms / 1_000).map_err(Failure)?));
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
            .map_err(|_| Failure(Status::internal("a stored name is damaged")))?;
        if self.is_agent_suspended(agent, &name, self.owner_of(&name)?.as_ref())? {
            return Ok(AgentState::Suspended);
        }
        Ok(AgentState::Active)
    }
}

fn time_of(unix_seconds: u64) -> Result<IssuedAt, Status> {
    IssuedAt::from_unix_seconds(unix_seconds)
        .ok_or_else(|| Status::internal("the clock is past the year 9999"))
}
