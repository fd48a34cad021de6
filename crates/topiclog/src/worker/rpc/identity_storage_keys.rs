//! Builds the storage keys of normalised handles and identifiers. Like a topic, each key hashes to a shard.

use bytes::Bytes;
use conclave_identity::{
    InboxHandle,
    lookup::{IdentifierKey, LookupKind},
};

/// Returns the storage key for the claim on `handle`.
pub(crate) fn for_handle(handle: &InboxHandle) -> Bytes {
    tagged_key("handle", handle.as_str().as_bytes())
}

/// Returns the storage key for the inbox associations of `identifier`.
pub(crate) fn for_identifier(identifier: &IdentifierKey) -> Bytes {
    let tag = match identifier.kind {
        LookupKind::Ethereum => "ethereum",
        LookupKind::Passkey => "passkey",
    };
    tagged_key(tag, &identifier.key)
}

/// Builds `tag:content`. Tags contain no colon, so keys of different kinds cannot collide.
fn tagged_key(tag: &str, content: &[u8]) -> Bytes {
    [tag.as_bytes(), b":", content].concat().into()
}
