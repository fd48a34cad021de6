//! Tests the byte budget that limits member 0's catch-up responses to each other agent.

use conclave_conversation::engine::ConsentChoice;
use conclave_conversation::engine::limits::{
    REPEATED_RESPONSE_INTERVAL_MS, RESPONSE_RATE_ALL_AGENTS, RESPONSE_RATE_PER_AGENT,
    RESPONSE_RESERVE_PER_AGENT,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Table;

use super::scenario::{are_recovered, inject, request};
use super::world::World;

/// An upper bound on the size of one catch-up page that carries a long post.
const PAGE_BYTES: u64 = 50_000;
const REQUESTS: u64 = 100;

fn long_text() -> String {
    "x".repeat(32_000)
}

/// Returns the total size of all messages that member 0 has published.
fn published_bytes(world: &World) -> u64 {
    let own = world.router.log.iter().filter(|ordered| {
        let sender = ordered.messages.first().map(|message| message.sender());
        sender == Some(world.members[0].id())
    });
    own.map(|ordered| ordered.envelope.data.len() as u64).sum()
}

/// Has member 1 request the first post once a second, cycling through `conversations`. Returns the total size
/// of the responses in bytes.
fn repeat_request(world: &mut World, conversations: &[&Membership]) -> u64 {
    let before = published_bytes(world);
    let requests: Vec<_> = conversations
        .iter()
        .map(|membership| (*membership, request(world, membership, 1, false)))
        .collect();
    for (membership, request) in requests.iter().cycle().take(REQUESTS as usize) {
        inject(world, membership, 1, request.clone());
        world.settle();
        world.advance_clock(REPEATED_RESPONSE_INTERVAL_MS);
    }
    published_bytes(world) - before
}

#[test]
fn repeated_catch_up_requests_are_limited_by_one_budget_per_agent_across_conversations() {
    let mut world = World::new(3);
    let pair = world.membership(&[0, 1]);
    let everyone = world.everyone();
    for membership in [&pair, &everyone] {
        assert!(world.post(1, membership, &long_text()) && world.post(0, membership, "a reply"));
    }
    world.crash(1);
    world.crash(2);
    let bytes = repeat_request(&mut world, &[&pair, &everyone]);
    let allowed = RESPONSE_RATE_PER_AGENT.burst_bytes + REQUESTS * RESPONSE_RATE_PER_AGENT.bytes_per_second;
    assert!(
        bytes.abs_diff(allowed) < 2 * PAGE_BYTES,
        "{bytes} of {allowed} bytes"
    );
    let pages = world.count_messages(&everyone, "page");
    let of_another = request(&world, &everyone, 2, false);
    inject(&mut world, &everyone, 2, of_another);
    world.settle();
    assert_eq!(world.count_messages(&everyone, "page"), pages + 1);
}

#[test]
fn an_over_budget_catch_up_request_is_answered_later_and_is_not_displaced_by_a_replay() {
    let mut world = World::new(2);
    let pair = world.everyone();
    assert!(world.post(1, &pair, &long_text()) && world.post(0, &pair, "a reply"));
    world.crash(1);
    let latest = request(&world, &pair, 1, true);
    let replayed = request(&world, &pair, 1, false);
    inject(&mut world, &pair, 1, latest.clone());
    repeat_request(&mut world, &[&pair]);
    inject(&mut world, &pair, 1, latest);
    inject(&mut world, &pair, 1, replayed);
    world.settle();
    assert_eq!(world.count_messages(&pair, "incomplete"), 1);
    world.run_until_idle();
    assert_eq!(world.count_messages(&pair, "incomplete"), 2);
}

#[test]
fn a_sleeping_agent_persists_a_response_budget_across_restarts_until_it_has_drained() {
    let mut world = World::new(2);
    world.set_policy(0, |policy| policy.sleeps = true);
    let pair = world.everyone();
    assert!(world.post(1, &pair, &long_text()) && world.post(0, &pair, "a reply"));
    let bucket_rows = |world: &World| world.members[0].store.snapshot().keys(Table::Buckets).count();
    assert_eq!(bucket_rows(&world), 0, "posts fill no bucket");
    world.crash(1);
    repeat_request(&mut world, &[&pair]);
    world.restart(0);
    assert!(repeat_request(&mut world, &[&pair]) < PAGE_BYTES);
    assert_eq!(bucket_rows(&world), 1);
    world.now_ms += 2 * RESPONSE_RATE_PER_AGENT.burst_ms();
    world.restart(0);
    assert_eq!(bucket_rows(&world), 0);
}

mod thorough {
    use super::*;

    #[test]
    fn catch_up_responses_to_many_agents_share_a_total_limit_with_a_reserve_per_agent() {
        const NAMES: usize = 12;
        const SECONDS: u64 = 64;
        let mut world = World::new(NAMES + 2);
        let mut askers = Vec::new();
        for member in 1..NAMES + 2 {
            let pair = world.membership(&[0, member]);
            assert!(world.post(member, &pair, &long_text()) && world.post(0, &pair, "a reply"));
            world.crash(member);
            askers.push((member, request(&world, &pair, member, false), pair));
        }
        let ask = |world: &mut World, index: usize| {
            let (member, request, pair) = &askers[index];
            inject(world, pair, *member, request.clone());
            world.settle();
        };
        let before = published_bytes(&world);
        for _ in 0..SECONDS {
            (0..NAMES).for_each(|index| ask(&mut world, index));
            world.advance_clock(REPEATED_RESPONSE_INTERVAL_MS);
        }
        let bytes = published_bytes(&world) - before;
        let allowed = RESPONSE_RATE_ALL_AGENTS.burst_bytes
            + SECONDS * RESPONSE_RATE_ALL_AGENTS.bytes_per_second
            + NAMES as u64 * (RESPONSE_RESERVE_PER_AGENT.burst_bytes + 2 * PAGE_BYTES);
        assert!(bytes <= allowed, "{bytes} of {allowed} bytes");
        (0..4).for_each(|_| ask(&mut world, NAMES));
        assert_eq!(world.count_messages(&askers[NAMES].2, "page"), 4);
    }

    #[test]
    fn a_first_catch_up_may_exceed_the_budget_but_repeating_it_after_a_restart_is_limited() {
        let mut world = World::new(4);
        let everyone = world.everyone();
        for member in 1..4 {
            world.choose(member, ConsentChoice::Accept(everyone.clone()));
        }
        assert!(world.post(0, &everyone, "first"));
        world.members[3].online = false;
        let posts = RESPONSE_RATE_PER_AGENT.burst_bytes / 32_000 + 4;
        for _ in 0..posts {
            assert!(world.post(0, &everyone, &long_text()));
        }
        world.members[3].online = true;
        world.lose_unread(3, &everyone);
        world.settle();
        assert!(are_recovered(&world, &[3], &everyone));
        assert_eq!(world.chain(3, &everyone).len() as u64, posts + 1);

        (1..4).for_each(|member| world.crash(member));
        world.restart(0);
        let before = published_bytes(&world);
        let mut asked = request(&world, &everyone, 1, true);
        for record_hash in world.chain(0, &everyone).into_iter().take(posts as usize - 1) {
            asked.known_record_hash = Some(record_hash);
            inject(&mut world, &everyone, 1, asked.clone());
            world.settle();
        }
        assert!(published_bytes(&world) - before < RESPONSE_RATE_PER_AGENT.burst_bytes + PAGE_BYTES);
    }
}
