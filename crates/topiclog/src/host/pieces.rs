//! Joins the pieces of a backup's page, for an operator behind a proxy that limits the size of a request.

use bytes::Bytes;
use conclave_grpc_web::Status;

use crate::command::{REQUEST_BYTES_MAX, invalid};

/// The start of one page. It is kept in memory only: after a restart, the operator sends the page again.
#[derive(Debug, Default)]
pub(super) struct Pieces {
    bytes: Vec<u8>,
}

impl Pieces {
    /// Puts `piece` at `offset`, and drops what was after it. So offset 0 begins a new page, and a repeat changes nothing.
    ///
    /// # Errors
    /// UNAVAILABLE if earlier pieces are missing. INVALID_ARGUMENT if the page would exceed [`REQUEST_BYTES_MAX`].
    pub(super) fn put(&mut self, offset: usize, piece: &[u8]) -> Result<(), Status> {
        if offset.saturating_add(piece.len()) > REQUEST_BYTES_MAX {
            return Err(invalid("offset", &"no page is that long"));
        }
        if offset > self.bytes.len() {
            return Err(lost());
        }
        self.bytes.truncate(offset);
        self.bytes.extend_from_slice(piece);
        Ok(())
    }

    /// Returns the joined page, and frees the memory.
    ///
    /// # Errors
    /// UNAVAILABLE unless the page has the checksum `sha256`.
    pub(super) fn finish(self, sha256: &str) -> Result<Bytes, Status> {
        if super::backup::checksum(&self.bytes) != sha256 {
            return Err(lost());
        }
        Ok(self.bytes.into())
    }
}

fn lost() -> Status {
    Status::unavailable("pieces of the page were lost; send the page again")
}

#[cfg(test)]
mod tests {
    use conclave_grpc_web::Code;

    use super::{super::backup::checksum, *};

    #[test]
    fn pieces_may_be_repeated_but_leave_no_gap_and_have_a_limit() {
        let mut pieces = Pieces::default();
        for (offset, piece) in [(0, "old"), (0, "a "), (2, "pa"), (2, "pa"), (4, "ge")] {
            assert_eq!(pieces.put(offset, piece.as_bytes()), Ok(()));
        }
        let mut refusal = |offset, piece: &[u8]| pieces.put(offset, piece).map_err(|status| status.code);
        assert_eq!(refusal(7, b"!"), Err(Code::Unavailable));
        assert_eq!(
            refusal(6, &vec![0; REQUEST_BYTES_MAX]),
            Err(Code::InvalidArgument)
        );
        assert_eq!(pieces.finish(&checksum(b"a page")), Ok("a page".into()));
        assert_eq!(Pieces::default().finish(&checksum(b"a page")), Err(lost()));
    }
}
