//! Tests looking up inboxes by identifier with `GetInboxIds`.

use conclave_envelope::Limits;
use conclave_grpc_web::Code;
use conclave_identity::builder::{ActionSpec, EthereumAccountSigner, Installation, Passkey, Signer};
use conclave_topiclog::Configuration;

use super::{
    identities::{ETHEREUM, HANDLE, Inbox, PASSKEY},
    world::World,
};

// API-270
#[test]
fn get_inbox_ids_returns_results_in_request_order_and_echoes_each_identifier() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let passkey = Passkey::new(3);
        let key = Installation::new(4);
        let inbox = world.open_inbox(&owner, 0);
        let other = world.open_inbox(&EthereumAccountSigner::new(2), 0);
        let steps = [ActionSpec::Add(&passkey, &owner), ActionSpec::Add(&key, &owner)];
        world.publish(vec![inbox.update(2, &steps)]).expect("added");
        world
            .publish(vec![inbox.update(3, &[ActionSpec::Claim("alice", &owner)])])
            .expect("claimed");
        let address = owner.identifier().to_string();
        let mixed = address.to_uppercase();
        let passkey = passkey.identifier().to_string();
        let other_address = EthereumAccountSigner::new(2).identifier().to_string();
        let found = world
            .try_look_up(&[
                (&mixed, ETHEREUM),
                ("0x0000000000000000000000000000000000000000", ETHEREUM),
                (&passkey, PASSKEY),
                (&passkey.to_uppercase(), PASSKEY),
                ("AlicE", HANDLE),
                (&other_address, 0),
                (&address, ETHEREUM),
                // Installation keys and identifiers that are invalid for their kind resolve to no inbox.
                (&key.identifier().to_string(), PASSKEY),
                (&passkey, ETHEREUM),
                ("not hexadecimal", PASSKEY),
                (&address, 99),
                (&mixed, ETHEREUM),
            ])
            .expect("found");
        let inbox = Some(inbox.id);
        let other = Some(other.id);
        let expected = [
            &inbox, &None, &inbox, &inbox, &inbox, &other, &inbox, &None, &None, &None, &None, &inbox,
        ];
        assert_eq!(found.iter().collect::<Vec<_>>(), expected);
        assert_eq!(world.try_look_up(&[]), Ok(vec![]));
    }
}

// API-270
#[test]
fn get_inbox_ids_returns_the_latest_association_that_is_not_revoked() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let recovery = EthereumAccountSigner::new(2);
        let address = owner.identifier().to_string();
        let inboxes: Vec<Inbox> = (0..3).map(|nonce| world.open_inbox(&owner, nonce)).collect();
        let found = || world.look_up(&address, ETHEREUM);
        assert_eq!(found(), Some(inboxes[2].id.clone()));
        let revoke = |inbox: &Inbox, seconds| {
            let update = inbox.update(seconds, &[ActionSpec::Revoke(owner.identifier(), &owner)]);
            world.publish(vec![update.clone()]).expect("revoked");
            update
        };
        let first_revocation = revoke(&inboxes[2], 2);
        assert_eq!(found(), Some(inboxes[1].id.clone()));
        revoke(&inboxes[0], 3);
        assert_eq!(
            found(),
            Some(inboxes[1].id.clone()),
            "an older one changes nothing"
        );
        // The owner is still the recovery identifier, so it can add another account, which then adds the
        // owner back.
        let again = [
            ActionSpec::Add(&recovery, &owner),
            ActionSpec::Add(&owner, &recovery),
        ];
        world
            .publish(vec![inboxes[2].update(4, &again)])
            .expect("added again");
        assert_eq!(found(), Some(inboxes[2].id.clone()));
        // A late duplicate of an earlier update has no effect.
        world.publish(vec![first_revocation]).expect("a duplicate");
        assert_eq!(found(), Some(inboxes[2].id.clone()));
        revoke(&inboxes[2], 5);
        revoke(&inboxes[1], 6);
        assert_eq!(found(), None);
        assert_eq!(
            world.look_up(&recovery.identifier().to_string(), 0),
            Some(inboxes[2].id.clone())
        );
    }
}

// API-270
#[test]
fn lookup_finds_no_inbox_for_a_revoked_identifier_that_is_still_the_recovery_identifier() {
    let world = World::new(4);
    let owner = EthereumAccountSigner::new(1);
    let recovery = EthereumAccountSigner::new(2);
    let inbox = world.open_inbox(&owner, 0);
    let named = inbox.update(
        2,
        &[
            ActionSpec::Add(&recovery, &owner),
            ActionSpec::Recovery(recovery.identifier(), &owner),
            ActionSpec::Revoke(recovery.identifier(), &recovery),
        ],
    );
    world.publish(vec![named]).expect("named");
    assert_eq!(world.look_up(&recovery.identifier().to_string(), ETHEREUM), None);
}

// API-220, API-270
#[test]
fn rejected_identity_update_does_not_affect_lookups() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let added = EthereumAccountSigner::new(2);
        let inbox = world.open_inbox(&owner, 0);
        let stranger = EthereumAccountSigner::new(9);
        let update = inbox.update(
            2,
            &[
                ActionSpec::Add(&added, &owner),
                ActionSpec::Revoke(owner.identifier(), &stranger),
            ],
        );
        assert!(world.publish(vec![update]).is_err());
        let update = inbox.update(2, &[ActionSpec::Claim("alice", &stranger)]);
        assert!(world.publish(vec![update]).is_err());
        assert_eq!(world.look_up(&added.identifier().to_string(), ETHEREUM), None);
        assert_eq!(world.look_up("alice", HANDLE), None);
    }
}

// API-281
#[test]
fn get_inbox_ids_rejects_more_identifiers_than_the_limit() {
    let limits = Limits {
        max_lookup_identifiers: 3,
        ..Limits::default()
    };
    let world = World::with_configuration(Configuration {
        shard_count: 4,
        limits,
        ..Configuration::default()
    });
    assert!(world.try_look_up(&[("a", ETHEREUM); 3]).is_ok());
    let rejected = world.try_look_up(&[("a", ETHEREUM); 4]).expect_err("too many");
    assert_eq!(rejected.code, Code::InvalidArgument);
}
