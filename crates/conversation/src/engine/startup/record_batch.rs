//! Verifies certified records apart from their chain, so that other threads can do it (decision 0053).
//!
//! A record's row is valid or not by itself, given its membership. [`Startup::delegate`](super::Startup::delegate) checks the
//! chain and packs the rows, and a [`RecordChecker`] on any thread verifies their hashes and signatures.

use conclave_crypto::{PublicKey, TrustedKeys, WireVersions};

use crate::certificates::EvidenceMemory;
use crate::engine::io::Corruption;
use crate::engine::protocol::stored::{unpack_action, verify_row};
use crate::membership::Membership;
use crate::store::rows::CertifiedRecordRow;
use crate::store::{Key, Row, Table};
use crate::values::ClosedValue;

/// A batch ends once it has this many signatures and votes. A browser verifies them in about 15 ms.
const BATCH_STATEMENTS: usize = 128;

/// Certified records of one conversation, with all that is needed to verify them.
#[derive(Debug)]
#[must_use = "the startup fails unless the batch is confirmed"]
pub struct RecordBatch {
    records: usize,
    statements: usize,
    /// The Registry's keys, the membership, and each record's ordinal and row. Each field follows its length (four bytes,
    /// little-endian).
    bytes: Vec<u8>,
}

impl RecordBatch {
    pub(super) fn new(registry: &dyn TrustedKeys, membership: &Membership) -> Self {
        let keys: Vec<u8> = registry.keys().iter().flat_map(|key| *key.as_bytes()).collect();
        let mut bytes = Vec::new();
        put_field(&mut bytes, &keys);
        put_field(&mut bytes, &membership.descriptor().encode());
        RecordBatch {
            records: 0,
            statements: 0,
            bytes,
        }
    }

    pub(super) fn push(&mut self, row: &CertifiedRecordRow) {
        put_field(&mut self.bytes, &row.ordinal.to_le_bytes());
        put_field(&mut self.bytes, &row.encode());
        self.records += 1;
        self.statements += row.packed.signatures.len() + row.packed.votes.len();
    }

    pub(super) fn is_full(&self) -> bool {
        self.statements >= BATCH_STATEMENTS
    }

    /// How many records it has, at least one.
    pub fn records(&self) -> usize {
        self.records
    }

    /// The input of [`RecordChecker::check`].
    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }
}

/// Verifies the batches of one store, one after the other.
#[derive(Default)]
pub struct RecordChecker {
    /// The last batch's membership and its text. Most batches have the same one.
    membership: Option<(Vec<u8>, Membership)>,
}

impl RecordChecker {
    /// Verifies the hashes, signatures and certificates of each record in a batch.
    ///
    /// # Errors
    /// [`Corruption`] names the first row that does not verify, or no row if the batch is malformed.
    pub fn check(&mut self, mut batch: &[u8], history: &WireVersions) -> Result<(), Corruption> {
        let malformed = || Corruption::at(Table::CertifiedRecords, &Key::default(), "a batch is malformed");
        let membership = self.take_membership(&mut batch, history).ok_or_else(malformed)?;
        while !batch.is_empty() {
            let (ordinal, bytes) = take_record(&mut batch).ok_or_else(malformed)?;
            let key = CertifiedRecordRow::key_of(*membership.conversation_id(), ordinal);
            let row = CertifiedRecordRow::decode(&key, bytes)?;
            verify_row(
                &row,
                unpack_action(&row, membership)?,
                membership,
                &mut EvidenceMemory::new(0),
            )?;
        }
        Ok(())
    }

    fn take_membership(&mut self, batch: &mut &[u8], history: &WireVersions) -> Option<&Membership> {
        let (keys, text) = (take_field(batch)?, take_field(batch)?);
        if self.membership.as_ref().is_none_or(|(known, _)| known != text) {
            let keys = keys.as_chunks().0.iter();
            let registry: Vec<_> = keys.filter_map(|key| PublicKey::from_bytes(*key).ok()).collect();
            self.membership = Some((text.to_vec(), Membership::decode(text, &registry, history).ok()?));
        }
        self.membership.as_ref().map(|(_, membership)| membership)
    }
}

fn take_record<'a>(batch: &mut &'a [u8]) -> Option<(u64, &'a [u8])> {
    Some((
        u64::from_le_bytes(take_field(batch)?.try_into().ok()?),
        take_field(batch)?,
    ))
}

fn put_field(bytes: &mut Vec<u8>, field: &[u8]) {
    bytes.extend_from_slice(&(field.len() as u32).to_le_bytes());
    bytes.extend_from_slice(field);
}

fn take_field<'a>(bytes: &mut &'a [u8]) -> Option<&'a [u8]> {
    let (length, rest) = bytes.split_first_chunk()?;
    *bytes = rest;
    bytes.split_off(..u32::from_le_bytes(*length) as usize)
}
