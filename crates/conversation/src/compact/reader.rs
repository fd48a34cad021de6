//! Decodes the fields of the compact form and rebuilds the full values. Start at `Reader`.

use conclave_crypto::{AgentCard, EncodedSignedMessage, RouterInstanceId, WireVersion};

use super::{COMPLETED_ANCHOR, GENESIS_ANCHOR, SignerClaim};
use crate::certificates::rebuild_evidence;
use crate::membership::Membership;
use crate::values::{
    AnchorHash, CompletedReanchor, CompletedReanchorKind, Content, ContentError, EvidenceMessages,
    PostActionCore, PostActionKind, PostId, PostIntent, PostIntentKind, ReanchorBody, ReanchorBodyKind,
    ReanchorCertificate, ReanchorCertificateKind, RecordHash, RouterAnchor,
};

/// An error in decoding a compact form, with the position at which it occurred.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{problem}, after {position} bytes of the compact form")]
pub struct CompactError {
    /// The number of bytes read before the error.
    pub position: usize,
    /// The kind of error.
    pub problem: CompactErrorKind,
}

/// The reason why a compact form is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CompactErrorKind {
    /// The input ends in the middle of a field.
    #[error("unexpected end of input")]
    Truncated,
    /// Extra bytes follow the last field.
    #[error("trailing bytes")]
    Trailing,
    /// A kind byte has an unknown value.
    #[error("unknown kind byte {0}")]
    UnknownKind(u8),
    /// A member index, or a bit in a signer mask, is out of range for the membership.
    #[error("member index {0} is out of range")]
    NoMember(usize),
    /// A certificate has no signers.
    #[error("a certificate has no signers")]
    NoSigner,
    /// A signature is malformed: the strict verification profile rejects its 64 bytes regardless of the
    /// message.
    #[error("a signature is malformed")]
    Signature,
    /// The content is not canonical, or exceeds its limits.
    #[error(transparent)]
    Content(ContentError),
}

/// A function that decodes the bytes of a post's content.
pub(crate) type DecodeContent = fn(&[u8]) -> Result<Content, ContentError>;

/// Decodes the fields that a [`Writer`](super::Writer) encoded. Each read fails with a [`CompactError`] if
/// the next bytes are not a valid field of the expected type.
#[derive(Debug)]
pub struct Reader<'a> {
    membership: &'a Membership,
    rest: &'a [u8],
    length: usize,
    decode_content: DecodeContent,
}

impl<'a> Reader<'a> {
    /// Creates a reader positioned at the start of `bytes`.
    pub fn new(bytes: &'a [u8], membership: &'a Membership) -> Self {
        Self::with_decoder(bytes, membership, Content::decode)
    }

    /// Like [`new`](Self::new), but with a custom decoder for post content.
    pub(crate) fn with_decoder(
        bytes: &'a [u8],
        membership: &'a Membership,
        decode_content: DecodeContent,
    ) -> Self {
        Self {
            membership,
            rest: bytes,
            length: bytes.len(),
            decode_content,
        }
    }

    /// Creates an error for `problem` at the current position.
    pub fn error(&self, problem: CompactErrorKind) -> CompactError {
        CompactError {
            position: self.length - self.rest.len(),
            problem,
        }
    }

