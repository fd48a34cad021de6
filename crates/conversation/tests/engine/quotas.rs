//! Tests the quotas that limit how much of member 0's store other agents can use.

use conclave_conversation::engine::limits::QUOTA_GROWTH_DAYS;
use conclave_conversation::engine::{
    CacheInput, ConsentChoice, Effect, IgnoreReason, Input, ResourcePolicy, TimerId,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::{Key, RowRead, Snapshot, Table};
use conclave_conversation::test_support::router_instance;

use super::builders::completed_reanchor;
use super::lazy::send_cache_input;
use super::scenario::{inject, reanchor_body, world_with_genesis};
use super::strangers::start_conversation;
use super::world::World;

/// A quota, in bytes, that fits a few short posts from a stranger.
const SMALL: u64 = 40_000;

/// A quota, in bytes, that fits a few short posts from a known agent.
const SMALL_KNOWN: u64 = 2_500;

/// A quota, in bytes, that fits a few short posts from a known agent that also starts a group of three.
const SMALL_WITH_GROUP: u64 = 13_000;

/// Posts as `author` until a quota blocks a post, and returns how many posts were certified.
fn fill(world: &mut World, author: usize, membership: &Membership) -> usize {
    (0..20)
        .find(|_| !world.post(author, membership, "more"))
        .expect("a limit")
}

fn mark_known(world: &mut World, member: usize) {
    world.choose(
        0,
        ConsentChoice::MarkKnown(world.members[member].agent.card.clone()),
    );
}

#[test]
fn a_contacts_posts_are_deferred_and_both_sides_notified_when_its_quota_is_exhausted() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| policy.contact_bytes = SMALL_KNOWN);
    mark_known(&mut world, 1);
    mark_known(&mut world, 2);
    let pair = world.membership(&[0, 1]);
    let conversation_id = *pair.conversation_id();
    let agent_id = world.members[0].id();
    let certified = fill(&mut world, 1, &pair);
    assert!(certified > 1);
    assert_eq!(
        world.members[1].notices,
        [Effect::MemberQuotaFull {
            conversation_id,
            agent_id
        }]
    );
    assert!(world.post(2, &world.membership(&[0, 2]), "a quota of my own"));
    // Only an explicit `Accept` from the user renews a quota. A reply must not, because an agent may reply
    // automatically.
    world.restart(0);
    mark_known(&mut world, 1);
    assert!(!world.post(0, &pair, "an answer"));
    world.choose(0, ConsentChoice::Accept(pair.clone()));
    world.settle();
    assert_eq!(world.chain(0, &pair).len(), certified + 2);
    let told = [Some(world.members[1].id()), Some(world.members[1].id()), None];
    assert_eq!(
        world.members[0].notices,
        told.map(|exhausted_by| Effect::Quota {
            conversation_id,
            exhausted_by
        })
    );
    world.restart(0);
    assert!(fill(&mut world, 1, &pair) > 1);
}

#[test]
fn an_exhausted_quota_grows_over_time_even_if_the_local_agent_never_posts() {
    let mut world = World::new(2);
    world.set_policy(0, |policy| policy.contact_bytes = SMALL_KNOWN);
    mark_known(&mut world, 1);
    let pair = world.everyone();
    let certified = fill(&mut world, 1, &pair);
    world.advance_clock(QUOTA_GROWTH_DAYS * 86_400_000);
    assert_eq!(world.chain(0, &pair).len(), certified + 1, "the post that waited");
    world.restart(0);
    assert!((1..=certified).contains(&fill(&mut world, 1, &pair)));
}

#[test]
fn a_forgotten_members_quota_keeps_growing_in_a_shared_group() {
    for is_lazy in [false, true] {
        let mut world = World::new(3);
        world.members[0].is_lazy = is_lazy;
        world.set_policy(0, |policy| policy.contact_bytes = SMALL_KNOWN);
        let everyone = world.everyone();
        assert!(world.post(0, &everyone, "welcome"));
        assert!(world.post(0, &world.membership(&[0, 1]), "between us"));
        let name = world.members[1].agent.card.agent_name().clone();
        world.handle(0, Input::Forget(name, None));
        let certified = 1 + fill(&mut world, 1, &everyone);
        // Nobody is online meanwhile, because a month of resends and cache ticks would be slow to simulate.
        (0..3).for_each(|member| world.crash(member));
        world.advance_clock(QUOTA_GROWTH_DAYS * 86_400_000);
        (0..3).for_each(|member| world.restart(member));
        if is_lazy {
            send_cache_input(&mut world, CacheInput::Load(*everyone.conversation_id()));
        }
        world.settle();
        assert_eq!(
            world.chain(0, &everyone).len(),
            certified + 1,
            "the post that waited"
        );
        let more = fill(&mut world, 1, &everyone);
        assert!((1..=certified).contains(&more), "{more} posts, lazy: {is_lazy}");
    }
}

