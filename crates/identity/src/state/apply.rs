//! Applies an update to an inbox's state (IDENT-002 to 005, 011 to 013, 040 to 046, 080 to 083, 090 to 092).
//!
//! Updates are atomic. Replay keys are recorded only after the last action, because several actions in one
//! update may share a signature, whereas a later update must not reuse it (IDENT-090).

use std::collections::{BTreeMap, BTreeSet};

use super::{AssociationChange, AssociationState, HandleClaim, Member, changes::ChangeTracker};
use crate::{
    identifier::MemberIdentifier,
    inbox_handle::{InboxHandle, MAX_CLAIMS_PER_INBOX},
    inbox_id,
    signature::VerifiedSignature,
    update::{Action, Update},
};

/// The rule of the association state that an update violates. Reported as REASON_INVALID_IDENTITY_UPDATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StateError {
    /// The update creates an inbox that already exists (IDENT-011).
    #[error("the inbox already exists")]
    Exists,
    /// The log's first action does not create the inbox (IDENT-011).
    #[error("the inbox does not exist")]
    NoInbox,
    /// The update's inbox id differs from the id derived from the log (IDENT-003).
    #[error("the update's inbox id does not match the id derived from its log")]
    WrongInbox,
    /// A signature is a replay: the same signer signed the same text in an earlier update (IDENT-090).
    #[error("the signer already signed the same text in an earlier update")]
    Replayed,
    /// The identifier that is being added, or that creates the inbox, did not sign the action (IDENT-012,
    /// IDENT-031).
    #[error("the update is not signed by the identifier being associated")]
    NotSignedByNew,
    /// An addition is authorised by neither a member nor the recovery identifier (IDENT-040).
    #[error("the signer is neither a member nor the recovery identifier")]
    UnknownSigner,
    /// An identifier authorises its own addition (IDENT-040).
    #[error("a member cannot add itself")]
    AddsItself,
    /// The identifier being added is already a member (IDENT-040).
    #[error("the identifier is already a member")]
    IsMember,
    /// An installation tries to add another installation (IDENT-041).
    #[error("an installation cannot add an installation")]
    InstallationAddsInstallation,
    /// A revocation or a change of recovery identifier is not signed by the current recovery identifier
    /// (IDENT-043, IDENT-045).
    #[error("the signer is not the recovery identifier")]
    NotRecovery,
    /// The new recovery identifier is not a current member (IDENT-091).
    #[error("the new recovery identifier is not a member")]
    RecoveryNotMember,
    /// The signature's chain id differs from the one recorded for its signer (IDENT-046, IDENT-092).
    #[error("the signature's chain id differs from the one recorded for its signer")]
    OtherChain,
    /// A handle claim is not signed by a member (IDENT-081).
    #[error("the signer of the claim is not a member")]
    ClaimNotByMember,
    /// The inbox has reached the limit on handle claims (IDENT-080).
    #[error("the inbox has reached the limit of {MAX_CLAIMS_PER_INBOX} handle claims")]
    TooManyClaims,
}

/// The result of applying an update.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppliedUpdate {
    /// The new state.
    pub state: AssociationState,
    /// The changes to the identifier lookup index.
    pub changes: Vec<AssociationChange>,
}

impl AssociationState {
    /// Applies a verified update to the state `before`, which is `None` for the first update in a log.
    ///
    /// # Errors
    /// [`StateError`] for the first rule that an action violates.
    pub fn apply(
        before: Option<AssociationState>,
        update: &Update<VerifiedSignature>,
    ) -> Result<AppliedUpdate, StateError> {
        let mut tracker = ChangeTracker::default();
        let mut state = before;
        for action in &update.actions {
            state = Some(match (state, action) {
                (
                    None,
                    Action::CreateInbox {
                        initial,
                        nonce,
                        signature,
                    },
                ) => {
                    tracker.record_added(initial);
                    create_inbox(initial, *nonce, signature, update.client_timestamp_ns)?
                }
                (Some(_), Action::CreateInbox { .. }) => return Err(StateError::Exists),
                (None, _) => return Err(StateError::NoInbox),
                (Some(mut state), action) => {
                    state.apply_action(action, update.client_timestamp_ns, &mut tracker)?;
                    state
                }
            });
        }
        let mut state = state.ok_or(StateError::NoInbox)?;
        if state.inbox_id != update.inbox_id {
            return Err(StateError::WrongInbox);
        }
        let signatures = update.actions.iter().flat_map(Action::signatures);
        state
            .seen
            .extend(signatures.map(|signature| signature.replay_key));
        state.entries += 1;
        let changes = tracker.into_changes(|identifier| state.members.contains_key(identifier));
        Ok(AppliedUpdate { state, changes })
    }

