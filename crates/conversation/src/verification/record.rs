//! Verifies and assembles records in three stages: the bare core, the core with its action certificate, and
//! the core with both certificates.

use conclave_crypto::identifiers::AgentId;
use conclave_crypto::wire_version::WireVersion;

use super::action::{verify_genesis, verify_post};
use super::{HistoryPosition, VerificationError, VerifiedAction, VerifiedRouterAnchor};
use crate::certificates::{CertificateRule, EvidenceCache, EvidenceSubject, SignerMap, verify_certificate};
use crate::membership::Membership;
use crate::values::{
    ActionCertificate, ActionCertifiedRecord, ActionCertifiedRecordKind, ActionHash, AnchorHash,
    CertifiedRecord, CertifiedRecordKind, DurabilityCertificate, MembershipHash, RecordCore, RecordHash,
    RouterAnchor,
};

/// A record core that passed cross-field validation against one membership.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedRecordCore {
    core: RecordCore,
    hash: RecordHash,
}

impl VerifiedRecordCore {
    /// Verifies a record core against a membership.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(core: RecordCore, membership: &Membership) -> Result<Self, VerificationError> {
        let (anchor_hash, action_hash, version) = match &core {
            RecordCore::Genesis(core) => {
                if core.membership != *membership.descriptor() {
                    return Err(VerificationError::ForeignMembership("the record core"));
                }
                let anchor_hash = verify_genesis(&core.action, membership)?;
                (anchor_hash, core.action.hash(), core.action.sharness_version)
            }
            RecordCore::Post(core) => {
                if core.membership_hash != *membership.hash() {
                    return Err(VerificationError::ForeignMembership("the record core"));
                }
                let anchor_hash = verify_post(&core.action, membership)?;
                (anchor_hash, core.action.hash(), core.action.sharness_version)
            }
        };
        if core.sharness_version() != version {
            return Err(VerificationError::ForeignVersion("the record core"));
        }
        if *core.anchor_hash() != anchor_hash {
            return Err(VerificationError::WrongHash("anchor hash of the record core"));
        }
        if *core.action_hash() != action_hash {
            return Err(VerificationError::WrongHash("action hash"));
        }
        Ok(Self {
            hash: core.hash(),
            core,
        })
    }

    /// Builds the record core for a verified action. The result is valid for the membership that the action
    /// was verified against.
    pub fn from_action(action: VerifiedAction) -> Self {
        let action_hash = *action.hash();
        let anchor_hash = *action.anchor_hash();
        let core = RecordCore::from_hashed_action(action.into_core(), action_hash, anchor_hash);
        Self {
            hash: core.hash(),
            core,
        }
    }

    /// Returns the underlying record core.
    pub fn core(&self) -> &RecordCore {
        &self.core
    }

    /// Returns the record's hash.
    pub fn hash(&self) -> &RecordHash {
        &self.hash
    }

    /// Returns the hash of the record's action.
    pub fn action_hash(&self) -> &ActionHash {
        self.core.action_hash()
    }

    /// Returns the hash of the anchor under which the record was created.
    pub fn anchor_hash(&self) -> &AnchorHash {
        self.core.anchor_hash()
    }

    /// Returns the position that the record extends: its predecessor and its anchor.
    pub fn position(&self) -> HistoryPosition {
        HistoryPosition {
            record_hash: self.core.previous_record_hash().copied(),
            anchor_hash: *self.anchor_hash(),
        }
    }

    /// Returns the hash of the membership that the record was verified against.
    pub fn membership_hash(&self) -> &MembershipHash {
        // Verification has checked the intent's conversation and membership.
        &self.core.post_intent().membership_hash
    }

    /// Returns the id of the post's author.
    pub fn author(&self) -> &AgentId {
        &self.core.post_intent().author_agent_id
    }

    /// Returns the record's wire version, which its certificates and every value that wraps it must copy.
    pub fn sharness_version(&self) -> WireVersion {
        self.core.sharness_version()
    }

    /// Returns the rule that the record's action certificate must satisfy.
    pub fn action_certificate_rule(&self) -> CertificateRule {
        match &self.core {
            RecordCore::Genesis(_) => CertificateRule::GenesisAction,
            RecordCore::Post(core) => CertificateRule::PostAction {
                author: core.action.post_intent.author_agent_id,
            },
        }
    }

    /// Returns the subject that the record's action signatures must refer to.
    pub fn action_evidence_subject(&self) -> EvidenceSubject {
        EvidenceSubject::Action(*self.action_hash())
    }

    /// Returns the subject that the record's durability votes must refer to.
    pub fn durability_evidence_subject(&self) -> EvidenceSubject {
        EvidenceSubject::Record {
            record_hash: self.hash,
            conversation_id: *self.core.conversation_id(),
            membership_hash: *self.membership_hash(),
        }
    }
}

