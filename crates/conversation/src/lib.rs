#![forbid(unsafe_code)]
//! The conversation engine: a state machine that takes verified messages, and returns transitions to persist
//! and messages to send.
//!
//! In this crate, *the specification* is Social Harness's "Addressed conversation history".
//! `docs/specifications.md` links to it and lists our deviations. A title in quotation marks, such as
//! "Addresses and membership", refers to one of its sections.
//!
//! The crate does no I/O, and has no clock or source of randomness. Each module depends only on those listed
//! above it.
//!
//! | module | purpose |
//! | - | - |
//! | [`values`] | the specification's closed values, with their canonical bytes and hashes |
//! | [`membership`], [`address`] | a conversation's members, and the address a host uses for it |
//! | [`certificates`] | thresholds, signed statements, maps of signers |
//! | [`verification`] | checks well-formed values against a membership |
//! | [`compact`] | a binary form of posts and signatures, for the store and the wire |
//! | [`outer_message`] | encrypts messages to the members, and decrypts them |
//! | [`delivered_message`] | the host's view of a certified record |
//! | [`binding`] | maps conversations onto the backend: topics, framing, invitations |
//! | [`store`] | an endpoint's tables, and the transitions that change them |
//! | [`engine`] | turns each input into transitions to commit and effects to run; start here |
//! | [`export`] | verifies an exported history with only the Registry's key |

// Never discard an error silently: either report it, or justify ignoring it in the `reason` of an `expect`
// attribute.
#![warn(clippy::let_underscore_must_use)]

pub mod address;
pub mod binding;
pub mod certificates;
pub mod compact;
pub mod delivered_message;
pub mod engine;
pub mod export;
pub mod membership;
pub mod outer_message;
pub mod store;
pub mod values;
pub mod verification;

#[cfg(any(test, feature = "test-support"))]
pub mod test_support;
