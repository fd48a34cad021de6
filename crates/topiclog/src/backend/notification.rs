//! Attachments are not supported. A request is validated and then fails with the error the API defines for that
//! (companions 5.6). Nothing is stored.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::Category;
use conclave_proto::xmtp::backend::v1::CreateUploadRequest;

use super::decode;
use crate::callers::Meter;

/// Returns UNIMPLEMENTED: there is no attachment storage, and the published `attachments` is unset.
pub(super) fn create_upload(message: Bytes, meter: &Meter) -> Status {
    decode::<CreateUploadRequest>(message)
        .and_then(|_| meter.spend(Category::Upload, 1))
        .err()
        .unwrap_or_else(|| Status::unimplemented("this deployment stores no attachments"))
}