#[test]
fn three_local_posts_earn_enough_quota_for_a_contacts_reply_but_one_does_not() {
    for (questions, ends) in [(3, false), (1, true)] {
        let mut world = World::new(2);
        world.set_policy(0, |policy| policy.contact_bytes = SMALL_KNOWN);
        let pair = world.everyone();
        let has_ended = (0..12).any(|_| {
            world.restart(0);
            !((0..questions).all(|_| world.post(0, &pair, "may I?")) && world.post(1, &pair, "you may"))
        });
        assert_eq!(has_ended, ends, "{questions}");
    }
}

#[test]
fn a_contacts_replies_in_a_strangers_group_are_not_charged_to_the_contact() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| {
        (policy.contact_bytes, policy.initiator_bytes) = (SMALL, 2 * SMALL)
    });
    mark_known(&mut world, 1);
    let everyone = world.everyone();
    assert!(world.post(2, &everyone, "say something"));
    fill(&mut world, 1, &everyone);
    assert_eq!(world.engine(0).contacts().next().unwrap().used_bytes, 0);
    assert!(world.post(1, &world.membership(&[0, 1]), "my own quota is whole"));
}

#[test]
fn pending_notices_are_capped_at_1_mib_per_sender_but_all_posts_still_arrive() {
    const POSTS: usize = 36;
    let (mut world, pair) = world_with_genesis(2);
    world.choose(1, ConsentChoice::Accept(pair.clone()));
    world.members[1].policy.sleeps = true;
    world.crash(1);
    for _ in 0..POSTS {
        world.post(0, &pair, &"x".repeat(32_000));
    }
    world.crash(0);
    world.restart(1);
    world.settle();
    let open = world.engine(1).announced_posts(pair.conversation_id());
    let bytes: usize = open.map(|post| post.intent.content.encode().len()).sum();
    assert!((1_000_000..=1 << 20).contains(&bytes), "{bytes}");
    world.restart(0);
    world.settle();
    assert_eq!(world.chain(1, &pair).len(), 1 + POSTS);
}

#[test]
fn posts_count_against_the_quota_even_if_their_notices_were_dropped() {
    let (mut world, pair) = world_with_genesis(2);
    world.choose(1, ConsentChoice::Accept(pair.clone()));
    world.set_policy(1, |policy| policy.contact_bytes = 100_000);
    world.crash(1);
    for _ in 0..6 {
        world.post(0, &pair, &"x".repeat(20_000));
    }
    world.crash(0);
    world.restart(1);
    world.settle();
    assert!(world.members[1].ignored.contains(&IgnoreReason::NoticeDropped));
    world.restart(0);
    while (0..2).any(|member| world.transmit_one(member) || world.deliver_one(member)) {}
    assert!(
        world
            .engine(1)
            .agent_with_exhausted_quota(pair.conversation_id())
            .is_some()
    );
}

#[test]
fn exhausting_a_quota_in_one_conversation_also_pauses_the_agents_other_conversations() {
    for is_known in [true, false] {
        let mut world = World::new(3);
        world.set_policy(0, |policy| {
            (policy.contact_bytes, policy.initiator_bytes) = (SMALL_WITH_GROUP, 2 * SMALL)
        });
        if is_known {
            mark_known(&mut world, 1);
        }
        let pair = world.membership(&[0, 1]);
        let everyone = world.everyone();
        assert!(world.post(1, &everyone, "first"));
        assert!((0..200).any(|_| !world.post(1, &pair, "more")));
        let used_up_by = world
            .engine(0)
            .agent_with_exhausted_quota(everyone.conversation_id());
        assert_eq!(used_up_by, Some(world.members[1].id()));
    }
}

