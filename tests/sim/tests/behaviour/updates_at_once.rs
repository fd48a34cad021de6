//! Tests concurrent identity updates and faults. An inbox keeps one history, and a conflicting update must be
//! retried.

use std::cell::RefCell;

use conclave_grpc_web::{Code, Status};
use conclave_identity::builder::{ActionSpec, EthereumAccountSigner, Signer};
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, EnvelopeMeta, publish_error::Reason};
use conclave_topiclog::{Configuration, platform::ObjectName};

use super::{
    client::{group, group_topic, message, publish},
    identities::{
        ETHEREUM, HANDLE, Inbox, expect_error_code, expect_rejection, installation_updates, read_inbox_log,
    },
    world::{CallFate, World},
};

// API-232
#[test]
fn identity_update_is_aborted_and_stores_nothing_if_the_log_grows_during_validation() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let inbox = world.open_inbox(&owner, 0);
        let additions = installation_updates(&inbox, &owner, 10..13);
        // Delay the response to one update's log read while another update is stored.
        let is_held = RefCell::new(false);
        world.on_call(
            move |_, method| match method == "page" && !is_held.replace(true) {
                true => CallFate::HoldResponse,
                false => CallFate::Respond,
            },
        );
        let slow = vec![message(&group(1), "beside"), additions[0].clone()];
        let running = world.start(publish(&world.client(), slow.clone()));
        world.settle();
        world.publish(vec![additions[1].clone()]).expect("stored");
        world.release_responses();
        world.settle();
        assert_eq!(
            expect_error_code(running.take().expect("answered")),
            Code::Aborted
        );
        assert!(world.read_all(&group_topic(&group(1))).is_empty());
        assert_eq!(read_inbox_log(&world, &inbox).len(), 2);
        // The retry is valid against the new log.
        world.publish(slow).expect("stored");
    }
}

// API-232
#[test]
fn concurrent_updates_to_one_inbox_are_stored_or_aborted_and_succeed_on_retry() {
    for shards in [1, 4] {
        for seed in 0..10 {
            let configuration = Configuration {
                shard_count: shards,
                ..Configuration::default()
            };
            let world = World::with_seed(configuration, seed);
            let owner = EthereumAccountSigner::new(1);
            let inbox = world.open_inbox(&owner, 0);
            let mut left = installation_updates(&inbox, &owner, 10..14);
            let mut stored = 1;
            while !left.is_empty() {
                let running: Vec<_> = left
                    .iter()
                    .map(|update| world.start(publish(&world.client(), vec![update.clone()])))
                    .collect();
                world.settle();
                let outcomes: Vec<Result<Vec<EnvelopeMeta>, Status>> = running
                    .iter()
                    .map(|slot| slot.take().expect("answered"))
                    .collect();
                let succeeded = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
                assert!(succeeded >= 1);
                let mut again = Vec::new();
                for (update, outcome) in left.into_iter().zip(outcomes) {
                    if outcome.is_err() {
                        assert_eq!(expect_error_code(outcome), Code::Aborted);
                        again.push(update);
                    }
                }
                stored += succeeded;
                assert_eq!(read_inbox_log(&world, &inbox).len(), stored);
                left = again;
            }
        }
    }
}

// API-232
#[test]
fn exactly_one_of_several_conflicting_identity_updates_is_stored() {
    for shards in [1, 4] {
        for seed in 0..10 {
            let configuration = Configuration {
                shard_count: shards,
                ..Configuration::default()
            };
            let world = World::with_seed(configuration, seed);
            let owner = EthereumAccountSigner::new(1);
            let inbox = world.open_inbox(&owner, 0);
            let added = EthereumAccountSigner::new(2);
            let updates: Vec<_> = (10..14)
                .map(|seconds| inbox.update(seconds, &[ActionSpec::Add(&added, &owner)]))
                .collect();
            let running: Vec<_> = updates
                .iter()
                .map(|update| world.start(publish(&world.client(), vec![update.clone()])))
                .collect();
            world.settle();
            let outcomes: Vec<_> = running
                .iter()
                .map(|slot| slot.take().expect("answered"))
                .collect();
            assert_eq!(outcomes.iter().filter(|outcome| outcome.is_ok()).count(), 1);
            assert_eq!(read_inbox_log(&world, &inbox).len(), 2);
            // A retry is rejected because the member was already added.
            for (update, outcome) in updates.iter().zip(outcomes) {
                if outcome.is_err_and(|status| status.code == Code::Aborted) {
                    let again = expect_rejection(world.publish(vec![update.clone()]));
                    assert_eq!(again, (Some(0), Reason::InvalidIdentityUpdate));
                }
            }
        }
    }
}

