//! The operator's settings for files (docs/decisions/0064-file-attachments.md).

use conclave_proto::xmtp::backend::v1::AttachmentsConfiguration;

use super::resource_budgets::MIB;
use crate::messages::files::BaseUrl;

/// The maximum file size, in bytes: 25 MiB plus the AES-GCM tag. The gateway buffers each request entirely in
/// memory.
pub const FILE_BYTES_MAX: u32 = (25 << 20) + 16;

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

    pub(crate) fn capacity_bytes(&self) -> u64 {
        u64::from(self.capacity_mib) * MIB
    }
}