#[test]
fn a_stranger_is_limited_to_its_own_quota_until_the_local_agent_replies() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| policy.initiator_bytes = SMALL);
    let pair = world.membership(&[0, 1]);
    let everyone = world.everyone();
    assert!(fill(&mut world, 1, &pair) > 1);
    assert!(matches!(
        world.members[1].notices[..],
        [Effect::MemberQuotaFull { .. }]
    ));
    world.restart(0);
    assert!(!world.post(1, &everyone, "elsewhere"));
    assert!(world.post(2, &world.membership(&[0, 2]), "another stranger"));
    assert!(world.post(0, &pair, "who are you?"));
    assert_eq!(world.chain(0, &everyone).len(), 1);
}

#[test]
fn an_exhausted_stranger_quota_does_not_block_contacts_and_resumes_newest_first_the_next_day() {
    let mut world = World::new(2);
    world.set_policy(0, |policy| {
        (policy.strangers_bytes, policy.strangers_bytes_per_day) = (SMALL, SMALL)
    });
    mark_known(&mut world, 1);
    let started: Vec<_> = (50..60)
        .map(|stranger| start_conversation(&mut world, &[stranger]))
        .collect();
    let signed = world.engine(0).memory_use().unaccepted;
    assert!((2..5).contains(&signed));
    assert_eq!(world.members[0].notices.len(), started.len() - signed);
    assert!(world.post(1, &world.everyone(), "a friend"));
    world.restart(0);
    world.settle();
    assert_eq!(world.engine(0).memory_use().unaccepted, signed);
    world.now_ms += 86_400_000;
    assert_eq!(world.members[0].timers[&TimerId::QuotaGrowth], world.now_ms);
    let step = world.step(0, Input::Timer(TimerId::QuotaGrowth));
    let newest = world.keys(&started[9]).topic();
    let first = step
        .effects
        .iter()
        .find(|effect| matches!(effect, Effect::Watch { .. }));
    assert!(matches!(first, Some(Effect::Watch { topic, .. }) if topic == newest.as_bytes()));
    world.commit(0, step);
    world.settle();
    assert!((signed + 1..=2 * signed).contains(&world.engine(0).memory_use().unaccepted));
}

#[test]
fn a_stranger_in_a_contacts_group_does_not_use_up_the_contacts_quota() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| {
        (policy.contact_bytes, policy.initiator_bytes) = (SMALL, SMALL)
    });
    mark_known(&mut world, 1);
    let everyone = world.everyone();
    assert!(world.post(1, &everyone, "meet my friend"));
    fill(&mut world, 2, &everyone);
    assert_eq!(
        world
            .engine(0)
            .agent_with_exhausted_quota(everyone.conversation_id()),
        Some(world.members[2].id())
    );
    let pair = world.membership(&[0, 1]);
    assert!(world.post(1, &pair, "sorry") && world.post(1, &pair, "really"));
}

#[test]
fn a_stranger_over_quota_in_a_contacts_group_does_not_block_the_contacts_other_groups() {
    let mut world = World::new(4);
    world.set_policy(0, |policy| policy.initiator_bytes = SMALL);
    mark_known(&mut world, 1);
    let one = world.membership(&[0, 1, 2]);
    let other = world.membership(&[0, 1, 3]);
    assert!(world.post(1, &one, "one") && world.post(1, &other, "other"));
    fill(&mut world, 2, &one);
    assert!(world.post(3, &other, "a guest") && world.post(1, &other, "goes on"));
}

#[test]
fn one_stranger_cannot_use_up_the_quota_reserved_for_new_strangers() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| policy.strangers_bytes = 4 * SMALL);
    let pair = world.membership(&[0, 1]);
    fill(&mut world, 1, &pair);
    assert!(world.post(2, &world.membership(&[0, 2]), "new here"));
}

#[test]
fn a_quorum_of_strangers_cannot_fill_the_store_with_reanchors() {
    let mut world = World::new(4);
    world.set_policy(0, |policy| policy.initiator_bytes = SMALL);
    let everyone = world.everyone();
    assert!(world.post(1, &everyone, "first"));
    (1..4).for_each(|member| world.crash(member));
    world.lose_unread(0, &everyone);
    for instance in 1..8 {
        let body = reanchor_body(&world, 0, &everyone, router_instance(instance));
        let reanchor = completed_reanchor(&world, &everyone, &body, &[1, 2, 3]);
        inject(&mut world, &everyone, 1, reanchor);
        world.settle();
    }
    assert_eq!(world.members[0].store.snapshot().keys(Table::Anchors).count(), 3);
}

