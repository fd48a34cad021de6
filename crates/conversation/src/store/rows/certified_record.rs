//! The row that stores a certified record, and its binary encoding (decision 0053). Start at
//! `CertifiedRecordRow`.
//!
//! The row can be decoded without a membership, so that a transition can add a signature to it. The engine
//! rebuilds and verifies the signed texts. Numbers are big-endian, and a *field* is a 4-byte length followed
//! by that many bytes. The row consists of these parts, with sizes in bytes:
//!
//! - Hashes: the record hash (32) and the anchor hash (32).
//! - Origin: a tag (1), which is 0 for a local post, 1 for a local post followed by its send key as a field,
//!   or 2 (pending) or 3 (acknowledged) for a remote post followed by its delivery token (32) and sequence
//!   number (8).
//! - Action: 0 followed by a compact post as a field, or 1 followed by the canonical text as a field.
//! - Signatures, then votes: a count (1), then for each either the member's index (1) and a signature (64),
//!   or 128 + the index (1) and the canonical text as a field.

use super::SendKey;
use crate::store::{CorruptRowError, Key, KeyPart, Row, Table};
use crate::values::{AnchorHash, ConversationId, DeliveryToken, RecordHash};

/// A certified record with all its evidence.
///
/// Keyed by ordinal, so that history is read in order and no two records share an ordinal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertifiedRecordRow {
    /// The conversation's id.
    pub conversation_id: ConversationId,
    /// The record's zero-based index in the chain.
    pub ordinal: u64,
    /// The record's hash.
    pub record_hash: RecordHash,
    /// The hash of the anchor under which the record was certified.
    pub anchor_hash: AnchorHash,
    /// Whether the post is local or remote, with its send key or the state of its delivery to the host.
    pub origin: PostOrigin,
    /// The action and its evidence.
    pub packed: PackedRecord,
}

/// Who wrote a certified post, with the local state kept for it: a send key or a delivery state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PostOrigin {
    /// The local agent wrote the post. Holds the idempotency key, if the host supplied one.
    Local(Option<SendKey>),
    /// Another member wrote the post. Only the delivery state is stored, because the message for the host is
    /// derived from the record.
    Remote(DeliveryState),
}

/// The state of delivering another member's post to the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliveryState {
    /// The stable, opaque token with which the host acknowledges the delivery.
    pub delivery_token: DeliveryToken,
    /// Sequence number in local commit order, from 0.
    pub delivery_sequence: u64,
    /// Whether the host has acknowledged the delivery.
    pub acknowledged: bool,
}

/// A record's action and evidence in compact form, omitting whatever can be derived from the membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedRecord {
    /// The action, from which the record core is derived.
    pub action: PackedAction,
    /// The action signatures, in ascending order of member index.
    pub signatures: Vec<PackedStatement>,
    /// The durability votes, in ascending order of member index.
    pub votes: Vec<PackedStatement>,
}

/// The stored form of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PackedAction {
    /// A post in the encoding of [`crate::compact`].
    Post(Vec<u8>),
    /// The canonical text of an action that has no compact form, such as a GENESIS.
    Text(Vec<u8>),
}

/// One member's signature or vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedStatement {
    /// The signer's index in the membership, below 128.
    pub member: u8,
    /// The signed message.
    pub form: StatementForm,
}

/// The stored form of a signed message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StatementForm {
    /// The signature alone, from which the rest of the message can be rebuilt.
    Signature([u8; 64]),
    /// The canonical text of a message that cannot be rebuilt exactly, for example because it uses a
    /// different wire version.
    Text(Vec<u8>),
}

const LOCAL: u8 = 0;
const LOCAL_WITH_KEY: u8 = 1;
const PENDING: u8 = 2;
const ACKNOWLEDGED: u8 = 3;

const POST: u8 = 0;
const TEXT: u8 = 1;

/// The flag that is set on a member's index when its signature or vote is stored as text.
const AS_TEXT: u8 = 128;

impl PackedRecord {
    /// Encodes the action, signatures and votes, which form the last part of a record's row.
    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        match &self.action {
            PackedAction::Post(post) => put_field(&mut bytes, POST, post),
            PackedAction::Text(text) => put_field(&mut bytes, TEXT, text),
        }
        for statements in [&self.signatures, &self.votes] {
            bytes.push(statements.len() as u8);
            for PackedStatement { member, form } in statements {
                match form {
                    StatementForm::Signature(signature) => {
                        bytes.push(*member);
                        bytes.extend_from_slice(signature);
                    }
                    StatementForm::Text(text) => put_field(&mut bytes, AS_TEXT | member, text),
                }
            }
        }
        bytes
    }
}

impl CertifiedRecordRow {
    /// Returns the key of the record at index `ordinal` in a conversation's chain.
    pub fn key_for(conversation_id: ConversationId, ordinal: u64) -> Key {
        Key::single(conversation_id).with(ordinal)
    }
}

impl Row for CertifiedRecordRow {
    const TABLE: Table = Table::CertifiedRecords;

