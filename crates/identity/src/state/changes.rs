//! Computes the changes that an update makes to the identifier lookup index (API-270).
//!
//! Installations cannot be looked up, so they are left out.

use std::collections::BTreeMap;

use crate::{
    identifier::MemberIdentifier,
    lookup::{IdentifierKey, LookupKind},
    spec_interpretations::READDED_IS_NEW,
};

/// How an identifier's association with an inbox changed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum ChangeKind {
    /// The update made the identifier a member. The association takes the update's sequence id.
    Added,
    /// The identifier was a member before the update and no longer is.
    Revoked,
}

/// A change that an update makes to one identifier's association with the inbox.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AssociationChange {
    /// The identifier's lookup key.
    pub key: IdentifierKey,
    /// Whether the identifier was added or revoked.
    pub change: ChangeKind,
}

/// Tracks the identifiers that an update adds or removes.
#[derive(Debug, Default)]
pub(super) struct ChangeTracker(BTreeMap<MemberIdentifier, MembershipDelta>);

#[derive(Debug)]
struct MembershipDelta {
    member_before: bool,
    added: bool,
}

impl ChangeTracker {
    pub(super) fn record_added(&mut self, identifier: &MemberIdentifier) {
        // An existing entry means that this update removed the identifier: a member cannot be added twice.
        self.0
            .entry(identifier.clone())
            .or_insert(MembershipDelta {
                member_before: false,
                added: true,
            })
            .added = true;
    }

    pub(super) fn record_removed(&mut self, identifier: &MemberIdentifier) {
        self.0.entry(identifier.clone()).or_insert(MembershipDelta {
            member_before: true,
            added: false,
        });
    }

    /// Returns the update's net changes, sorted by identifier.
    pub(super) fn into_changes(
        self,
        is_member_now: impl Fn(&MemberIdentifier) -> bool,
    ) -> Vec<AssociationChange> {
        self.0
            .into_iter()
            .filter_map(|(identifier, history)| {
                let change = match (history.member_before, is_member_now(&identifier)) {
                    (false, true) => ChangeKind::Added,
                    (true, true) if history.added && READDED_IS_NEW => ChangeKind::Added,
                    (true, false) => ChangeKind::Revoked,
                    (true, true) | (false, false) => return None,
                };
                let key = match identifier {
                    MemberIdentifier::Ethereum(address) => IdentifierKey {
                        kind: LookupKind::Ethereum,
                        key: address.to_string().into_bytes(),
                    },
                    MemberIdentifier::Passkey(key) => IdentifierKey {
                        kind: LookupKind::Passkey,
                        key: key.to_vec(),
                    },
                    MemberIdentifier::Installation(_) => return None,
                };
                Some(AssociationChange { key, change })
            })
            .collect()
    }
}
