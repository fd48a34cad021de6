//! Charges a publish for its envelopes as they were received, duplicates included (RATE-010, RATE-011).

use conclave_crypto::invitation_topic;
use conclave_envelope::{AdmittedEnvelope, PendingValidation, admission::count_wallet_signatures};
use conclave_grpc_web::Status;
use conclave_limits::{Caller, RateLimitCategory};
use prost::encoding::{DecodeContext, decode_key, skip_field};

use crate::worker::callers::CallerMeter;

/// The protobuf field number of `PublishRequest.envelopes`.
const ENVELOPES_FIELD: u32 = 1;
/// The maximum number of protobuf fields to scan when counting envelopes. A request with more is left to the
/// full parser, which may reject it as invalid.
const FIELDS_MAX: usize = 10_000;

/// Rejects the encoded publish `request` if its envelope count would exceed the caller's rate limit, without
/// parsing or hashing any envelope.
pub(super) fn check_rate_limit_early(meter: &CallerMeter, request: &[u8]) -> Result<(), Status> {
    match count_envelopes(request) {
        Some(count) if count > 1 && meter.delay_ms(RateLimitCategory::Publish, count) > 0 => {
            meter.spend(RateLimitCategory::Publish, count)
        }
        _ => Ok(()),
    }
}

/// Counts the envelopes in an encoded publish request without parsing them. Returns `None` if the request is
/// malformed or has too many fields.
pub(super) fn count_envelopes(mut request: &[u8]) -> Option<usize> {
    let mut count = 0;
    for _ in 0..=FIELDS_MAX {
        if request.is_empty() {
            return Some(count);
        }
        let (field, wire_type) = decode_key(&mut request).ok()?;
        skip_field(wire_type, field, &mut request, DecodeContext::default()).ok()?;
        count += usize::from(field == ENVELOPES_FIELD);
    }
    None
}

/// Charges the caller for the `envelopes` that parsed successfully. They are validated even if a later
/// envelope is malformed, so they are charged in that case too.
///
/// # Errors
/// RESOURCE_EXHAUSTED if a rate limit is exceeded, and PERMISSION_DENIED if a caller that is not an agent
/// publishes an invitation.
pub(super) fn charge(
    meter: &CallerMeter,
    caller: &Caller,
    envelopes: &[AdmittedEnvelope],
) -> Result<(), Status> {
    meter.spend(RateLimitCategory::Publish, envelopes.len().max(1))?;
    let mut invitations = 0;
    let mut updates = 0;
    let mut wallet_signatures = 0;
    for envelope in envelopes {
        invitations += usize::from(invitation_topic::owner(envelope.topic().as_bytes()).is_some());
        if let Some(PendingValidation::IdentityUpdate(update)) = envelope.pending_validation() {
            updates += 1;
            wallet_signatures += count_wallet_signatures(update);
        }
    }
    if invitations > 0 && caller.agent().is_none() {
        return Err(Status::permission_denied(
            "publishing to an invitation topic requires an agent's proof",
        ));
    }
    meter.spend(RateLimitCategory::Invitation, invitations)?;
    meter.spend(RateLimitCategory::IdentityUpdate, updates)?;
    meter.spend(RateLimitCategory::ChainVerify, wallet_signatures)
}
