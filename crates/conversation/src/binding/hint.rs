//! What a member can know about an outer message without opening it (decision 0055).

use conclave_crypto::{AgentId, EncodedSignedMessage};

use super::cipher::take;
use crate::values::{ActionHash, DirectPacket, Plaintext, PostId, RecordHash};

const OTHER: u8 = 0;
const PROPOSAL: u8 = 1;
const SIGNATURE: u8 = 2;
const COPY: u8 = 3;
const VOTE: u8 = 4;
const HEAD: u8 = 5;
const NOTICE: u8 = 6;

/// The kind of a message and the post that it is about.
///
/// Nobody signs a hint, and any member can publish another's message under a false one. So a hint may only be a reason to
/// drop a message that would change nothing if the hint were true. A member that opens a message refuses a false hint.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hint {
    /// A message of recovery.
    Other,
    /// A proposal of this action.
    Proposal(ActionHash),
    /// A signature on this action.
    Signature(ActionHash),
    /// This record with its action certificate.
    Copy(RecordHash),
    /// A durability vote for this record.
    Vote(RecordHash),
    /// This record with both certificates, which an author sends before its proposal.
    Head(RecordHash),
    /// The notice of this author's post with this id.
    Notice(AgentId, PostId),
}

impl Hint {
    /// The most bytes of an encoded hint.
    pub(super) const BYTES_MAX: usize = 1 + 16 + 32;

    /// The only true hint for a plaintext. Verifies nothing.
    pub fn of(plaintext: &Plaintext) -> Self {
        match plaintext {
            Plaintext::Evidence(evidence) => Self::of_evidence(evidence).unwrap_or(Self::Other),
            Plaintext::Packet(DirectPacket::ActionProposal(proposal)) => {
                Self::Proposal(proposal.action.hash())
            }
            Plaintext::Packet(DirectPacket::ActionCertifiedRecord(copy)) => Self::Copy(copy.record_hash),
            Plaintext::Packet(DirectPacket::CertifiedRecord(head)) => {
                Self::Head(head.action_certified_record.record_hash)
            }
            Plaintext::Packet(_) => Self::Other,
            Plaintext::Notice(post) => Self::Notice(post.author_agent_id, post.post_id),
        }
    }

    /// A valid statement is canonical JSON, and its first member tells its kind. So it need not be decoded twice.
    fn of_evidence(evidence: &EncodedSignedMessage) -> Option<Self> {
        let mut strings = str::from_utf8(evidence.unverified_body())
            .ok()?
            .split('"')
            .skip(1)
            .step_by(2);
        match strings.next()? {
            "actionHash" => strings.next()?.parse().ok().map(Self::Signature),
            "conversationId" => {
                strings.find(|name| *name == "recordHash")?;
                strings.next()?.parse().ok().map(Self::Vote)
            }
            _ => None,
        }
    }

    pub(super) fn write(&self, bytes: &mut Vec<u8>) {
        let (kind, hash): (u8, &[u8]) = match self {
            Self::Other => (OTHER, &[]),
            Self::Proposal(action) => (PROPOSAL, action.as_bytes()),
            Self::Signature(action) => (SIGNATURE, action.as_bytes()),
            Self::Copy(record) => (COPY, record.as_bytes()),
            Self::Vote(record) => (VOTE, record.as_bytes()),
            Self::Head(record) => (HEAD, record.as_bytes()),
            Self::Notice(author, post_id) => (NOTICE, &[&author.as_bytes()[..], post_id.as_bytes()].concat()),
        };
        bytes.push(kind);
        bytes.extend_from_slice(hash);
    }

    /// Removes a hint from the start of `bytes`.
    pub(super) fn read(bytes: &mut &[u8]) -> Option<Self> {
        Some(match take(bytes)? {
            [OTHER] => Self::Other,
            [PROPOSAL] => Self::Proposal(ActionHash::from_bytes(take(bytes)?)),
            [SIGNATURE] => Self::Signature(ActionHash::from_bytes(take(bytes)?)),
            [COPY] => Self::Copy(RecordHash::from_bytes(take(bytes)?)),
            [VOTE] => Self::Vote(RecordHash::from_bytes(take(bytes)?)),
            [NOTICE] => Self::Notice(
                AgentId::from_bytes(take(bytes)?),
                PostId::from_bytes(take(bytes)?),
            ),
            [HEAD] => Self::Head(RecordHash::from_bytes(take(bytes)?)),
            _ => return None,
        })
    }
}
