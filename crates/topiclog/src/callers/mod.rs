//! Per-process state about callers, which `Backend::admit` consults for each request.
//!
//! - `meter`: charges one caller, and checks which topics it may read;
//! - `proofs`: caches verified agent proofs;
//! - `health_checks`: shields the objects from a flood of health checks;
//! - `access`: caches the Registry's keys and the suspended callers;
//! - `signer`: caches the response to GetSigner.

mod access;
mod health_checks;
mod meter;
mod proofs;
mod signer;

use conclave_limits::Limiter;

use crate::Configuration;
pub(crate) use meter::Meter;

/// The rate limiter and the caches that all requests in a process share.
#[derive(Debug)]
pub(crate) struct Callers {
    pub(crate) limiter: Limiter,
    pub(crate) proofs: proofs::ProofCache,
    pub(crate) health: health_checks::HealthCheckLimiter,
    pub(crate) access: access::AccessCache,
    pub(crate) signer: signer::SignerCache,
}

impl Callers {
    pub(crate) fn new(configuration: &Configuration) -> Self {
        Self {
            limiter: Limiter::new(configuration.rates.clone(), configuration.limit_scale),
            proofs: proofs::ProofCache::default(),
            health: health_checks::HealthCheckLimiter::default(),
            access: access::AccessCache::default(),
            signer: signer::SignerCache::default(),
        }
    }
}
