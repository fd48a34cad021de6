//! Stores files that clients have encrypted (ATCH; docs/decisions/0064-file-attachments.md).
//!
//! A single object, `files`, keeps the index of all files. File contents are split into *pieces* of at most 1
//! MiB, which are stored as the segments of an [archive](crate::archive): in the bucket if there is one, and
//! otherwise in volumes. Backups copy them just like a shard's segments.
//!
//! - `backend::files`: the Worker's side, which hashes uploads and serves downloads. Start there;
//! - `files_object`: the object's methods; `internal_messages`: their messages;
//! - `upload_tickets`: the authorised uploads; `upload_budget`: how much each caller may still upload;
//! - `index`: maps files to their pieces; `garbage_collection`: deletes expired data;
//! - `file_url`: the URLs at which files are served.

mod file_url;
pub(crate) mod files_object;
mod garbage_collection;
mod index;
pub(crate) mod internal_messages;
mod upload_budget;
mod upload_tickets;

use conclave_crypto::UserId;
use conclave_grpc_web::{Code, Status};
use conclave_proto::xmtp::backend::v1::AttachmentsConfiguration;

use crate::resource_budgets::MIB;
pub use file_url::{BaseUrl, BaseUrlError, Digest};

/// The maximum file size, in bytes: 25 MiB plus the AES-GCM tag. The gateway buffers each request entirely in
/// memory.
pub const FILE_BYTES_MAX: u32 = (25 << 20) + 16;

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

/// The operator's settings for files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FileSettings {
    /// Whether files can be uploaded and downloaded. Stored files expire either way.
    pub is_enabled: bool,
    /// The base URL at which clients access files. If unset, the transport derives it from each request.
    pub base_url: Option<BaseUrl>,
    /// The maximum file size, in bytes, from 1 to [`FILE_BYTES_MAX`].
    pub max_bytes: u32,
    /// How long a file is served after it was last uploaded, in seconds. 0 means that files never expire.
    pub retention_seconds: u32,
    /// The daily upload budget of each caller, in MiB. At least 1.
    pub budget_mib: u32,
    /// The total size of stored files at which further uploads are rejected, in MiB. At least 1.
    pub capacity_mib: u32,
}

impl Default for FileSettings {
    fn default() -> Self {
        Self {
            is_enabled: false,
            base_url: None,
            max_bytes: FILE_BYTES_MAX,
            retention_seconds: 90 * 24 * 60 * 60,
            budget_mib: 512,
            capacity_mib: 100_000,
        }
    }
}

impl FileSettings {
    /// Returns the attachment configuration that is advertised to clients (ATCH-001), or `None` if files are
    /// disabled.
    pub(crate) fn to_wire(&self) -> Option<AttachmentsConfiguration> {
        let base_url = self.base_url.as_ref().filter(|_| self.is_enabled)?;
        Some(AttachmentsConfiguration {
            base_url: base_url.to_string(),
            max_upload_bytes: self.max_bytes.into(),
            retention_seconds: self.retention_seconds.into(),
        })
    }

    fn capacity_bytes(&self) -> u64 {
        u64::from(self.capacity_mib) * MIB
    }
}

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
