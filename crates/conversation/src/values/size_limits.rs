//! Size and nesting limits of the protocol's values.
//!
//! # Depth
//!
//! The protocol defines no nesting limit, but unbounded recursion would overflow a small stack. Only content
//! can nest freely, so the limit applies to content. Valid content must then fit into every container:
//!
//! | container of the content | levels above it |
//! |---|---|
//! | `PostIntent` | 1 |
//! | `ActionProposal.action.postIntent` | 3 |
//! | `ActionCertifiedRecord.recordCore.action.postIntent` | 4 |
//! | `CertifiedRecord.actionCertifiedRecord.recordCore.action.postIntent` | 5 |
//! | `CatchUpPage.item.actionCertifiedRecord.recordCore.action.postIntent` | 6 |
//!
//! Content may nest up to [`CONTENT_DEPTH_MAX`] levels, counting its array as the first level and each part
//! as the second. Container decoders accept [`VALUE_DEPTH_MAX`] = [`CONTENT_DEPTH_MAX`] +
//! [`CONTAINER_DEPTH_MAX`] levels. Apart from content, the deepest nesting is ten levels (an agent card's
//! signature inside a catch-up page that carries a GENESIS). These limits bound all recursion in this crate
//! and in the JSON parser, where each level uses a few hundred bytes of stack.

/// Minimum number of members in a conversation.
pub const MEMBERS_MIN: usize = 2;
/// Maximum number of members in a conversation.
pub const MEMBERS_MAX: usize = 32;
/// Minimum number of members in a group. A conversation with two members is a direct conversation.
pub const GROUP_MEMBERS_MIN: usize = 3;

/// Maximum length of a content value's canonical encoding, in bytes.
pub const CONTENT_BYTES_MAX: usize = 32_768;
/// Maximum nesting depth of a content value, including its own array.
pub const CONTENT_DEPTH_MAX: usize = 64;
/// Maximum nesting levels above a content value in any packet, reached in a `CatchUpPage`.
pub const CONTAINER_DEPTH_MAX: usize = 6;
/// Maximum nesting depth of any protocol value.
pub const VALUE_DEPTH_MAX: usize = CONTENT_DEPTH_MAX + CONTAINER_DEPTH_MAX;

/// Maximum canonical length of a plaintext or of any value in it, in bytes: the capacity of a 262,144-byte
/// body sealed to two members. The capacity is lower in larger conversations, and a test checks that their
/// largest artifact still fits.
pub const PLAINTEXT_BYTES_MAX: usize = 196_006;
/// Maximum plaintext bytes in a 262,144-byte body sealed to 32 members.
pub const PLAINTEXT_BYTES_MAX_AT_32_MEMBERS: usize = 192_159;
