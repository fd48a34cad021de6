//! The association state of an inbox: its members, recovery identifier and handle claims (IDENT-040 to 050).
//!
//! - `apply`: applies an update to a state, or rejects it;
//! - [`changes`]: computes the changes to the identifier lookup index.

mod apply;
pub mod changes;

use std::collections::{BTreeMap, BTreeSet};

pub use apply::{AppliedUpdate, StateError};
pub use changes::{AssociationChange, ChangeKind};

use crate::{identifier::MemberIdentifier, inbox_handle::InboxHandle, signature::ReplayKey};

/// The record of how a member was added to an inbox.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Member {
    /// The identifier that added this member. `None` for the inbox's creator.
    pub adder: Option<MemberIdentifier>,
    /// The client timestamp of the update that added the member, in nanoseconds since the Unix epoch.
    pub client_timestamp_ns: u64,
    /// The chain id, if the member joined with a wallet signature. The member's later signatures must use the
    /// same chain (IDENT-046).
    pub chain_id: Option<u64>,
}

/// A handle claimed by the inbox. Claims are never revoked.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HandleClaim {
    /// The claimed handle.
    pub handle: InboxHandle,
    /// The index, in the inbox's log, of the update that made the claim.
    pub entry: usize,
}

/// The state of an inbox after one or more updates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AssociationState {
    inbox_id: String,
    /// The number of updates applied.
    entries: usize,
    members: BTreeMap<MemberIdentifier, Member>,
    recovery: MemberIdentifier,
    recovery_chain_id: Option<u64>,
    /// The replay keys of all updates so far.
    seen: BTreeSet<ReplayKey>,
    claims: Vec<HandleClaim>,
}

impl AssociationState {
    /// Returns the inbox id, derived from the creator's identifier and nonce.
    #[must_use]
    pub fn inbox_id(&self) -> &str {
        &self.inbox_id
    }

    /// Returns the number of updates applied.
    #[must_use]
    pub const fn entry_count(&self) -> usize {
        self.entries
    }

    /// Returns the inbox's current members. The map is empty if all of them have been revoked.
    #[must_use]
    pub const fn members(&self) -> &BTreeMap<MemberIdentifier, Member> {
        &self.members
    }

    /// Returns the recovery identifier, which may revoke members and appoint its successor even if it is no
    /// longer a member.
    #[must_use]
    pub const fn recovery_identifier(&self) -> &MemberIdentifier {
        &self.recovery
    }

    /// Returns the chain id recorded for the recovery identifier, if any.
    #[must_use]
    pub const fn recovery_chain_id(&self) -> Option<u64> {
        self.recovery_chain_id
    }

    /// Returns the inbox's handle claims, in log order. Clients display the handle of the last one
    /// (IDENT-082, IDENT-083).
    #[must_use]
    pub fn claims(&self) -> &[HandleClaim] {
        &self.claims
    }

    /// Estimates the state's memory use, in bytes.
    #[must_use]
    pub fn approximate_bytes(&self) -> usize {
        let of = |identifier: &MemberIdentifier| match identifier {
            MemberIdentifier::Ethereum(_) => 0,
            MemberIdentifier::Installation(key) | MemberIdentifier::Passkey(key) => key.len(),
        };
        let members: usize = self
            .members
            .iter()
            .map(|(identifier, member)| MEMBER_BYTES + of(identifier) + member.adder.as_ref().map_or(0, of))
            .sum();
        members + of(&self.recovery) + REPLAY_KEY_BYTES * self.seen.len() + CLAIM_BYTES * self.claims.len()
    }
}

/// The approximate size of a member's map entry without its keys, in bytes.
const MEMBER_BYTES: usize = 160;
/// The approximate size of a replay key's set entry, in bytes.
const REPLAY_KEY_BYTES: usize = 48;
/// The approximate size of a claim, in bytes.
const CLAIM_BYTES: usize = 80;
