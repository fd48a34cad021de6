//! Parses the MLS wire structures (RFC 9420) that admission needs.
//!
//! Signatures, epochs, suites and lifetimes are not checked, because the backend has no group state. The
//! reader never panics, never allocates, and never trusts a declared length.
//!
//! - [`reader`]: reads integers, and vectors with a length header of one, two or four bytes;
//! - [`message`]: parses an MLSMessage that contains a PublicMessage or a PrivateMessage;
//! - `skip_structures`: skips the structures inside a PublicMessage to find its end;
//! - `writer`: writes the vectors that a signature covers.

pub mod message;
pub mod reader;
mod skip_structures;
pub(crate) mod writer;

pub use message::{ContentType, MessageFraming};
pub use reader::MalformedMls;
