//! Finds conflicts between the identity updates of one request (API-233, API-296).

use conclave_proto::xmtp::identity::associations::{IdentityUpdate, identity_action::Kind};

use crate::inbox_handle::InboxHandle;

/// The parts of an identity update that the conflict checks need. Pass them in request order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UpdateSummary {
    /// The update's index in the request.
    pub index: usize,
    /// The decoded inbox id, so that the letter case of its text does not matter.
    pub inbox: [u8; 32],
    /// The hash of the update's bytes as they would be stored.
    pub message_hash: [u8; 32],
    /// The handle that the update claims, if any.
    pub handle: Option<InboxHandle>,
}

impl UpdateSummary {
    /// Extracts the parts of `update` that the conflict checks need. A malformed handle is ignored here,
    /// because the update's structure is validated separately.
    #[must_use]
    pub fn new(
        index: usize,
        inbox: [u8; 32],
        message_hash: [u8; 32],
        update: &IdentityUpdate,
    ) -> UpdateSummary {
        let claim = update.actions.iter().find_map(|action| match &action.kind {
            Some(Kind::ClaimHandle(claim)) => Some(claim),
            _ => None,
        });
        UpdateSummary {
            index,
            inbox,
            message_hash,
            handle: claim.and_then(|claim| InboxHandle::parse(&claim.handle)),
        }
    }
}

/// Returns the index of the first update that follows a different update for the same inbox (API-233).
/// Updates that are already stored count too ([`crate::spec_interpretations::STORED_DUPLICATES_COUNT`]).
#[must_use]
pub fn find_inbox_conflict(updates: &[UpdateSummary]) -> Option<usize> {
    let mut first: std::collections::HashMap<&[u8; 32], &[u8; 32]> = std::collections::HashMap::new();
    updates
        .iter()
        .find(|update| *first.entry(&update.inbox).or_insert(&update.message_hash) != &update.message_hash)
        .map(|update| update.index)
}

/// Returns whether the handle claimed by the update at `index` is also claimed, for a different inbox, by an
/// earlier update in the request (API-296).
#[must_use]
pub fn is_handle_claimed_earlier(updates: &[UpdateSummary], index: usize) -> bool {
    let Some(update) = updates.iter().find(|update| update.index == index) else {
        return false;
    };
    update.handle.is_some()
        && updates
            .iter()
            .any(|other| other.index < index && other.inbox != update.inbox && other.handle == update.handle)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn update(index: usize, inbox: u8, hash: u8, handle: Option<&str>) -> UpdateSummary {
        UpdateSummary {
            index,
            inbox: [inbox; 32],
            message_hash: [hash; 32],
            handle: handle.and_then(InboxHandle::parse),
        }
    }

    // API-233
    #[test]
    fn two_updates_for_the_same_inbox_conflict_unless_they_are_duplicates() {
        let list = |parts: &[(u8, u8)]| {
            let updates: Vec<_> = (0..)
                .zip(parts)
                .map(|(index, (inbox, hash))| update(index * 2, *inbox, *hash, None))
                .collect();
            find_inbox_conflict(&updates)
        };
        assert_eq!(list(&[]), None);
        assert_eq!(list(&[(1, 1), (2, 2), (3, 3)]), None);
        assert_eq!(list(&[(1, 1), (1, 1), (2, 2), (1, 1)]), None);
        assert_eq!(list(&[(1, 1), (2, 2), (1, 3), (2, 4)]), Some(4));
        assert_eq!(list(&[(1, 1), (1, 1), (1, 2)]), Some(4));
        assert_eq!(list(&[(1, 1), (1, 2), (1, 1)]), Some(2));
    }

    // API-296
    #[test]
    fn a_handle_claim_conflicts_with_an_earlier_claim_by_another_inbox_in_the_request() {
        let updates = [
            update(0, 1, 1, Some("alice")),
            update(1, 2, 2, None),
            update(3, 3, 3, Some("alice")),
            update(4, 1, 1, Some("alice")),
            update(5, 4, 5, Some("bob")),
        ];
        let claimed: Vec<usize> = (0..6)
            .filter(|index| is_handle_claimed_earlier(&updates, *index))
            .collect();
        assert_eq!(claimed, [3, 4]);
        assert!(!is_handle_claimed_earlier(&updates[1..], 1));
    }
}
