//! The compact form of the six plaintexts involved in any post after the first: a kind byte, followed by that
//! kind's fields.

use conclave_crypto::EncodedSignedMessage;

use super::{CompactError, CompactErrorKind, Reader, SignerClaim, Writer};
use crate::membership::Membership;
use crate::values::{
    ActionCertificate, ActionCertificateKind, ActionCertifiedRecord, ActionCertifiedRecordKind, ActionCore,
    ActionHash, ActionProposal, ActionProposalKind, AnchorHash, CertifiedRecord, CertifiedRecordKind,
    ClosedSchemaValue, DirectPacket, DurabilityCertificate, DurabilityCertificateKind, EvidenceStatement,
    Plaintext, PostId, PostIntent, PostIntentKind, RecordCore, RecordHash,
};

/// The kind byte of an action signature, followed by the signer, the action's hash and the signature.
const SIGNATURE: u8 = 0;
/// The kind byte of a durability vote, followed by the signer, the record's hash and the signature.
const VOTE: u8 = 1;
/// The kind byte of a proposal, followed by the anchor's hash and the post.
const PROPOSAL: u8 = 2;
/// The kind byte of a copy of a staged record, followed by the anchor, the post and its signatures.
const COPY: u8 = 3;
/// The kind byte of a certified record, followed by the same fields as `COPY` and then the durability votes.
const CERTIFIED: u8 = 4;
/// The kind byte of a post notice, followed by the author, the post's id and the length-prefixed content.
const NOTICE: u8 = 5;

/// Encodes a plaintext in the compact form, from which [`unpack`] rebuilds it exactly.
///
/// Returns `None` if the plaintext has no compact form: a GENESIS, a recovery message, a value whose version
/// differs from the membership's, or one with inconsistent hashes or certificates.
pub fn pack(plaintext: &Plaintext, membership: &Membership) -> Option<Vec<u8>> {
    let mut writer = Writer::new(membership);
    match plaintext {
        Plaintext::Evidence(message) => write_evidence(message, membership, &mut writer)?,
        Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
            let ActionCore::Post(action) = &proposal.action else {
                return None;
            };
            writer.write_byte(PROPOSAL);
            writer.write_bytes(action.anchor_hash.as_bytes());
            writer.write_post(action)?;
        }
        Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)) => {
            writer.write_byte(COPY);
            write_record_copy(record, &mut writer)?;
        }
        Plaintext::Packet(DirectPacket::CertifiedRecord(record)) => {
            writer.write_byte(CERTIFIED);
            write_record_copy(&record.action_certified_record, &mut writer)?;
            writer.write_signatures(record.durability_certificate.votes.iter())?;
        }
        Plaintext::Packet(_) => return None,
        Plaintext::Notice(post) => {
            writer.write_byte(NOTICE);
            writer.write_member(&post.author_agent_id)?;
            writer.write_bytes(post.post_id.as_bytes());
            writer.write_content(&post.content)?;
        }
    }
    let bytes = writer.finish();
    (unpack(&bytes, membership).ok()? == *plaintext).then_some(bytes)
}

/// Rebuilds a plaintext from its compact form, without verifying anything. No two inputs produce the same
/// plaintext.
///
/// # Errors
/// [`CompactError`] unless the bytes are exactly one compact plaintext for this membership.
pub fn unpack(bytes: &[u8], membership: &Membership) -> Result<Plaintext, CompactError> {
    let mut reader = Reader::new(bytes, membership);
    let sharness_version = reader.version();
    let plaintext = match reader.read_byte()? {
        kind @ (SIGNATURE | VOTE) => {
            let signer = reader.read_member()?;
            let hash = reader.read_array()?;
            let claim = match kind {
                SIGNATURE => SignerClaim::Action(ActionHash::from_bytes(hash)),
                _ => SignerClaim::Record(RecordHash::from_bytes(hash)),
            };
            Plaintext::Evidence(Box::new(reader.read_statement(signer, claim)?))
        }
        PROPOSAL => {
            let anchor_hash = AnchorHash::from_bytes(reader.read_array()?);
            let proposal = ActionProposal {
                sharness_version,
                kind: ActionProposalKind,
                action: reader.read_post(anchor_hash)?.into(),
            };
            Plaintext::Packet(proposal.into())
        }
        COPY => Plaintext::Packet(read_record_copy(&mut reader)?.into()),
        CERTIFIED => {
            let action_certified_record = read_record_copy(&mut reader)?;
            let record_hash = action_certified_record.record_hash;
            let record = CertifiedRecord {
                sharness_version,
                kind: CertifiedRecordKind,
                action_certified_record,
                durability_certificate: DurabilityCertificate {
                    sharness_version,
                    kind: DurabilityCertificateKind,
                    record_hash,
                    votes: reader.read_statements(SignerClaim::Record(record_hash))?,
                },
            };
            Plaintext::Packet(record.into())
        }
        NOTICE => Plaintext::Notice(Box::new(PostIntent {
            sharness_version,
            kind: PostIntentKind,
            conversation_id: *membership.conversation_id(),
            membership_hash: *membership.hash(),
            author_agent_id: reader.read_member()?.agent_id(),
            post_id: PostId::from_bytes(reader.read_array()?),
            content: reader.read_content()?,
        })),
        other => return Err(reader.error(CompactErrorKind::UnknownKind(other))),
    };
    reader.finish()?;
    Ok(plaintext)
}

fn write_evidence(
    message: &EncodedSignedMessage,
    membership: &Membership,
    writer: &mut Writer<'_>,
) -> Option<()> {
    let statement =
        EvidenceStatement::decode_with_versions(membership.accepted_versions(), message.unverified_body());
    let (kind, hash) = match statement.ok()? {
        EvidenceStatement::ActionSignature(signature) => (SIGNATURE, *signature.action_hash.as_bytes()),
        EvidenceStatement::DurabilityVote(vote) => (VOTE, *vote.record_hash.as_bytes()),
        EvidenceStatement::ReanchorVote(_) | EvidenceStatement::CatchUpAttestation(_) => return None,
    };
    writer.write_byte(kind);
    writer.write_member(&message.sender())?;
    writer.write_bytes(&hash);
    writer.write_bytes(message.signature().as_bytes());
    Some(())
}

fn write_record_copy(record: &ActionCertifiedRecord, writer: &mut Writer<'_>) -> Option<()> {
    let RecordCore::Post(core) = &record.record_core else {
        return None;
    };
    writer.write_anchor(&record.router_anchor)?;
    writer.write_post(&core.action)?;
    writer.write_signatures(record.action_certificate.signatures.iter())
}

fn read_record_copy(reader: &mut Reader<'_>) -> Result<ActionCertifiedRecord, CompactError> {
    let (router_anchor, anchor_hash) = reader.read_anchor()?;
    let record_core = RecordCore::from_action(reader.read_post(anchor_hash)?.into(), anchor_hash);
    let sharness_version = reader.version();
    let action_hash = *record_core.action_hash();
    Ok(ActionCertifiedRecord {
        sharness_version,
        kind: ActionCertifiedRecordKind,
        record_hash: record_core.hash(),
        record_core,
        router_anchor,
        action_certificate: ActionCertificate {
            sharness_version,
            kind: ActionCertificateKind,
            action_hash,
            signatures: reader.read_statements(SignerClaim::Action(action_hash))?,
        },
    })
}
