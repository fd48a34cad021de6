//! Tests who may register which name: policies, one-time tokens, suspension and rate limits.

use crate::{devices::new_device, opening::File, support::*};
use conclave_crypto::randomness::SeededRandomness;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{CallerId, retry_delay_ms};
use conclave_proto::conclave::{
    internal::v1::{AccessList, register_call::Claim},
    registry::v1::{
        ListRequest, LookupRequest,
        lookup_request::By,
        register_response::Refusal,
        registry_service::{List, Lookup},
    },
};
use conclave_registry::{ACCESS_METHOD, AdmissionToken, NamePolicy, RegistryConfiguration};
use prost::Message;

/// Issues a token that is valid for a minute.
fn token(registry: &TestRegistry, name: &str) -> Result<String, Status> {
    registry.issue_token(
        &name.parse().unwrap(),
        60,
        NOW_NS,
        &mut SeededRandomness::new(registry.rows_written()),
    )
}

#[test]
fn a_one_time_token_works_only_once_for_its_own_name_and_until_it_expires() {
    let registry = registry_with(|configuration| configuration.policy = NamePolicy::Token);
    let replaced = token(&registry, "alice").unwrap();
    let valid = token(&registry, "alice").unwrap();
    let valid = Some(valid.as_str());
    for (name, token, seconds) in [
        ("alice", None, 0),
        ("alice", Some(&*replaced), 0),
        ("bob", valid, 0),
        ("alice", valid, 60),
    ] {
        assert_rejected(
            send(&registry, &registration_call(1, name, token), seconds),
            Refusal::TokenRequired,
        );
    }
    let first = expect_card(send(&registry, &registration_call(1, "alice", valid), 59));
    assert_eq!(
        expect_card(send(&registry, &registration_call(1, "alice", valid), 99)),
        first,
        "a retry"
    );
    assert_rejected(
        send(&registry, &registration_call(2, "alice", valid), 59),
        Refusal::NameTaken,
    );
    assert_eq!(
        token(&registry, "alice").unwrap_err().code,
        Code::FailedPrecondition
    );
}

#[test]
fn a_one_time_token_registers_a_reserved_name_without_the_admission_token() {
    let registry = registry_with(|configuration| {
        configuration.admission_token = AdmissionToken::parse("let-me-in").ok()
    });
    assert_rejected(
        send(&registry, &registration_call(1, "admin", Some("let-me-in")), 0),
        Refusal::NameReserved,
    );
    let call = registration_call(1, "admin", Some(&token(&registry, "admin").unwrap()));
    assert_eq!(
        expect_card(send(&registry, &call, 0)),
        expect_card(send(&registry, &call, 1))
    );
}

#[test]
fn a_name_is_reserved_until_its_one_time_token_expires() {
    let registry = registry();
    token(&registry, "alice").unwrap();
    assert_rejected(
        send(&registry, &registration_call(1, "alice", None), 59),
        Refusal::NameReserved,
    );
    expect_card(send(&registry, &registration_call(1, "alice", None), 60));
}

#[test]
fn the_claim_policy_requires_the_configured_claim_to_match_the_name_exactly() {
    let registry = registry_with(|configuration| configuration.policy = "claim:nickname".parse().unwrap());
    let claim = |wanted, name: &str, value: &str| {
        let mut call = registration_call(1, wanted, None);
        call.claims.push(Claim {
            name: name.to_owned(),
            value: value.to_owned(),
        });
        send(&registry, &call, 0)
    };
    for (name, value) in [("sub", "alice"), ("nickname", "Alice"), ("nickname", "bob")] {
        assert_rejected(claim("alice", name, value), Refusal::NameNotClaimed);
    }
    assert_rejected(claim("admin", "nickname", "admin"), Refusal::NameReserved);
    expect_card(claim("alice", "nickname", "alice"));
}

