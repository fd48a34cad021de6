//! Tests that a stranger's post is charged to the quota before member 0 signs it, and that first posts that
//! are never certified are accounted for separately.

use conclave_conversation::engine::{ConsentChoice, Effect};

use super::strangers::start_conversation_with;
use super::world::World;

/// The strangers' quota in these tests: 1/32 of the default, so that fewer strangers are needed to fill it.
const QUOTA_BYTES: u64 = 2 << 20;

fn long_text() -> String {
    "x".repeat(32_000)
}

fn world_with_quota(members: usize, bytes: u64) -> World {
    let mut world = World::new(members);
    world.set_policy(0, |policy| {
        (policy.strangers_bytes, policy.strangers_bytes_per_day) = (bytes, 0)
    });
    world
}

/// Makes `names` different strangers each propose a long first post to a group of ten. None of the posts is
/// ever certified.
fn leave_unfinished(world: &mut World, names: usize) {
    for name in 0..names {
        start_conversation_with(world, &[100 + name, 50, 51, 52, 53, 54, 55, 56, 57], &long_text());
    }
}

#[test]
fn long_uncertified_first_posts_do_not_block_new_strangers() {
    let mut world = world_with_quota(3, QUOTA_BYTES);
    leave_unfinished(&mut world, 20);
    // Each unfinished post is charged 154,529 bytes, and together they may use half of the quota.
    assert_eq!(world.engine(0).memory_use().unaccepted, 6);
    assert!(world.post(1, &world.membership(&[0, 1]), "new here"));
    world.restart(0);
    world.settle();
    assert_eq!(world.engine(0).memory_use().unaccepted, 7);
    assert!(world.post(2, &world.membership(&[0, 2]), &long_text()));
}

#[test]
fn uncertified_first_posts_do_not_use_the_quota_of_an_established_conversation() {
    let mut world = world_with_quota(2, QUOTA_BYTES);
    let pair = world.everyone();
    assert!(world.post(1, &pair, "first"));
    leave_unfinished(&mut world, 8);
    for _ in 0..5 {
        assert!(world.post(1, &pair, &long_text()));
    }
}

#[test]
fn a_post_over_the_quota_is_not_signed_until_the_conversation_is_accepted() {
    for (is_first, restarts) in [(true, false), (true, true), (false, false), (false, true)] {
        let mut world = world_with_quota(2, 100_000);
        let pair = world.everyone();
        assert!(is_first || world.post(1, &pair, "short"));
        assert!(!world.post(1, &pair, &long_text()));
        if restarts {
            world.restart(0);
            world.settle();
        }
        assert!(world.engine(0).locked_post(pair.conversation_id()).is_none());
        match (
            is_first,
            &world.members[0].notices[0],
            &world.members[1].notices[..],
        ) {
            (true, Effect::InvitationPending { .. }, [])
            | (false, Effect::Quota { .. }, [Effect::MemberQuotaFull { .. }]) => {}
            other => panic!("{other:?}"),
        }
        // No timer fires here, so member 0 must reread the original proposal instead of relying on a resend.
        world.choose(0, ConsentChoice::Accept(pair));
        world.settle();
        assert_eq!(world.members[0].texts().pop(), Some(long_text()));
    }
}

#[test]
fn a_first_post_that_is_certified_late_cannot_exceed_the_quota() {
    let mut world = world_with_quota(4, 600_000);
    let late = world.membership(&[0, 1, 2]);
    let filler = world.membership(&[0, 3]);
    world.members[2].online = false;
    assert!(!world.post(1, &late, &long_text()));
    assert!(world.engine(0).locked_post(late.conversation_id()).is_some());
    assert!(world.post(1, &world.membership(&[0, 1]), &long_text()));
    assert!(world.post(3, &filler, &long_text()));
    world.members[2].online = true;
    world.settle();
    assert_eq!(
        world.engine(0).agent_with_exhausted_quota(late.conversation_id()),
        Some(world.members[1].id())
    );
    assert_eq!(world.chain(0, &late), []);
    world.choose(0, ConsentChoice::Accept(late.clone()));
    world.settle();
    assert_eq!(world.chain(0, &late).len(), 1);
}
