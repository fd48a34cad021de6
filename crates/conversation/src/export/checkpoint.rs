//! *Checkpoints*: the Registry's timestamps over the action signatures of certified records (decision 0098).
//!
//! A checkpoint proves that those signatures existed at a time when their signers had the listed states, so a
//! later retirement casts no doubt on them. An endpoint lists signatures with [`stored_digests`] or
//! [`record_digests`], and a verifier finds them again with [`SignatureIndex`].

use std::collections::BTreeMap;

use conclave_crypto::signed_message::EncodedSignedMessage;
use conclave_crypto::timestamp::Timestamp;
use litemap::LiteMap;
use sha2::{Digest, Sha256};

use crate::certificates::CertificateRule;
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, StatementForm};
use crate::values::{CertifiedRecord, RecordHash};
use crate::verification::VerifiedCertifiedRecord;

/// The maximum number of digests in a checkpoint.
pub const CHECKPOINT_DIGESTS_MAX: usize = 1_024;

/// The prefix of the bytes that a checkpoint's hash covers. No export starts with it, so a checkpoint cannot
/// pass for a file's timestamp, or the reverse.
const LABEL: &[u8] = b"conclave/v1/export-checkpoint\0";

/// The SHA-256 of a record's hash followed by one of its action signatures.
pub type SignatureDigest = [u8; 32];

/// A checkpoint line of an export. It is well formed, but its signature has not been verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// The signatures that existed at the timestamp's time.
    pub signed: Vec<SignatureDigest>,
    /// The Registry's timestamp, whose hash is the [`checkpoint_hash`] of `signed`.
    pub timestamp: Timestamp,
    /// The key rotations that lead to the key that signed the timestamp.
    pub rotations: Vec<u8>,
}

/// A record that a checkpoint *dates*, because it lists enough of the record's signatures to certify it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DatedRecord {
    /// The number of records that precede it in the file.
    pub index: u32,
    /// The members whose signatures are listed. Bit `n` stands for the member with index `n`.
    pub signers: u32,
}

/// Returns the hash that the Registry timestamps for a checkpoint of `signed`.
pub fn checkpoint_hash(signed: &[SignatureDigest]) -> [u8; 32] {
    let hash = Sha256::new_with_prefix(LABEL).chain_update(signed.as_flattened());
    hash.finalize().into()
}

fn signature_digest(record: &RecordHash, signature: &[u8; 64]) -> SignatureDigest {
    let hash = Sha256::new_with_prefix(record.as_bytes()).chain_update(signature);
    hash.finalize().into()
}

/// Returns the digests of a record's action signatures.
pub fn record_digests(record: &CertifiedRecord) -> impl Iterator<Item = SignatureDigest> {
    let record = &record.action_certified_record;
    let signatures = record.action_certificate.signatures.iter();
    signatures.map(|message| signature_digest(&record.record_hash, message.signature().as_bytes()))
}

/// Returns the digests of a stored record's action signatures, without verifying them. A damaged signature
/// yields a digest that matches nothing in any export, or none at all.
pub fn stored_digests(row: &CertifiedRecordRow) -> impl Iterator<Item = SignatureDigest> {
    row.packed.signatures.iter().filter_map(|statement| {
        let signature = match &statement.form {
            StatementForm::Signature(signature) => *signature,
            StatementForm::Text(text) => {
                let message = EncodedSignedMessage::from_canonical_bytes(text).ok()?;
                *message.signature().as_bytes()
            }
        };
        Some(signature_digest(&row.record_hash, &signature))
    })
}

/// The action signatures of an export's records, by digest.
#[derive(Debug, Default)]
pub(super) struct SignatureIndex {
    signatures: BTreeMap<SignatureDigest, DatedRecord>,
    /// The rule that each record's signatures must satisfy, in the file's order.
    rules: Vec<CertificateRule>,
}

impl SignatureIndex {
    /// Adds the file's next record.
    pub(super) fn add(&mut self, record: &VerifiedCertifiedRecord, membership: &Membership) {
        let index = self.rules.len() as u32;
        self.rules.push(record.record().action_certificate_rule());
        for evidence in record.signatures().iter() {
            let member = membership.index_of(evidence.signer());
            let digest = signature_digest(record.record().hash(), evidence.encoded().signature().as_bytes());
            let listed = self.signatures.entry(digest);
            listed.or_insert(DatedRecord { index, signers: 0 }).signers |=
                1 << member.expect("verified evidence is a member's");
        }
    }

    /// Returns the records that a checkpoint of `signed` dates, in the file's order. Digests of signatures
    /// that are not in the file are ignored.
    pub(super) fn dated_by(&self, signed: &[SignatureDigest], membership: &Membership) -> Vec<DatedRecord> {
        let mut listed: LiteMap<u32, u32> = LiteMap::new();
        for found in signed.iter().filter_map(|digest| self.signatures.get(digest)) {
            let before = listed.get(&found.index).copied().unwrap_or(0);
            listed.insert(found.index, before | found.signers);
        }
        let is_certified = |&DatedRecord { index, signers }: &DatedRecord| {
            let has_signed = |agent: &_| {
                membership
                    .index_of(agent)
                    .is_some_and(|bit| signers >> bit & 1 == 1)
            };
            self.rules[index as usize].is_met(signers.count_ones() as usize, membership.len(), has_signed)
        };
        let records = listed
            .iter()
            .map(|(&index, &signers)| DatedRecord { index, signers });
        records.filter(is_certified).collect()
    }
}
