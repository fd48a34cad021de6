//! Compares the tables with the dalek libraries and with Wycheproof.

use super::*;
use crate::{AgentKey, x25519};
use curve25519_dalek::{EdwardsPoint, constants::EIGHT_TORSION};
use proptest::prelude::*;
use wycheproof::{TestResult, eddsa};

/// A key with a part of small order, unless `torsion` is 0.
fn mixed_key(secret: &Scalar, torsion: usize) -> PublicKey {
    let point = EdwardsPoint::mul_base(secret) + EIGHT_TORSION[torsion];
    PublicKey::from_bytes(point.compress().to_bytes()).unwrap()
}

fn scalar() -> impl Strategy<Value = Scalar> {
    any::<[u8; 32]>().prop_map(Scalar::from_bytes_mod_order)
}

/// Signs with `point` as `R`, whether or not it is `[nonce]B`.
fn sign_with_point(
    key: &PublicKey,
    secret: &Scalar,
    nonce: &Scalar,
    point: [u8; 32],
    message: &[u8],
) -> Signature {
    let hash = Sha512::new()
        .chain_update(point)
        .chain_update(key.as_bytes())
        .chain_update(message);
    let response = nonce + Scalar::from_bytes_mod_order_wide(&hash.finalize().into()) * secret;
    let signature = ed25519_dalek::Signature::from_components(point, response.to_bytes());
    Signature::from_bytes(signature.to_bytes()).unwrap()
}

/// Verifies with the table and with `ed25519-dalek`. Panics if they disagree.
fn verdict_of_both(table: &VerifyingTable, message: &[u8], signature: &Signature) -> bool {
    let verdict = table.accepts(message, signature);
    assert_eq!(
        verdict,
        table.key.accepts_without_table(message, signature),
        "{signature:?} by {:?}",
        table.key
    );
    verdict
}

/// A nonce of zero makes `R` a point of small order, where `verify_strict` would differ. With a part of small order in the
/// key or in `R`, the cofactored equation would differ. The other sign bit makes two of the encodings non-canonical.
#[test]
fn a_table_and_dalek_agree_on_every_part_of_small_order() {
    let secret = Scalar::from_bytes_mod_order([7; 32]);
    for torsion in 0..8 {
        let key = mixed_key(&secret, torsion);
        let table = VerifyingTable::new(&key).unwrap();
        for nonce in [Scalar::ZERO, Scalar::from_bytes_mod_order([9; 32])] {
            let mut verdicts = Vec::new();
            for small in EIGHT_TORSION {
                let point = (EdwardsPoint::mul_base(&nonce) + small).compress().to_bytes();
                let mut other_sign = point;
                other_sign[31] ^= 0x80;
                for message in 0..8 {
                    verdicts.extend([point, other_sign].map(|point| {
                        let signature = sign_with_point(&key, &secret, &nonce, point, &[message]);
                        verdict_of_both(&table, &[message], &signature)
                    }));
                }
            }
            assert!(verdicts.contains(&true) && verdicts.contains(&false));
        }
    }
}

#[test]
fn wycheproof_agrees_on_every_signature() {
    let mut tests = 0;
    for group in eddsa::TestSet::load(eddsa::TestName::Ed25519)
        .unwrap()
        .test_groups
    {
        let key = PublicKey::from_bytes(group.key.pk.as_ref().try_into().unwrap()).unwrap();
        let table = VerifyingTable::new(&key).unwrap();
        for test in group.tests {
            let is_accepted = <[u8; 64]>::try_from(test.sig.as_ref())
                .ok()
                .and_then(|signature| Signature::from_bytes(signature).ok())
                .is_some_and(|signature| verdict_of_both(&table, &test.msg, &signature));
            assert_eq!(is_accepted, test.result == TestResult::Valid, "{}", test.tc_id);
            tests += 1;
        }
    }
    assert!(tests > 100);
}

#[test]
fn multiples_are_right_where_every_digit_carries_or_none_does() {
    let repeated = [0x00, 0x08, 0x20, 0x77, 0x80, 0x88, 0x89, 0xff].map(|byte| {
        let mut bytes = [byte; 32];
        bytes[31] &= 0x0f;
        Scalar::from_bytes_mod_order(bytes)
    });
    for window_bits in 2..=8 {
        let multiples = FixedBaseTable::new(ED25519_BASEPOINT_POINT, window_bits);
        for scalar in repeated.iter().chain(&[Scalar::ONE, -Scalar::ONE]) {
            assert_eq!(multiples.times(scalar), EdwardsPoint::mul_base(scalar));
        }
    }
}

#[test]
fn a_key_in_frequent_use_gets_both_tables() {
    let key = AgentKey::from_seed([7; 32]);
    let (public, signature) = (key.public_key(), key.sign(b"message"));
    let expected = x25519::shared_secret(&[9; 32], &public.x25519().unwrap());
    for _ in 0..2 * AGREEMENTS_BEFORE_TABLE {
        assert!(
            public.verify(b"message", &signature).is_ok() && public.verify(b"other", &signature).is_err()
        );
        assert_eq!(public.shared_secret(&[9; 32]), expected);
    }
    assert!(VerifyingTable::of(&public).is_some() && SealingTable::of(&public).is_some());
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Half of all `noise` is no curve point.
    #[test]
    fn a_table_and_dalek_agree_on_random_keys(secret in scalar(), nonce in scalar(), torsion in 0_usize..8, noise: [u8; 32], message: Vec<u8>) {
        let key = mixed_key(&secret, torsion);
        let table = VerifyingTable::new(&key).unwrap();
        let points = EIGHT_TORSION.map(|small| (EdwardsPoint::mul_base(&nonce) + small).compress().to_bytes());
        for point in points.into_iter().chain([noise]) {
            verdict_of_both(&table, &message, &sign_with_point(&key, &secret, &nonce, point, &message));
        }
    }

    #[test]
    fn a_table_agrees_on_the_same_secret_as_the_ladder(secret in scalar(), ephemeral: [u8; 32], torsion in 0_usize..8) {
        let key = mixed_key(&secret, torsion);
        let table = SealingTable::new(&key).unwrap();
        prop_assert_eq!(Some(*table.x25519_key()), key.x25519());
        prop_assert_eq!(Some(table.times(&ephemeral)), x25519::shared_secret(&ephemeral, table.x25519_key()));
    }
}
