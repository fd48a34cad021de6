//! Tests key package validation by breaking one rule at a time. Also confirms that validation does not add
//! checks that the API contract forbids.

use super::{
    InvalidKeyPackage, ParsedKeyPackage,
    builder::{NOW, TestKeyPackage, encode_credential, encode_lifetime, encode_vector},
    cipher_suite::{ED25519_SUITES, signs_with_ed25519},
};

fn validate_package_at(package: &TestKeyPackage, now_seconds: u64) -> Result<String, InvalidKeyPackage> {
    let bytes = package.sign_and_encode();
    let valid = ParsedKeyPackage::parse(&bytes)
        .expect("it parses")
        .validate(now_seconds)?;
    assert_eq!(
        valid.topic(),
        ParsedKeyPackage::parse(&bytes).expect("it parses").topic()
    );
    Ok(valid.inbox_id().to_owned())
}

fn validate_package(package: &TestKeyPackage) -> Result<String, InvalidKeyPackage> {
    validate_package_at(package, NOW)
}

// API-230, API-235
#[test]
fn validate_accepts_a_typical_key_package() {
    assert_eq!(validate_package(&TestKeyPackage::valid()), Ok("ab".repeat(32)));
}

// API-235
#[test]
fn validate_accepts_any_inbox_id() {
    for inbox_id in ["", "not-a-hex-inbox", "Zoë", &"x".repeat(20_000)] {
        let package = TestKeyPackage {
            credential: encode_credential(inbox_id),
            ..TestKeyPackage::valid()
        };
        assert_eq!(validate_package(&package).as_deref(), Ok(inbox_id));
    }
    let with_unknown_field = TestKeyPackage {
        credential: [encode_credential("a"), vec![0x12, 1, 9]].concat(),
        ..TestKeyPackage::valid()
    };
    assert_eq!(validate_package(&with_unknown_field).as_deref(), Ok("a"));
}

// API-235
#[test]
fn validate_accepts_only_cipher_suites_with_ed25519_signatures() {
    for cipher_suite in ED25519_SUITES {
        let package = TestKeyPackage {
            cipher_suite,
            ..TestKeyPackage::valid()
        };
        assert!(validate_package(&package).is_ok(), "{cipher_suite:#06x}");
    }
    for cipher_suite in [0, 2, 4, 5, 6, 7, 0x42, 0x50, 0x51, 0x0906, 0x0a0a, 0xeaea, 0xffff] {
        let package = TestKeyPackage {
            cipher_suite,
            ..TestKeyPackage::valid()
        };
        assert_eq!(
            validate_package(&package),
            Err(InvalidKeyPackage::CipherSuite(cipher_suite))
        );
    }
    assert_eq!(
        (0..=u16::MAX).filter(|suite| signs_with_ed25519(*suite)).count(),
        6
    );
}

// API-235
#[test]
fn validate_accepts_capabilities_that_list_no_extensions() {
    let package = TestKeyPackage {
        capable_extensions: vec![],
        ..TestKeyPackage::valid()
    };
    assert!(validate_package(&package).is_ok());
}

// API-235
#[test]
fn validate_accepts_an_arbitrarily_long_lifetime() {
    for not_after in [NOW + 630_720_000, u64::MAX] {
        let package = TestKeyPackage {
            source: encode_lifetime(0, not_after),
            ..TestKeyPackage::valid()
        };
        assert!(validate_package(&package).is_ok());
    }
}

// API-230
#[test]
fn a_lifetime_includes_not_before_and_excludes_not_after() {
    let package = TestKeyPackage {
        source: encode_lifetime(NOW, NOW + 10),
        ..TestKeyPackage::valid()
    };
    let at = |now| validate_package_at(&package, now).is_ok();
    assert_eq!(
        (at(NOW - 1), at(NOW), at(NOW + 9), at(NOW + 10)),
        (false, true, true, false)
    );
    for (not_before, not_after) in [(NOW, NOW), (NOW + 1, NOW), (u64::MAX, 0), (1, 2)] {
        let package = TestKeyPackage {
            source: encode_lifetime(not_before, not_after),
            ..TestKeyPackage::valid()
        };
        assert_eq!(
            validate_package(&package),
            Err(InvalidKeyPackage::Lifetime {
                not_before,
                not_after,
                now: NOW
            })
        );
    }
}

