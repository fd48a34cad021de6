//! A checkpoint of 64 verified old records. A lazy engine loads it instead of those records (decision 0074).
//! Start at `RecordPageRow`.
//!
//! It is binary, because a long conversation reads hundreds of them at each load. Numbers and fields are written as in a
//! certified record's row. Each record has:
//!
//! | part | bytes |
//! | - | - |
//! | hashes | the record's (32), the anchor's (32), the intent's (32) |
//! | post | the author (16), the post id (32), the length of the content (4) |
//! | send key | 0: none. 1 and the key as a field, then 1 and the post's wire version as a field |

use conclave_crypto::{AgentId, WireVersion};

use super::SendKey;
use super::certified::{RowReader, chain_position, put_field};
use crate::store::{Corruption, Key, Row, Table};
use crate::values::{AnchorHash, ConversationId, PostId, PostIntentHash, RecordHash};

/// The records of one page.
pub const PAGE_RECORDS: u64 = 64;

/// All that the engine keeps in memory of a certified record whose delivery is acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordFacts {
    /// The record's hash.
    pub record_hash: RecordHash,
    /// The anchor it was certified under.
    pub anchor_hash: AnchorHash,
    /// The hash of its post's intent.
    pub intent_hash: PostIntentHash,
    /// The post's author.
    pub author_agent_id: AgentId,
    /// The post.
    pub post_id: PostId,
    /// The length of the post's canonical content.
    pub content_bytes: u32,
    /// The host's key for a local post, with the post's wire version.
    pub send_key: Option<(SendKey, WireVersion)>,
}

/// The facts of [`PAGE_RECORDS`] records in a row. It follows from their rows, and never changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordPageRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The page's number, from 0. Its first record has [`PAGE_RECORDS`] times this ordinal.
    pub number: u64,
    /// Exactly [`PAGE_RECORDS`], in the order of the chain.
    pub records: Vec<RecordFacts>,
}

const NO_KEY: u8 = 0;
const KEY: u8 = 1;

impl RecordPageRow {
    /// The page of these records, if they are as many as a page has.
    pub fn of(conversation_id: ConversationId, number: u64, records: Vec<RecordFacts>) -> Option<Self> {
        (records.len() as u64 == PAGE_RECORDS).then_some(RecordPageRow {
            conversation_id,
            number,
            records,
        })
    }

    /// The key of a page.
    pub fn key_of(conversation_id: ConversationId, number: u64) -> Key {
        Key::of(conversation_id).with(number)
    }
}

impl Row for RecordPageRow {
    const TABLE: Table = Table::RecordPages;

    fn key(&self) -> Key {
        Self::key_of(self.conversation_id, self.number)
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for facts in &self.records {
            bytes.extend_from_slice(facts.record_hash.as_bytes());
            bytes.extend_from_slice(facts.anchor_hash.as_bytes());
            bytes.extend_from_slice(facts.intent_hash.as_bytes());
            bytes.extend_from_slice(facts.author_agent_id.as_bytes());
            bytes.extend_from_slice(facts.post_id.as_bytes());
            bytes.extend_from_slice(&facts.content_bytes.to_be_bytes());
            match &facts.send_key {
                None => bytes.push(NO_KEY),
                Some((key, version)) => {
                    put_field(&mut bytes, KEY, key.as_str().as_bytes());
                    put_field(&mut bytes, KEY, version.to_string().as_bytes());
                }
            }
        }
        bytes
    }

    fn decode(key: &Key, bytes: &[u8]) -> Result<Self, Corruption> {
        let (conversation_id, number) = chain_position(Self::TABLE, key)?;
        RowReader::read_whole(Self::TABLE, key, bytes, |reader| {
            Some(RecordPageRow {
                conversation_id,
                number,
                records: (0..PAGE_RECORDS).map(|_| facts(reader)).collect::<Option<_>>()?,
            })
        })
    }
}

fn facts(reader: &mut RowReader<'_>) -> Option<RecordFacts> {
    Some(RecordFacts {
        record_hash: RecordHash::from_bytes(reader.array()?),
        anchor_hash: AnchorHash::from_bytes(reader.array()?),
        intent_hash: PostIntentHash::from_bytes(reader.array()?),
        author_agent_id: AgentId::from_bytes(reader.array()?),
        post_id: PostId::from_bytes(reader.array()?),
        content_bytes: u32::from_be_bytes(reader.array()?),
        send_key: match reader.array()? {
            [NO_KEY] => None,
            [KEY] => {
                let key = reader.text()?.try_into().ok()?;
                reader.array().filter(|kind| *kind == [KEY])?;
                Some((key, reader.text()?.parse().ok()?))
            }
            _ => return None,
        },
    })
}
