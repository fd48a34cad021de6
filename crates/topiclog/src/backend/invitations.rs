//! Limits the size of an envelope on an invitation topic. Any agent may publish there, and the owner must download all of it.

use conclave_crypto::invitation_topic;
use conclave_envelope::request::{AdmittedPublish, PublishFailure};
use conclave_proto::xmtp::backend::v1::publish_error::Reason;

/// The largest invitation that an endpoint opens, and room for the Welcome around it. A test compares it with the client's.
const ENVELOPE_BYTES_MAX: usize = 48 * 1_024 + 64;

/// The failure of the first envelope that is too large to be an invitation.
pub(super) fn first_too_large(publish: &AdmittedPublish) -> Option<PublishFailure> {
    let index = publish.envelopes().iter().position(|envelope| {
        envelope.stored_bytes().len() > ENVELOPE_BYTES_MAX
            && invitation_topic::owner(envelope.topic().as_bytes()).is_some()
    })?;
    let why = format_args!("an invitation topic takes at most {ENVELOPE_BYTES_MAX} bytes");
    Some(PublishFailure::not_admitted(index, Reason::TooLarge, why))
}
