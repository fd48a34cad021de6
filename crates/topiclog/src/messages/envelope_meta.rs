//! Builds and reads the metadata of a stored envelope.

use bytes::Bytes;
use conclave_proto::{
    conclave::internal::v1::{StoredEnvelope, store_response::Receipt},
    xmtp::backend::v1::{Cursor, EnvelopeMeta, MessageHash, Topic, message_hash::Hash},
};
use conclave_sql::INTEGER_MAX;

/// The highest sequence id: the largest integer that the SQL interface represents exactly (API-286).
pub const SEQUENCE_ID_MAX: u64 = INTEGER_MAX as u64;

pub(crate) fn build(
    topic: Bytes,
    hash: Bytes,
    is_commit_or_proposal: bool,
    receipt: Receipt,
) -> EnvelopeMeta {
    EnvelopeMeta {
        cursor: Some(Cursor {
            sequence_id: receipt.sequence_id,
        }),
        server_ns: receipt.server_ns,
        message_hash: Some(MessageHash {
            hash: Some(Hash::Sha256(hash)),
        }),
        topic: Some(Topic { topic }),
        expiry_ns: receipt.expiry_ns,
        is_commit_or_proposal,
    }
}

/// Returns the envelope's topic, or an empty slice if it has none. A real topic is never empty.
pub(crate) fn envelope_topic(stored: &StoredEnvelope) -> &[u8] {
    let topic = stored.meta.as_ref().and_then(|meta| meta.topic.as_ref());
    topic.map_or(&[], |topic| &topic.topic)
}
