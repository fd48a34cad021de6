//! Tests the limits on the number of entries in an identity log and the number of actions in an update.

use conclave_identity::{Rejection, inbox_id, update::StructureError};
use conclave_proto::xmtp::backend::v1::publish_error::Reason;

use crate::support::{ActionSpec, EthereumAccountSigner, Log, Signer, build_update, reason, rejection};

// API-234
#[test]
fn a_full_identity_log_rejects_further_updates() {
    let owner = EthereumAccountSigner::new(1);
    let inbox = inbox_id::derive(&owner.identifier(), 0);
    let mut log = Log {
        max_identity_entries: 3,
        ..Log::default()
    };
    log.publish(&build_update(&inbox, 1, &[ActionSpec::Create(&owner, 0)]))
        .expect("it opens");
    for seed in [2, 3] {
        log.publish(&build_update(
            &inbox,
            seed.into(),
            &[ActionSpec::Add(&EthereumAccountSigner::new(seed), &owner)],
        ))
        .expect("it adds");
    }
    let fourth = build_update(
        &inbox,
        4,
        &[ActionSpec::Add(&EthereumAccountSigner::new(4), &owner)],
    );
    assert_eq!(reason(log.publish(&fourth)), Reason::InvalidIdentityUpdate);
    log.max_identity_entries = 4;
    log.publish(&fourth).expect("there is room now");
}

// API-234
#[test]
fn a_full_identity_log_rejects_every_kind_of_update() {
    let owner = EthereumAccountSigner::new(1);
    let member = EthereumAccountSigner::new(2);
    let newcomer = EthereumAccountSigner::new(3);
    let inbox = inbox_id::derive(&owner.identifier(), 0);
    let opening = [ActionSpec::Create(&owner, 0), ActionSpec::Add(&member, &owner)];
    for action in [
        ActionSpec::Add(&newcomer, &owner),
        ActionSpec::Revoke(member.identifier(), &owner),
        ActionSpec::Recovery(member.identifier(), &owner),
        ActionSpec::Claim("alice#0001", &owner),
    ] {
        let mut log = Log {
            max_identity_entries: 1,
            ..Log::default()
        };
        log.publish(&build_update(&inbox, 1, &opening)).expect("it opens");
        let update = build_update(&inbox, 2, &[action]);
        assert_eq!(rejection(log.publish(&update)), Rejection::LogFull { max: 1 });
        log.max_identity_entries = 2;
        log.publish(&update).expect("there is room now");
    }
}

// API-230, IDENT-094
#[test]
fn an_update_with_more_than_100_actions_is_rejected() {
    let owner = EthereumAccountSigner::new(1);
    let inbox = inbox_id::derive(&owner.identifier(), 0);
    let stranger = EthereumAccountSigner::new(2).identifier();
    let mut steps = vec![ActionSpec::Create(&owner, 0)];
    steps.resize_with(100, || ActionSpec::Revoke(stranger.clone(), &owner));
    let mut long = build_update(&inbox, 1, &steps);
    Log::default().publish(&long).expect("100 actions are allowed");
    long.actions.push(long.actions[99].clone());
    assert_eq!(
        rejection(Log::default().publish(&long)),
        Rejection::Structure(StructureError::TooManyActions { actions: 101 })
    );
}
