//! Tests the validation and storage of identity updates.

use conclave_envelope::Limits;
use conclave_identity::builder::{ActionSpec, EthereumAccountSigner, Installation, Signer, build_update};
use conclave_proto::xmtp::{
    backend::v1::{ClientEnvelope, client_envelope::Payload, publish_error::Reason},
    identity::associations::{IdentityUpdate, identity_action::Kind},
};
use conclave_topiclog::Configuration;

use super::{
    client::{group, group_topic, message},
    identities::{
        ETHEREUM, Inbox, expect_rejection, installation_updates, key_package, package, read_inbox_log,
        update_envelope,
    },
    world::World,
};

// API-230, API-232
#[test]
fn identity_update_is_validated_against_the_updates_stored_just_before_it() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let second = EthereumAccountSigner::new(2);
        let inbox = Inbox::from_owner(&owner, 0);
        let created = inbox.update(1, &[ActionSpec::Create(&owner, 0)]);
        let added = inbox.update(2, &[ActionSpec::Add(&second, &owner)]);
        let by_second = inbox.update(3, &[ActionSpec::Add(&Installation::new(3), &second)]);
        let early = world.publish(vec![by_second.clone()]);
        assert_eq!(expect_rejection(early), (Some(0), Reason::InvalidIdentityUpdate));
        for update in [&created, &added, &by_second] {
            let metas = world.publish(vec![update.clone()]).expect("stored");
            assert_eq!((metas[0].expiry_ns, metas[0].is_commit_or_proposal), (0, false));
        }
        let log = read_inbox_log(&world, &inbox);
        assert_eq!(log, [created, added, by_second]);
    }
}

// API-230, API-223
#[test]
fn invalid_identity_updates_are_rejected_with_the_right_reason_and_store_nothing() {
    let world = World::new(4);
    let owner = EthereumAccountSigner::new(1);
    let stranger = EthereumAccountSigner::new(2);
    let inbox = world.open_inbox(&owner, 0);
    let sound = inbox.update(2, &[ActionSpec::Add(&Installation::new(3), &owner)]);
    let changed = |change: &dyn Fn(&mut IdentityUpdate)| {
        let mut envelope = sound.clone();
        if let Some(Payload::IdentityUpdate(update)) = &mut envelope.payload {
            change(update);
        }
        envelope
    };
    for (envelope, reason) in [
        (
            changed(&|update| update.inbox_id = "short".to_owned()),
            Reason::MalformedPayload,
        ),
        (
            changed(&|update| update.actions.clear()),
            Reason::InvalidIdentityUpdate,
        ),
        (
            changed(&|update| update.actions[0].kind = None),
            Reason::InvalidIdentityUpdate,
        ),
        // Changing the timestamp changes the text that the installation signed.
        (
            changed(&|update| update.client_timestamp_ns += 1_000_000_000),
            Reason::InvalidSignature,
        ),
        (
            changed(&|update| {
                if let Some(Kind::Add(add)) = &mut update.actions[0].kind {
                    add.existing_member_signature = add.new_member_signature.clone();
                }
            }),
            Reason::InvalidIdentityUpdate,
        ),
        (
            inbox.update(3, &[ActionSpec::Create(&owner, 0)]),
            Reason::InvalidIdentityUpdate,
        ),
        (
            inbox.update(3, &[ActionSpec::Add(&Installation::new(3), &stranger)]),
            Reason::InvalidIdentityUpdate,
        ),
        (
            update_envelope(build_update(
                &inbox.id.to_uppercase(),
                3,
                &[ActionSpec::Add(&stranger, &owner)],
            )),
            Reason::InvalidIdentityUpdate,
        ),
    ] {
        let publish = vec![message(&group(7), "beside"), envelope];
        assert_eq!(expect_rejection(world.publish(publish)), (Some(1), reason));
    }
    assert_eq!(read_inbox_log(&world, &inbox).len(), 1);
    assert!(world.read_all(&group_topic(&group(7))).is_empty());
    world
        .publish(vec![message(&group(7), "beside"), sound])
        .expect("sound");
}

// API-220
#[test]
fn identity_update_is_stored_together_with_the_other_envelopes_of_its_publish() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let key = Installation::new(2);
        let inbox = Inbox::from_owner(&owner, 0);
        let opened = inbox.update(1, &[ActionSpec::Create(&owner, 0), ActionSpec::Add(&key, &owner)]);
        let all = vec![
            key_package(&package(&world, 2)),
            opened,
            message(&group(1), "hello"),
        ];
        let metas = world.publish(all.clone()).expect("stored");
        assert!(metas.iter().all(|meta| meta.server_ns == metas[0].server_ns));
        assert_eq!(world.publish(all).expect("duplicates"), metas);
        assert_eq!(
            world.look_up(&owner.identifier().to_string(), ETHEREUM),
            Some(inbox.id.clone())
        );
        assert_eq!(read_inbox_log(&world, &inbox).len(), 1);
    }
}

