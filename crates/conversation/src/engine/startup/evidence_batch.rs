//! Verifies stored evidence apart from the chain, so that other threads can do it (decision 0019).
//!
//! A row of evidence is valid or not by itself, given its membership. [`EvidenceBatch::split`] packs rows as they are read, an
//! [`EvidenceChecker`] on any thread verifies them, and [`Startup::begin_delegating`](super::Startup::begin_delegating) verifies
//! everything else.

use conclave_crypto::{EncodedSignedMessage, PublicKey, TrustedKeys, UnverifiedSignature, WireVersions};

use crate::certificates::{EvidenceMemory, Subject, verify_evidence};
use crate::engine::protocol::subject_id;
use crate::membership::Membership;
use crate::store::rows::{EvidenceRow, MembershipRow};
use crate::store::{Key, Row, Snapshot};

/// A browser verifies this many rows in about 10 ms, which a page's own thread can spare.
const BATCH_ROWS_MAX: usize = 64;

/// Rows of evidence of one conversation, with all that is needed to verify them.
#[derive(Debug)]
pub struct EvidenceBatch {
    /// How many rows it has.
    pub rows: usize,
    /// The input of [`EvidenceChecker::begin`]: the Registry's keys, the membership, and each row's key and value. Each
    /// field follows its length (four bytes, little-endian).
    pub bytes: Vec<u8>,
}

impl EvidenceBatch {
    /// Packs consecutive rows of the evidence table. `memberships` must have the rows of the memberships table.
    ///
    /// A row without a membership gets into a batch that does not verify.
    pub fn split(rows: &[(Key, Vec<u8>)], memberships: &Snapshot, registry: &dyn TrustedKeys) -> Vec<Self> {
        let keys: Vec<u8> = registry.keys().iter().flat_map(|key| *key.as_bytes()).collect();
        let mut batches = Vec::new();
        for rows in rows.chunk_by(|(one, _), (next, _)| one.parts().first() == next.parts().first()) {
            let conversation = Key::new(rows[0].0.parts().first().cloned());
            let membership = memberships.row::<MembershipRow>(&conversation).ok().flatten();
            let membership = membership.map(|row| row.canonical_membership).unwrap_or_default();
            for rows in rows.chunks(BATCH_ROWS_MAX) {
                let mut bytes = Vec::new();
                put_field(&mut bytes, &keys);
                put_field(&mut bytes, membership.as_bytes());
                for (key, row) in rows {
                    put_field(&mut bytes, key.to_string().as_bytes());
                    put_field(&mut bytes, row);
                }
                batches.push(Self {
                    rows: rows.len(),
                    bytes,
                });
            }
        }
        batches
    }
}

/// Verifies the batches of one store, one after the other.
#[derive(Default)]
pub struct EvidenceChecker {
    /// The last batch's membership and its text. Most batches have the same one.
    membership: Option<(Vec<u8>, Membership)>,
    /// The current batch, or `None` if it is malformed.
    rows: Option<Vec<(EvidenceRow, EncodedSignedMessage)>>,
}

impl EvidenceChecker {
    /// Decodes a batch and returns its signatures, so that the platform can verify them.
    pub fn begin(&mut self, batch: &[u8], history: &WireVersions) -> Vec<UnverifiedSignature> {
        self.rows = self.decode(batch, history);
        let (Some((_, membership)), Some(rows)) = (&self.membership, &self.rows) else {
            return Vec::new();
        };
        rows.iter()
            .filter_map(|(_, message)| message.unverified_signature(membership.card(&message.sender())?))
            .collect()
    }

    /// Whether each row of the batch is a member's valid statement, stored under its signer and subject. Verifies the
    /// signatures that the platform has not confirmed.
    pub fn finish(&mut self) -> bool {
        let (Some((_, membership)), Some(rows)) = (&self.membership, self.rows.take()) else {
            return false;
        };
        rows.iter()
            .all(|(row, message)| is_valid(row, message, membership))
    }

    fn decode(
        &mut self,
        mut batch: &[u8],
        history: &WireVersions,
    ) -> Option<Vec<(EvidenceRow, EncodedSignedMessage)>> {
        let (keys, text) = (take_field(&mut batch)?, take_field(&mut batch)?);
        if self.membership.as_ref().is_none_or(|(known, _)| known != text) {
            let keys = keys.as_chunks().0.iter();
            let registry: Vec<_> = keys.filter_map(|key| PublicKey::from_bytes(*key).ok()).collect();
            self.membership = Some((text.to_vec(), Membership::decode(text, &registry, history).ok()?));
        }
        let mut rows = Vec::new();
        while !batch.is_empty() {
            let key = Key::new(str::from_utf8(take_field(&mut batch)?).ok()?.split('/'));
            let row = EvidenceRow::decode(&key, take_field(&mut batch)?).ok()?;
            let message =
                EncodedSignedMessage::from_canonical_bytes(row.canonical_evidence.as_bytes()).ok()?;
            rows.push((row, message));
        }
        Some(rows)
    }
}

fn is_valid(row: &EvidenceRow, message: &EncodedSignedMessage, membership: &Membership) -> bool {
    let Ok(evidence) = verify_evidence(message, membership, &mut EvidenceMemory::new(0)) else {
        return false;
    };
    let is_for_others = matches!(evidence.subject(), Subject::Record { conversation_id, membership_hash, .. }
        if conversation_id != row.conversation_id || membership_hash != *membership.hash());
    !is_for_others
        && row.conversation_id == *membership.conversation_id()
        && row.evidence_key == *evidence.signer()
        && subject_id(evidence.subject()).is_some_and(|subject| row.is_about(subject))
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
