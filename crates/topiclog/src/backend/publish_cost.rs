//! Charges a publish for its envelopes as they were received, duplicates included (RATE-010, RATE-011).

use conclave_crypto::invitation_topic;
use conclave_envelope::{Admitted, Unchecked, admission::count_wallet_signatures};
use conclave_grpc_web::Status;
use conclave_limits::{Caller, Category};
use prost::encoding::{DecodeContext, decode_key, skip_field};

use crate::callers::Meter;

/// The number of the field `PublishRequest.envelopes`.
const ENVELOPES_FIELD: u32 = 1;
/// The early check reads this many fields at most. A longer request is left to the parser, which may find it invalid.
const FIELDS_MAX: usize = 10_000;

/// Refuses a caller that has no room for the encoded `request`, without parsing or hashing an envelope.
pub(super) fn refuse_early(meter: &Meter, request: &[u8]) -> Result<(), Status> {
    match count_envelopes(request) {
        Some(count) if count > 1 && meter.delay_ms(Category::Publish, count) > 0 => {
            meter.spend(Category::Publish, count)
        }
        _ => Ok(()),
    }
}

/// Counts the envelopes without parsing them. `None` if the request is malformed or has too many fields.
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

/// Charges the `envelopes` that parsed. They are validated even if a later one is malformed, so they are never free.
///
/// # Errors
/// RESOURCE_EXHAUSTED at a rate limit, and PERMISSION_DENIED for an invitation from a caller that is no agent.
pub(super) fn charge(meter: &Meter, caller: &Caller, envelopes: &[Admitted]) -> Result<(), Status> {
    meter.spend(Category::Publish, envelopes.len().max(1))?;
    let mut invitations = 0;
    let mut updates = 0;
    let mut wallet_signatures = 0;
    for envelope in envelopes {
        invitations += usize::from(invitation_topic::owner(envelope.topic().as_bytes()).is_some());
        if let Some(Unchecked::IdentityUpdate(update)) = envelope.unchecked() {
            updates += 1;
            wallet_signatures += count_wallet_signatures(update);
        }
    }
    if invitations > 0 && caller.agent().is_none() {
        return Err(Status::permission_denied(
            "publishing to an invitation topic needs the proof of an agent",
        ));
    }
    meter.spend(Category::Invitation, invitations)?;
    meter.spend(Category::IdentityUpdate, updates)?;
    meter.spend(Category::ChainVerify, wallet_signatures)
}