// API-222
#[test]
fn identity_update_published_several_times_concurrently_is_stored_once() {
    for shards in [1, 4] {
        for seed in 0..10 {
            let configuration = Configuration {
                shard_count: shards,
                ..Configuration::default()
            };
            let world = World::with_seed(configuration, seed);
            let owner = EthereumAccountSigner::new(1);
            let inbox = Inbox::from_owner(&owner, 0);
            let claimer = EthereumAccountSigner::new(2);
            let claiming = world.open_inbox(&claimer, 0);
            let updates = vec![
                inbox.update(1, &[ActionSpec::Create(&owner, 0)]),
                claiming.update(2, &[ActionSpec::Claim("alice", &claimer)]),
            ];
            let running: Vec<_> = (0..4)
                .map(|_| world.start(publish(&world.client(), updates.clone())))
                .collect();
            world.settle();
            let metas: Vec<_> = running
                .iter()
                .map(|slot| slot.take().expect("answered").expect("stored"))
                .collect();
            assert!(metas.iter().all(|meta| *meta == metas[0]));
            assert_eq!(read_inbox_log(&world, &inbox).len(), 1);
            assert_eq!(
                world.look_up(&owner.identifier().to_string(), ETHEREUM),
                Some(inbox.id)
            );
        }
    }
}

// API-224, API-222
#[test]
fn retry_after_a_lost_response_returns_the_stored_identity_update() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let inbox = Inbox::from_owner(&owner, 0);
        let created = inbox.update(1, &[ActionSpec::Create(&owner, 0)]);
        world.on_call(|_, method| match method {
            "store" => CallFate::LoseResponse,
            _ => CallFate::Respond,
        });
        assert_eq!(
            expect_error_code(world.publish(vec![created.clone()])),
            Code::Unavailable
        );
        world.clear_faults();
        let metas = world.publish(vec![created]).expect("a duplicate");
        let log = world.read_all(&inbox.topic());
        assert_eq!((log.len(), log[0].meta.as_ref()), (1, Some(&metas[0])));
    }
}

// API-232, API-281
#[test]
fn identity_update_fails_with_unavailable_when_the_log_cannot_be_read() {
    let world = World::new(4);
    let owner = EthereumAccountSigner::new(1);
    let inbox = world.open_inbox(&owner, 0);
    world.on_call(|_, method| match method {
        "page" => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    let added = installation_updates(&inbox, &owner, 10..11);
    assert_eq!(expect_error_code(world.publish(added.clone())), Code::Unavailable);
    // An error that does not depend on the log is still reported.
    let malformed = vec![added[0].clone(), ClientEnvelope { payload: None }];
    assert_eq!(
        expect_rejection(world.publish(malformed)),
        (Some(1), Reason::MalformedPayload)
    );
    world.clear_faults();
    assert_eq!(read_inbox_log(&world, &inbox).len(), 1);
    world.publish(added).expect("stored");
}

mod thorough {
    use super::*;

    // API-220, API-270, API-299
    #[test]
    fn identity_updates_and_their_lookup_entries_are_atomic_across_a_crash_at_any_step() {
        let mut steps = 0;
        loop {
            let world = World::new(4);
            for n in 0..16 {
                world.publish(vec![message(&group(n), "warm")]).expect("stored");
            }
            let owner = EthereumAccountSigner::new(1);
            let inbox = Inbox::from_owner(&owner, 0);
            let claimer = EthereumAccountSigner::new(2);
            let claiming = world.open_inbox(&claimer, 0);
            let updates = vec![
                inbox.update(1, &[ActionSpec::Create(&owner, 0)]),
                claiming.update(2, &[ActionSpec::Claim("alice", &claimer)]),
            ];
            let running = world.start(publish(&world.client(), updates.clone()));
            world.step(steps);
            let outcome = running.take();
            (0..4).for_each(|shard| world.crash(ObjectName::Shard(shard)));
            world.advance_ms(30_000);
            let is_stored = !read_inbox_log(&world, &inbox).is_empty();
            let expected = is_stored.then(|| inbox.id.clone());
            assert_eq!(
                world.look_up(&owner.identifier().to_string(), ETHEREUM),
                expected,
                "{steps}"
            );
            assert_eq!(
                world.look_up("alice", HANDLE),
                is_stored.then(|| claiming.id.clone()),
                "{steps}"
            );
            world.publish(updates).expect("the same bytes again");
            assert_eq!(world.look_up("alice", HANDLE), Some(claiming.id));
            if let Some(outcome) = outcome {
                assert!(is_stored && outcome.is_ok());
                break;
            }
            steps += 1;
        }
    }
}