    fn apply_action(
        &mut self,
        action: &Action<VerifiedSignature>,
        client_timestamp_ns: u64,
        tracker: &mut ChangeTracker,
    ) -> Result<(), StateError> {
        if action
            .signatures()
            .any(|signature| self.seen.contains(&signature.replay_key))
        {
            return Err(StateError::Replayed);
        }
        match action {
            Action::CreateInbox { .. } => Err(StateError::Exists),
            Action::AddAssociation {
                new_member,
                existing_signature,
                new_signature,
            } => {
                self.check_addition(new_member, existing_signature, new_signature)?;
                tracker.record_added(new_member);
                let member = Member {
                    adder: Some(existing_signature.signer.clone()),
                    client_timestamp_ns,
                    chain_id: new_signature.chain_id,
                };
                self.members.insert(new_member.clone(), member);
                Ok(())
            }
            Action::RevokeAssociation {
                member,
                recovery_signature,
            } => {
                self.check_recovery_signer(recovery_signature)?;
                self.revoke(member, tracker);
                Ok(())
            }
            Action::ChangeRecoveryAddress {
                new_recovery,
                recovery_signature,
            } => {
                self.check_recovery_signer(recovery_signature)?;
                let member = self
                    .members
                    .get(new_recovery)
                    .ok_or(StateError::RecoveryNotMember)?;
                self.recovery_chain_id = member.chain_id;
                self.recovery = new_recovery.clone();
                Ok(())
            }
            Action::ClaimHandle {
                handle,
                member_signature,
            } => self.claim_handle(handle, member_signature),
        }
    }

    fn check_addition(
        &self,
        new_member: &MemberIdentifier,
        existing: &VerifiedSignature,
        new: &VerifiedSignature,
    ) -> Result<(), StateError> {
        if new.signer != *new_member {
            return Err(StateError::NotSignedByNew);
        }
        if existing.signer == new.signer {
            return Err(StateError::AddsItself);
        }
        if !self.members.contains_key(&existing.signer) && existing.signer != self.recovery {
            return Err(StateError::UnknownSigner);
        }
        self.check_chain_id(existing)?;
        if self.members.contains_key(new_member) {
            return Err(StateError::IsMember);
        }
        // A recovery identifier keeps its chain id after it is revoked as a member, and must rejoin on the
        // same chain (IDENT-092).
        self.check_chain_id(new)?;
        if existing.signer.is_installation() && new_member.is_installation() {
            return Err(StateError::InstallationAddsInstallation);
        }
        Ok(())
    }

    fn check_recovery_signer(&self, signature: &VerifiedSignature) -> Result<(), StateError> {
        if signature.signer != self.recovery {
            return Err(StateError::NotRecovery);
        }
        self.check_chain_id(signature)
    }

    /// Checks that a signature's chain id matches the one recorded for its signer, or is absent if the signer
    /// joined without one (IDENT-046). The same address can belong to someone else on another chain.
    fn check_chain_id(&self, signature: &VerifiedSignature) -> Result<(), StateError> {
        let member = self.members.get(&signature.signer);
        let as_member = member.is_none_or(|member| member.chain_id == signature.chain_id);
        let as_recovery = signature.signer != self.recovery || self.recovery_chain_id == signature.chain_id;
        if as_member && as_recovery {
            Ok(())
        } else {
            Err(StateError::OtherChain)
        }
    }

    /// Removes `revoked` and the installations it added, even if `revoked` is not a member itself.
    fn revoke(&mut self, revoked: &MemberIdentifier, tracker: &mut ChangeTracker) {
        self.members.retain(|identifier, member| {
            let added_by_it = identifier.is_installation() && member.adder.as_ref() == Some(revoked);
            let goes = identifier == revoked || added_by_it;
            if goes {
                tracker.record_removed(identifier);
            }
            !goes
        });
    }

    fn claim_handle(
        &mut self,
        handle: &InboxHandle,
        signature: &VerifiedSignature,
    ) -> Result<(), StateError> {
        if !self.members.contains_key(&signature.signer) {
            return Err(StateError::ClaimNotByMember);
        }
        self.check_chain_id(signature)?;
        if self.claims.len() >= MAX_CLAIMS_PER_INBOX {
            return Err(StateError::TooManyClaims);
        }
        self.claims.push(HandleClaim {
            handle: handle.clone(),
            entry: self.entries,
        });
        Ok(())
    }
}

/// Creates the state of a new inbox with one member.
fn create_inbox(
    initial: &MemberIdentifier,
    nonce: u64,
    signature: &VerifiedSignature,
    client_timestamp_ns: u64,
) -> Result<AssociationState, StateError> {
    if signature.signer != *initial {
        return Err(StateError::NotSignedByNew);
    }
    let member = Member {
        adder: None,
        client_timestamp_ns,
        chain_id: signature.chain_id,
    };
    Ok(AssociationState {
        inbox_id: inbox_id::derive(initial, nonce),
        entries: 0,
        members: BTreeMap::from([(initial.clone(), member)]),
        recovery: initial.clone(),
        recovery_chain_id: signature.chain_id,
        seen: BTreeSet::new(),
        claims: Vec::new(),
    })
}
