//! Tests how names and keys are assigned, and how retries are handled.

use crate::support::*;
use conclave_crypto::{Randomness, randomness::SeededRandomness, registration::PRINCIPAL_ID_DEFAULT};
use conclave_grpc_web::Code;
use conclave_proto::conclave::registry::v1::{register_response::Refusal, registry_service::Register};
use conclave_registry::{AGENT_ID_ATTEMPTS_MAX, AdmissionToken, Registry, RegistryConfiguration};
use conclave_sql::native::Database;
use proptest::prelude::*;

#[test]
fn register_returns_a_card_with_the_requested_name_key_and_principal() {
    let registry = registry();
    let mut request = registration_request(1, 1, "alice-agent");
    request.principal_id = conclave_crypto::PrincipalId::from_bytes([7; 16]);
    let RegistrationOutcome::Card(card) = register(&registry, &request, 1) else {
        panic!("refused")
    };
    assert_eq!(card.agent_name().as_str(), "alice-agent");
    assert_eq!(card.public_key(), key(1).public_key());
    assert_eq!(card.principal_id(), request.principal_id);
    // Fractional seconds are truncated.
    assert_eq!(card.issued_at().to_string(), "2026-10-21T12:00:00Z");
    assert_eq!(card.version(), conclave_crypto::WIRE_VERSION);
}

#[test]
fn register_uses_the_default_principal_id_if_none_is_given() {
    let registry = registry();
    let mut request = with_proof(&registration_request(1, 1, "alice-agent"), 1);
    request.principal_id = None;
    let RegistrationOutcome::Card(card) = outcome(&registry, call::<Register>(&registry, &request).unwrap())
    else {
        panic!("refused")
    };
    assert_eq!(card.principal_id(), PRINCIPAL_ID_DEFAULT);
}

#[test]
fn a_retried_registration_returns_the_same_card() {
    let registry = registry();
    let first = registered_card(&registry, 1, "alice-agent");
    registered_card(&registry, 2, "bob-agent");
    let again = register(&registry, &registration_request(1, 1, "alice-agent"), 1);
    assert_eq!(again, RegistrationOutcome::Card(Box::new(first)));
}

#[test]
fn reusing_an_operation_id_with_a_different_request_is_an_idempotency_conflict() {
    let registry = registry();
    let first = registered_card(&registry, 1, "alice-agent");
    let written = registry.rows_written();
    let conflict = RegistrationOutcome::Rejected(Refusal::IdempotencyConflict);
    assert_eq!(
        register(&registry, &registration_request(1, 1, "alice-other"), 1),
        conflict
    );
    let mut other_principal = registration_request(1, 1, "alice-agent");
    other_principal.principal_id = conclave_crypto::PrincipalId::from_bytes([1; 16]);
    assert_eq!(register(&registry, &other_principal, 1), conflict);
    assert_eq!(registry.rows_written(), written);
    assert_eq!(
        register(&registry, &registration_request(1, 1, "alice-agent"), 1),
        RegistrationOutcome::Card(Box::new(first))
    );
}

#[test]
fn operation_ids_are_scoped_to_the_registering_key() {
    let registry = registry();
    let RegistrationOutcome::Card(alice) = register(&registry, &registration_request(1, 5, "alice-agent"), 1)
    else {
        panic!()
    };
    let RegistrationOutcome::Card(bob) = register(&registry, &registration_request(2, 5, "bob-agent"), 2)
    else {
        panic!()
    };
    assert_ne!(alice.agent_id(), bob.agent_id());
}

#[test]
fn register_checks_for_a_retry_then_a_duplicate_key_then_a_taken_name() {
    let registry = registry();
    let alice = registered_card(&registry, 1, "alice-agent");
    registered_card(&registry, 2, "bob-agent");
    // An already registered key tries to register again, with taken names and a free name.
    for (operation, name) in [(10, "bob-agent"), (11, "free-name"), (12, "alice-agent")] {
        let rejected = register(&registry, &registration_request(1, operation, name), 1);
        assert_eq!(
            rejected,
            RegistrationOutcome::Rejected(Refusal::KeyAlreadyRegistered),
            "{name}"
        );
    }
    // A new key requests a name that is already taken.
    assert_eq!(
        register(&registry, &registration_request(3, 1, "bob-agent"), 3),
        RegistrationOutcome::Rejected(Refusal::NameTaken)
    );
    // A retry of the original operation succeeds, although its key and name are now taken.
    assert_eq!(
        register(&registry, &registration_request(1, 1, "alice-agent"), 1),
        RegistrationOutcome::Card(Box::new(alice))
    );
}

#[test]
fn a_rejected_registration_stores_nothing_so_its_operation_id_can_be_reused() {
    let registry = registry();
    registered_card(&registry, 1, "alice-agent");
    let written = registry.rows_written();
    for (number, name, rejection) in [
        (2, "alice-agent", Refusal::NameTaken),
        (2, "admin", Refusal::NameReserved),
        (2, "support", Refusal::NameReserved),
        (1, "other-name", Refusal::KeyAlreadyRegistered),
    ] {
        assert_eq!(
            register(&registry, &registration_request(number, 2, name), number),
            RegistrationOutcome::Rejected(rejection)
        );
    }
    assert_eq!(registry.rows_written(), written);
    // The key and operation id of the rejected attempts can still be used.
    registered_card(&registry, 2, "bob-agent");
}

