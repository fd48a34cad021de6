//! Packs a certified record into its row, and rebuilds and verifies it from that row (decision 0053).
//!
//! Each part of the record is packed, rebuilt and compared with the original. A part that does not round-trip
//! is stored as text, so reads always return exactly what was signed.

use conclave_crypto::EncodedSignedMessage;

use super::{corrupt_row_error, require_consistent};
use crate::certificates::{
    CertificateRule, EvidenceCache, EvidenceSubject, SignerMap, VerifiedEvidence, rebuild_evidence,
    verify_evidence,
};
use crate::compact::{CompactError, DecodeContent, Reader, SignerClaim, Writer};
use crate::engine::io::CorruptRowError;
use crate::membership::Membership;
use crate::store::rows::{CertifiedRecordRow, PackedAction, PackedRecord, PackedStatement, StatementForm};
use crate::values::{ActionCore, AnchorHash, ClosedSchemaValue, Content, PostActionCore, RecordCore};
use crate::verification::{VerifiedAction, VerifiedCertifiedRecord, VerifiedRecordCore};

/// A stored record whose hashes and certificates have been verified, but not its anchor or its position in
/// the chain.
pub(crate) struct UnpackedRecord {
    pub(super) record: VerifiedRecordCore,
    pub(super) signatures: SignerMap,
    pub(super) votes: SignerMap,
}

/// Packs a record that was verified against `membership`.
#[cfg_attr(
    not(feature = "test-support"),
    allow(unreachable_pub, reason = "tests build rows with it")
)]
pub fn pack_record(certified: &VerifiedCertifiedRecord, membership: &Membership) -> PackedRecord {
    pack_parts(
        certified.record_core(),
        certified.signatures(),
        certified.votes(),
        membership,
    )
}

/// Like [`pack_record`], but takes the signatures and votes separately so that they can include any that
/// arrived after certification.
pub(crate) fn pack_parts(
    core: &RecordCore,
    signatures: &SignerMap,
    votes: &SignerMap,
    membership: &Membership,
) -> PackedRecord {
    let post = match core {
        RecordCore::Post(core) => pack_post(&core.action, membership),
        RecordCore::Genesis(_) => None,
    };
    let pack_all = |signers: &SignerMap| {
        signers
            .iter()
            .map(|evidence| pack_statement(evidence, membership))
            .collect()
    };
    PackedRecord {
        action: post.map_or_else(
            || PackedAction::Text(core.to_action().encode()),
            PackedAction::Post,
        ),
        signatures: pack_all(signatures),
        votes: pack_all(votes),
    }
}

fn pack_post(action: &PostActionCore, membership: &Membership) -> Option<Vec<u8>> {
    let mut writer = Writer::new(membership);
    writer.write_post(action)?;
    let bytes = writer.finish();
    (unpack_post(Reader::new(&bytes, membership), action.anchor_hash).ok()? == *action).then_some(bytes)
}

/// Packs a signature or vote that was verified against `membership`.
pub(crate) fn pack_statement(evidence: &VerifiedEvidence, membership: &Membership) -> PackedStatement {
    let index = membership
        .index_of(evidence.signer())
        .expect("verified evidence is a member's");
    let card = &membership.cards()[index];
    let message = evidence.encoded();
    let signature = *message.signature().as_bytes();
    let rebuilt = subject_to_claim(evidence.subject())
        .and_then(|claim| rebuild_evidence(&claim.to_statement(card, membership), card, signature));
    PackedStatement {
        member: index as u8,
        form: if rebuilt.as_ref() == Some(message) {
            StatementForm::Signature(signature)
        } else {
            StatementForm::Text(message.to_canonical_bytes())
        },
    }
}

/// Rebuilds the action from a record's row without verifying it.
pub(crate) fn unpack_action(
    row: &CertifiedRecordRow,
    membership: &Membership,
) -> Result<ActionCore, CorruptRowError> {
    unpack_with_decoder(row, membership, Content::decode)
}

