//! The methods of the object `files`, and their messages. Only the Worker calls them, and each is safe to run twice.

use bytes::Bytes;
use prost::Message;

/// [`Create`], answered by [`Ticket`]: charges an upload to its caller's budget.
pub(crate) const CREATE: &str = "create";
/// [`Begin`], answered by [`Length`]: uses a ticket. ALREADY_EXISTS if the file is stored.
pub(crate) const BEGIN: &str = "begin";
/// [`Put`], answered by [`PieceName`]: writes a piece that belongs to no file yet.
pub(crate) const PUT: &str = "put";
/// [`Pieces`]: makes them a file. The Worker has checked that they have the digest.
pub(crate) const FINISH: &str = "finish";
/// [`Pieces`]: deletes those of a failed upload now, instead of an hour later.
pub(crate) const ABANDON: &str = "abandon";
/// [`Range`] with only a digest, answered by [`Length`].
pub(crate) const FIND: &str = "find";
/// [`Range`], answered by its first bytes, as far as they lie in one piece.
pub(crate) const READ: &str = "read";

/// The limit at which a caller has too many transfers under way. It has room again within moments.
pub(crate) const BUSY: &str = "file_transfers";

#[derive(Message)]
pub(crate) struct Create {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) length: u64,
    /// The caller whose budget pays. Empty for nobody.
    #[prost(string, tag = "3")]
    pub(crate) payer: String,
}

#[derive(Message)]
pub(crate) struct Ticket {
    #[prost(string, tag = "1")]
    pub(crate) secret: String,
    #[prost(uint32, tag = "2")]
    pub(crate) lifetime_seconds: u32,
}

#[derive(Message)]
pub(crate) struct Begin {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    #[prost(string, tag = "2")]
    pub(crate) secret: String,
    /// The request's `content-length`, if it has one.
    #[prost(uint64, optional, tag = "3")]
    pub(crate) length: Option<u64>,
}

#[derive(Message)]
pub(crate) struct Length {
    #[prost(uint64, tag = "1")]
    pub(crate) bytes: u64,
}

#[derive(Message)]
pub(crate) struct Put {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) data: Bytes,
    /// The caller whose quota of the object's memory is used. Empty for nobody.
    #[prost(string, tag = "2")]
    pub(crate) holder: String,
}

#[derive(Message)]
pub(crate) struct PieceName {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
}

#[derive(Message)]
pub(crate) struct Pieces {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    /// In the order of their bytes.
    #[prost(string, repeated, tag = "2")]
    pub(crate) names: Vec<String>,
}

#[derive(Message)]
pub(crate) struct Range {
    #[prost(bytes = "bytes", tag = "1")]
    pub(crate) digest: Bytes,
    #[prost(uint64, tag = "2")]
    pub(crate) start: u64,
    #[prost(uint64, tag = "3")]
    pub(crate) length: u64,
    /// As in [`Put`].
    #[prost(string, tag = "4")]
    pub(crate) holder: String,
}
