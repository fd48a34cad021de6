//! The one row of a certified record, and its binary encoding (decision 0053). Start at `CertifiedRecordRow`.
//!
//! The row decodes without a membership, so that a transition can add a signature to it. The engine rebuilds and verifies the
//! signed texts. Numbers are big-endian, and a *field* is its length (4 bytes) and its bytes.
//!
//! | part | bytes |
//! | - | - |
//! | hashes | the record's (32), the anchor's (32) |
//! | origin | 0: local. 1: local, and the send key as a field. 2: pending, or 3: acknowledged, then token (32) and sequence (8) |
//! | action | 0 and a compact post as a field, or 1 and the text as a field |
//! | signatures, then votes | a count (1). For each: the member's index (1) and a signature (64), or 128 + the index and the text as a field |

use super::SendKey;
use crate::store::{Corruption, Key, KeyPart, Row, Table};
use crate::values::{AnchorHash, ConversationId, DeliveryToken, RecordHash};

/// A certified record with all its evidence.
///
/// Keyed by ordinal, so that history is read in order and no two records share an ordinal.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CertifiedRecordRow {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The index in the chain, from 0.
    pub ordinal: u64,
    /// The record's hash.
    pub record_hash: RecordHash,
    /// The anchor it was certified under.
    pub anchor_hash: AnchorHash,
    /// Whose post it is, and what the host must still learn about it.
    pub origin: Origin,
    /// The action and its evidence.
    pub packed: PackedRecord,
}

/// What remains of a post's intent, or of its delivery.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The local agent wrote the post, under this key if the host gave one.
    Local(Option<SendKey>),
    /// Another member wrote it. The message for the host follows from the record.
    Remote(DeliveryState),
}

/// The delivery of a remote post to the host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeliveryState {
    /// The stable opaque token.
    pub delivery_token: DeliveryToken,
    /// Sequence number in local commit order, from 0.
    pub delivery_sequence: u64,
    /// Whether the host accepted it.
    pub acknowledged: bool,
}

/// A record's action and evidence, without what follows from the membership.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PackedRecord {
    /// The action, from which the record core follows.
    pub action: PackedAction,
    /// The action signatures, ascending by member.
    pub signatures: Vec<PackedStatement>,
    /// The durability votes, ascending by member.
    pub votes: Vec<PackedStatement>,
}

/// The stored form of an action.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PackedAction {
    /// A post of [`crate::compact`].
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
    /// The signature, from which the message is rebuilt.
    Signature([u8; 64]),
    /// The canonical text of a message that would be rebuilt differently, for example under another version.
    Text(Vec<u8>),
}

const LOCAL: u8 = 0;
const LOCAL_WITH_KEY: u8 = 1;
const PENDING: u8 = 2;
const ACKNOWLEDGED: u8 = 3;

const POST: u8 = 0;
const TEXT: u8 = 1;

/// Added to a member's index if its statement is text.
const AS_TEXT: u8 = 128;

impl PackedRecord {
    /// The end of a record's row, from its action on.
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
    /// The key of the record at a position of the chain.
    pub fn key_of(conversation_id: ConversationId, ordinal: u64) -> Key {
        Key::of(conversation_id).with(ordinal)
    }
}

impl Row for CertifiedRecordRow {
    const TABLE: Table = Table::CertifiedRecords;

    fn key(&self) -> Key {
        Self::key_of(self.conversation_id, self.ordinal)
    }

