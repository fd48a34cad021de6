//! A binary form of posts, signatures and votes that omits all that follows from the membership (decision 0053). Start at
//! [`pack`] and [`unpack`].
//!
//! A signed statement takes about 1,000 bytes as text, but only its 64-byte signature is information. [`Reader`] rebuilds the
//! rest, byte for byte. It verifies nothing: its results are as untrusted as decoded text.
//!
//! | part | bytes |
//! | - | - |
//! | member | its index in the membership (1) |
//! | post | author (a member), post id (32), predecessor (32), length of the content (2, big-endian), canonical content |
//! | signatures | one bit for each member, the first member's in the lowest bit; then 64 for each bit that is set |
//! | anchor | 0 and the Router instance (16); or 1, the instance, the previous anchor (32), the selected record (32), signatures |
//!
//! Every rebuilt value has the version of the membership. A value that would be rebuilt differently has no compact form, so
//! whoever writes one must read it back and compare.

mod claim;
mod plaintext;
mod reader;
mod writer;

pub use claim::Claim;
pub use plaintext::{pack, unpack};
pub(crate) use reader::DecodeContent;
pub use reader::{CompactError, Problem, Reader};
pub use writer::Writer;

/// The first byte of a genesis anchor.
const GENESIS_ANCHOR: u8 = 0;
/// The first byte of a completed re-anchor.
const COMPLETED_ANCHOR: u8 = 1;
