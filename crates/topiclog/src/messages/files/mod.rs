//! What the Worker, the `files` object and clients exchange about files (ATCH;
//! docs/decisions/0064-file-attachments.md).
//!
//! - `internal_messages`: the object's methods and their messages;
//! - `file_url`: the URLs at which files are served.

mod file_url;
pub(crate) mod internal_messages;

use conclave_crypto::UserId;
use conclave_grpc_web::{Code, Status};

pub use file_url::{BaseUrl, BaseUrlError, Digest};

/// The request header that authorises an upload's `PUT`. Its value is the ticket returned by `CreateUpload`.
pub const TICKET_HEADER: &str = "conclave-upload";

/// The response headers of every download. They stop browsers from executing the file, because anyone can
/// upload a script, which could otherwise read the keys that web pages on this origin store.
pub const DOWNLOAD_HEADERS: [(&str, &str); 4] = [
    ("content-type", "application/octet-stream"),
    ("x-content-type-options", "nosniff"),
    ("content-disposition", "attachment"),
    ("content-security-policy", "sandbox; default-src 'none'"),
];

/// Returns the id under which a user's uploads are recorded. It is the hash that the user's agent cards
/// already contain, so the files object and its backups never hold the user id itself.
pub(crate) fn uploader_id(user: &UserId) -> String {
    user.principal_id().to_string()
}

/// Returns the HTTP status for a rejected upload or download. 412 tells an uploader that the file is already
/// stored (ATCH-025).
#[must_use]
pub const fn http_status(rejection: &Status) -> u16 {
    match rejection.code {
        Code::InvalidArgument | Code::Cancelled => 400,
        Code::PermissionDenied => 403,
        Code::NotFound => 404,
        Code::AlreadyExists => 412,
        Code::ResourceExhausted => 429,
        Code::Internal | Code::DataLoss => 500,
        Code::Unimplemented => 501,
        _ => 503,
    }
}
