//! Property tests that check invariants after applying random valid and invalid updates to a small set of
//! identifiers.

use std::collections::BTreeSet;

use conclave_identity::{
    AssociationState, ChangeKind, EthereumAddress, InboxHandle, LookupKey, MemberIdentifier, inbox_id,
    lookup::IdentifierKey,
    signature::{SignedText, VerifiedSignature},
    update::{Action, Update},
};
use proptest::prelude::*;

/// Maps `number` to one of seven test identifiers: two accounts, two passkeys, two installations and a
/// wallet's account.
fn identifier(number: u8) -> MemberIdentifier {
    let key = vec![number; 33].into();
    match number {
        0 | 1 | 6 => MemberIdentifier::Ethereum(EthereumAddress::from_bytes([number; 20])),
        2 | 3 => MemberIdentifier::Passkey(key),
        _ => MemberIdentifier::Installation(key),
    }
}

fn signed_by(number: u8, time: u64) -> VerifiedSignature {
    VerifiedSignature {
        signer: identifier(number),
        replay_key: SignedText::new(time.to_string()).replay_key(&identifier(number)),
        chain_id: (number == 6).then_some(1),
    }
}

#[derive(Clone, Debug)]
struct ActionPlan {
    kind: u8,
    named: u8,
    signer: u8,
}

fn action(plan: &ActionPlan, time: u64) -> Action<VerifiedSignature> {
    let signature = signed_by(plan.signer, time);
    match plan.kind {
        0..4 => Action::AddAssociation {
            new_member: identifier(plan.named),
            existing_signature: signature,
            new_signature: signed_by(plan.named, time),
        },
        4..7 => Action::RevokeAssociation {
            member: identifier(plan.named),
            recovery_signature: signature,
        },
        7 => Action::ChangeRecoveryAddress {
            // An installation cannot be the recovery identifier.
            new_recovery: identifier(plan.named % 4),
            recovery_signature: signature,
        },
        _ => Action::ClaimHandle {
            handle: InboxHandle::parse("alice").expect("a handle"),
            member_signature: signature,
        },
    }
}

fn plans() -> impl Strategy<Value = Vec<Vec<ActionPlan>>> {
    let plan = (0u8..9, 0u8..7, 0u8..7).prop_map(|(kind, named, signer)| ActionPlan { kind, named, signer });
    proptest::collection::vec(proptest::collection::vec(plan, 1..4), 1..40)
}

fn initial_state() -> AssociationState {
    let update = Update {
        inbox_id: inbox_id::derive(&identifier(0), 0),
        client_timestamp_ns: 0,
        actions: vec![Action::CreateInbox {
            initial: identifier(0),
            nonce: 0,
            signature: signed_by(0, 0),
        }],
    };
    AssociationState::apply(None, &update).expect("it opens").state
}

fn identifier_key(member: &MemberIdentifier) -> Option<IdentifierKey> {
    let kind = match member {
        MemberIdentifier::Ethereum(_) => 1,
        MemberIdentifier::Passkey(_) => 2,
        MemberIdentifier::Installation(_) => return None,
    };
    match LookupKey::parse(&member.to_string(), kind) {
        Ok(LookupKey::Identifier(key)) => Some(key),
        other => panic!("{other:?}"),
    }
}

fn resolvable_keys(state: &AssociationState) -> BTreeSet<IdentifierKey> {
    state.members().keys().filter_map(identifier_key).collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(400))]

    // API-270
    #[test]
    fn applying_the_reported_changes_keeps_the_lookup_keys_in_sync_with_the_members(updates in plans()) {
        let mut state = initial_state();
        let mut found = resolvable_keys(&state);
        for (time, plans) in (1..).zip(&updates) {
            let update = Update {
                inbox_id: state.inbox_id().to_owned(),
                client_timestamp_ns: time,
                actions: plans.iter().map(|plan| action(plan, time)).collect(),
            };
            let Ok(applied) = AssociationState::apply(Some(state.clone()), &update) else { continue };
            for change in applied.changes {
                match change.change {
                    ChangeKind::Added => { found.insert(change.key); }
                    ChangeKind::Revoked => prop_assert!(found.remove(&change.key), "it was found before"),
                }
            }
            prop_assert_eq!(&found, &resolvable_keys(&applied.state));
            prop_assert_eq!(applied.state.entry_count(), state.entry_count() + 1);
            prop_assert!(applied.state.claims().starts_with(state.claims()), "claims are never revoked");
            state = applied.state;
            // Applying the same update again is a replay and must fail.
            prop_assert!(AssociationState::apply(Some(state.clone()), &update).is_err());
        }
    }

    // API-230
    #[test]
    fn only_a_member_or_the_recovery_identifier_can_change_an_inbox(updates in plans()) {
        let mut state = initial_state();
        for (time, plans) in (1..).zip(&updates) {
            for plan in plans {
                let update = Update {
                    inbox_id: state.inbox_id().to_owned(),
                    client_timestamp_ns: time,
                    actions: vec![action(plan, time)],
                };
                let signer = identifier(plan.signer);
                let known = state.members().contains_key(&signer) || *state.recovery_identifier() == signer;
                match AssociationState::apply(Some(state.clone()), &update) {
                    Ok(applied) => {
                        prop_assert!(known, "{:?} by a stranger", plan);
                        let recovers = *state.recovery_identifier() == signer;
                        let keeps = state.members().keys().all(|member| applied.state.members().contains_key(member));
                        prop_assert!(recovers || keeps, "only the recovery identifier removes members");
                        prop_assert!(recovers || applied.state.recovery_identifier() == state.recovery_identifier());
                        state = applied.state;
                        break;
                    }
                    Err(_) => continue,
                }
            }
        }
    }
}
