//! Parses an identity update into typed actions and checks its structure (IDENT-001, 013, 077, 079, 094).

use conclave_proto::xmtp::identity::associations::{
    self as wire, identity_action::Kind, signature::Signature as WireSignature,
};

use crate::{identifier::MemberIdentifier, inbox_handle::InboxHandle};

/// Maximum number of actions in one update (IDENT-094).
pub const MAX_ACTIONS: usize = 100;

/// A parsed identity update. `S` is the type of its signatures: as received, verified, or awaiting a
/// blockchain's verdict.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Update<S> {
    /// The inbox id, exactly as received.
    pub inbox_id: String,
    /// The author's declared time, in nanoseconds since the Unix epoch. Never compared with a clock.
    pub client_timestamp_ns: u64,
    /// The actions, in order. Never empty.
    pub actions: Vec<Action<S>>,
}

/// One change to an inbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action<S> {
    /// Creates the inbox.
    CreateInbox {
        /// The inbox's first member, which also becomes its recovery identifier.
        initial: MemberIdentifier,
        /// An input to the inbox id that lets one identifier create several inboxes.
        nonce: u64,
        /// The signature of `initial`.
        signature: S,
    },
    /// Adds a member.
    AddAssociation {
        /// The identifier to add.
        new_member: MemberIdentifier,
        /// The signature of a member or the recovery identifier.
        existing_signature: S,
        /// The new member's signature.
        new_signature: S,
    },
    /// Removes a member and the installations it added.
    RevokeAssociation {
        /// The identifier to remove. It need not be a member.
        member: MemberIdentifier,
        /// The recovery identifier's signature.
        recovery_signature: S,
    },
    /// Replaces the recovery identifier.
    ChangeRecoveryAddress {
        /// The new recovery identifier. It must be a member, and need not sign.
        new_recovery: MemberIdentifier,
        /// The current recovery identifier's signature.
        recovery_signature: S,
    },
    /// Claims a handle for the inbox.
    ClaimHandle {
        /// The handle to claim.
        handle: InboxHandle,
        /// A member's signature.
        member_signature: S,
    },
}

/// The reason why an update is malformed. Reported as REASON_INVALID_IDENTITY_UPDATE.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StructureError {
    /// The update has no actions.
    #[error("the identity update has no actions")]
    NoActions,
    /// An action's kind is missing or unknown.
    #[error("action {action} has no kind")]
    NoKind {
        /// The index of the action.
        action: usize,
    },
    /// An action's identifier is missing or malformed.
    #[error("action {action} has a missing or malformed identifier")]
    Identifier {
        /// The index of the action.
        action: usize,
    },
    /// A signature is missing or of an unknown kind, such as the retired delegated signature.
    #[error("action {action} is missing a signature")]
    NoSignature {
        /// The index of the action.
        action: usize,
    },
    /// A claimed handle is malformed.
    #[error("action {action} claims a malformed handle")]
    Handle {
        /// The index of the action.
        action: usize,
    },
    /// A handle claim is not the only action in its update (IDENT-079).
    #[error("a handle claim must be the only action in its identity update")]
    ClaimNotAlone,
    /// The update has more than [`MAX_ACTIONS`] actions (IDENT-094).
    #[error("the identity update has {actions} actions, but the limit is {MAX_ACTIONS}")]
    TooManyActions {
        /// The number of actions in the update.
        actions: usize,
    },
}

impl Update<WireSignature> {
    /// Parses the wire message and checks its structure, without verifying any signatures.
    ///
    /// # Errors
    /// The first [`StructureError`] found, in action order.
    pub fn parse(update: &wire::IdentityUpdate) -> Result<Update<WireSignature>, StructureError> {
        if update.actions.is_empty() {
            return Err(StructureError::NoActions);
        }
        if update.actions.len() > MAX_ACTIONS {
            return Err(StructureError::TooManyActions {
                actions: update.actions.len(),
            });
        }
        let actions = update
            .actions
            .iter()
            .enumerate()
            .map(|(index, action)| parse_action(index, action))
            .collect::<Result<Vec<_>, _>>()?;
        let parsed = Update {
            inbox_id: update.inbox_id.clone(),
            client_timestamp_ns: update.client_timestamp_ns,
            actions,
        };
        if parsed.actions.len() > 1 && parsed.claimed_handles().next().is_some() {
            return Err(StructureError::ClaimNotAlone);
        }
        Ok(parsed)
    }
}

impl<S> Update<S> {
    /// Returns the handles that the update claims.
    pub fn claimed_handles(&self) -> impl Iterator<Item = &InboxHandle> {
        self.actions.iter().filter_map(|action| match action {
            Action::ClaimHandle { handle, .. } => Some(handle),
            _ => None,
        })
    }