    /// Reads `length` bytes.
    pub fn read_bytes(&mut self, length: usize) -> Result<&'a [u8], CompactError> {
        self.rest
            .split_off(..length)
            .ok_or_else(|| self.error(CompactErrorKind::Truncated))
    }

    /// Reads `N` bytes.
    pub fn read_array<const N: usize>(&mut self) -> Result<[u8; N], CompactError> {
        let mut array = [0; N];
        array.copy_from_slice(self.read_bytes(N)?);
        Ok(array)
    }

    /// Reads one byte.
    pub fn read_byte(&mut self) -> Result<u8, CompactError> {
        self.read_array().map(|[byte]| byte)
    }

    /// Reads a member's index, and returns that member's agent card.
    pub fn read_member(&mut self) -> Result<&'a AgentCard, CompactError> {
        let index = self.read_byte()?;
        self.card(index.into())
    }

    /// Reads a POST action that was proposed under the anchor `anchor_hash`.
    pub fn read_post(&mut self, anchor_hash: AnchorHash) -> Result<PostActionCore, CompactError> {
        let author_agent_id = self.read_member()?.agent_id();
        let post_id = PostId::from_bytes(self.read_array()?);
        let previous_record_hash = RecordHash::from_bytes(self.read_array()?);
        let post_intent = PostIntent {
            sharness_version: self.version(),
            kind: PostIntentKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            author_agent_id,
            post_id,
            content: self.read_content()?,
        };
        Ok(PostActionCore {
            sharness_version: self.version(),
            kind: PostActionKind,
            conversation_id: post_intent.conversation_id,
            membership_hash: post_intent.membership_hash,
            anchor_hash,
            previous_record_hash,
            post_intent_hash: post_intent.hash(),
            post_intent,
        })
    }

    /// Reads a post's length-prefixed content.
    pub fn read_content(&mut self) -> Result<Content, CompactError> {
        let length = u16::from_be_bytes(self.read_array()?);
        (self.decode_content)(self.read_bytes(length.into())?)
            .map_err(|error| self.error(CompactErrorKind::Content(error)))
    }

    /// Reads one signature, and rebuilds the message in which `signer` makes the claim.
    pub fn read_statement(
        &mut self,
        signer: &AgentCard,
        claim: SignerClaim<'_>,
    ) -> Result<EncodedSignedMessage, CompactError> {
        let signature = self.read_array()?;
        rebuild_evidence(&claim.to_statement(signer, self.membership), signer, signature)
            .ok_or_else(|| self.error(CompactErrorKind::Signature))
    }

    /// Reads a signer mask and at least one signature, and rebuilds the message in which each signer makes
    /// the claim.
    pub fn read_statements(&mut self, claim: SignerClaim<'_>) -> Result<EvidenceMessages, CompactError> {
        let mask = self.read_bytes(self.membership.len().div_ceil(8))?;
        let mut messages = Vec::new();
        for index in (0..8 * mask.len()).filter(|index| mask[index / 8] & (1 << (index % 8)) != 0) {
            messages.push(self.read_statement(self.card(index)?, claim)?);
        }
        EvidenceMessages::new(messages).ok_or_else(|| self.error(CompactErrorKind::NoSigner))
    }

    /// Reads an anchor, and returns it with its hash.
    pub fn read_anchor(&mut self) -> Result<(RouterAnchor, AnchorHash), CompactError> {
        let kind = self.read_byte()?;
        let router_instance_id = RouterInstanceId::from_bytes(self.read_array()?);
        match kind {
            GENESIS_ANCHOR => {
                let body = self.membership.genesis_anchor(router_instance_id);
                let hash = body.hash();
                Ok((body.into(), hash))
            }
            COMPLETED_ANCHOR => {
                let completed = self.read_reanchor(router_instance_id)?;
                let hash = completed.anchor_hash;
                Ok((completed.into(), hash))
            }
            other => Err(self.error(CompactErrorKind::UnknownKind(other))),
        }
    }

    /// Returns the remaining unread bytes.
    pub fn remaining(self) -> &'a [u8] {
        self.rest
    }

    /// Checks that all bytes were read.
    pub fn finish(self) -> Result<(), CompactError> {
        match self.rest {
            [] => Ok(()),
            _ => Err(self.error(CompactErrorKind::Trailing)),
        }
    }

    /// Returns the wire version given to every rebuilt value, which is the membership's.
    pub(super) fn version(&self) -> WireVersion {
        self.membership.descriptor().sharness_version
    }

    fn card(&self, index: usize) -> Result<&'a AgentCard, CompactError> {
        let card = self.membership.cards().get(index);
        card.ok_or_else(|| self.error(CompactErrorKind::NoMember(index)))
    }

    fn read_reanchor(
        &mut self,
        router_instance_id: RouterInstanceId,
    ) -> Result<CompletedReanchor, CompactError> {
        let sharness_version = self.version();
        let reanchor = ReanchorBody {
            sharness_version,
            kind: ReanchorBodyKind,
            conversation_id: *self.membership.conversation_id(),
            membership_hash: *self.membership.hash(),
            previous_anchor_hash: AnchorHash::from_bytes(self.read_array()?),
            selected_record_hash: RecordHash::from_bytes(self.read_array()?),
            router_instance_id,
        };
        let anchor_hash = reanchor.hash();
        let certificate = ReanchorCertificate {
            sharness_version,
            kind: ReanchorCertificateKind,
            anchor_hash,
            votes: self.read_statements(SignerClaim::Reanchor(anchor_hash, &reanchor))?,
        };
        Ok(CompletedReanchor {
            sharness_version,
            kind: CompletedReanchorKind,
            anchor_hash,
            reanchor,
            certificate,
        })
    }
}