    fn encode(&self) -> Vec<u8> {
        let mut bytes = [*self.record_hash.as_bytes(), *self.anchor_hash.as_bytes()].concat();
        match &self.origin {
            Origin::Local(None) => bytes.push(LOCAL),
            Origin::Local(Some(key)) => put_field(&mut bytes, LOCAL_WITH_KEY, key.as_str().as_bytes()),
            Origin::Remote(delivery) => {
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

    fn decode(key: &Key, bytes: &[u8]) -> Result<Self, Corruption> {
        let (conversation_id, ordinal) = chain_position(Self::TABLE, key)?;
        RowReader::read_whole(Self::TABLE, key, bytes, |reader| {
            reader.row(conversation_id, ordinal)
        })
    }
}

/// Reads a key that is a conversation and a number.
pub(super) fn chain_position(table: Table, key: &Key) -> Result<(ConversationId, u64), Corruption> {
    let position = match key.parts() {
        [KeyPart::Text(id), KeyPart::Number(number)] => id.parse().ok().zip(Some(*number)),
        _ => None,
    };
    position.ok_or_else(|| Corruption::at(table, key, "the key is no position in a chain"))
}

pub(super) fn put_field(bytes: &mut Vec<u8>, kind: u8, field: &[u8]) {
    bytes.push(kind);
    bytes.extend_from_slice(&(field.len() as u32).to_be_bytes());
    bytes.extend_from_slice(field);
}

/// A cursor over a row's bytes. Each method returns `None` if the unread bytes do not begin with its part.
pub(super) struct RowReader<'a>(&'a [u8]);

impl RowReader<'_> {
    /// Decodes a row with `read`, which must take all of its `bytes`.
    pub(super) fn read_whole<R>(
        table: Table,
        key: &Key,
        bytes: &[u8],
        read: impl FnOnce(&mut RowReader<'_>) -> Option<R>,
    ) -> Result<R, Corruption> {
        let mut reader = RowReader(bytes);
        read(&mut reader).filter(|_| reader.0.is_empty()).ok_or_else(|| {
            let problem = format!("it is malformed after {} bytes", bytes.len() - reader.0.len());
            Corruption::at(table, key, problem)
        })
    }

    fn row(&mut self, conversation_id: ConversationId, ordinal: u64) -> Option<CertifiedRecordRow> {
        Some(CertifiedRecordRow {
            conversation_id,
            ordinal,
            record_hash: RecordHash::from_bytes(self.array()?),
            anchor_hash: AnchorHash::from_bytes(self.array()?),
            origin: self.origin()?,
            packed: PackedRecord {
                action: match self.array()? {
                    [POST] => PackedAction::Post(self.field()?),
                    [TEXT] => PackedAction::Text(self.field()?),
                    _ => return None,
                },
                signatures: self.statements()?,
                votes: self.statements()?,
            },
        })
    }

    fn origin(&mut self) -> Option<Origin> {
        Some(match self.array()? {
            [LOCAL] => Origin::Local(None),
            [LOCAL_WITH_KEY] => Origin::Local(Some(self.text()?.try_into().ok()?)),
            [state @ (PENDING | ACKNOWLEDGED)] => Origin::Remote(DeliveryState {
                delivery_token: DeliveryToken::from_bytes(self.array()?),
                delivery_sequence: u64::from_be_bytes(self.array()?),
                acknowledged: state == ACKNOWLEDGED,
            }),
            _ => return None,
        })
    }

    /// Reads statements whose members strictly ascend.
    fn statements(&mut self) -> Option<Vec<PackedStatement>> {
        let [count] = self.array()?;
        let mut statements: Vec<PackedStatement> = Vec::new();
        for _ in 0..count {
            let [first] = self.array()?;
            let member = first & !AS_TEXT;
            if statements.last().is_some_and(|last| last.member >= member) {
                return None;
            }
            let form = match first & AS_TEXT {
                0 => StatementForm::Signature(self.array()?),
                _ => StatementForm::Text(self.field()?),
            };
            statements.push(PackedStatement { member, form });
        }
        Some(statements)
    }

    fn field(&mut self) -> Option<Vec<u8>> {
        let length = u32::from_be_bytes(self.array()?);
        Some(self.0.split_off(..length as usize)?.to_vec())
    }

    pub(super) fn text(&mut self) -> Option<String> {
        String::from_utf8(self.field()?).ok()
    }

    pub(super) fn array<const N: usize>(&mut self) -> Option<[u8; N]> {
        self.0.split_off(..N)?.try_into().ok()
    }
}
