//! Reassembles a backup page that is uploaded in several pieces, for operators behind a proxy that limits
//! request sizes.

use bytes::Bytes;
use conclave_grpc_web::Status;

use crate::messages::command::{REQUEST_BYTES_MAX, invalid_field};

/// The part of a backup page that has been received so far. It is kept only in memory, so after a restart the
/// operator's command must resend the page.
#[derive(Debug, Default)]
pub(super) struct BackupPageAssembler {
    bytes: Vec<u8>,
}

impl BackupPageAssembler {
    /// Writes `piece` at `offset`, discarding everything previously stored from that offset on. Offset 0
    /// therefore starts a new page, and a retry is idempotent.
    ///
    /// # Errors
    /// UNAVAILABLE if earlier pieces are missing. INVALID_ARGUMENT if the page would exceed
    /// [`REQUEST_BYTES_MAX`].
    pub(super) fn put(&mut self, offset: usize, piece: &[u8]) -> Result<(), Status> {
        if offset.saturating_add(piece.len()) > REQUEST_BYTES_MAX {
            return Err(invalid_field("offset", &"exceeds the maximum page size"));
        }
        if offset > self.bytes.len() {
            return Err(pieces_lost_error());
        }
        self.bytes.truncate(offset);
        self.bytes.extend_from_slice(piece);
        Ok(())
    }

    /// Consumes the buffer and returns the reassembled page.
    ///
    /// # Errors
    /// UNAVAILABLE if the page does not match the checksum `sha256`.
    pub(super) fn finish(self, sha256: &str) -> Result<Bytes, Status> {
        if super::backup::checksum(&self.bytes) != sha256 {
            return Err(pieces_lost_error());
        }
        Ok(self.bytes.into())
    }
}

fn pieces_lost_error() -> Status {
    Status::unavailable("pieces of the page were lost; send the page again")
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::{super::backup::checksum, *};

    #[test]
    fn the_assembler_accepts_repeated_pieces_but_rejects_gaps_and_oversized_pages() {
        let mut pieces = BackupPageAssembler::default();
        for (offset, piece) in [(0, "old"), (0, "a "), (2, "pa"), (2, "pa"), (4, "ge")] {
            assert_eq!(pieces.put(offset, piece.as_bytes()), Ok(()));
        }
        let mut rejection = |offset, piece: &[u8]| pieces.put(offset, piece).map_err(|status| status.code);
        assert_eq!(rejection(7, b"!"), Err(Code::Unavailable));
        assert_eq!(
            rejection(6, &vec![0; REQUEST_BYTES_MAX]),
            Err(Code::InvalidArgument)
        );
        assert_eq!(pieces.finish(&checksum(b"a page")), Ok("a page".into()));
        assert_eq!(
            BackupPageAssembler::default().finish(&checksum(b"a page")),
            Err(pieces_lost_error())
        );
    }
}
