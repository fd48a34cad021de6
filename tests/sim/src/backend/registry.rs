//! The simulated Registry's response to the Dispatcher's query for the states of agents.

use conclave_proto::conclave::registry::v1::device::State;
use conclave_sql::Sql;

/// Returns one byte for each of the concatenated agent ids in `request`, as the real Registry does. An agent
/// is active unless a test has stored another state in the table `agent_state (agent, state)`.
pub(super) fn agent_states(sql: &impl Sql, request: &[u8]) -> Vec<u8> {
    let state = |agent: &[u8]| {
        // Expected: the query fails until a test has created the table.
        let rows = sql.query("SELECT state FROM agent_state WHERE agent = ?", &[agent.into()]);
        u8::try_from(rows.ok()?.first()?.integer(0).ok()?).ok()
    };
    let agents = request.chunks(16);
    Vec::from_iter(agents.map(|agent| state(agent).unwrap_or(State::Active as u8)))
}