/// A verified record with a complete action certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedActionCertifiedRecord {
    record: VerifiedRecordCore,
    anchor: RouterAnchor,
    signatures: SignerMap,
}

impl VerifiedActionCertifiedRecord {
    /// Verifies a record and its action certificate. The caller must check the record's position in the
    /// history.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        value: ActionCertifiedRecord,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<Self, VerificationError> {
        let ActionCertifiedRecord {
            sharness_version,
            kind: _,
            record_hash,
            record_core,
            router_anchor,
            action_certificate,
        } = value;
        let record = VerifiedRecordCore::verify(record_core, membership)?;
        if *record.hash() != record_hash {
            return Err(VerificationError::WrongHash("record hash"));
        }
        let version = record.sharness_version();
        if sharness_version != version || action_certificate.sharness_version != version {
            return Err(VerificationError::ForeignVersion("the action-certified record"));
        }
        if action_certificate.action_hash != *record.action_hash() {
            return Err(VerificationError::WrongHash(
                "action hash of the action certificate",
            ));
        }
        let anchor = VerifiedRouterAnchor::verify(router_anchor, membership, cache)?;
        check_anchor(&record, &anchor)?;
        let signatures = verify_certificate(
            &action_certificate.signatures,
            record.action_evidence_subject(),
            &record.action_certificate_rule(),
            membership,
            cache,
        )
        .map_err(|source| VerificationError::Certificate {
            what: "action certificate",
            source,
        })?;
        Ok(Self {
            record,
            anchor: anchor.value().clone(),
            signatures,
        })
    }

    /// Combines a core, anchor and signatures. Returns `None` if they do not match or signatures are missing.
    pub fn assemble(
        record: VerifiedRecordCore,
        anchor: &VerifiedRouterAnchor,
        signatures: SignerMap,
        membership: &Membership,
    ) -> Option<Self> {
        let complete = check_anchor(&record, anchor).is_ok()
            && *record.membership_hash() == *membership.hash()
            && signatures.subject() == record.action_evidence_subject()
            && signatures.satisfies(&record.action_certificate_rule(), membership.len())
            && signatures
                .iter()
                .all(|signature| membership.contains(signature.signer()));
        complete.then(|| Self {
            record,
            anchor: anchor.value().clone(),
            signatures,
        })
    }

    /// Returns the verified record core.
    pub fn record(&self) -> &VerifiedRecordCore {
        &self.record
    }

    /// Returns the anchor under which the record was created.
    pub fn anchor(&self) -> &RouterAnchor {
        &self.anchor
    }

    /// Returns the record's anchor as a `VerifiedRouterAnchor`, without verifying it again.
    pub fn verified_anchor(&self) -> VerifiedRouterAnchor {
        VerifiedRouterAnchor::new_unchecked(self.anchor.clone())
    }

    /// Returns the members' signatures on the action.
    pub fn signatures(&self) -> &SignerMap {
        &self.signatures
    }

    /// Converts the record to its wire form, for sending or storing.
    pub fn to_value(&self) -> ActionCertifiedRecord {
        let sharness_version = self.record.sharness_version();
        ActionCertifiedRecord {
            sharness_version,
            kind: ActionCertifiedRecordKind,
            record_hash: self.record.hash,
            record_core: self.record.core.clone(),
            router_anchor: self.anchor.clone(),
            action_certificate: ActionCertificate::assemble(sharness_version, &self.signatures)
                .expect("a complete certificate has signers"),
        }
    }
}

