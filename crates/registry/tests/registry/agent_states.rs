//! Tests the states that the Registry reports to the Dispatcher.

use crate::{devices::*, support::*};
use conclave_crypto::{AgentId, UserId};
use conclave_grpc_web::Code;
use conclave_limits::CallerId;
use conclave_proto::conclave::registry::v1::device::State::{Active, Retired, Suspended};
use conclave_registry::AGENT_STATES_METHOD;

#[test]
fn every_kind_of_retirement_and_suspension_is_still_reported_a_year_later() {
    let registry = registry();
    let user = |id: &str| id.parse::<UserId>().unwrap();
    let devices = [(1, "ann"), (2, "ann"), (3, "ben"), (4, "cal"), (5, "dee")];
    let [active, retired, erased, of_suspended_user, suspended_by_id] =
        devices.map(|(number, owner)| new_device(&registry, owner, number));
    let [program, suspended_by_name, suspended_program] = [(6, "shop"), (7, "spammer"), (8, "bot")]
        .map(|(number, name)| registered_card(&registry, number, name));

    registry
        .retire_device(retired.agent_name(), None, NOW_NS)
        .unwrap();
    registry.suspend(retired.agent_name()).unwrap();
    registry.retire_user(&user("ben"), None, NOW_NS).unwrap();
    registry.erase_user(&user("ben"), 1).unwrap();
    registry.suspend(suspended_by_name.agent_name()).unwrap();
    for caller in [
        CallerId::user(&user("cal")),
        CallerId::agent(suspended_by_id.agent_id()),
        CallerId::program(suspended_program.agent_name()),
    ] {
        registry.suspend_caller(&caller).unwrap();
    }

    let expected = [
        (active.agent_id(), Active),
        (retired.agent_id(), Retired),
        (erased.agent_id(), Retired),
        (of_suspended_user.agent_id(), Suspended),
        (suspended_by_id.agent_id(), Suspended),
        (program.agent_id(), Active),
        (suspended_by_name.agent_id(), Suspended),
        (suspended_program.agent_id(), Suspended),
        (AgentId::from_bytes([9; 16]), Active),
    ];
    let request = expected.map(|(agent, _)| *agent.as_bytes()).concat();
    let a_year = 365 * 86_400;
    assert_eq!(
        call_method(&registry, AGENT_STATES_METHOD, &request, a_year).unwrap(),
        expected.map(|(_, state)| state as u8)
    );
}

#[test]
fn a_query_must_consist_of_at_most_256_whole_ids() {
    let registry = registry();
    let answers = [0, 256 * 16, 257 * 16, 17].map(|length| {
        let response = call_method(&registry, AGENT_STATES_METHOD, &vec![1; length], 0);
        response.map(|states| states.len()).map_err(|status| status.code)
    });
    let invalid = Err(Code::InvalidArgument);
    assert_eq!(answers, [Ok(0), Ok(256), invalid, invalid]);
}
