//! Stores files for clients, which encrypt them first (ATCH; docs/decisions/0064-files.md).
//!
//! One object, `files`, lists them. Their bytes are *pieces* of at most 1 MiB, which it keeps as the segments of an
//! [archive](crate::archive): in the bucket, or else in volumes. A backup copies them like a shard's segments.
//!
//! - `backend::files`: the Worker's part, which hashes an upload and serves a download. Start there;
//! - `program`: the object's methods; `calls`: their messages;
//! - `tickets`: the uploads that were allowed; `budget`: what each caller may still upload;
//! - `index`: which pieces make which file; `cleaning`: deletes what has expired;
//! - `address`: where the files are served.

mod address;
mod budget;
pub(crate) mod calls;
mod cleaning;
mod index;
pub(crate) mod program;
mod tickets;

use conclave_grpc_web::{Code, Status};
use conclave_proto::xmtp::backend::v1::AttachmentsConfiguration;

use crate::budgets::MIB;
pub use address::{BaseUrl, BaseUrlError, Digest};

/// The longest file, in bytes: 25 MiB and the tag of AES-GCM. The gateway holds a whole request in memory.
pub const FILE_BYTES_MAX: u32 = (25 << 20) + 16;

/// The request header that allows a `PUT`. Its value comes from `CreateUpload`.
pub const TICKET_HEADER: &str = "conclave-upload";

/// The headers of every download. Anybody can upload a script, and the pages of this origin hold keys.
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
    /// Where clients find the files. If the operator sets none, the transport derives it from each request.
    pub base_url: Option<BaseUrl>,
    /// The longest file, in bytes, from 1 to [`FILE_BYTES_MAX`].
    pub max_bytes: u32,
    /// How long a file is served after its latest upload, in seconds. 0 means for ever.
    pub retention_seconds: u32,
    /// How much one caller may upload in a day, in MiB. At least 1.
    pub budget_mib: u32,
    /// The size of all files at which uploads are refused, in MiB. At least 1.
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
    /// The published offer (ATCH-001). `None` if files are off.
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

/// The HTTP status of a refused upload or download. 412 tells an uploader that the file is stored (ATCH-025).
#[must_use]
pub const fn http_status(refusal: &Status) -> u16 {
    match refusal.code {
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
