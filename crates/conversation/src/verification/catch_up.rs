//! Verifies catch-up requests, and catch-up responses with their attestations.

use conclave_crypto::identifiers::AgentId;
use conclave_crypto::signed_message::EncodedSignedMessage;

use super::action::check_same_conversation;
use super::{HistoryPosition, VerificationError, VerifiedCertifiedRecord, VerifiedCompletedReanchor};
use crate::certificates::{EvidenceCache, verify_evidence};
use crate::membership::Membership;
use crate::values::{
    CatchUpAttestationStatement, CatchUpIncomplete, CatchUpItem, CatchUpItemHash, CatchUpItemKind,
    CatchUpPage, CatchUpRequest, EvidenceStatement,
};

/// A verified catch-up request that a member sent on its own behalf.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedCatchUpRequest(CatchUpRequest);

impl VerifiedCatchUpRequest {
    /// Verifies that a request refers to this membership and that `sender` is the requester.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        request: CatchUpRequest,
        sender: &AgentId,
        membership: &Membership,
    ) -> Result<Self, VerificationError> {
        verify_request(&request, membership)?;
        if request.requester_agent_id != *sender {
            return Err(VerificationError::NotAMember("requester on another's behalf"));
        }
        Ok(Self(request))
    }

    /// Returns the underlying request.
    pub fn value(&self) -> &CatchUpRequest {
        &self.0
    }

    /// Returns the requester's position in the history, or `None` if it is before GENESIS.
    pub fn position(&self) -> Option<HistoryPosition> {
        known_position(&self.0)
    }
}

/// The history item carried by a verified catch-up page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VerifiedCatchUpItem {
    /// A certified record that extends the requester's position.
    CertifiedRecord(Box<VerifiedCertifiedRecord>),
    /// A completed re-anchor at the requester's position.
    CompletedReanchor(Box<VerifiedCompletedReanchor>),
}

/// A verified catch-up response that carries the item following the requested position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedCatchUpPage {
    item: VerifiedCatchUpItem,
}

impl VerifiedCatchUpPage {
    /// Verifies a catch-up page from `sender`. The caller must check that the page responds to its own
    /// request.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        page: CatchUpPage,
        sender: &AgentId,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<Self, VerificationError> {
        let CatchUpPage {
            sharness_version: _,
            kind: _,
            request,
            item,
            has_more,
            attestation,
        } = page;
        verify_request(&request, membership)?;
        let (item_kind, item_hash) = item.kind_and_hash();
        let expected = ExpectedAttestation {
            request: &request,
            item_kind,
            item_hash: Some(item_hash),
            has_more,
        };
        expected.verify_attestation(&attestation, sender, membership, cache)?;
        let item = match item {
            CatchUpItem::CertifiedRecord(record) => {
                let record = VerifiedCertifiedRecord::verify(*record, membership, cache)?;
                let before = record.record().position();
                if !is_requested_item(&request, &before, before.record_hash.is_none()) {
                    return Err(VerificationError::WrongPosition("the record"));
                }
                VerifiedCatchUpItem::CertifiedRecord(Box::new(record))
            }
            CatchUpItem::CompletedReanchor(completed) => {
                let completed = VerifiedCompletedReanchor::verify(*completed, membership, cache)?;
                let body = completed.body();
                let before = HistoryPosition {
                    record_hash: Some(body.selected_record_hash),
                    anchor_hash: body.previous_anchor_hash,
                };
                if !is_requested_item(&request, &before, false) {
                    return Err(VerificationError::WrongPosition("the re-anchor"));
                }
                VerifiedCatchUpItem::CompletedReanchor(Box::new(completed))
            }
        };
        Ok(Self { item })
    }

    /// Returns the history item that the page carries.
    pub fn item(&self) -> &VerifiedCatchUpItem {
        &self.item
    }

    /// Consumes the page and returns its item.
    pub fn into_item(self) -> VerifiedCatchUpItem {
        self.item
    }
}

/// A verified catch-up response from a member that has no next item to supply.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedCatchUpIncomplete(());

