//! Per-process state about callers, which `Backend::admit` consults for each request.
//!
//! - `usage_meter`: charges one caller, and checks which topics it may read;
//! - `proof_cache`: caches verified agent proofs;
//! - `health_checks`: shields the objects from a flood of health checks;
//! - `access_cache`: caches the Registry's keys and the suspended callers;
//! - `signer_cache`: caches the response to GetSigner.

mod access_cache;
mod health_checks;
mod proof_cache;
mod signer_cache;
mod usage_meter;

use conclave_limits::Limiter;

use crate::Configuration;
pub(crate) use usage_meter::CallerMeter;

/// The rate limiter and the caches that all requests in a process share.
#[derive(Debug)]
pub(crate) struct CallerState {
    pub(crate) limiter: Limiter,
    pub(crate) proofs: proof_cache::AgentProofCache,
    pub(crate) health: health_checks::HealthCheckLimiter,
    pub(crate) access: access_cache::AccessListCache,
    pub(crate) signer: signer_cache::SignerCache,
}

impl CallerState {
    pub(crate) fn new(configuration: &Configuration) -> Self {
        Self {
            limiter: Limiter::new(configuration.rates.clone(), configuration.limit_scale),
            proofs: proof_cache::AgentProofCache::default(),
            health: health_checks::HealthCheckLimiter::default(),
            access: access_cache::AccessListCache::default(),
            signer: signer_cache::SignerCache::default(),
        }
    }
}
