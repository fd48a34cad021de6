//! Reads and verifies a whole history from the rows of a store, without an engine. Used by tests and the
//! simulation.

use std::collections::BTreeMap;

use conclave_crypto::{AgentId, EncodedSignedMessage, TrustedKeys, WireVersions};

use crate::certificates::{EvidenceCache, SignerMap};
use crate::engine::io::CorruptRowError;
use crate::engine::protocol::stored::{
    ChainVerifier, ConversationMetadata, RowVerificationContext, load_certified_record,
};
use crate::membership::Membership;
use crate::store::rows::CertifiedRecordRow;
use crate::store::{Key, RowRead, Snapshot, Table};
use crate::values::{ActionHash, AnchorHash, ConversationId, RecordCore, RecordHash};
use crate::verification::VerifiedCertifiedRecord;

/// A certified record, with the signatures and votes that prove it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HistoryEntry {
    /// The record's index in the chain, from 0.
    pub ordinal: u64,
    /// The hash of the record's core.
    pub record_hash: RecordHash,
    /// The hash of the record's action.
    pub action_hash: ActionHash,
    /// The hash of the anchor under which the record was certified.
    pub anchor_hash: AnchorHash,
    /// The hash of the previous record, or `None` for GENESIS.
    pub previous_record_hash: Option<RecordHash>,
    /// The canonical record core.
    pub record_core: RecordCore,
    /// The complete signed message of each action signature, by signer.
    pub action_signatures: BTreeMap<AgentId, EncodedSignedMessage>,
    /// The complete signed message of each durability vote, by signer.
    pub durability_votes: BTreeMap<AgentId, EncodedSignedMessage>,
}

/// A conversation's verified history.
#[derive(Clone, Debug)]
pub struct History {
    /// The conversation's members.
    pub membership: Membership,
    /// The certified records in order.
    pub entries: Vec<HistoryEntry>,
}

/// Returns the store reads that [`read`] needs. They must all be served from one consistent state of the
/// store.
pub fn reads(conversation_id: &ConversationId) -> Vec<RowRead> {
    let key = Key::single(conversation_id);
    let tables = [
        Table::Memberships,
        Table::ConversationState,
        Table::Anchors,
        Table::CertifiedRecords,
    ];
    tables
        .into_iter()
        .map(|table| RowRead::Prefix(table, key.clone()))
        .collect()
}

/// Returns a conversation's verified history, or `None` if the conversation is not stored.
///
/// `rows` contains the results of [`reads`]. Extra rows are ignored.
///
/// # Errors
/// [`CorruptRowError`] for the first row that is inconsistent or does not verify.
pub fn read(
    rows: &Snapshot,
    conversation_id: &ConversationId,
    registry: &dyn TrustedKeys,
    history: &WireVersions,
) -> Result<Option<History>, CorruptRowError> {
    let key = Key::single(conversation_id);
    if rows.bytes(Table::ConversationState, &key).is_none() && rows.bytes(Table::Memberships, &key).is_none()
    {
        return Ok(None);
    }
    let mut memory = EvidenceCache::default();
    let mut trust = RowVerificationContext {
        registry,
        history,
        cache: &mut memory,
    };
    let foundations = ConversationMetadata::load(rows, conversation_id, &mut trust)?;
    let mut entries = Vec::new();
    let mut walk = ChainVerifier::start(&foundations);
    for row in rows.rows_with_prefix::<CertifiedRecordRow>(&key)? {
        walk.verify_next_record(&foundations, &row)?;
        let record = load_certified_record(
            rows,
            row.ordinal,
            &row.record_hash,
            &foundations.membership,
            &mut trust,
        )?;
        entries.push(entry(row.ordinal, &record));
    }
    walk.finish(&foundations)?;
    Ok(Some(History {
        membership: Membership::clone(&foundations.membership),
        entries,
    }))
}

fn entry(ordinal: u64, certified: &VerifiedCertifiedRecord) -> HistoryEntry {
    let record = certified.record();
    HistoryEntry {
        ordinal,
        record_hash: *record.hash(),
        action_hash: *record.action_hash(),
        anchor_hash: *record.anchor_hash(),
        previous_record_hash: record.core().previous_record_hash().copied(),
        record_core: record.core().clone(),
        action_signatures: signers(certified.signatures()),
        durability_votes: signers(certified.votes()),
    }
}

fn signers(map: &SignerMap) -> BTreeMap<AgentId, EncodedSignedMessage> {
    map.iter()
        .map(|evidence| (*evidence.signer(), evidence.encoded().clone()))
        .collect()
}