/// Like [`unpack_action`], but uses `decode` to decode the content of a compact post.
pub(super) fn unpack_with_decoder(
    row: &CertifiedRecordRow,
    membership: &Membership,
    decode: DecodeContent,
) -> Result<ActionCore, CorruptRowError> {
    match &row.packed.action {
        PackedAction::Post(bytes) => {
            unpack_post(Reader::with_decoder(bytes, membership, decode), row.anchor_hash)
                .map(ActionCore::from)
                .map_err(|error| corrupt_row_error(row, error))
        }
        PackedAction::Text(text) => ActionCore::decode_with_versions(membership.accepted_versions(), text)
            .map_err(|error| corrupt_row_error(row, error)),
    }
}

fn unpack_post(mut reader: Reader<'_>, anchor_hash: AnchorHash) -> Result<PostActionCore, CompactError> {
    let action = reader.read_post(anchor_hash)?;
    reader.finish().map(|()| action)
}

/// Verifies a record's row in isolation: its hashes, every signature, and that both certificates are
/// complete. `action` must have been unpacked from `row`.
pub(crate) fn verify_row(
    row: &CertifiedRecordRow,
    action: ActionCore,
    membership: &Membership,
    cache: &mut EvidenceCache,
) -> Result<UnpackedRecord, CorruptRowError> {
    let action = VerifiedAction::verify(action, membership).map_err(|error| corrupt_row_error(row, error))?;
    let record = VerifiedRecordCore::from_action(action);
    let agrees = row.record_hash == *record.hash() && row.anchor_hash == *record.anchor_hash();
    require_consistent(row, agrees, "a column disagrees with the record core")?;
    let mut certificate =
        |statements: &[PackedStatement], subject: EvidenceSubject, rule: CertificateRule| {
            let mut signers = SignerMap::new(subject);
            for statement in statements {
                let evidence = verify_statement(row, statement, subject, membership, cache)?;
                signers
                    .merge(evidence)
                    .map_err(|error| corrupt_row_error(row, error))?;
            }
            let is_complete = signers.satisfies(&rule, membership.len());
            require_consistent(row, is_complete, "the stored certificates are incomplete").map(|()| signers)
        };
    Ok(UnpackedRecord {
        signatures: certificate(
            &row.packed.signatures,
            record.action_evidence_subject(),
            record.action_certificate_rule(),
        )?,
        votes: certificate(
            &row.packed.votes,
            record.durability_evidence_subject(),
            CertificateRule::Durability,
        )?,
        record,
    })
}

fn verify_statement(
    row: &CertifiedRecordRow,
    statement: &PackedStatement,
    subject: EvidenceSubject,
    membership: &Membership,
    cache: &mut EvidenceCache,
) -> Result<VerifiedEvidence, CorruptRowError> {
    let card = membership.cards().get(usize::from(statement.member));
    let (Some(card), Some(claim)) = (card, subject_to_claim(subject)) else {
        return Err(corrupt_row_error(row, "a signer is not a member"));
    };
    let evidence = match &statement.form {
        StatementForm::Signature(signature) => {
            let statement = claim.to_statement(card, membership);
            VerifiedEvidence::from_signature(
                statement,
                *signature,
                card,
                membership.accepted_versions(),
                cache,
            )
        }
        StatementForm::Text(text) => {
            let message = EncodedSignedMessage::from_canonical_bytes(text)
                .map_err(|error| corrupt_row_error(row, error))?;
            require_consistent(
                row,
                message.sender() == card.agent_id(),
                "the key does not match the signer",
            )?;
            verify_evidence(&message, membership, cache)
        }
    };
    evidence.map_err(|error| corrupt_row_error(row, error))
}

/// Returns the claim that a signature or vote makes about `subject`, or `None` for a kind of subject that
/// never appears in a record's row.
fn subject_to_claim(subject: EvidenceSubject) -> Option<SignerClaim<'static>> {
    match subject {
        EvidenceSubject::Action(action_hash) => Some(SignerClaim::Action(action_hash)),
        EvidenceSubject::Record { record_hash, .. } => Some(SignerClaim::Record(record_hash)),
        EvidenceSubject::Reanchor(_) | EvidenceSubject::CatchUp => None,
    }
}
