//! Tests the validation of key packages, the reasons for rejection, and that duplicates skip validation.

use conclave_envelope::key_package::builder::{TestKeyPackage, encode_credential, encode_lifetime};
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, EnvelopeMeta, publish_error::Reason};

use super::{
    client::{group, group_topic, message},
    identities::{expect_rejection, key_package, package},
    world::World,
};

fn meta_topic(meta: &EnvelopeMeta) -> Vec<u8> {
    meta.topic.as_ref().expect("a topic").topic.to_vec()
}

// API-230, API-212, API-244
#[test]
fn valid_key_package_is_stored_with_an_expiry_and_becomes_its_installations_newest() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let first = package(&world, 1);
        let second = TestKeyPackage {
            init_key: vec![1; 32],
            ..package(&world, 1)
        };
        let old = world.publish(vec![key_package(&first)]).expect("stored");
        let metas = world
            .publish(vec![message(&group(1), "beside"), key_package(&second)])
            .expect("stored");
        let topic = meta_topic(&metas[1]);
        assert_eq!((topic[0], topic.len(), &topic), (3, 33, &meta_topic(&old[0])));
        let retention = world.configuration().retention.key_package;
        assert_eq!(metas[1].expiry_ns, metas[1].server_ns + retention * 1_000_000_000);
        let newest = world.newest(&[topic], true).expect("newest");
        assert_eq!(newest.results.len(), 1);
        assert_eq!(newest.results[0].envelope, Some(key_package(&second)));
        assert_eq!(newest.results[0].meta.as_ref(), Some(&metas[1]));
    }
}

// API-230, API-223, API-220
#[test]
fn invalid_key_package_fails_the_whole_publish_with_the_matching_reason() {
    let world = World::new(4);
    let now = world.now_ns() / 1_000_000_000;
    let sound = package(&world, 1);
    let invalid = [
        TestKeyPackage {
            wrong_leaf_signature: true,
            ..sound.clone()
        },
        TestKeyPackage {
            wrong_package_signature: true,
            ..sound.clone()
        },
        TestKeyPackage {
            source: encode_lifetime(now - 10, now),
            ..sound.clone()
        },
        TestKeyPackage {
            source: encode_lifetime(now + 1, now + 10),
            ..sound.clone()
        },
        TestKeyPackage {
            credential: vec![0xff],
            ..sound.clone()
        },
        TestKeyPackage {
            credential_type: 2,
            ..sound.clone()
        },
        TestKeyPackage {
            init_key: vec![0xbb; 32],
            ..sound.clone()
        },
    ];
    for package in &invalid {
        let publish = vec![message(&group(7), "beside"), key_package(package)];
        assert_eq!(
            expect_rejection(world.publish(publish)),
            (Some(1), Reason::InvalidKeyPackage),
            "{package:?}"
        );
    }
    let malformed = TestKeyPackage {
        signature_key: Some(vec![4; 33]),
        ..sound.clone()
    };
    let publish = vec![message(&group(7), "beside"), key_package(&malformed)];
    assert_eq!(
        expect_rejection(world.publish(publish)),
        (Some(1), Reason::MalformedPayload)
    );
    assert!(world.read_all(&group_topic(&group(7))).is_empty());
    // A lifetime that starts in the current second is accepted, as is the longest possible lifetime.
    for source in [encode_lifetime(now, now + 1), encode_lifetime(0, u64::MAX)] {
        let publish = vec![key_package(&TestKeyPackage {
            source,
            ..sound.clone()
        })];
        assert!(world.publish(publish).is_ok());
    }
}

// API-235
#[test]
fn key_packages_with_unusual_credentials_suites_extensions_or_lifetimes_are_accepted() {
    let world = World::new(4);
    let now = world.now_ns() / 1_000_000_000;
    let sound = package(&world, 1);
    for shape in [
        TestKeyPackage {
            credential: encode_credential("not hexadecimal"),
            ..sound.clone()
        },
        TestKeyPackage {
            credential: encode_credential(""),
            ..sound.clone()
        },
        TestKeyPackage {
            cipher_suite: 1,
            ..sound.clone()
        },
        // The package's extensions are not listed in its capabilities.
        TestKeyPackage {
            capable_extensions: vec![],
            leaf_extensions: vec![],
            ..sound.clone()
        },
        TestKeyPackage {
            source: encode_lifetime(0, u64::MAX),
            ..sound.clone()
        },
        TestKeyPackage {
            source: encode_lifetime(now - 1, now + 100 * 365 * 86_400),
            ..sound.clone()
        },
    ] {
        let published = world.publish(vec![key_package(&shape)]);
        assert!(published.is_ok(), "{shape:?}: {published:?}");
    }
}

// API-222
#[test]
fn republishing_a_stored_key_package_after_its_lifetime_succeeds_as_a_duplicate() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let stored = key_package(&package(&world, 1));
        let never_stored = key_package(&TestKeyPackage {
            init_key: vec![1; 32],
            ..package(&world, 1)
        });
        let first = world.publish(vec![stored.clone()]).expect("stored");
        world.advance_ms(2 * 3_600_000);
        assert_eq!(world.publish(vec![stored.clone()]).expect("a duplicate"), first);
        let twice = world
            .publish(vec![stored.clone(), message(&group(1), "beside"), stored.clone()])
            .expect("a duplicate");
        assert_eq!((&twice[0], &twice[2]), (&first[0], &first[0]));
        // The new package is validated, whether it comes before or after the duplicate.
        let publish = vec![stored.clone(), never_stored.clone(), never_stored.clone()];
        assert_eq!(
            expect_rejection(world.publish(publish)),
            (Some(1), Reason::InvalidKeyPackage)
        );
        assert_eq!(
            expect_rejection(world.publish(vec![never_stored, stored])),
            (Some(0), Reason::InvalidKeyPackage)
        );
    }
}

// API-223
#[test]
fn publish_reports_the_lowest_failing_index_regardless_of_which_check_fails() {
    let world = World::new(4);
    let stored = key_package(&package(&world, 1));
    world.publish(vec![stored.clone()]).expect("stored");
    world.advance_ms(2 * 3_600_000);
    let invalid = key_package(&TestKeyPackage {
        wrong_leaf_signature: true,
        ..package(&world, 2)
    });
    let malformed = ClientEnvelope { payload: None };
    let say = || message(&group(1), "beside");
    for (publish, index, reason) in [
        (
            vec![say(), invalid.clone(), malformed.clone()],
            1,
            Reason::InvalidKeyPackage,
        ),
        (
            vec![stored.clone(), malformed.clone(), invalid.clone()],
            1,
            Reason::MalformedPayload,
        ),
        (vec![stored, say(), invalid.clone()], 2, Reason::InvalidKeyPackage),
    ] {
        assert_eq!(expect_rejection(world.publish(publish)), (Some(index), reason));
    }
    assert!(world.read_all(&group_topic(&group(1))).is_empty());
}
