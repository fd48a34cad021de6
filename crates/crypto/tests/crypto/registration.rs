//! Tests the proof of possession with which an agent registers.

use crate::support::*;
use conclave_crypto::OperationId;
use conclave_crypto::registration::{PRINCIPAL_ID_DEFAULT, RegistrationRequest, registration_preimage};

fn request() -> RegistrationRequest {
    RegistrationRequest {
        operation_id: OperationId::from_bytes([5; 16]),
        agent_name: "alice-agent".parse().unwrap(),
        principal_id: PRINCIPAL_ID_DEFAULT,
        public_key: key_a().public_key(),
    }
}

#[test]
fn the_registration_preimage_is_the_domain_separator_plus_the_canonical_request() {
    let wanted = concat!(
        "conclave/v1/register\0",
        r#"{"agentName":"alice-agent","operationId":"opn_BQUFBQUFBQUFBQUFBQUFBQ","#,
        r#""principalId":"prn_AAAAAAAAAAAAAAAAAAAAAA","#,
        r#""publicKey":{"crv":"Ed25519","kty":"OKP","x":"PUAXw-hDiVqStwqnTRt-vJyYLM8uxJaMwM1V8Sr0Zgw"}}"#,
    );
    assert_eq!(registration_preimage(&request()), wanted.as_bytes());
}

#[test]
fn a_registration_proof_is_valid_only_for_its_own_key_and_request() {
    let proof = request().prove(&key_a());
    assert!(request().is_proven_by(&proof));
    assert!(!request().is_proven_by(&request().prove(&key_b())));
    for change in [
        |request: &mut RegistrationRequest| request.operation_id = OperationId::from_bytes([6; 16]),
        |request: &mut RegistrationRequest| request.agent_name = "alice-other".parse().unwrap(),
        |request: &mut RegistrationRequest| request.principal_id = claims_a().principal_id,
        |request: &mut RegistrationRequest| request.public_key = key_b().public_key(),
    ] {
        let mut changed = request();
        change(&mut changed);
        assert!(!changed.is_proven_by(&proof));
    }
}
