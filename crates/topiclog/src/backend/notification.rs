//! Push notifications and attachments are not supported. Each request is validated and then fails with the error the
//! API defines for that (companions 5.6). Nothing is stored.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::Category;
use conclave_proto::xmtp::backend::v1::{
    CreateUploadRequest, RegisterRequest, UnregisterRequest, UpdateSubscriptionsRequest,
};

use super::decode;
use crate::callers::Meter;

/// Length of a recipient's id and of its secret, in bytes.
const RECIPIENT_BYTES: usize = 32;

/// FAILED_PRECONDITION: no channel is configured (PUSH-210).
pub(super) fn register(message: Bytes) -> Status {
    let checked = decode(message).and_then(|request: RegisterRequest| {
        check_recipient(&request.recipient_id, &request.recipient_secret)
    });
    checked.err().unwrap_or_else(|| {
        Status::failed_precondition(
            "this deployment delivers no push notifications: no channel is configured",
        )
    })
}

/// Returns NOT_FOUND for every valid request, because no recipient exists.
pub(super) fn unregister(message: Bytes) -> Status {
    let checked = decode(message).and_then(|request: UnregisterRequest| {
        check_recipient(&request.recipient_id, &request.recipient_secret)
    });
    checked.err().unwrap_or_else(no_recipient)
}

/// Returns NOT_FOUND without checking the subscriptions, because no recipient exists.
pub(super) fn update_subscriptions(message: Bytes, meter: &Meter) -> Status {
    let checked = decode(message).and_then(|request: UpdateSubscriptionsRequest| {
        meter.spend(Category::Push, request.adds.len())?;
        check_recipient(&request.recipient_id, &request.recipient_secret)
    });
    checked.err().unwrap_or_else(no_recipient)
}

/// Returns UNIMPLEMENTED: there is no attachment storage, and the published `attachments` is unset.
pub(super) fn create_upload(message: Bytes, meter: &Meter) -> Status {
    decode::<CreateUploadRequest>(message)
        .and_then(|_| meter.spend(Category::Upload, 1))
        .err()
        .unwrap_or_else(|| Status::unimplemented("this deployment stores no attachments"))
}

/// Checks the id and secret lengths. This must come before any lookup (PUSH-253).
fn check_recipient(id: &[u8], secret: &[u8]) -> Result<(), Status> {
    for (name, bytes) in [("recipient_id", id), ("recipient_secret", secret)] {
        if bytes.len() != RECIPIENT_BYTES {
            return Err(Status::invalid_argument(format!(
                "{name} has {} bytes, not {RECIPIENT_BYTES}",
                bytes.len()
            )));
        }
    }
    Ok(())
}

fn no_recipient() -> Status {
    Status::not_found("there is no such recipient")
}