#[test]
fn a_suspended_name_is_hidden_from_lookups_and_added_to_the_access_list_until_resumed() {
    let registry = registry();
    let alice = registered_card(&registry, 1, "alice");
    let observe = || {
        let found = [
            By::AgentName("alice".to_owned()),
            By::AgentId(alice.agent_id().to_string()),
        ]
        .map(|by| {
            call::<Lookup>(&registry, &LookupRequest { by: Some(by) })
                .unwrap()
                .agent_card
                .is_some()
        });
        let listed = call::<List>(&registry, &ListRequest::default())
            .unwrap()
            .agent_cards
            .len();
        let access = registry
            .handle(ACCESS_METHOD, &[], NOW_NS, &mut SeededRandomness::new(1))
            .unwrap();
        (found, listed, AccessList::decode(&*access).unwrap().suspended)
    };
    for (number, name) in [(1, "alice"), (2, "unused")] {
        assert_eq!(
            [(); 2].map(|()| registry.suspend(&name.parse().unwrap()).unwrap()),
            [true, false]
        );
        assert_rejected(
            send(&registry, &registration_call(number, name, None), 0),
            Refusal::NameSuspended,
        );
    }
    assert_eq!(
        observe(),
        ([false; 2], 0, vec![format!("agent:{}", alice.agent_id())])
    );
    assert_eq!(
        [(); 2].map(|()| registry.resume(alice.agent_name()).unwrap()),
        [true, false]
    );
    assert_eq!(observe(), ([true; 2], 1, Vec::new()));
    assert_eq!(registry.suspended_names().unwrap(), ["unused"]);
    assert_eq!(registry.agent_count().unwrap(), 1);
}

#[test]
fn a_lookup_reports_every_kind_of_suspension_except_that_of_a_device() {
    let registry = registry();
    let [_, by_name, by_id, as_program] = [(1, "shop"), (2, "spammer"), (3, "flooder"), (4, "bot")]
        .map(|(number, name)| registered_card(&registry, number, name));
    let device = new_device(&registry, "ann", 5);
    let unregistered = "lost".parse().unwrap();
    for name in [by_name.agent_name(), device.agent_name(), &unregistered] {
        registry.suspend(name).unwrap();
    }
    for caller in [
        CallerId::agent(by_id.agent_id()),
        CallerId::program(as_program.agent_name()),
    ] {
        registry.suspend_caller(&caller).unwrap();
    }

    for (name, has_card, is_suspended) in [
        ("shop", true, false),
        ("spammer", false, true),
        ("flooder", true, true),
        ("bot", true, true),
        ("lost", false, true),
        ("unused", false, false),
        (device.agent_name().as_str(), false, false),
    ] {
        let by = Some(By::AgentName(name.to_owned()));
        let response = call::<Lookup>(&registry, &LookupRequest { by }).unwrap();
        assert_eq!(response.agent_card.is_some(), has_card, "{name}");
        assert_eq!(response.is_suspended, is_suspended, "{name}");
    }
}

#[test]
fn the_registration_rate_limit_counts_new_cards_per_caller_and_survives_a_restart() {
    let file = File::new("rate");
    let open = || {
        file.open_with(RegistryConfiguration {
            rate: "2/60,3/3600".parse().unwrap(),
            ..default_configuration()
        })
    };
    let register = |number, seconds| {
        send(
            &open(),
            &registration_call(number, &format!("name-{number}"), None),
            seconds,
        )
    };
    assert_rejected(
        send(&open(), &registration_call(1, "admin", None), 0),
        Refusal::NameReserved,
    );
    for number in [1, 1, 2, 2] {
        expect_card(register(number, 0));
    }
    assert_eq!(retry_delay_ms(&register(3, 0).unwrap_err()), Some(30_000));
    expect_card(register(3, 30));
    assert_eq!(retry_delay_ms(&register(4, 200).unwrap_err()), Some(1_000_000));

    let mut other = registration_call(5, "other", None);
    other.caller = "ip:192.0.2.2".to_owned();
    expect_card(send(&open(), &other, 30));
    let invited = registration_call(6, "invited", Some(&token(&open(), "invited").unwrap()));
    expect_card(send(&open(), &invited, 30));
}
