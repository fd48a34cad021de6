//! Verifies and assembles completed re-anchors, and verifies the anchor that is sent with a record.

use super::VerificationError;
use super::action::{check_same_conversation, verify_genesis_anchor};
use crate::certificates::{CertificateRule, EvidenceCache, EvidenceSubject, SignerMap, verify_certificate};
use crate::membership::Membership;
use crate::values::{
    AnchorHash, CompletedReanchor, CompletedReanchorKind, ReanchorBody, ReanchorCertificate, RouterAnchor,
};

/// A re-anchor verified to have the votes of a quorum of one membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedCompletedReanchor {
    value: CompletedReanchor,
    votes: SignerMap,
}

impl VerifiedCompletedReanchor {
    /// Verifies a completed re-anchor. The caller must check its previous anchor and selected record.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        value: CompletedReanchor,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<Self, VerificationError> {
        verify_body(&value.reanchor, membership)?;
        if value.reanchor.hash() != value.anchor_hash {
            return Err(VerificationError::WrongHash("anchor hash"));
        }
        if value.certificate.anchor_hash != value.anchor_hash {
            return Err(VerificationError::WrongHash(
                "anchor hash of the re-anchor certificate",
            ));
        }
        let version = value.reanchor.sharness_version;
        if value.sharness_version != version || value.certificate.sharness_version != version {
            return Err(VerificationError::ForeignVersion("the completed re-anchor"));
        }
        let subject = EvidenceSubject::Reanchor(value.anchor_hash);
        let votes = verify_certificate(
            &value.certificate.votes,
            subject,
            &CertificateRule::Reanchor,
            membership,
            cache,
        )
        .map_err(|source| VerificationError::Certificate {
            what: "re-anchor certificate",
            source,
        })?;
        Ok(Self { value, votes })
    }

    /// Builds a completed re-anchor. Returns `None` if the votes are insufficient or the body refers to a
    /// different membership.
    pub fn assemble(body: ReanchorBody, votes: SignerMap, membership: &Membership) -> Option<Self> {
        let anchor_hash = body.hash();
        let complete = votes.subject() == EvidenceSubject::Reanchor(anchor_hash)
            && votes.satisfies(&CertificateRule::Reanchor, membership.len())
            && votes.iter().all(|vote| membership.contains(vote.signer()));
        if !complete || verify_body(&body, membership).is_err() {
            return None;
        }
        let sharness_version = body.sharness_version;
        let certificate = ReanchorCertificate::assemble(sharness_version, &votes)?;
        let kind = CompletedReanchorKind;
        let value = CompletedReanchor {
            sharness_version,
            kind,
            anchor_hash,
            reanchor: body,
            certificate,
        };
        Some(Self { value, votes })
    }

    /// Returns the completed re-anchor in its wire form.
    pub fn value(&self) -> &CompletedReanchor {
        &self.value
    }

    /// Unwraps the completed re-anchor.
    pub fn into_value(self) -> CompletedReanchor {
        self.value
    }

    /// Returns the hash of the new anchor.
    pub fn anchor_hash(&self) -> &AnchorHash {
        &self.value.anchor_hash
    }

    /// Returns the re-anchor body.
    pub fn body(&self) -> &ReanchorBody {
        &self.value.reanchor
    }

    /// Returns the members' votes for the re-anchor.
    pub fn votes(&self) -> &SignerMap {
        &self.votes
    }
}

fn verify_body(body: &ReanchorBody, membership: &Membership) -> Result<(), VerificationError> {
    check_same_conversation(
        membership,
        body.conversation_id,
        body.membership_hash,
        "the re-anchor",
    )
}

/// An anchor that was verified against one membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedRouterAnchor {
    value: RouterAnchor,
    hash: AnchorHash,
}

impl VerifiedRouterAnchor {
    /// Verifies a genesis anchor or a completed re-anchor.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        value: RouterAnchor,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<Self, VerificationError> {
        match value {
            RouterAnchor::Genesis(body) => {
                verify_genesis_anchor(&body, membership)?;
                Ok(Self {
                    hash: body.hash(),
                    value: RouterAnchor::Genesis(body),
                })
            }
            RouterAnchor::Completed(completed) => {
                VerifiedCompletedReanchor::verify(*completed, membership, cache).map(Self::from)
            }
        }
    }

    /// Wraps an already verified anchor without checking it.
    pub(super) fn new_unchecked(value: RouterAnchor) -> Self {
        Self {
            hash: value.to_body().hash(),
            value,
        }
    }

    /// Returns the anchor in its wire form.
    pub fn value(&self) -> &RouterAnchor {
        &self.value
    }

    /// Returns the hash of the anchor's body.
    pub fn hash(&self) -> &AnchorHash {
        &self.hash
    }
}

impl From<VerifiedCompletedReanchor> for VerifiedRouterAnchor {
    fn from(completed: VerifiedCompletedReanchor) -> Self {
        Self {
            hash: *completed.anchor_hash(),
            value: completed.into_value().into(),
        }
    }
}