/// Checks that `anchor` has the hash that the record declares, and that a GENESIS record comes with a genesis
/// anchor.
fn check_anchor(record: &VerifiedRecordCore, anchor: &VerifiedRouterAnchor) -> Result<(), VerificationError> {
    let genesis_elsewhere =
        matches!(record.core, RecordCore::Genesis(_)) && !matches!(anchor.value(), RouterAnchor::Genesis(_));
    if genesis_elsewhere || anchor.hash() != record.anchor_hash() {
        return Err(VerificationError::WrongAnchor);
    }
    Ok(())
}

/// A verified record with complete action and durability certificates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedCertifiedRecord {
    action_certified: VerifiedActionCertifiedRecord,
    votes: SignerMap,
}

impl VerifiedCertifiedRecord {
    /// Verifies a record and both of its certificates. The caller must check the record's position in the
    /// history.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        value: CertifiedRecord,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<Self, VerificationError> {
        let CertifiedRecord {
            sharness_version,
            kind: _,
            action_certified_record,
            durability_certificate,
        } = value;
        let action_certified =
            VerifiedActionCertifiedRecord::verify(action_certified_record, membership, cache)?;
        let record = &action_certified.record;
        let version = record.sharness_version();
        if sharness_version != version || durability_certificate.sharness_version != version {
            return Err(VerificationError::ForeignVersion("the certified record"));
        }
        if durability_certificate.record_hash != record.hash {
            return Err(VerificationError::WrongHash(
                "record hash of the durability certificate",
            ));
        }
        let votes = verify_certificate(
            &durability_certificate.votes,
            record.durability_evidence_subject(),
            &CertificateRule::Durability,
            membership,
            cache,
        )
        .map_err(|source| VerificationError::Certificate {
            what: "durability certificate",
            source,
        })?;
        Ok(Self {
            action_certified,
            votes,
        })
    }

    /// Adds durability votes to an action-certified record. Returns `None` if they do not form a complete
    /// certificate for it.
    pub fn assemble(
        action_certified: VerifiedActionCertifiedRecord,
        votes: SignerMap,
        membership: &Membership,
    ) -> Option<Self> {
        let record = &action_certified.record;
        let complete = *record.membership_hash() == *membership.hash()
            && votes.subject() == record.durability_evidence_subject()
            && votes.satisfies(&CertificateRule::Durability, membership.len())
            && votes.iter().all(|vote| membership.contains(vote.signer()));
        complete.then_some(Self {
            action_certified,
            votes,
        })
    }

    /// Returns the record with only its action certificate.
    pub fn action_certified_record(&self) -> &VerifiedActionCertifiedRecord {
        &self.action_certified
    }

    /// Returns the verified record core.
    pub fn record(&self) -> &VerifiedRecordCore {
        &self.action_certified.record
    }

    /// Returns the record core without its `VerifiedRecordCore` wrapper.
    pub fn record_core(&self) -> &RecordCore {
        &self.action_certified.record.core
    }

    /// Returns the members' signatures on the action.
    pub fn signatures(&self) -> &SignerMap {
        &self.action_certified.signatures
    }

    /// Returns the members' durability votes.
    pub fn votes(&self) -> &SignerMap {
        &self.votes
    }

    /// Returns the position in the history once this record has been appended.
    pub fn position_after(&self) -> HistoryPosition {
        HistoryPosition {
            record_hash: Some(*self.record().hash()),
            anchor_hash: *self.record().anchor_hash(),
        }
    }

    /// Converts the record to its wire form, for sending or storing.
    pub fn to_value(&self) -> CertifiedRecord {
        let sharness_version = self.record().sharness_version();
        CertifiedRecord {
            sharness_version,
            kind: CertifiedRecordKind,
            action_certified_record: self.action_certified.to_value(),
            durability_certificate: DurabilityCertificate::assemble(sharness_version, &self.votes)
                .expect("a complete certificate has signers"),
        }
    }
}
