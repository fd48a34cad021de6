//! A checkpoint of 64 older, verified records, which a lazy engine loads instead of the records themselves
//! (decision 0063). Start at `RecordPageRow`.
//!
//! The row is binary, because loading a long conversation reads hundreds of them. Numbers and fields are
//! encoded as in a certified record's row. Each record's entry consists of:
//!
//! | part | bytes |
//! | - | - |
//! | hashes | record hash (32), anchor hash (32), intent hash (32) |
//! | post | author (16), post id (32), content length (4) |
//! | send key | 0 if none; otherwise 1 and the key as a field, then 1 and the wire version as a field |

use conclave_crypto::{AgentId, WireVersion};

use super::SendKey;
use super::certified_record::{RowReader, parse_chain_key, put_field};
use crate::store::{CorruptRowError, Key, Row, Table};
use crate::values::{AnchorHash, ConversationId, PostId, PostIntentHash, RecordHash};

/// The number of records in one checkpoint page.
pub const PAGE_RECORDS: u64 = 64;

/// Everything that the engine keeps in memory about an older certified record whose delivery has been
/// acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordMetadata {
    /// The record's hash.
    pub record_hash: RecordHash,
    /// The hash of the anchor under which the record was certified.
    pub anchor_hash: AnchorHash,
    /// The hash of the post's intent.
    pub intent_hash: PostIntentHash,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The post's id.
    pub post_id: PostId,
    /// The length in bytes of the post's canonical content.
    pub content_bytes: u32,
    /// The idempotency key that the host supplied for a local post, with the post's wire version.
    pub send_key: Option<(SendKey, WireVersion)>,
}

/// A checkpoint page that summarises [`PAGE_RECORDS`] consecutive records. It is derived from their rows and
/// never changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordPageRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The zero-based page number. The ordinal of the page's first record is this number times
    /// [`PAGE_RECORDS`].
    pub number: u64,
    /// The entries for exactly [`PAGE_RECORDS`] records, in chain order.
    pub records: Vec<RecordMetadata>,
}

const NO_KEY: u8 = 0;
const KEY: u8 = 1;

impl RecordPageRow {
    /// Creates a page from `records`, or returns `None` unless they fill exactly one page.
    pub fn from_records(
        conversation_id: ConversationId,
        number: u64,
        records: Vec<RecordMetadata>,
    ) -> Option<Self> {
        (records.len() as u64 == PAGE_RECORDS).then_some(RecordPageRow {
            conversation_id,
            number,
            records,
        })
    }

    /// Returns the key of a checkpoint page's row.
    pub fn key_for(conversation_id: ConversationId, number: u64) -> Key {
        Key::single(conversation_id).with(number)
    }
}

impl Row for RecordPageRow {
    const TABLE: Table = Table::RecordPages;

    fn key(&self) -> Key {
        Self::key_for(self.conversation_id, self.number)
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for metadata in &self.records {
            bytes.extend_from_slice(metadata.record_hash.as_bytes());
            bytes.extend_from_slice(metadata.anchor_hash.as_bytes());
            bytes.extend_from_slice(metadata.intent_hash.as_bytes());
            bytes.extend_from_slice(metadata.author_agent_id.as_bytes());
            bytes.extend_from_slice(metadata.post_id.as_bytes());
            bytes.extend_from_slice(&metadata.content_bytes.to_be_bytes());
            match &metadata.send_key {
                None => bytes.push(NO_KEY),
                Some((key, version)) => {
                    put_field(&mut bytes, KEY, key.as_str().as_bytes());
                    put_field(&mut bytes, KEY, version.to_string().as_bytes());
                }
            }
        }
        bytes
    }

    fn decode(key: &Key, bytes: &[u8]) -> Result<Self, CorruptRowError> {
        let (conversation_id, number) = parse_chain_key(Self::TABLE, key)?;
        RowReader::decode_exact(Self::TABLE, key, bytes, |reader| {
            Some(RecordPageRow {
                conversation_id,
                number,
                records: (0..PAGE_RECORDS)
                    .map(|_| read_metadata(reader))
                    .collect::<Option<_>>()?,
            })
        })
    }
}

fn read_metadata(reader: &mut RowReader<'_>) -> Option<RecordMetadata> {
    Some(RecordMetadata {
        record_hash: RecordHash::from_bytes(reader.read_array()?),
        anchor_hash: AnchorHash::from_bytes(reader.read_array()?),
        intent_hash: PostIntentHash::from_bytes(reader.read_array()?),
        author_agent_id: AgentId::from_bytes(reader.read_array()?),
        post_id: PostId::from_bytes(reader.read_array()?),
        content_bytes: u32::from_be_bytes(reader.read_array()?),
        send_key: match reader.read_array()? {
            [NO_KEY] => None,
            [KEY] => {
                let key = reader.read_text()?.try_into().ok()?;
                reader.read_array().filter(|kind| *kind == [KEY])?;
                Some((key, reader.read_text()?.parse().ok()?))
            }
            _ => return None,
        },
    })
}
