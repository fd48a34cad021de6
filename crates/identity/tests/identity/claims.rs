//! Tests handle claims: who may sign, how many are allowed, and the checks that only the backend performs.

use conclave_identity::{
    HandleOwner, HandlePolicy, Rejection, WalletVerdict, inbox_id, state::StateError, update::StructureError,
};
use conclave_proto::xmtp::backend::v1::publish_error::Reason;

use crate::support::{
    ActionSpec, EthereumAccountSigner, Installation, Log, Passkey, Signer, WEEK_NS, Wallet, build_update,
    reason, rejection,
};

fn open_inbox(signer: &dyn Signer) -> (Log, String) {
    let inbox = inbox_id::derive(&signer.identifier(), 0);
    let mut log = Log::default();
    log.publish(&build_update(&inbox, 1, &[ActionSpec::Create(signer, 0)]))
        .expect("it opens");
    (log, inbox)
}

fn handles(log: &mut Log) -> Vec<String> {
    log.state()
        .claims()
        .iter()
        .map(|claim| claim.handle.to_string())
        .collect()
}

// API-296, API-298, IDENT-081, IDENT-082, IDENT-083
#[test]
fn any_member_can_claim_a_handle_and_the_inbox_keeps_every_claim() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let installation = Installation::new(2);
    let passkey = Passkey::new(3);
    let steps = [
        ActionSpec::Add(&installation, &owner),
        ActionSpec::Add(&passkey, &owner),
    ];
    log.publish(&build_update(&inbox, 2, &steps)).expect("it adds");
    for (time, handle, by) in [
        (3, "alice", &owner as &dyn Signer),
        (4, "alice#0042", &installation),
        (5, "bob", &passkey),
    ] {
        let validated = log
            .publish(&build_update(&inbox, time, &[ActionSpec::Claim(handle, by)]))
            .expect("it claims");
        assert_eq!(
            validated
                .claimed_handle
                .map(|handle| handle.to_string())
                .as_deref(),
            Some(handle)
        );
        log.now_ns += WEEK_NS;
    }
    assert_eq!(handles(&mut log), ["alice", "alice#0042", "bob"]);
    // Claiming the inbox's own handle again counts as a new claim.
    log.handle_owner = HandleOwner::SameInbox;
    log.publish(&build_update(&inbox, 6, &[ActionSpec::Claim("alice", &owner)]))
        .expect("it claims");
    assert_eq!(handles(&mut log), ["alice", "alice#0042", "bob", "alice"]);
}

// API-230, IDENT-081
#[test]
fn a_handle_claim_by_a_non_member_is_rejected() {
    let owner = EthereumAccountSigner::new(1);
    let recovery = EthereumAccountSigner::new(2);
    let (mut log, inbox) = open_inbox(&owner);
    log.publish(&build_update(
        &inbox,
        2,
        &[
            ActionSpec::Add(&recovery, &owner),
            ActionSpec::Recovery(recovery.identifier(), &owner),
            ActionSpec::Revoke(recovery.identifier(), &recovery),
        ],
    ))
    .expect("it changes");
    for (time, signer) in [(3, &recovery), (4, &EthereumAccountSigner::new(3))] {
        let rejected =
            rejection(log.publish(&build_update(&inbox, time, &[ActionSpec::Claim("alice", signer)])));
        assert_eq!(rejected, Rejection::State(StateError::ClaimNotByMember));
    }
    let rejected =
        rejection(Log::default().publish(&build_update(&inbox, 1, &[ActionSpec::Claim("alice", &owner)])));
    assert_eq!(rejected, Rejection::State(StateError::NoInbox));
}

// API-230, IDENT-078, IDENT-079
#[test]
fn a_claim_must_have_a_valid_handle_and_be_the_only_action_in_its_update() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let mut upper = build_update(&inbox, 2, &[ActionSpec::Claim("alice", &owner)]);
    if let Some(conclave_proto::xmtp::identity::associations::identity_action::Kind::ClaimHandle(claim)) =
        &mut upper.actions[0].kind
    {
        claim.handle = "Alice".to_owned();
    }
    assert_eq!(
        rejection(log.publish(&upper)),
        Rejection::Structure(StructureError::Handle { action: 0 })
    );
    for other in [
        ActionSpec::Claim("bob", &owner),
        ActionSpec::Create(&owner, 0),
        ActionSpec::Add(&EthereumAccountSigner::new(2), &owner),
    ] {
        let mut two = build_update(&inbox, 3, &[ActionSpec::Claim("alice", &owner)]);
        two.actions.extend(build_update(&inbox, 3, &[other]).actions);
        for _ in 0..2 {
            assert_eq!(
                rejection(log.publish(&two)),
                Rejection::Structure(StructureError::ClaimNotAlone)
            );
            two.actions.reverse();
        }
    }
}