    fn key(&self) -> Key {
        Self::key_for(self.conversation_id, self.ordinal)
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = [*self.record_hash.as_bytes(), *self.anchor_hash.as_bytes()].concat();
        match &self.origin {
            PostOrigin::Local(None) => bytes.push(LOCAL),
            PostOrigin::Local(Some(key)) => put_field(&mut bytes, LOCAL_WITH_KEY, key.as_str().as_bytes()),
            PostOrigin::Remote(delivery) => {
                bytes.push(if delivery.acknowledged {
                    ACKNOWLEDGED
                } else {
                    PENDING
                });
                bytes.extend_from_slice(delivery.delivery_token.as_bytes());
                bytes.extend_from_slice(&delivery.delivery_sequence.to_be_bytes());
            }
        }
        bytes.extend(self.packed.encode());
        bytes
    }

    fn decode(key: &Key, bytes: &[u8]) -> Result<Self, CorruptRowError> {
        let (conversation_id, ordinal) = parse_chain_key(Self::TABLE, key)?;
        RowReader::decode_exact(Self::TABLE, key, bytes, |reader| {
            reader.read_certified_row(conversation_id, ordinal)
        })
    }
}

/// Parses a key that consists of a conversation id and a number (a record ordinal or page number).
pub(super) fn parse_chain_key(table: Table, key: &Key) -> Result<(ConversationId, u64), CorruptRowError> {
    let position = match key.parts() {
        [KeyPart::Text(id), KeyPart::Number(number)] => id.parse().ok().zip(Some(*number)),
        _ => None,
    };
    position.ok_or_else(|| CorruptRowError::at(table, key, "the key is not a chain position"))
}

pub(super) fn put_field(bytes: &mut Vec<u8>, kind: u8, field: &[u8]) {
    bytes.push(kind);
    bytes.extend_from_slice(&(field.len() as u32).to_be_bytes());
    bytes.extend_from_slice(field);
}

/// A cursor over a row's bytes. Each method returns `None` if the remaining bytes do not start with the value
/// it expects.
pub(super) struct RowReader<'a>(&'a [u8]);

impl RowReader<'_> {
    /// Decodes a row with `read`, which must consume all of `bytes`.
    pub(super) fn decode_exact<R>(
        table: Table,
        key: &Key,
        bytes: &[u8],
        read: impl FnOnce(&mut RowReader<'_>) -> Option<R>,
    ) -> Result<R, CorruptRowError> {
        let mut reader = RowReader(bytes);
        read(&mut reader).filter(|_| reader.0.is_empty()).ok_or_else(|| {
            let problem = format!("it is malformed after {} bytes", bytes.len() - reader.0.len());
            CorruptRowError::at(table, key, problem)
        })
    }

    fn read_certified_row(
        &mut self,
        conversation_id: ConversationId,
        ordinal: u64,
    ) -> Option<CertifiedRecordRow> {
        Some(CertifiedRecordRow {
            conversation_id,
            ordinal,
            record_hash: RecordHash::from_bytes(self.read_array()?),
            anchor_hash: AnchorHash::from_bytes(self.read_array()?),
            origin: self.read_post_origin()?,
            packed: PackedRecord {
                action: match self.read_array()? {
                    [POST] => PackedAction::Post(self.read_field()?),
                    [TEXT] => PackedAction::Text(self.read_field()?),
                    _ => return None,
                },
                signatures: self.read_statements()?,
                votes: self.read_statements()?,
            },
        })
    }

    fn read_post_origin(&mut self) -> Option<PostOrigin> {
        Some(match self.read_array()? {
            [LOCAL] => PostOrigin::Local(None),
            [LOCAL_WITH_KEY] => PostOrigin::Local(Some(self.read_text()?.try_into().ok()?)),
            [state @ (PENDING | ACKNOWLEDGED)] => PostOrigin::Remote(DeliveryState {
                delivery_token: DeliveryToken::from_bytes(self.read_array()?),
                delivery_sequence: u64::from_be_bytes(self.read_array()?),
                acknowledged: state == ACKNOWLEDGED,
            }),
            _ => return None,
        })
    }

    /// Reads a list of signatures or votes, whose member indexes must be strictly ascending.
    fn read_statements(&mut self) -> Option<Vec<PackedStatement>> {
        let [count] = self.read_array()?;
        let mut statements: Vec<PackedStatement> = Vec::new();
        for _ in 0..count {
            let [first] = self.read_array()?;
            let member = first & !AS_TEXT;
            if statements.last().is_some_and(|last| last.member >= member) {
                return None;
            }
            let form = match first & AS_TEXT {
                0 => StatementForm::Signature(self.read_array()?),
                _ => StatementForm::Text(self.read_field()?),
            };
            statements.push(PackedStatement { member, form });
        }
        Some(statements)
    }

    fn read_field(&mut self) -> Option<Vec<u8>> {
        let length = u32::from_be_bytes(self.read_array()?);
        Some(self.0.split_off(..length as usize)?.to_vec())
    }

    pub(super) fn read_text(&mut self) -> Option<String> {
        String::from_utf8(self.read_field()?).ok()
    }

    pub(super) fn read_array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }
}
