//! Tests handle claims: one owner per handle, the deployment's policy, seven days between claims, and
//! permanent lookup.

use conclave_grpc_web::{Code, Status};
use conclave_identity::{
    HandlePolicy,
    builder::{ActionSpec, EthereumAccountSigner, Installation},
};
use conclave_proto::xmtp::backend::v1::{ClientEnvelope, EnvelopeMeta, publish_error::Reason};
use conclave_topiclog::Configuration;

use super::{
    client::{group, message, publish},
    identities::{HANDLE, Inbox, expect_rejection},
    world::World,
};

const WEEK_NS: u64 = 604_800_000_000_000;

/// Advances the clock by a week. Adds an extra millisecond because a publish's timestamp can be a few
/// nanoseconds ahead of the clock.
fn pass_a_week(world: &World) {
    world.set_clock_ns(world.now_ns() + WEEK_NS + 1_000_000);
}

fn claim(
    inbox: &Inbox,
    seconds: u64,
    handle: &'static str,
    signer: &EthereumAccountSigner,
) -> ClientEnvelope {
    inbox.update(seconds, &[ActionSpec::Claim(handle, signer)])
}

/// Creates an inbox, and signs a handle claim for it without publishing the claim.
fn inbox_and_claim(
    world: &World,
    owner: &EthereumAccountSigner,
    handle: &'static str,
) -> (Inbox, ClientEnvelope) {
    let inbox = world.open_inbox(owner, 0);
    let update = claim(&inbox, 2, handle, owner);
    (inbox, update)
}

// API-296, API-299
#[test]
fn handle_lookup_ignores_ascii_case_and_a_second_inbox_cannot_claim_the_handle() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let other = EthereumAccountSigner::new(2);
        let inbox = world.open_inbox(&owner, 0);
        let rival = world.open_inbox(&other, 0);
        assert_eq!(world.look_up("alice#0042", HANDLE), None);
        world
            .publish(vec![claim(&inbox, 2, "alice#0042", &owner)])
            .expect("claimed");
        for text in ["alice#0042", "ALICE#0042", "Alice#0042"] {
            assert_eq!(world.look_up(text, HANDLE), Some(inbox.id.clone()));
        }
        let taken = vec![
            message(&group(1), "beside"),
            claim(&rival, 2, "alice#0042", &other),
        ];
        assert_eq!(
            expect_rejection(world.publish(taken)),
            (Some(1), Reason::HandleTaken)
        );
        assert_eq!(world.read_all(&rival.topic()).len(), 1);
        // A handle with the same name but another suffix is a different handle.
        world
            .publish(vec![claim(&rival, 3, "alice#0043", &other)])
            .expect("claimed");
        assert_eq!(world.look_up("alice#0043", HANDLE), Some(rival.id));
    }
}

// API-296, API-223
#[test]
fn publish_rejects_a_handle_already_claimed_earlier_in_the_same_request() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let (one, first) = inbox_and_claim(&world, &EthereumAccountSigner::new(1), "alice");
        let (two, second) = inbox_and_claim(&world, &EthereumAccountSigner::new(2), "alice");
        let both = vec![first.clone(), message(&group(1), "beside"), second.clone()];
        assert_eq!(
            expect_rejection(world.publish(both)),
            (Some(2), Reason::HandleTaken)
        );
        for inbox in [&one, &two] {
            assert_eq!(world.read_all(&inbox.topic()).len(), 1);
        }
        // A duplicate of the first claim does not conflict with it.
        world.publish(vec![first.clone(), first]).expect("claimed");
        assert_eq!(world.look_up("alice", HANDLE), Some(one.id));
        assert_eq!(
            expect_rejection(world.publish(vec![second])),
            (Some(0), Reason::HandleTaken)
        );
    }
}

// API-296
#[test]
fn exactly_one_of_several_concurrent_claims_to_a_handle_succeeds() {
    for shards in [1, 4] {
        for seed in 0..12 {
            let configuration = Configuration {
                shard_count: shards,
                ..Configuration::default()
            };
            let world = World::with_seed(configuration, seed);
            let contenders: Vec<_> = (1..=5)
                .map(|n| inbox_and_claim(&world, &EthereumAccountSigner::new(n), "alice"))
                .collect();
            let running: Vec<_> = contenders
                .iter()
                .map(|(_, update)| world.start(publish(&world.client(), vec![update.clone()])))
                .collect();
            world.settle();
            let outcomes: Vec<Result<Vec<EnvelopeMeta>, Status>> = running
                .iter()
                .map(|slot| slot.take().expect("answered"))
                .collect();
            let winners: Vec<&Inbox> = contenders
                .iter()
                .zip(&outcomes)
                .filter(|(_, outcome)| outcome.is_ok())
                .map(|((inbox, _), _)| inbox)
                .collect();
            assert_eq!(winners.len(), 1, "seed {seed}");
            assert_eq!(world.look_up("alice", HANDLE), Some(winners[0].id.clone()));
            for ((inbox, _), outcome) in contenders.iter().zip(outcomes) {
                let log = world.read_all(&inbox.topic());
                if inbox.id == winners[0].id {
                    assert_eq!(log.len(), 2);
                } else {
                    assert_eq!(expect_rejection(outcome), (Some(0), Reason::HandleTaken));
                    assert_eq!(log.len(), 1);
                }
            }
        }
    }
}

