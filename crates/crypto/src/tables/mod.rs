//! Precomputed multiples of the public keys that this thread uses most. They speed up verifying and sealing,
//! and change no result (decision 0053).
//!
//! The tables are the only state in this crate. They contain only public values, and take at most 4.6 MiB.

mod cache;
mod fixed_base;

use crate::key::{PublicKey, Signature};
use cache::TableCache;
use curve25519_dalek::{
    constants::ED25519_BASEPOINT_POINT, edwards::EdwardsBasepointTable, scalar::Scalar,
    traits::BasepointTable,
};
use fixed_base::FixedBaseTable;
use sha2::{Digest, Sha512};
use std::{cell::RefCell, rc::Rc};
use zeroize::Zeroizing;

/// A table takes as long as a few verifications. So keys that are never used again cost only a fraction more.
const VERIFICATIONS_BEFORE_TABLE: u32 = 16;
/// A table takes as long as 16 agreements. So keys that are never used again cost at most half as much more.
const AGREEMENTS_BEFORE_TABLE: u32 = 32;

thread_local! {
    /// 215 KiB, made on first use.
    static BASE_POINT: FixedBaseTable = FixedBaseTable::new(ED25519_BASEPOINT_POINT, 6);
    static VERIFYING: RefCell<TableCache<VerifyingTable>> =
        const { RefCell::new(TableCache::new(VERIFICATIONS_BEFORE_TABLE)) };
    static SEALING: RefCell<TableCache<SealingTable>> = const { RefCell::new(TableCache::new(AGREEMENTS_BEFORE_TABLE)) };
}

/// Verifies the signatures of one key. It takes 80 KiB.
pub(crate) struct VerifyingTable {
    key: PublicKey,
    negated_key: FixedBaseTable,
}

impl VerifyingTable {
    /// Counts a use of `key`, and returns its table if it has one.
    pub(crate) fn of(key: &PublicKey) -> Option<Rc<Self>> {
        VERIFYING.with_borrow_mut(|cache| cache.table_of(key, Self::new))
    }

    fn new(key: &PublicKey) -> Option<Self> {
        Some(Self {
            key: *key,
            negated_key: FixedBaseTable::new(-key.point()?, 4),
        })
    }

    /// Whether `R` is the encoding of `[S]B - [k]A`, for the response `S` and the challenge `k`.
    ///
    /// This must agree with `ed25519-dalek` on every input. Otherwise a member with this table and one without it could
    /// disagree on whether a post is certified.
    pub(crate) fn accepts(&self, message: &[u8], signature: &Signature) -> bool {
        let signature = ed25519_dalek::Signature::from_bytes(signature.as_bytes());
        let hash = Sha512::new()
            .chain_update(signature.r_bytes())
            .chain_update(self.key.as_bytes())
            .chain_update(message);
        let challenge = Scalar::from_bytes_mod_order_wide(&hash.finalize().into());
        // A `Signature` has a reduced `S`, so nothing is reduced here.
        let response = Scalar::from_bytes_mod_order(*signature.s_bytes());
        let expected = BASE_POINT.with(|base| base.times(&response)) + self.negated_key.times(&challenge);
        expected.compress().as_bytes() == signature.r_bytes()
    }
}

/// Computes X25519 agreements with one key, in constant time. It takes 30 KiB.
pub(crate) struct SealingTable {
    x25519_key: [u8; 32],
    multiples: EdwardsBasepointTable,
}

impl SealingTable {
    /// Counts a use of `key`, and returns its table if it has one.
    pub(crate) fn of(key: &PublicKey) -> Option<Rc<Self>> {
        SEALING.with_borrow_mut(|cache| cache.table_of(key, Self::new))
    }

    fn new(key: &PublicKey) -> Option<Self> {
        let point = key.point()?;
        Some(Self {
            x25519_key: point.to_montgomery().to_bytes(),
            multiples: EdwardsBasepointTable::create(&point),
        })
    }

    /// The same as [`PublicKey::x25519`].
    pub(crate) fn x25519_key(&self) -> &[u8; 32] {
        &self.x25519_key
    }

    /// The X25519 function of `secret` and the key.
    pub(crate) fn times(&self, secret: &[u8; 32]) -> Zeroizing<[u8; 32]> {
        let point = Zeroizing::new(self.multiples.mul_base_clamped(*secret));
        Zeroizing::new(point.to_montgomery().to_bytes())
    }
}

#[cfg(test)]
mod tests;
