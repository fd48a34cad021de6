//! Collects statements about one subject, at most one per member, and assembles certificates from them.

use conclave_crypto::identifiers::AgentId;
use conclave_crypto::wire_version::WireVersion;
use litemap::LiteMap;

use super::{CertificateRule, EvidenceSubject, VerifiedEvidence};
use crate::values::{
    ActionCertificate, ActionCertificateKind, DurabilityCertificate, DurabilityCertificateKind,
    EvidenceMessages, ReanchorCertificate, ReanchorCertificateKind,
};

/// The result of merging a statement into a `SignerMap`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MergeOutcome {
    /// The statement was added, because the map had none from this signer.
    Added,
    /// The map already contains the same signed message.
    Existing,
    /// The map already contains a different signed message from this signer, and keeps that one.
    Different,
}

/// The evidence is not about the map's subject.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the statement has the wrong subject")]
pub struct WrongSubjectError;

/// Verified statements about one subject, by signer.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SignerMap {
    subject: EvidenceSubject,
    signers: LiteMap<AgentId, VerifiedEvidence>,
}

impl SignerMap {
    /// Creates an empty map for statements about `subject`.
    pub fn new(subject: EvidenceSubject) -> Self {
        Self {
            subject,
            signers: LiteMap::new(),
        }
    }

    /// Returns the subject that all statements in the map share.
    pub fn subject(&self) -> EvidenceSubject {
        self.subject
    }

    /// Adds a statement, unless the map already has one from that signer.
    ///
    /// # Errors
    /// [`WrongSubjectError`] for a statement of another kind or about another value.
    pub fn merge(&mut self, evidence: VerifiedEvidence) -> Result<MergeOutcome, WrongSubjectError> {
        if evidence.subject() != self.subject || self.subject == EvidenceSubject::CatchUp {
            return Err(WrongSubjectError);
        }
        match self.signers.get(evidence.signer()) {
            Some(existing) if existing.encoded() == evidence.encoded() => Ok(MergeOutcome::Existing),
            Some(_) => Ok(MergeOutcome::Different),
            None => {
                self.signers.insert(*evidence.signer(), evidence);
                Ok(MergeOutcome::Added)
            }
        }
    }

    /// How many members have signed.
    pub fn len(&self) -> usize {
        self.signers.len()
    }

    /// Whether no member has signed.
    pub fn is_empty(&self) -> bool {
        self.signers.is_empty()
    }

    /// Whether `member` has signed.
    pub fn contains(&self, member: &AgentId) -> bool {
        self.signers.contains_key(member)
    }

    /// Returns the statement signed by `member`, if any.
    pub fn get(&self, member: &AgentId) -> Option<&VerifiedEvidence> {
        self.signers.get(member)
    }

    /// Iterates over the statements in ascending order of signer.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = &VerifiedEvidence> {
        self.signers.values()
    }

    /// Returns whether the statements form a complete certificate under `rule`, in a conversation of
    /// `members` members.
    pub fn satisfies(&self, rule: &CertificateRule, members: usize) -> bool {
        let of_the_rule = matches!(
            (rule, self.subject),
            (
                CertificateRule::GenesisAction | CertificateRule::PostAction { .. },
                EvidenceSubject::Action(_)
            ) | (CertificateRule::Durability, EvidenceSubject::Record { .. })
                | (CertificateRule::Reanchor, EvidenceSubject::Reanchor(_))
        );
        of_the_rule && rule.is_met(self.len(), members, |member| self.contains(member))
    }

    fn messages(&self) -> Option<EvidenceMessages> {
        EvidenceMessages::new(self.iter().map(|evidence| evidence.encoded().clone()).collect())
    }
}

impl ActionCertificate {
    /// Builds a certificate from action signatures. Returns `None` if the map is empty or of another kind.
    ///
    /// `sharness_version` must be the action's version, not the caller's.
    pub fn assemble(sharness_version: WireVersion, signers: &SignerMap) -> Option<Self> {
        let EvidenceSubject::Action(action_hash) = signers.subject else {
            return None;
        };
        Some(Self {
            sharness_version,
            kind: ActionCertificateKind,
            action_hash,
            signatures: signers.messages()?,
        })
    }
}

impl DurabilityCertificate {
    /// Builds a certificate from durability votes. Returns `None` if the map is empty or of another kind.
    ///
    /// `sharness_version` must be the record's version, not the caller's.
    pub fn assemble(sharness_version: WireVersion, signers: &SignerMap) -> Option<Self> {
        let EvidenceSubject::Record { record_hash, .. } = signers.subject else {
            return None;
        };
        Some(Self {
            sharness_version,
            kind: DurabilityCertificateKind,
            record_hash,
            votes: signers.messages()?,
        })
    }
}

impl ReanchorCertificate {
    /// Builds a certificate from re-anchor votes. Returns `None` if the map is empty or of another kind.
    ///
    /// `sharness_version` must be the re-anchor body's version, not the caller's.
    pub fn assemble(sharness_version: WireVersion, signers: &SignerMap) -> Option<Self> {
        let EvidenceSubject::Reanchor(anchor_hash) = signers.subject else {
            return None;
        };
        Some(Self {
            sharness_version,
            kind: ReanchorCertificateKind,
            anchor_hash,
            votes: signers.messages()?,
        })
    }
}
