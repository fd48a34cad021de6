//! A binary encoding of posts, signatures and votes that omits everything derivable from the membership
//! (decision 0053). Start at [`pack`] and [`unpack`].
//!
//! A signed statement takes about 1,000 bytes as text, but only its 64-byte signature carries information.
//! [`Reader`] rebuilds the rest, byte for byte. It verifies nothing, so its results are as untrusted as
//! decoded text.
//!
//! - **Member:** its index in the membership (1 byte).
//! - **Post:** the author (a member), the post id (32 bytes), the predecessor (32), the length of the content
//!   (2, big-endian), and the canonical content.
//! - **Signatures:** one bit per member, with the first member in the lowest bit, followed by 64 bytes for
//!   each bit that is set.
//! - **Anchor:** either 0 and the Router instance (16 bytes); or 1, the instance, the previous anchor (32),
//!   the selected record (32), and signatures.
//!
//! Every rebuilt value takes the membership's wire version. A value that would not be rebuilt exactly has no
//! compact form, so code that writes a value must read it back and compare.

mod plaintext;
mod reader;
mod signer_claim;
mod writer;

pub use plaintext::{pack, unpack};
pub(crate) use reader::DecodeContent;
pub use reader::{CompactError, CompactErrorKind, Reader};
pub use signer_claim::SignerClaim;
pub use writer::Writer;

/// The first byte of a genesis anchor.
const GENESIS_ANCHOR: u8 = 0;
/// The first byte of a completed re-anchor.
const COMPLETED_ANCHOR: u8 = 1;