    /// Copies the update, passing each signature through `replace` in order.
    ///
    /// # Errors
    /// Returns the first error from `replace`.
    pub fn try_map_signatures<T, E>(
        &self,
        mut replace: impl FnMut(&S) -> Result<T, E>,
    ) -> Result<Update<T>, E> {
        let actions = self
            .actions
            .iter()
            .map(|action| action.try_map_signatures(&mut replace))
            .collect::<Result<Vec<_>, E>>()?;
        Ok(Update {
            inbox_id: self.inbox_id.clone(),
            client_timestamp_ns: self.client_timestamp_ns,
            actions,
        })
    }
}

impl<S> Action<S> {
    /// Returns the action's signatures, in field order.
    pub fn signatures(&self) -> impl Iterator<Item = &S> {
        let (first, second) = match self {
            Action::AddAssociation {
                existing_signature,
                new_signature,
                ..
            } => (existing_signature, Some(new_signature)),
            Action::CreateInbox { signature: only, .. }
            | Action::RevokeAssociation {
                recovery_signature: only,
                ..
            }
            | Action::ChangeRecoveryAddress {
                recovery_signature: only,
                ..
            }
            | Action::ClaimHandle {
                member_signature: only,
                ..
            } => (only, None),
        };
        std::iter::once(first).chain(second)
    }

    fn try_map_signatures<T, E>(&self, mut replace: impl FnMut(&S) -> Result<T, E>) -> Result<Action<T>, E> {
        Ok(match self {
            Action::CreateInbox {
                initial,
                nonce,
                signature,
            } => Action::CreateInbox {
                initial: initial.clone(),
                nonce: *nonce,
                signature: replace(signature)?,
            },
            Action::AddAssociation {
                new_member,
                existing_signature,
                new_signature,
            } => Action::AddAssociation {
                new_member: new_member.clone(),
                existing_signature: replace(existing_signature)?,
                new_signature: replace(new_signature)?,
            },
            Action::RevokeAssociation {
                member,
                recovery_signature,
            } => Action::RevokeAssociation {
                member: member.clone(),
                recovery_signature: replace(recovery_signature)?,
            },
            Action::ChangeRecoveryAddress {
                new_recovery,
                recovery_signature,
            } => Action::ChangeRecoveryAddress {
                new_recovery: new_recovery.clone(),
                recovery_signature: replace(recovery_signature)?,
            },
            Action::ClaimHandle {
                handle,
                member_signature,
            } => Action::ClaimHandle {
                handle: handle.clone(),
                member_signature: replace(member_signature)?,
            },
        })
    }
}

fn parse_action(
    index: usize,
    action: &wire::IdentityAction,
) -> Result<Action<WireSignature>, StructureError> {
    let kind = action
        .kind
        .as_ref()
        .ok_or(StructureError::NoKind { action: index })?;
    let identifier = StructureError::Identifier { action: index };
    let signature = |signature: &Option<wire::Signature>| {
        signature
            .as_ref()
            .and_then(|signature| signature.signature.clone())
            .ok_or(StructureError::NoSignature { action: index })
    };
    Ok(match kind {
        Kind::CreateInbox(create) => Action::CreateInbox {
            initial: MemberIdentifier::from_text(create.initial_identifier_kind, &create.initial_identifier)
                .ok_or(identifier)?,
            nonce: create.nonce,
            signature: signature(&create.initial_identifier_signature)?,
        },
        Kind::Add(add) => Action::AddAssociation {
            new_member: MemberIdentifier::from_wire(add.new_member_identifier.as_ref()).ok_or(identifier)?,
            existing_signature: signature(&add.existing_member_signature)?,
            new_signature: signature(&add.new_member_signature)?,
        },
        Kind::Revoke(revoke) => Action::RevokeAssociation {
            member: MemberIdentifier::from_wire(revoke.member_to_revoke.as_ref()).ok_or(identifier)?,
            recovery_signature: signature(&revoke.recovery_identifier_signature)?,
        },
        Kind::ChangeRecoveryAddress(change) => Action::ChangeRecoveryAddress {
            new_recovery: MemberIdentifier::from_text(
                change.new_recovery_identifier_kind,
                &change.new_recovery_identifier,
            )
            .ok_or(identifier)?,
            recovery_signature: signature(&change.existing_recovery_identifier_signature)?,
        },
        Kind::ClaimHandle(claim) => Action::ClaimHandle {
            handle: InboxHandle::parse(&claim.handle).ok_or(StructureError::Handle { action: index })?,
            member_signature: signature(&claim.signature)?,
        },
    })
}