// API-222, API-224
#[test]
fn republishing_an_identity_update_is_idempotent_even_after_later_updates() {
    for shards in [1, 4] {
        let limits = Limits {
            max_identity_entries: 3,
            ..Limits::default()
        };
        let world = World::with_configuration(Configuration {
            shard_count: shards,
            limits,
            ..Configuration::default()
        });
        let owner = EthereumAccountSigner::new(1);
        let inbox = Inbox::from_owner(&owner, 0);
        let created = inbox.update(1, &[ActionSpec::Create(&owner, 0)]);
        let added = inbox.update(2, &[ActionSpec::Add(&Installation::new(2), &owner)]);
        let first = world
            .publish(vec![created.clone(), message(&group(1), "beside")])
            .expect("stored");
        world.publish(vec![added]).expect("stored");
        let revoked = inbox.update(3, &[ActionSpec::Revoke(owner.identifier(), &owner)]);
        world.publish(vec![revoked]).expect("stored");
        // A duplicate is accepted even though the log is full and the inbox already exists.
        let again = world
            .publish(vec![created.clone(), created, message(&group(1), "more")])
            .expect("stored");
        assert_eq!((&again[0], &again[1]), (&first[0], &first[0]));
        assert_eq!(read_inbox_log(&world, &inbox).len(), 3);
        assert_eq!(world.look_up(&owner.identifier().to_string(), ETHEREUM), None);
    }
}

// API-233, API-223
#[test]
fn publish_rejects_two_different_updates_for_one_inbox_but_accepts_duplicates() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let inbox = Inbox::from_owner(&owner, 0);
        let created = inbox.update(1, &[ActionSpec::Create(&owner, 0)]);
        let added = inbox.update(2, &[ActionSpec::Add(&Installation::new(2), &owner)]);
        let two = vec![created.clone(), message(&group(1), "x"), added.clone()];
        assert_eq!(
            expect_rejection(world.publish(two)),
            (Some(2), Reason::InvalidIdentityUpdate)
        );
        let upper_case = |envelope: &ClientEnvelope| {
            let mut envelope = envelope.clone();
            if let Some(Payload::IdentityUpdate(update)) = &mut envelope.payload {
                update.inbox_id = update.inbox_id.to_uppercase();
            }
            envelope
        };
        let rejection = expect_rejection(world.publish(vec![created.clone(), upper_case(&added)]));
        assert_eq!(rejection, (Some(1), Reason::InvalidIdentityUpdate));
        assert!(read_inbox_log(&world, &inbox).is_empty());
        // If an invalid envelope precedes the inbox's second update, the error reports the index of the
        // invalid envelope.
        let invalid = Inbox::from_owner(&EthereumAccountSigner::new(2), 0)
            .update(1, &[ActionSpec::Add(&owner, &owner)]);
        let three = vec![created.clone(), invalid, added.clone()];
        assert_eq!(
            expect_rejection(world.publish(three)),
            (Some(1), Reason::InvalidIdentityUpdate)
        );
        let other = Inbox::from_owner(&owner, 1).update(1, &[ActionSpec::Create(&owner, 1)]);
        world
            .publish(vec![created.clone(), other, created])
            .expect("copies and another inbox");
    }
}

// API-234
#[test]
fn full_identity_log_rejects_updates_until_the_limit_is_raised() {
    for shards in [1, 4] {
        let limits = Limits {
            max_identity_entries: 3,
            ..Limits::default()
        };
        let world = World::with_configuration(Configuration {
            shard_count: shards,
            limits,
            ..Configuration::default()
        });
        let owner = EthereumAccountSigner::new(1);
        let inbox = world.open_inbox(&owner, 0);
        let updates = installation_updates(&inbox, &owner, 10..13);
        for update in &updates[..2] {
            world.publish(vec![update.clone()]).expect("stored");
        }
        let rejection = expect_rejection(world.publish(vec![updates[2].clone()]));
        assert_eq!(rejection, (Some(0), Reason::InvalidIdentityUpdate));
        let raised = Limits {
            max_identity_entries: 4,
            ..Limits::default()
        };
        world.redeploy(Configuration {
            limits: raised,
            ..(*world.configuration()).clone()
        });
        world.publish(vec![updates[2].clone()]).expect("room again");
    }
}

// API-232
#[test]
fn validation_reads_the_whole_identity_log_when_it_spans_several_pages() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let inboxes = [world.open_inbox(&owner, 0), world.open_inbox(&owner, 1)];
        // `relying_party` is not part of the signed text, so it can be nearly as large as an envelope.
        let long = |inbox: &Inbox, seconds: u64, seed| {
            let mut envelope = inbox.update(seconds, &[ActionSpec::Add(&Installation::new(seed), &owner)]);
            if let Some(Payload::IdentityUpdate(update)) = &mut envelope.payload
                && let Some(Kind::Add(add)) = &mut update.actions[0].kind
            {
                add.relying_party = Some("x".repeat(900_000));
            }
            envelope
        };
        for n in 2..7 {
            let both = inboxes
                .each_ref()
                .map(|inbox| long(inbox, n, u8::try_from(n).expect("small")));
            world.publish(both.to_vec()).expect("stored");
        }
        let before = world.total_call_count();
        // Sign with the last installation and revoke the first, so that validation needs the whole log.
        let last = [
            ActionSpec::Add(&EthereumAccountSigner::new(9), &Installation::new(6)),
            ActionSpec::Revoke(Installation::new(2).identifier(), &owner),
        ];
        let both = inboxes.each_ref().map(|inbox| inbox.update(9, &last));
        world
            .publish(both.to_vec())
            .expect("judged against the whole log");
        assert!(world.total_call_count() > before + 2);
        let again = both.to_vec();
        assert!(world.publish(again).is_ok(), "found at the end of the log");
        let lost = inboxes.each_ref().map(|inbox| {
            inbox.update(
                10,
                &[ActionSpec::Add(
                    &EthereumAccountSigner::new(8),
                    &Installation::new(2),
                )],
            )
        });
        assert_eq!(
            expect_rejection(world.publish(lost.to_vec())),
            (Some(0), Reason::InvalidIdentityUpdate)
        );
    }
}
