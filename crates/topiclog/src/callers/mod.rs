//! What one process remembers about callers. `Backend::admit` uses it for each request.
//!
//! - `meter`: charges one caller, and checks which topics it may read;
//! - `proofs`: caches verified agent proofs;
//! - `health_checks`: keeps a flood of health checks away from the objects;
//! - `access`: caches the Registry's keys and the suspended callers;
//! - `signer`: caches the answer to GetSigner.

mod access;
mod health_checks;
mod meter;
mod proofs;
mod signer;

use conclave_limits::Limiter;

use crate::Configuration;
pub(crate) use meter::Meter;

/// The state that all requests of a process share.
#[derive(Debug)]
pub(crate) struct Callers {
    pub(crate) limiter: Limiter,
    pub(crate) proofs: proofs::ProofCache,
    pub(crate) health: health_checks::HealthChecks,
    pub(crate) access: access::AccessCache,
    pub(crate) signer: signer::SignerCache,
}

impl Callers {
    pub(crate) fn new(configuration: &Configuration) -> Self {
        Self {
            limiter: Limiter::new(configuration.rates.clone(), configuration.limit_scale),
            proofs: proofs::ProofCache::default(),
            health: health_checks::HealthChecks::default(),
            access: access::AccessCache::default(),
            signer: signer::SignerCache::default(),
        }
    }
}