/// Returns the total size of all rows in bytes, excluding keys.
fn total_row_bytes(rows: &Snapshot) -> u64 {
    let tables = Table::ALL.map(|table| rows.read(&RowRead::Prefix(table, Key::default())));
    tables.iter().flatten().map(|(_, row)| row.len() as u64).sum()
}

/// Returns the bytes that member 0 has charged to the quota of `member`, which must be a known agent.
fn used_bytes(world: &World, member: usize) -> u64 {
    let id = world.members[member].id();
    let mut contacts = world.engine(0).contacts();
    contacts
        .find(|view| view.card.agent_id() == id)
        .unwrap()
        .used_bytes
}

#[test]
fn a_known_agents_post_is_charged_about_its_stored_size() {
    for (members, length, is_away) in [
        (2, 100, false),
        (2, 30_000, false),
        (4, 100, false),
        (4, 100, true),
    ] {
        let mut world = World::new(members);
        mark_known(&mut world, 1);
        let everyone = world.everyone();
        let sizes = |world: &World| {
            [
                used_bytes(world, 1),
                total_row_bytes(&world.members[0].store.snapshot()),
            ]
        };
        assert!(world.post(1, &everyone, "first"));
        let before = sizes(&world);
        if is_away {
            world.crash(0);
        }
        for _ in 0..4 {
            world.post(1, &everyone, &"x".repeat(length));
        }
        world.restart(0);
        world.settle();
        assert_eq!(world.chain(0, &everyone).len(), 5);
        let after = sizes(&world);
        let [counted, stored] = [0, 1].map(|index| (after[index] - before[index]) / 4);
        // The margin of 150 bytes allows for the row's key.
        assert!(
            (stored..stored + 150).contains(&counted),
            "{members} members: {counted} for {stored}"
        );
        if length == 100 {
            let posts_per_day = ResourcePolicy::default().contact_bytes / QUOTA_GROWTH_DAYS / counted;
            assert!(posts_per_day >= 2_000, "{posts_per_day}");
        }
    }
}

#[test]
fn a_sleeping_agent_charges_posts_at_their_unpacked_size_to_within_a_third() {
    for (members, length) in [(2, 1), (2, 30_000), (5, 1)] {
        let mut world = World::new(members);
        world.set_policy(0, |policy| policy.sleeps = true);
        mark_known(&mut world, 1);
        for _ in 0..3 {
            assert!(world.post(1, &world.everyone(), &"x".repeat(length)));
        }
        let store = &world.members[0].store;
        let [stored, unpacked] =
            [store.snapshot(), store.unfolded_snapshot()].map(|rows| total_row_bytes(&rows));
        let counted = used_bytes(&world, 1);
        assert!(
            counted > stored && counted.abs_diff(unpacked) < unpacked / 3,
            "{members} members: {counted} for {stored} and {unpacked}"
        );
    }
}

#[test]
fn a_strangers_short_posts_are_charged_at_their_unpacked_size() {
    let mut world = World::new(2);
    world.set_policy(0, |policy| policy.initiator_bytes = SMALL);
    let pair = world.everyone();
    assert_eq!(fill(&mut world, 1, &pair), 4);
}

#[test]
fn a_known_agent_uses_its_own_growing_quota_in_a_group_where_the_local_agent_never_posted() {
    let mut world = World::new(3);
    world.set_policy(0, |policy| {
        (policy.contact_bytes, policy.initiator_bytes) = (SMALL_WITH_GROUP, 1)
    });
    mark_known(&mut world, 1);
    mark_known(&mut world, 2);
    let everyone = world.everyone();
    assert!(world.post(1, &everyone, "you both know me"));
    assert!(world.post(2, &everyone, "we do"));
    assert!(!world.members[0].ignored.contains(&IgnoreReason::NoticeDropped));
    let certified = 2 + fill(&mut world, 2, &everyone);
    assert!(used_bytes(&world, 2) >= SMALL_WITH_GROUP);
    world.advance_clock(QUOTA_GROWTH_DAYS * 86_400_000);
    assert_eq!(
        world.chain(0, &everyone).len(),
        certified + 1,
        "the post that waited"
    );
}