// API-296, API-297, API-298
#[test]
fn taken_disallowed_and_too_frequent_claims_are_rejected_with_distinct_reasons() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let claim = |time, handle| build_update(&inbox, time, &[ActionSpec::Claim(handle, &owner)]);
    log.handle_owner = HandleOwner::OtherInbox;
    assert_eq!(reason(log.publish(&claim(2, "alice"))), Reason::HandleTaken);
    log.handle_owner = HandleOwner::Nobody;
    assert_eq!(
        reason(log.publish(&claim(3, "support"))),
        Reason::HandleNotAllowed
    );
    assert_eq!(reason(log.publish(&claim(4, "al"))), Reason::HandleNotAllowed);
    log.publish(&claim(5, "alice")).expect("it claims");
    let claimed_ns = log.now_ns;
    // An update without a handle claim does not restart the waiting period between claims.
    log.now_ns = claimed_ns + WEEK_NS - 1;
    log.publish(&build_update(
        &inbox,
        6,
        &[ActionSpec::Add(&EthereumAccountSigner::new(2), &owner)],
    ))
    .expect("it adds");
    assert_eq!(reason(log.publish(&claim(7, "bob"))), Reason::HandleTooSoon);
    log.now_ns = claimed_ns + WEEK_NS;
    log.publish(&claim(8, "bob")).expect("it claims");
}

// API-297, API-299
#[test]
fn a_stricter_handle_policy_does_not_invalidate_stored_claims() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    log.publish(&build_update(&inbox, 2, &[ActionSpec::Claim("alice", &owner)]))
        .expect("it claims");
    log.handles = HandlePolicy::new(20, ["alice"]);
    log.now_ns += WEEK_NS;
    log.publish(&build_update(
        &inbox,
        3,
        &[ActionSpec::Add(&EthereumAccountSigner::new(2), &owner)],
    ))
    .expect("the log still applies");
    assert_eq!(handles(&mut log), ["alice"]);
    log.handle_owner = HandleOwner::SameInbox;
    assert_eq!(
        reason(log.publish(&build_update(&inbox, 4, &[ActionSpec::Claim("alice", &owner)]))),
        Reason::HandleNotAllowed
    );
}

// API-296
#[test]
fn a_claim_by_a_non_member_is_reported_as_invalid_even_if_the_handle_is_taken() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    let claim = build_update(
        &inbox,
        2,
        &[ActionSpec::Claim("alice", &EthereumAccountSigner::new(2))],
    );
    log.handle_owner = HandleOwner::OtherInbox;
    assert_eq!(reason(log.publish(&claim)), Reason::InvalidIdentityUpdate);
}

// API-296
#[test]
fn an_invalid_signature_or_a_stale_block_takes_precedence_over_a_taken_handle() {
    let wallet = Wallet::new(1, 0x11);
    let (mut log, inbox) = open_inbox(&wallet);
    let claim = build_update(&inbox, 2, &[ActionSpec::Claim("alice", &wallet)]);
    log.handle_owner = HandleOwner::OtherInbox;
    log.verdict = WalletVerdict::Invalid;
    assert_eq!(reason(log.publish(&claim)), Reason::InvalidSignature);
    log.verdict = WalletVerdict::BlockNotFresh;
    assert_eq!(reason(log.publish(&claim)), Reason::InvalidIdentityUpdate);
}

// API-230, IDENT-080
#[test]
fn an_inbox_accepts_at_most_64_handle_claims() {
    let owner = EthereumAccountSigner::new(1);
    let (mut log, inbox) = open_inbox(&owner);
    for time in 0..64 {
        log.now_ns += WEEK_NS;
        log.publish(&build_update(
            &inbox,
            2 + time,
            &[ActionSpec::Claim("alice", &owner)],
        ))
        .expect("it claims");
    }
    log.now_ns += WEEK_NS;
    let rejected = rejection(log.publish(&build_update(&inbox, 100, &[ActionSpec::Claim("alice", &owner)])));
    assert_eq!(rejected, Rejection::State(StateError::TooManyClaims));
    log.publish(&build_update(
        &inbox,
        101,
        &[ActionSpec::Add(&EthereumAccountSigner::new(2), &owner)],
    ))
    .expect("other updates go on");
}