// API-297, API-299
#[test]
fn reserved_or_short_handles_cannot_be_claimed_but_existing_ones_still_resolve() {
    let world = World::new(4);
    let owner = EthereumAccountSigner::new(1);
    let inbox = world.open_inbox(&owner, 0);
    for (handle, seconds) in [("admin", 2), ("support#0077", 3), ("al", 4), ("al#4242", 5)] {
        let rejection = expect_rejection(world.publish(vec![claim(&inbox, seconds, handle, &owner)]));
        assert_eq!(rejection, (Some(0), Reason::HandleNotAllowed), "{handle}");
    }
    world
        .publish(vec![claim(&inbox, 6, "bob#0042", &owner)])
        .expect("claimed");
    pass_a_week(&world);
    for handles in [
        HandlePolicy::new(4, ["admin"]),
        HandlePolicy::new(3, ["admin", "bob"]),
    ] {
        world.redeploy(Configuration {
            handles,
            ..(*world.configuration()).clone()
        });
        let again = vec![claim(&inbox, 7, "bob#0042", &owner)];
        assert_eq!(
            expect_rejection(world.publish(again)),
            (Some(0), Reason::HandleNotAllowed)
        );
        assert_eq!(world.look_up("bob#0042", HANDLE), Some(inbox.id.clone()));
    }
    // A duplicate of a stored claim succeeds regardless of the current policy.
    assert!(world.publish(vec![claim(&inbox, 6, "bob#0042", &owner)]).is_ok());
    let handles = HandlePolicy::new(2, ["bobby"]);
    world.redeploy(Configuration {
        handles,
        ..(*world.configuration()).clone()
    });
    world
        .publish(vec![claim(&inbox, 8, "al", &owner)])
        .expect("allowed now");
}

// API-298, API-299
#[test]
fn handle_claim_is_rejected_until_seven_days_after_the_previous_one_was_stored() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let owner = EthereumAccountSigner::new(1);
        let inbox = world.open_inbox(&owner, 0);
        let first = world
            .publish(vec![claim(&inbox, 2, "alice", &owner)])
            .expect("claimed");
        let stored_ns = first[0].server_ns;
        let next = claim(&inbox, 3, "alice#0042", &owner);
        for now_ns in [stored_ns, stored_ns + WEEK_NS - 1] {
            world.set_clock_ns(now_ns);
            let rejection = expect_rejection(world.publish(vec![next.clone()]));
            assert_eq!(rejection, (Some(0), Reason::HandleTooSoon));
            // Updates without a claim, and duplicates of the claim, are always accepted and do not restart
            // the wait.
            let added = Installation::new(u8::try_from(now_ns % 251).expect("small"));
            let update = inbox.update(now_ns / 1_000_000_000, &[ActionSpec::Add(&added, &owner)]);
            world.publish(vec![update]).expect("stored");
            assert_eq!(
                world
                    .publish(vec![claim(&inbox, 2, "alice", &owner)])
                    .expect("a duplicate"),
                first
            );
        }
        world.set_clock_ns(stored_ns + WEEK_NS);
        let second = world.publish(vec![next]).expect("seven days later");
        for handle in ["alice", "alice#0042"] {
            assert_eq!(world.look_up(handle, HANDLE), Some(inbox.id.clone()), "for ever");
        }
        // Returning to a handle the inbox already owns also counts as a claim.
        let back = claim(&inbox, 4, "alice", &owner);
        assert_eq!(
            expect_rejection(world.publish(vec![back.clone()])),
            (Some(0), Reason::HandleTooSoon)
        );
        world.set_clock_ns(second[0].server_ns + WEEK_NS);
        world.publish(vec![back]).expect("its own handle");
    }
}

// API-230, API-296
#[test]
fn claim_errors_take_precedence_in_the_order_invalid_not_allowed_too_soon_taken() {
    let world = World::new(4);
    let owner = EthereumAccountSigner::new(1);
    let other = EthereumAccountSigner::new(2);
    let inbox = world.open_inbox(&owner, 0);
    let rival = world.open_inbox(&other, 0);
    world
        .publish(vec![claim(&inbox, 2, "alice", &owner)])
        .expect("claimed");
    world
        .publish(vec![claim(&rival, 2, "robert", &other)])
        .expect("claimed");
    let reserve = |name| {
        world.redeploy(Configuration {
            handles: HandlePolicy::new(3, [name]),
            ..(*world.configuration()).clone()
        })
    };
    let reason = |signer: &EthereumAccountSigner| {
        expect_rejection(world.publish(vec![claim(&rival, 3, "alice", signer)])).1
    };
    reserve("alice");
    assert_eq!(
        reason(&EthereumAccountSigner::new(9)),
        Reason::InvalidIdentityUpdate
    );
    assert_eq!(reason(&other), Reason::HandleNotAllowed);
    reserve("admin");
    assert_eq!(reason(&other), Reason::HandleTooSoon);
    pass_a_week(&world);
    assert_eq!(reason(&other), Reason::HandleTaken);
}

// API-299
#[test]
fn malformed_handle_fails_the_whole_lookup_with_invalid_argument() {
    let world = World::new(4);
    for text in ["", "a b", "alice#", "alice#0", "@alice", "álice"] {
        let failed = world.try_look_up(&[("alice", HANDLE), (text, HANDLE), ("nobody", 1)]);
        assert_eq!(
            failed.map_err(|status| status.code),
            Err(Code::InvalidArgument),
            "{text}"
        );
    }
}
