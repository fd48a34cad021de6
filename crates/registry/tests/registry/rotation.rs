//! Tests rotation of the key that signs agent cards.

use crate::{opening::File, support::*};
use conclave_crypto::{AgentCard, RegistryKeys, TrustedKeys, WireVersions, randomness::SeededRandomness};
use conclave_grpc_web::Code;
use conclave_proto::conclave::registry::v1::{GetSignerRequest, registry_service::GetSigner};
use conclave_registry::{RegistryConfiguration, RegistryOpenError, RotationResult};
use conclave_sql::Sql;

pub(crate) fn rotate(registry: &TestRegistry, notice_seconds: u32) -> Result<RotationResult, Code> {
    let mut randomness = SeededRandomness::new(1_000 + registry.keys().keys().len() as u64);
    registry
        .rotate_key(notice_seconds, NOW_NS, &mut randomness)
        .map_err(|status| status.code)
}

fn verifies(card: &AgentCard, keys: &dyn TrustedKeys) -> bool {
    card.encoded()
        .verify(keys, &WireVersions::for_stored_history())
        .is_ok()
}

#[test]
fn a_new_key_is_published_immediately_but_signs_only_after_the_notice_period() {
    let file = File::new("notice");
    let open = || file.open(None, 1).unwrap();
    let first = open().signer();
    let second = rotate(&open(), 600).unwrap().key;
    assert_eq!(rotate(&open(), 600), Err(Code::FailedPrecondition));

    let published = call::<GetSigner>(&open(), &GetSignerRequest {}).unwrap();
    assert_eq!(published.public_jwk, first.jwk().to_canonical_bytes());
    let mut pinned = RegistryKeys::from(first);
    pinned.apply_rotations(&published.rotations).unwrap();

    let early = expect_card(send(&open(), &registration_call(1, "early", None), 599));
    let late = expect_card(send(&open(), &registration_call(2, "late", None), 600));
    assert!(verifies(&early, &first) && verifies(&late, &second) && !verifies(&late, &first));
    assert!(verifies(&early, &pinned) && verifies(&late, &pinned));
    assert_eq!(
        expect_card(send(&open(), &registration_call(1, "early", None), 601)),
        early
    );
}

#[test]
fn a_rotation_to_a_configured_seed_leaves_no_seed_in_storage() {
    let file = File::new("out-of-storage");
    rotate(&file.open(None, 1).unwrap(), 0).unwrap();
    let registry = file.open_with(RegistryConfiguration {
        next_seed: Some([7; 32]),
        ..RegistryConfiguration::default()
    });
    rotate(&registry, 0).unwrap();
    assert!(verifies(
        &registered_card(&registry, 1, "alice"),
        &key(7).public_key()
    ));
    let seeds =
        "SELECT 1 FROM foundation WHERE seed NOT NULL UNION SELECT 1 FROM rotation WHERE seed NOT NULL";
    assert!(file.database().query(seeds, &[]).unwrap().is_empty());
}

#[test]
fn rotating_a_configured_seed_requires_a_different_next_seed_that_then_replaces_it() {
    let file = File::new("configured-rotation");
    let with_next = |next_seed| {
        file.open_with(RegistryConfiguration {
            next_seed,
            ..default_configuration()
        })
    };
    for unusable in [None, default_configuration().signing_seed] {
        assert_eq!(rotate(&with_next(unusable), 0), Err(Code::FailedPrecondition));
    }
    rotate(&with_next(Some([7; 32])), 0).unwrap();
    assert!(matches!(
        file.open(default_configuration().signing_seed, 1),
        Err(RegistryOpenError::SeedMissing { .. })
    ));
    let registry = file.open(Some([7; 32]), 1).unwrap();
    assert_eq!(registry.signer(), key(9).public_key());
    assert!(verifies(
        &registered_card(&registry, 1, "alice"),
        &key(7).public_key()
    ));
}
