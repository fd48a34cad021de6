//! The single point at which tests can observe expensive computations.
//!
//! In a production build, [`run`] just calls its closure. With the `test-support` feature it also counts
//! signatures, and the simulation can install a hook that returns cached results.

/// A description of a pure computation, including every input that its result depends on. Does not implement
/// `Debug`, because some inputs are secret.
#[derive(Clone, Copy)]
pub enum CryptoOperation<'a> {
    /// Ed25519 signing. Holds the signer's public key and the message.
    Sign(&'a [u8; 32], &'a [u8]),
    /// Ed25519 verification. Holds the public key, the message and the signature.
    Verify(&'a [u8; 32], &'a [u8], &'a [u8; 64]),
    /// Derivation of the X25519 public key for a secret.
    PublicKey(&'a [u8; 32]),
    /// X25519 key agreement. Holds the local secret and the peer's public key.
    SharedSecret(&'a [u8; 32], &'a [u8; 32]),
    /// A decoding step. Holds the decoder's name and its input slices.
    Decode(&'static str, &'a [&'a [u8]]),
}

/// Calls `compute` to perform the operation and returns its result. Only test builds use the
/// `CryptoOperation` argument.
#[cfg(not(feature = "test-support"))]
#[inline(always)]
pub fn run<V>(_: CryptoOperation<'_>, compute: impl FnOnce() -> V) -> V {
    compute()
}

#[cfg(feature = "test-support")]
pub use test_support::{Hook, install, run, signature_count, verification_count};

#[cfg(feature = "test-support")]
mod test_support {
    use super::CryptoOperation;
    use std::{any::Any, cell::Cell, rc::Rc};

    /// A function that intercepts an operation. It must return the value that the closure would return, but
    /// may skip the call, for example by using a cache.
    pub type Hook = fn(CryptoOperation<'_>, Box<dyn FnOnce() -> Rc<dyn Any> + '_>) -> Rc<dyn Any>;

    thread_local! {
        static HOOK: Cell<Option<Hook>> = const { Cell::new(None) };
        static SIGNATURES: Cell<u64> = const { Cell::new(0) };
        static VERIFICATIONS: Cell<u64> = const { Cell::new(0) };
    }

    /// Routes all subsequent operations on this thread through `hook`.
    pub fn install(hook: Hook) {
        HOOK.set(Some(hook));
    }

    /// Performs `operation` by calling `compute`, or through the hook if one is installed. Counts signatures
    /// and verifications either way.
    pub fn run<V: Clone + 'static>(operation: CryptoOperation<'_>, compute: impl FnOnce() -> V) -> V {
        match operation {
            CryptoOperation::Sign(..) => SIGNATURES.set(signature_count() + 1),
            CryptoOperation::Verify(..) => VERIFICATIONS.set(verification_count() + 1),
            _ => {}
        }
        let Some(hook) = HOOK.get() else { return compute() };
        let result = hook(operation, Box::new(|| Rc::new(compute()))).downcast();
        Rc::unwrap_or_clone(result.expect("the hook returns the operation's result type"))
    }

    /// Returns the number of signatures created on this thread.
    pub fn signature_count() -> u64 {
        SIGNATURES.get()
    }

    /// Returns the number of signature verifications requested on this thread.
    pub fn verification_count() -> u64 {
        VERIFICATIONS.get()
    }
}
