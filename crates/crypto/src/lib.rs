#![forbid(unsafe_code)]
//! The lowest layer of the conversation protocol (layer 1): canonical JSON, identifiers, agent cards, signed
//! messages and sealed bodies. The formats and the strict Ed25519 profile follow the Social Harness
//! specification (`docs/specifications.md`).
//!
//! The crate has no I/O or clock, and the caller supplies [`Randomness`]. Untrusted bytes are parsed into an
//! unverified `EncodedResponse…` value. Only verification turns it into an [`AgentCard`] or a
//! [`SignedMessage`].
//!
//! | module | purpose |
//! | - | - |
//! | [`wire_constants`] | the wire strings that may change between versions |
//! | [`canonical_json`] | encodes RFC 8785 JSON, and rejects any other encoding |
//! | [`base64url`] | strict base64url encoding and decoding |
//! | [`identifiers`] | nominal identifiers (`agt_…`), and the macro that declares more of them |
//! | [`agent_name`], [`issued_at`], [`wire_version`] | the other scalar values |
//! | [`key`] | strict Ed25519 keys, JWKs, thumbprints and derived X25519 keys |
//! | [`agent_card`], [`signed_message`] | the two signed artifacts, which share the `jws` format |
//! | [`x25519`] | key agreement; `precomputed_tables` speeds it up for frequent recipients |
//! | [`chacha`] | the cipher for private topics and invitations |
//! | [`sealed_body`] | a body encrypted to the recipients of one message |
//! | [`registration`] | the request that an agent signs to register |
//! | [`user`] | user ids, and the agent cards of a user's devices |
//! | [`agent_proof`] | the token that authenticates an agent to a deployment |
//! | [`invitation_topic`] | the topic on which an agent receives invitations |
//! | [`registry_keys`] | the keys that may sign agent cards, and their rotation |
//! | [`timestamp`] | the Registry's signature over a hash and the current time |
//! | [`randomness`] | the source of random bytes |
//! | [`test_hook`] | lets tests count or cache expensive computations |

pub mod agent_card;
pub mod agent_name;
pub mod agent_proof;
pub mod base64url;
pub mod canonical_json;
pub mod chacha;
pub mod identifiers;
pub mod invitation_topic;
pub mod issued_at;
mod jws;
pub mod key;
mod precomputed_tables;
pub mod randomness;
pub mod registration;
pub mod registry_keys;
mod schema_error;
pub mod sealed_body;
pub mod signed_message;
pub mod test_hook;
pub mod timestamp;
pub mod user;
pub mod wire_constants;
pub mod wire_version;
pub mod x25519;

pub use agent_card::{AgentCard, AgentCardVerificationError, EncodedAgentCard};
pub use agent_name::AgentName;
pub use identifiers::{
    AgentCardDigest, AgentId, MessageId, OperationId, PrincipalId, RouterInstanceId, SignedMessageDigest,
};
pub use issued_at::IssuedAt;
pub use key::{AgentKey, PublicJwk, PublicKey, Signature};
pub use randomness::Randomness;
pub use registry_keys::{RegistryKeys, TrustedKeys};
pub use signed_message::{
    EncodedSignedMessage, SignedMessage, SignedMessageSigningError, SignedMessageVerificationError,
};
pub use user::UserId;
pub use wire_version::{HISTORY_WIRE_VERSIONS, LIVE_WIRE_VERSIONS, WIRE_VERSION, WireVersion, WireVersions};

/// Lets [`nominal_identifier!`] refer to serde from any crate.
#[doc(hidden)]
pub use serde as __serde;
