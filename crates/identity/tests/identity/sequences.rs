//! Tests the published test vectors for sequences of identity updates: the resulting states, and the reason
//! for each rejection.

use std::collections::BTreeMap;

use conclave_identity::{
    ChangeKind, IdentityFailure, LookupKey, Rejection, WalletVerdict,
    update_conflicts::{UpdateSummary, find_inbox_conflict},
};
use conclave_proto::xmtp::{backend::v1::publish_error::Reason, identity::associations::IdentityUpdate};
use prost::Message as _;

use crate::support::{Log, reason, stored_entry};

const A1: &str = "0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266";
const A2: &str = "0x70997970c51812dc3a010c7d01b50e0d17dc79c8";
const I1: &str = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a";
const I2: &str = "3d4017c3e843895a92b70aa74d1b7ebc9c982ccf2ec4968cc0cd55f12af4660c";
const PASSKEY: &str = "0360fed4ba255a9d31c961eb74c6356d68c049b8923b61fa6ce669622e60f29fb6";

pub(crate) fn named_update(name: &str) -> IdentityUpdate {
    let all: BTreeMap<String, String> =
        serde_json::from_str(include_str!("vectors/updates.json")).expect("a list of updates");
    let bytes = hex::decode(&all[name]).expect("hexadecimal");
    let update = IdentityUpdate::decode(&bytes[..]).expect("an update");
    assert_eq!(update.encode_to_vec(), bytes, "{name} is in our encoding");
    update
}

/// Builds a log from the named updates. Panics if any is rejected.
fn log_from_updates(names: &[&str]) -> Log {
    let mut log = Log::default();
    for name in names {
        log.publish(&named_update(name))
            .unwrap_or_else(|failure| panic!("{names:?}, {name}: {failure}"));
    }
    log
}

fn sorted(members: &[&str]) -> Vec<String> {
    let mut members: Vec<String> = members.iter().map(ToString::to_string).collect();
    members.sort();
    members
}

// API-230
#[test]
fn valid_update_sequences_produce_the_expected_members_and_recovery_identifier() {
    for (names, members, recovery) in [
        (&["U1"][..], &[A1][..], A1),
        (&["U2"], &[A1, I1], A1),
        (&["U2", "U3"], &[A1, I1, A2], A1),
        (&["U2", "U3", "U4"], &[A1, I1, A2], A2),
        (&["U2", "U3", "U4", "U5"], &[A2], A2),
        (&["U2", "U6"], &[A1, I1, PASSKEY], A1),
        (&["U2", "U7"], &[A1, I1], A1),
        (&["U2", "U3", "U7"], &[A1, I1], A1),
        (&["U2", "U3", "U4", "U8"], &[A1, I1, A2, I2], A2),
        (&["U2", "U3", "U4", "U8", "U9"], &[A1, I1], A2),
        (&["P1"], &[PASSKEY], PASSKEY),
    ] {
        let mut log = log_from_updates(names);
        let mut left = log.members();
        left.sort();
        assert_eq!(left, sorted(members), "{names:?}");
        assert_eq!(
            log.state().recovery_identifier().to_string(),
            recovery,
            "{names:?}"
        );
    }
    let state = log_from_updates(&["U2", "U3"]).state();
    let adder = |text: &str| {
        let found = state
            .members()
            .iter()
            .find(|(member, _)| member.to_string() == text);
        found
            .and_then(|(_, member)| member.adder.as_ref())
            .map(ToString::to_string)
    };
    assert_eq!(
        (adder(A1), adder(I1), adder(A2)),
        (None, Some(A1.into()), Some(I1.into()))
    );
}