// API-230
#[test]
fn validate_returns_the_matching_error_for_each_violated_rule() {
    let sound = TestKeyPackage::valid;
    let second_key = [vec![3], encode_vector(&[9; 32])].concat();
    // A valid public key that is not the signer's.
    let base_point = [&[0x58][..], &[0x66; 31]].concat();
    let cases = [
        (
            TestKeyPackage {
                version: 2,
                ..sound()
            },
            InvalidKeyPackage::Version(2),
        ),
        (
            TestKeyPackage {
                version: 0,
                ..sound()
            },
            InvalidKeyPackage::Version(0),
        ),
        (
            TestKeyPackage {
                source: vec![2],
                ..sound()
            },
            InvalidKeyPackage::LeafNodeSource,
        ),
        (
            TestKeyPackage {
                source: second_key,
                ..sound()
            },
            InvalidKeyPackage::LeafNodeSource,
        ),
        (
            TestKeyPackage {
                encryption_key: vec![0xaa; 32],
                ..sound()
            },
            InvalidKeyPackage::SameKey,
        ),
        (
            TestKeyPackage {
                credential_type: 2,
                ..sound()
            },
            InvalidKeyPackage::Credential,
        ),
        (
            TestKeyPackage {
                credential: vec![0x0a, 5, 1],
                ..sound()
            },
            InvalidKeyPackage::Credential,
        ),
        (
            TestKeyPackage {
                credential: vec![0x08, 1],
                ..sound()
            },
            InvalidKeyPackage::Credential,
        ),
        (
            TestKeyPackage {
                credential: vec![0x0a, 1, 0xff],
                ..sound()
            },
            InvalidKeyPackage::Credential,
        ),
        (
            TestKeyPackage {
                wrong_leaf_signature: true,
                ..sound()
            },
            InvalidKeyPackage::LeafNodeSignature,
        ),
        (
            TestKeyPackage {
                wrong_package_signature: true,
                ..sound()
            },
            InvalidKeyPackage::KeyPackageSignature,
        ),
        (
            TestKeyPackage {
                signature_key: Some(base_point),
                ..sound()
            },
            InvalidKeyPackage::LeafNodeSignature,
        ),
        // No point on the curve has this coordinate.
        (
            TestKeyPackage {
                signature_key: Some(vec![7; 32]),
                ..sound()
            },
            InvalidKeyPackage::SignatureKey,
        ),
    ];
    for (package, expected) in cases {
        assert_eq!(validate_package(&package), Err(expected));
    }
}

// API-230
#[test]
fn validate_rejects_a_signature_forged_with_a_small_order_key() {
    let identity = [&[1][..], &[0; 31]].concat();
    let package = TestKeyPackage {
        signature_key: Some(identity.clone()),
        ..TestKeyPackage::valid()
    };
    let mut bytes = package.sign_and_encode();
    // With R as the identity and S as zero, the verification equation holds for every message.
    let forged = [&identity[..], &[0; 32]].concat();
    let leaf_signature = ParsedKeyPackage::parse(&bytes)
        .expect("it parses")
        .leaf
        .signed
        .end
        + 2;
    bytes[leaf_signature..leaf_signature + 64].copy_from_slice(&forged);
    let end = bytes.len();
    bytes[end - 64..].copy_from_slice(&forged);
    let parsed = ParsedKeyPackage::parse(&bytes).expect("it parses");
    assert_eq!(parsed.validate(NOW), Err(InvalidKeyPackage::LeafNodeSignature));
}

// API-230
#[test]
fn validate_rejects_a_signature_that_is_not_64_bytes() {
    let bytes = TestKeyPackage::valid().sign_and_encode();
    let end = bytes.len();
    // Replace the package signature with one that is a byte too short or a byte too long.
    for length in [63, 65] {
        let signature = vec![1; length];
        let other = [&bytes[..end - 66], &encode_vector(&signature)].concat();
        let parsed = ParsedKeyPackage::parse(&other).expect("it parses");
        assert_eq!(parsed.validate(NOW), Err(InvalidKeyPackage::KeyPackageSignature));
    }
}

// API-230, API-235
#[test]
fn only_non_default_leaf_extensions_must_be_listed_in_the_capabilities() {
    let unlisted_in_leaf = TestKeyPackage {
        leaf_extensions: vec![(0xfabc, vec![])],
        ..TestKeyPackage::valid()
    };
    assert_eq!(
        validate_package(&unlisted_in_leaf),
        Err(InvalidKeyPackage::UnlistedExtension(0xfabc))
    );
    let listed = TestKeyPackage {
        leaf_extensions: vec![(0xfabc, vec![])],
        capable_extensions: vec![0xfabc],
        ..TestKeyPackage::valid()
    };
    assert!(validate_package(&listed).is_ok());
    let every_default = TestKeyPackage {
        leaf_extensions: (1..=5).map(|kind| (kind, vec![])).collect(),
        capable_extensions: vec![],
        ..TestKeyPackage::valid()
    };
    assert!(validate_package(&every_default).is_ok());
    for kind in [0, 6] {
        let package = TestKeyPackage {
            leaf_extensions: vec![(kind, vec![])],
            capable_extensions: vec![],
            ..TestKeyPackage::valid()
        };
        assert_eq!(
            validate_package(&package),
            Err(InvalidKeyPackage::UnlistedExtension(kind))
        );
    }
    let unlisted_in_package = TestKeyPackage {
        package_extensions: vec![(0xfabc, vec![])],
        ..TestKeyPackage::valid()
    };
    assert!(validate_package(&unlisted_in_package).is_ok());
}

// API-230, API-235
#[test]
fn validate_ignores_the_content_and_placement_of_extensions() {
    let odd_bodies = TestKeyPackage {
        leaf_extensions: vec![(0x0001, vec![0xff, 0xff]), (0x000a, vec![1, 2, 3])],
        package_extensions: vec![(0x000a, vec![9]), (0x0001, vec![]), (0x0002, vec![0xc0])],
        ..TestKeyPackage::valid()
    };
    assert!(validate_package(&odd_bodies).is_ok());
}

// API-230
#[test]
fn validate_ignores_the_format_of_the_init_and_encryption_keys() {
    for (init_key, encryption_key) in [
        (vec![], vec![1]),
        (vec![0; 32], vec![]),
        (vec![1; 1216], vec![2; 3]),
    ] {
        let package = TestKeyPackage {
            init_key,
            encryption_key,
            ..TestKeyPackage::valid()
        };
        assert!(validate_package(&package).is_ok());
    }
}
