//! The methods of the `files` object, and their messages. Only the Worker calls these methods, and each is
//! safe to retry.

use bytes::Bytes;
use prost::Message;

/// The method that charges an upload to the caller's budget and authorises it. Takes an
/// [`UploadTicketRequest`] and returns an [`UploadTicket`].
pub(crate) const CREATE: &str = "create";
/// The method that redeems a ticket to start an upload. Takes a [`StartUploadRequest`] and returns a
/// [`StartedUpload`], or fails with ALREADY_EXISTS if the file is already stored.
pub(crate) const START: &str = "begin";
/// The method that stores one piece of an upload, which does not belong to a file yet. Takes a
/// [`PutFilePieceRequest`] and returns a [`FilePieceName`].
pub(crate) const PUT: &str = "put";
/// The method that commits the uploaded [`FilePieces`] as a file. The Worker must already have verified that
/// they match the digest.
pub(crate) const FINISH: &str = "finish";
/// The method that deletes the [`FilePieces`] of a failed upload right away, instead of an hour later.
pub(crate) const ABANDON: &str = "abandon";
/// The method that looks up a file's [`FileLength`]. Takes a [`FileRange`] in which only the digest is set.
pub(crate) const FIND: &str = "find";
/// The method that reads a [`FileRange`] of a file. Returns the bytes from the start of the range, stopping
/// early at the end of a stored piece.
pub(crate) const READ: &str = "read";

/// The rate limit category reported when a caller has too many file transfers in flight. The condition clears
/// within moments.
pub(crate) const BUSY: &str = "file_transfers";

#[derive(Message)]
pub(crate) struct UploadTicketRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) length: u64,
    /// The caller whose upload budget is charged, or empty to charge no one.
    #[prost(string, tag = "3")]
    pub(crate) payer: String,
    /// The principal id of the user who uploads the file, or `None` if the caller is not a user.
    #[prost(string, optional, tag = "4")]
    pub(crate) uploader: Option<String>,
}

#[derive(Message)]
pub(crate) struct UploadTicket {
    #[prost(string, tag = "1")]
    pub(crate) secret: String,
    #[prost(uint32, tag = "2")]
    pub(crate) lifetime_seconds: u32,
}

#[derive(Message)]
pub(crate) struct StartUploadRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    #[prost(string, tag = "2")]
    pub(crate) secret: String,
    /// The request's `content-length`, if it has one.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) length: Option<u64>,
}

#[derive(Message)]
pub(crate) struct StartedUpload {
    #[prost(uint64, tag = "1")]
    pub(crate) length: u64,
    /// The uploader from the [`UploadTicketRequest`]. The ticket may expire before the upload finishes.
    #[prost(string, optional, tag = "2")]
    pub(crate) uploader: Option<String>,
}

#[derive(Message)]
pub(crate) struct FileLength {
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
}

#[derive(Message)]
pub(crate) struct PutFilePieceRequest {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) data: Bytes,
    /// The caller whose share of the object's memory is charged for the transfer, or empty to charge no one.
    #[prost(string, tag = "2")]
    pub(crate) holder: String,
}

#[derive(Message)]
pub(crate) struct FilePieceName {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
}

#[derive(Message)]
pub(crate) struct FilePieces {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    /// The names of the pieces, in file order.
    #[prost(string, repeated, tag = "2")]
    pub(crate) names: Vec<String>,
    /// The uploader from the [`StartedUpload`].
    #[prost(string, optional, tag = "3")]
    pub(crate) uploader: Option<String>,
}

#[derive(Message)]
pub(crate) struct FileRange {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) start: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) length: u64,
    /// The caller whose share of the object's memory is charged for the transfer, as in
    /// [`PutFilePieceRequest`].
    #[prost(string, tag = "4")]
    pub(crate) holder: String,
}