// API-230
#[test]
fn invalid_update_sequences_are_rejected_with_the_expected_reason() {
    for (names, rejected, expected) in [
        (&["U1"][..], "U2", Reason::InvalidIdentityUpdate),
        (&[], "U3", Reason::InvalidIdentityUpdate),
        (&["U2", "U3", "U4"], "U5_old", Reason::InvalidIdentityUpdate),
        // The new recovery identifier is an account that is not a member (IDENT-091).
        (&["U2"], "U4", Reason::InvalidIdentityUpdate),
        (&["U2"], "U3x", Reason::InvalidIdentityUpdate),
        (&["U2", "U3", "U7"], "U3_alias", Reason::InvalidIdentityUpdate),
        (&["U2"], "U8", Reason::InvalidIdentityUpdate),
        (&["U2"], "N_readd", Reason::InvalidIdentityUpdate),
        (&["U2"], "N_newmismatch", Reason::InvalidIdentityUpdate),
        (&["U2"], "N_bad_ed", Reason::InvalidSignature),
        (&["U2"], "N_pure_ed", Reason::InvalidSignature),
        (&["U2"], "N_rev_inst", Reason::InvalidIdentityUpdate),
        (&[], "N_pk_challenge", Reason::InvalidSignature),
        (&[], "N_pk_as_eth", Reason::InvalidIdentityUpdate),
        (&[], "N_upper", Reason::InvalidIdentityUpdate),
        (&[], "N_wronginbox", Reason::InvalidIdentityUpdate),
        (&[], "N_wrongsigner", Reason::InvalidIdentityUpdate),
        (&[], "N_checksum", Reason::InvalidIdentityUpdate),
        (&[], "N_empty", Reason::InvalidIdentityUpdate),
        (&[], "N_nokind", Reason::InvalidIdentityUpdate),
        (&[], "N_short", Reason::InvalidSignature),
        (&[], "N_v2", Reason::InvalidSignature),
    ] {
        let mut log = log_from_updates(names);
        let members = if names.is_empty() { vec![] } else { log.members() };
        assert_eq!(
            reason(log.publish(&named_update(rejected))),
            expected,
            "{names:?}, {rejected}"
        );
        assert_eq!(
            if names.is_empty() { vec![] } else { log.members() },
            members,
            "nothing changes"
        );
    }
}

// API-233
#[test]
fn two_different_updates_for_the_same_inbox_conflict_within_a_request() {
    let entry = |index, name| UpdateSummary {
        index,
        inbox: [0x41; 32],
        message_hash: stored_entry(&named_update(name), 0).message_hash,
        handle: None,
    };
    assert_eq!(find_inbox_conflict(&[entry(0, "U1"), entry(1, "U2")]), Some(1));
    assert_eq!(find_inbox_conflict(&[entry(0, "U1"), entry(1, "U1")]), None);
    assert_eq!(Rejection::SecondOfInbox.reason(), Reason::InvalidIdentityUpdate);
}

// API-231
#[test]
fn a_chain_outage_returns_a_no_verdict_error_instead_of_rejecting_the_update() {
    let mut log = Log {
        verdict: WalletVerdict::Unavailable,
        ..Log::default()
    };
    let failure = log.publish(&named_update("SCW")).expect_err("no verdict");
    assert!(
        matches!(failure, IdentityFailure::NoVerdict { block_number: 1, .. }),
        "{failure}"
    );
    assert!(log.history.is_empty());
}

// API-270
#[test]
fn validated_updates_report_added_and_revoked_lookup_keys() {
    let mut log = Log::default();
    let mut seen = Vec::new();
    for name in ["U2", "U3", "U4", "U5"] {
        let validated = log.publish(&named_update(name)).expect("sound");
        seen.push(
            validated
                .changes
                .into_iter()
                .map(|change| (change.key, change.change))
                .collect::<Vec<_>>(),
        );
    }
    let key = |text: &str| match LookupKey::parse(text, 1) {
        Ok(LookupKey::Identifier(key)) => key,
        other => panic!("{other:?}"),
    };
    assert_eq!(
        seen,
        [
            vec![(key(A1), ChangeKind::Added)],
            vec![(key(A2), ChangeKind::Added)],
            vec![],
            vec![(key(&A1.to_uppercase()), ChangeKind::Revoked)],
        ],
        "installations are not among them"
    );
    let passkey = Log::default()
        .publish(&named_update("P1"))
        .expect("sound")
        .changes;
    assert_eq!(
        LookupKey::parse(PASSKEY, 2),
        Ok(LookupKey::Identifier(passkey[0].key.clone()))
    );
}
