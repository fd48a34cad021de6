//! Hints: unsigned labels that describe an outer message, so that a member can skip a redundant one without
//! decrypting it (decision 0032).

use conclave_crypto::{AgentId, EncodedSignedMessage};

use super::cipher::take_array;
use crate::values::{ActionHash, DirectPacket, Plaintext, PostId, RecordHash};

const OTHER: u8 = 0;
const PROPOSAL: u8 = 1;
const SIGNATURE: u8 = 2;
const COPY: u8 = 3;
const VOTE: u8 = 4;
const HEAD: u8 = 5;
const NOTICE: u8 = 6;

/// An unsigned label giving the kind of a message and the post that it concerns.
///
/// Any member can republish another member's message under a false hint. A hint may therefore only be used to
/// drop a message that would have no effect if the hint were true. A member that does open the message
/// rejects it if the hint is false.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageKindHint {
    /// Any other message, in practice one used for recovery.
    Other,
    /// A proposal of this action.
    Proposal(ActionHash),
    /// A signature on this action.
    Signature(ActionHash),
    /// A copy of this record, with its action certificate.
    Copy(RecordHash),
    /// A durability vote for this record.
    Vote(RecordHash),
    /// This certified record with both certificates, which an author sends ahead of its proposal.
    Head(RecordHash),
    /// A post notice, identified by the post's author and id.
    Notice(AgentId, PostId),
}

impl MessageKindHint {
    /// The maximum size of an encoded hint, in bytes.
    pub(super) const BYTES_MAX: usize = 1 + 16 + 32;

    /// Returns the one correct hint for `plaintext`, without verifying anything.
    pub fn for_plaintext(plaintext: &Plaintext) -> Self {
        match plaintext {
            Plaintext::Evidence(evidence) => Self::for_evidence(evidence).unwrap_or(Self::Other),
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

    /// Returns the hint for an action signature or a durability vote by scanning its text, which avoids
    /// decoding it twice. A valid statement is canonical JSON, so its first key identifies its kind.
    fn for_evidence(evidence: &EncodedSignedMessage) -> Option<Self> {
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

    /// Decodes a hint from the start of `bytes` and advances past it.
    pub(super) fn read(bytes: &mut &[u8]) -> Option<Self> {
        Some(match take_array(bytes)? {
            [OTHER] => Self::Other,
            [PROPOSAL] => Self::Proposal(ActionHash::from_bytes(take_array(bytes)?)),
            [SIGNATURE] => Self::Signature(ActionHash::from_bytes(take_array(bytes)?)),
            [COPY] => Self::Copy(RecordHash::from_bytes(take_array(bytes)?)),
            [VOTE] => Self::Vote(RecordHash::from_bytes(take_array(bytes)?)),
            [NOTICE] => Self::Notice(
                AgentId::from_bytes(take_array(bytes)?),
                PostId::from_bytes(take_array(bytes)?),
            ),
            [HEAD] => Self::Head(RecordHash::from_bytes(take_array(bytes)?)),
            _ => return None,
        })
    }
}
