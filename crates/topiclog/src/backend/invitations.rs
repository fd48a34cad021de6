//! Any agent may publish on an invitation topic. This limits the size of such an envelope, because the owner must download
//! all of it, and says which user has sent it, because a browser wants a push only for some.

use bytes::Bytes;
use conclave_crypto::invitation_topic;
use conclave_envelope::{
    Admitted,
    request::{AdmittedPublish, PublishFailure},
};
use conclave_limits::{Caller, Login};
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

/// The principal of the user who publishes an invitation. Empty for any other envelope or caller.
pub(super) fn inviter(envelope: &Admitted, caller: &Caller) -> Bytes {
    match caller.login() {
        Login::User(user) if invitation_topic::owner(envelope.topic().as_bytes()).is_some() => {
            Bytes::copy_from_slice(user.principal_id().as_bytes())
        }
        _ => Bytes::new(),
    }
}
