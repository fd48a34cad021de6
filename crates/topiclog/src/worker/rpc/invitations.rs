//! Special handling for invitation topics, on which any agent may publish. Limits the size of an invitation,
//! because its recipient must download all of it. Also identifies the user who sent it, because a browser
//! wants push notifications only for invitations from certain users.

use bytes::Bytes;
use conclave_crypto::invitation_topic;
use conclave_envelope::{
    AdmittedEnvelope,
    request::{AdmittedPublish, PublishFailure},
};
use conclave_limits::{Caller, LoginStatus};
use conclave_proto::xmtp::backend::v1::publish_error::Reason;

/// The maximum size of an envelope on an invitation topic: the largest invitation that an endpoint accepts,
/// plus the overhead of the Welcome that wraps it. A test checks it against the client's limit.
const ENVELOPE_BYTES_MAX: usize = 48 * 1_024 + 64;

/// Returns the failure for the first envelope on an invitation topic that exceeds the size limit, if any.
pub(super) fn find_oversized_invitation(publish: &AdmittedPublish) -> Option<PublishFailure> {
    let index = publish.envelopes().iter().position(|envelope| {
        envelope.stored_bytes().len() > ENVELOPE_BYTES_MAX
            && invitation_topic::owner(envelope.topic().as_bytes()).is_some()
    })?;
    let why = format_args!("an envelope on an invitation topic must be at most {ENVELOPE_BYTES_MAX} bytes");
    Some(PublishFailure::not_admitted(index, Reason::TooLarge, why))
}

/// Returns the principal id of the user who is publishing an invitation. The result is empty if the envelope
/// is not an invitation or the caller is not a logged-in user.
pub(super) fn inviter_id(envelope: &AdmittedEnvelope, caller: &Caller) -> Bytes {
    match caller.login() {
        LoginStatus::User(user) if invitation_topic::owner(envelope.topic().as_bytes()).is_some() => {
            Bytes::copy_from_slice(user.principal_id().as_bytes())
        }
        _ => Bytes::new(),
    }
}