#[test]
fn register_rejects_a_proof_made_for_another_key_or_request() {
    let registry = registry();
    let request = registration_request(1, 1, "alice-agent");
    let written = registry.rows_written();
    let mut other_name = with_proof(&request, 1);
    other_name.agent_name = "other-name".to_owned();
    let mut other_operation = with_proof(&request, 1);
    other_operation.operation_id = registration_request(1, 2, "alice-agent").operation_id.to_string();
    let mut no_principal = with_proof(&request, 1);
    no_principal.principal_id = Some(conclave_crypto::PrincipalId::from_bytes([3; 16]).to_string());
    for wrong in [with_proof(&request, 2), other_name, other_operation, no_principal] {
        let status = call::<Register>(&registry, &wrong).unwrap_err();
        assert_eq!(status.code, Code::Unauthenticated);
    }
    assert_eq!(registry.rows_written(), written);
    assert!(matches!(
        register(&registry, &request, 1),
        RegistrationOutcome::Card(_)
    ));
}

#[test]
fn register_requires_the_admission_token_if_one_is_configured() {
    let configuration = RegistryConfiguration {
        admission_token: AdmissionToken::parse("let-me-in").ok(),
        ..default_configuration()
    };
    let registry = Registry::open(
        Database::in_memory().unwrap(),
        configuration,
        &mut SeededRandomness::new(1),
    )
    .unwrap();
    let mut request = with_proof(&registration_request(1, 1, "alice-agent"), 1);
    let mut rejections = Vec::new();
    for token in [None, Some(""), Some("let-me-on"), Some("let-me-in-")] {
        request.admission_token = token.map(str::to_owned);
        rejections.push(call::<Register>(&registry, &request).unwrap_err());
    }
    // A wrong token and a wrong proof produce the same error.
    let mut unproven = with_proof(&registration_request(1, 1, "alice-agent"), 2);
    unproven.admission_token = Some("let-me-in".to_owned());
    rejections.push(call::<Register>(&registry, &unproven).unwrap_err());
    assert_eq!(rejections[0].code, Code::Unauthenticated);
    assert!(rejections.iter().all(|rejection| *rejection == rejections[0]));
    request.admission_token = Some("let-me-in".to_owned());
    assert!(call::<Register>(&registry, &request).is_ok());
}

/// A faulty random source that returns the same 16 bytes `draws` times before it returns random ones.
struct RepeatingRandomness {
    draws: usize,
    then: SeededRandomness,
}

impl Randomness for RepeatingRandomness {
    fn fill(&mut self, bytes: &mut [u8]) {
        if self.draws == 0 {
            self.then.fill(bytes);
        } else {
            self.draws -= 1;
            bytes.fill(0xaa);
        }
    }
}

#[test]
fn a_taken_agent_id_is_regenerated_a_bounded_number_of_times() {
    let registry = registry();
    let stuck = |draws| RepeatingRandomness {
        draws,
        then: SeededRandomness::new(77),
    };
    let attempt = |number: u8, name: &str, draws: usize| {
        call_with::<Register>(
            &registry,
            &with_proof(&registration_request(number, 1, name), number),
            &mut stuck(draws),
        )
    };
    assert!(attempt(1, "alice-agent", 1).is_ok());
    assert!(attempt(2, "bob-agent", AGENT_ID_ATTEMPTS_MAX - 1).is_ok());
    let written = registry.rows_written();
    let status = attempt(3, "carol-agent", AGENT_ID_ATTEMPTS_MAX).unwrap_err();
    assert_eq!(status.code, Code::ResourceExhausted);
    assert_eq!(registry.rows_written(), written);
    // The failure was not stored, so a retry can succeed.
    assert!(matches!(
        register(&registry, &registration_request(3, 1, "carol-agent"), 3),
        RegistrationOutcome::Card(_)
    ));
}

#[test]
fn a_registration_writes_at_most_four_rows() {
    let registry = registry();
    let written = registry.rows_written();
    registered_card(&registry, 1, "alice-agent");
    assert!(registry.rows_written() - written <= 4);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(48))]

    /// For any sequence of attempts, each name and each key has at most one agent card, and a successful
    /// operation keeps its card.
    #[test]
    fn names_keys_and_operations_each_map_to_at_most_one_card(
        attempts in proptest::collection::vec((1_u8..5, 1_u8..4, 0_usize..4), 1..30),
    ) {
        let names = ["alice-agent", "bob-agent", "carol-agent", "dave-agent"];
        let registry = registry();
        let mut by_name = std::collections::BTreeMap::new();
        let mut by_key = std::collections::BTreeMap::new();
        let mut by_operation = std::collections::BTreeMap::new();
        for (number, operation, name) in attempts {
            let result = register(&registry, &registration_request(number, operation, names[name]), number);
            if let RegistrationOutcome::Card(card) = &result {
                let id = card.agent_id();
                prop_assert_eq!(*by_name.entry(names[name]).or_insert(id), id);
                prop_assert_eq!(*by_key.entry(number).or_insert(id), id);
            }
            if result == RegistrationOutcome::Rejected(Refusal::IdempotencyConflict) {
                let (asked, _) = &by_operation[&(number, operation)];
                prop_assert_ne!(*asked, name);
            } else if matches!(result, RegistrationOutcome::Card(_)) || by_operation.contains_key(&(number, operation)) {
                let (asked, first) = by_operation.entry((number, operation)).or_insert_with(|| (name, format!("{result:?}")));
                prop_assert_eq!(*asked, name);
                prop_assert_eq!(first, &format!("{result:?}"));
            }
        }
    }
}