impl VerifiedCatchUpIncomplete {
    /// Verifies an "incomplete" catch-up response from `sender`. The caller must check that it responds to
    /// the caller's own request.
    ///
    /// # Errors
    /// [`VerificationError`] identifies the check that failed.
    pub fn verify(
        incomplete: CatchUpIncomplete,
        sender: &AgentId,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<Self, VerificationError> {
        let CatchUpIncomplete {
            sharness_version: _,
            kind: _,
            request,
            attestation,
        } = incomplete;
        verify_request(&request, membership)?;
        let expected = ExpectedAttestation {
            request: &request,
            item_kind: CatchUpItemKind::Incomplete,
            item_hash: None,
            has_more: false,
        };
        expected.verify_attestation(&attestation, sender, membership, cache)?;
        Ok(Self(()))
    }
}

/// The values that a catch-up response's attestation must contain.
struct ExpectedAttestation<'a> {
    request: &'a CatchUpRequest,
    item_kind: CatchUpItemKind,
    item_hash: Option<CatchUpItemHash>,
    has_more: bool,
}

impl ExpectedAttestation<'_> {
    fn verify_attestation(
        &self,
        attestation: &EncodedSignedMessage,
        sender: &AgentId,
        membership: &Membership,
        cache: &mut EvidenceCache,
    ) -> Result<(), VerificationError> {
        let evidence = verify_evidence(attestation, membership, cache)?;
        let EvidenceStatement::CatchUpAttestation(statement) = evidence.statement() else {
            return Err(VerificationError::ForeignAttestation(
                "not a catch-up attestation",
            ));
        };
        let CatchUpAttestationStatement {
            signer_agent_id,
            request,
            item_kind,
            item_hash,
            has_more,
            ..
        } = statement.as_ref();
        if signer_agent_id != sender {
            return Err(VerificationError::ForeignAttestation(
                "its signer did not send the response",
            ));
        }
        if request != self.request {
            return Err(VerificationError::ForeignAttestation("another request"));
        }
        if (*item_kind, *item_hash) != (self.item_kind, self.item_hash) {
            return Err(VerificationError::ForeignAttestation("another item"));
        }
        if *has_more != self.has_more {
            return Err(VerificationError::ForeignAttestation("another hint"));
        }
        Ok(())
    }
}

fn verify_request(request: &CatchUpRequest, membership: &Membership) -> Result<(), VerificationError> {
    check_same_conversation(
        membership,
        request.conversation_id,
        request.membership_hash,
        "the catch-up request",
    )?;
    if !membership.contains(&request.requester_agent_id) {
        return Err(VerificationError::NotAMember("requester"));
    }
    if request.known_record_hash.is_some() != request.known_anchor_hash.is_some() {
        return Err(VerificationError::HalfPosition);
    }
    Ok(())
}

fn known_position(request: &CatchUpRequest) -> Option<HistoryPosition> {
    Some(HistoryPosition {
        record_hash: Some(request.known_record_hash?),
        anchor_hash: request.known_anchor_hash?,
    })
}

/// Returns whether a history item is the one that `request` asks for. `before` is the position that the item
/// extends, which must equal the requester's position. A requester with no history must be sent the GENESIS.
fn is_requested_item(request: &CatchUpRequest, before: &HistoryPosition, is_genesis: bool) -> bool {
    match known_position(request) {
        None => is_genesis,
        Some(position) => position == *before,
    }
}

impl CatchUpItem {
    /// Returns the kind and hash by which an attestation identifies this item.
    pub(crate) fn kind_and_hash(&self) -> (CatchUpItemKind, CatchUpItemHash) {
        match self {
            Self::CertifiedRecord(record) => (
                CatchUpItemKind::CertifiedRecord,
                CatchUpItemHash::Record(record.action_certified_record.record_hash),
            ),
            Self::CompletedReanchor(completed) => (
                CatchUpItemKind::CompletedReanchor,
                CatchUpItemHash::Anchor(completed.anchor_hash),
            ),
        }
    }
}
