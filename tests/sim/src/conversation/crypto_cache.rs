//! Caches the results of cryptographic operations and decoding across all members of a simulation.
//!
//! All members run in one thread, so a signature created here needs no verification, the recipient of a
//! sealed body can reuse the sender's key agreement, and each message is decoded only once. The cache affects
//! speed but not results.

use std::{any::Any, cell::RefCell, collections::HashMap, hash::Hash, rc::Rc};

use conclave_crypto::{
    Signature,
    key::SignatureVerificationError,
    test_hook::{self, CryptoOperation},
};
use curve25519_dalek::{MontgomeryPoint, edwards::EdwardsBasepointTable, traits::BasepointTable};
use xxhash_rust::xxh3::Xxh3Default;
use zeroize::Zeroizing;

/// The maximum number of cache entries. A decoded value can take several kilobytes. The cache is cleared when
/// it is full.
const RESULTS_MAX: usize = 1 << 16;
/// The maximum number of public keys with a precomputed multiplication table. Each table takes 30 KiB.
const TABLES_MAX: usize = 256;

type Key = [u8; 32];
type Value = Rc<dyn Any>;

thread_local! {
    /// Cached results, keyed by a non-cryptographic hash of the operation. That is safe because the
    /// simulation never constructs a collision, and SHA-256 would take a fifth of the run time.
    static RESULTS: RefCell<HashMap<u128, Value>> = RefCell::default();
    /// Maps each ephemeral X25519 public key to its secret key.
    static SECRETS: RefCell<HashMap<Key, Key>> = RefCell::default();
    /// Precomputed multiplication tables for the recipients' public keys. They are kept between seeds,
    /// because all seeds use the same agents.
    static TABLES: RefCell<HashMap<Key, Option<Box<EdwardsBasepointTable>>>> = RefCell::default();
}

/// Turns the cache on for this thread, and drops the results of the previous seed.
pub(super) fn start() {
    RESULTS.take();
    SECRETS.take();
    test_hook::install(run_operation);
}

fn run_operation(operation: CryptoOperation<'_>, compute: Box<dyn FnOnce() -> Value + '_>) -> Value {
    match operation {
        CryptoOperation::Sign(key, message) => {
            let result = compute();
            let signature: &Signature = result.downcast_ref().expect("signing returns a signature");
            get_or_compute("verify", &[key, message, signature.as_bytes()], || {
                Rc::new(Ok::<(), SignatureVerificationError>(()))
            });
            result
        }
        CryptoOperation::Verify(key, message, signature) => {
            get_or_compute("verify", &[key, message, signature], compute)
        }
        CryptoOperation::PublicKey(secret) => get_or_compute("public key", &[secret], || {
            let result = compute();
            let public: &Key = result.downcast_ref().expect("a public key is 32 bytes");
            SECRETS.with_borrow_mut(|secrets| insert(secrets, RESULTS_MAX, *public, *secret));
            result
        }),
        CryptoOperation::SharedSecret(secret, public) => {
            match SECRETS.with_borrow(|all| all.get(public).copied()) {
                // The recipient's side: look up what the sender computed.
                Some(ephemeral) => get_or_compute("agree", &[&ephemeral, &recipient_key(secret)], compute),
                None => get_or_compute("agree", &[secret, public], || {
                    agree_by_table(secret, public).unwrap_or_else(compute)
                }),
            }
        }
        CryptoOperation::Decode(name, input) => get_or_compute(name, input, compute),
    }
}

fn get_or_compute(name: &str, input: &[&[u8]], compute: impl FnOnce() -> Value) -> Value {
    let mut hash = Xxh3Default::new();
    for part in [name.as_bytes()].iter().chain(input) {
        hash.update(&part.len().to_le_bytes());
        hash.update(part);
    }
    let key = hash.digest128();
    let known = RESULTS.with_borrow(|results| results.get(&key).cloned());
    known.unwrap_or_else(|| {
        let result = compute();
        RESULTS.with_borrow_mut(|results| insert(results, RESULTS_MAX, key, Rc::clone(&result)));
        result
    })
}

fn insert<K: Eq + Hash, V>(map: &mut HashMap<K, V>, entries_max: usize, key: K, value: V) {
    if map.len() >= entries_max {
        map.clear();
    }
    map.insert(key, value);
}

/// Returns the public key for a recipient's secret key. Bypasses the test hook, which would record the key as
/// ephemeral.
fn recipient_key(secret: &Key) -> Key {
    let key = get_or_compute("recipient key", &[secret], || {
        Rc::new(MontgomeryPoint::mul_base_clamped(*secret).to_bytes())
    });
    *key.downcast_ref().expect("a public key is 32 bytes")
}

/// Computes a key agreement with a precomputed table, which is faster for a frequently used public key.
/// Returns `None` if the key is not on the curve.
fn agree_by_table(secret: &Key, public: &Key) -> Option<Value> {
    let shared = TABLES.with_borrow_mut(|tables| {
        if !tables.contains_key(public) {
            let point = MontgomeryPoint(*public).to_edwards(0);
            let table = point.map(|point| Box::new(EdwardsBasepointTable::create(&point)));
            insert(tables, TABLES_MAX, *public, table);
        }
        Some(tables[public].as_ref()?.mul_base_clamped(*secret))
    })?;
    let shared = shared.to_montgomery().to_bytes();
    Some(Rc::new((shared != [0; 32]).then(|| Zeroizing::new(shared))))
}

#[cfg(test)]
mod tests {
    use conclave_crypto::x25519;

    use crate::conversation::agents::agents;

    #[test]
    fn cached_signature_checks_and_key_agreements_match_uncached_results() {
        let results = || {
            let agents = agents(2);
            let key = &agents[0].key;
            let other = &agents[1].key;
            let signature = key.sign(b"one");
            let verified = [(key, b"one"), (key, b"two"), (other, b"one")]
                .map(|(key, message)| key.public_key().verify(message, &signature));
            let ephemeral = [7; 32];
            let mut shared = vec![
                x25519::shared_secret(&ephemeral, &key.public_key().to_x25519().unwrap()),
                x25519::shared_secret(&key.x25519_secret(), &x25519::public_key(&ephemeral)),
                x25519::shared_secret(&other.x25519_secret(), &x25519::public_key(&ephemeral)),
            ];
            // These public keys include a small-order point and points that are not on the curve.
            shared.extend((0..8).map(|byte| x25519::shared_secret(&ephemeral, &[byte; 32])));
            (verified, shared)
        };
        let expected = std::thread::spawn(results).join().unwrap();
        super::start();
        assert_eq!(results(), expected, "with an empty cache");
        assert_eq!(results(), expected, "with a filled cache");
    }
}
