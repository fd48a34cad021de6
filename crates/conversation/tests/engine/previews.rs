//! Tests that a member that is far behind gets a preview of the newest posts first, and that the preview has
//! no other effect (decision 0032).

use std::ops::Range;

use conclave_conversation::binding::{HintedMessage, MessageKindHint, TopicContent};
use conclave_conversation::engine::limits::PREVIEW_OPENED_MAX;
use conclave_conversation::engine::timing::PREVIEW_WAIT_MS;
use conclave_conversation::engine::{CacheInput, ConsentChoice, Effect, Feed, Input};
use conclave_conversation::membership::Membership;
use conclave_conversation::test_support::wire;
use conclave_conversation::values::PostId;

use super::notices::{certified_texts, post, publish_notice, text};
use super::world::World;

const AWAY: usize = 1;
const MISSED: usize = PREVIEW_OPENED_MAX + 4;

/// Sets up a conversation with one post. Member 1 has accepted the conversation and gone offline.
fn world_with_member_away(members: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "first"));
    world.choose(AWAY, ConsentChoice::Accept(everyone.clone()));
    world.members[AWAY].sees_unread = true;
    world.crash(AWAY);
    (world, everyone)
}

fn texts(numbers: Range<usize>) -> Vec<String> {
    numbers.map(|number| format!("post {number}")).collect()
}

/// Makes member 0 send `posts` posts while member 1 is offline, letting the world settle after each.
fn post_while_away(world: &mut World, everyone: &Membership, posts: usize) {
    for text in texts(0..posts) {
        world.send(0, everyone, &text);
        world.settle();
    }
}

/// Returns an input with the last `envelopes` envelopes of the conversation that member 1 has not read.
fn newest_unread_input(world: &World, envelopes: usize) -> Input {
    let feed = Feed::Conversation(*world.everyone().conversation_id());
    let mut unread = world.unread(AWAY).0;
    unread.retain(|envelope| envelope.feed == feed);
    Input::Newest(unread.split_off(unread.len().saturating_sub(envelopes)))
}

/// Restarts member 1, and shows it the newest envelopes of the topic before any are delivered in order.
fn return_with_preview(world: &mut World) {
    world.restart(AWAY);
    world.handle(AWAY, newest_unread_input(world, usize::MAX));
}

fn preview_texts(world: &World) -> Vec<String> {
    world.members[AWAY].preview.iter().map(text).collect()
}

#[test]
fn a_preview_shows_the_newest_unread_posts_without_storing_or_sending_anything() {
    for members in [2, 4] {
        let (mut world, everyone) = world_with_member_away(members);
        post_while_away(&mut world, &everyone, MISSED);
        world.restart(AWAY);
        let input = newest_unread_input(&world, usize::MAX);
        let step = world.call_engine(AWAY, |engine, context| engine.handle(input, context));
        let [Effect::Preview { posts, .. }] = step.effects.as_slice() else {
            panic!("{:?}", step.effects);
        };
        assert_eq!(Vec::from_iter(posts.iter().map(text)), texts(4..MISSED));
        assert_eq!(step.transitions, []);
        assert_eq!(
            world.engine(AWAY).work_counters().opened,
            PREVIEW_OPENED_MAX as u64
        );
    }
}

#[test]
fn a_crash_during_a_preview_does_not_lose_any_posts() {
    let (mut world, everyone) = world_with_member_away(4);
    post_while_away(&mut world, &everyone, 4);
    return_with_preview(&mut world);
    assert_eq!(preview_texts(&world), texts(0..4));
    world.restart(AWAY);
    world.run_until_idle();
    assert_eq!(certified_texts(&world, AWAY, &everyone)[1..], texts(0..4));
}

#[test]
fn an_unread_preview_uses_proposals_when_the_announcements_are_outside_the_fetched_range() {
    let (mut world, everyone) = world_with_member_away(4);
    for text in texts(0..MISSED) {
        world.send(0, &everyone, &text);
    }
    world.settle();
    world.restart(AWAY);
    world.handle(AWAY, newest_unread_input(&world, 30));
    let shown = preview_texts(&world);
    assert!(shown.len() > 1 && texts(0..MISSED).ends_with(&shown), "{shown:?}");
}

#[test]
fn an_unread_preview_of_a_two_member_conversation_omits_a_post_proposed_but_not_announced() {
    let (mut world, everyone) = world_with_member_away(2);
    post_while_away(&mut world, &everyone, 1);
    world.restart(AWAY);
    let Input::Newest(mut envelopes) = newest_unread_input(&world, usize::MAX) else {
        panic!("these are the newest")
    };
    let keys = world.keys(&everyone);
    let proposals = |data: &[u8]| match TopicContent::parse(&keys.open(data).unwrap()) {
        Ok(TopicContent::Messages(mut messages)) => {
            messages.retain(|message| matches!(message.hint(), MessageKindHint::Proposal(_)));
            messages
        }
        _ => Vec::new(),
    };
    envelopes.retain(|envelope| !proposals(&envelope.data).is_empty());
    let envelope = &mut envelopes[0];
    envelope.data = wire::envelope(&keys, &proposals(&envelope.data)).data;
    world.handle(AWAY, Input::Newest(envelopes[..1].to_vec()));
    assert!(preview_texts(&world).is_empty());
}

#[test]
fn a_reply_in_a_pair_is_certified_after_the_previewed_posts() {
    let (mut world, everyone) = world_with_member_away(2);
    post_while_away(&mut world, &everyone, 4);
    return_with_preview(&mut world);
    world.send(AWAY, &everyone, "yes");
    world.run_until_idle();
    let all = [texts(0..4), vec!["yes".to_owned()]].concat();
    assert_eq!(certified_texts(&world, AWAY, &everyone)[1..], all);
}

#[test]
fn a_reply_is_stored_after_a_timeout_if_the_previewed_envelopes_never_arrive() {
    let (mut world, everyone) = world_with_member_away(2);
    post_while_away(&mut world, &everyone, 4);
    return_with_preview(&mut world);
    world.members[AWAY].online = false;
    let request = world.send(AWAY, &everyone, "yes");
    world.advance_clock(PREVIEW_WAIT_MS - 1);
    assert!(!world.members[AWAY].bound.contains_key(&request));
    world.advance_clock(1);
    assert!(world.members[AWAY].bound.contains_key(&request));
    assert!(preview_texts(&world).is_empty());
}

#[test]
fn a_post_in_a_group_of_four_does_not_wait_for_previewed_posts() {
    let (mut world, everyone) = world_with_member_away(4);
    post_while_away(&mut world, &everyone, 4);
    return_with_preview(&mut world);
    let request = world.send(AWAY, &everyone, "yes");
    assert!(world.members[AWAY].bound.contains_key(&request));
    assert_eq!(preview_texts(&world), texts(0..4));
}

#[test]
fn a_preview_omits_forged_notices_and_notices_for_another_conversation() {
    let (mut world, everyone) = world_with_member_away(4);
    post_while_away(&mut world, &everyone, 2);
    let foreign = post(&world, &everyone, 0, 1, "forged");
    let misplaced = post(&world, &world.membership(&[AWAY, 2]), 2, 2, "elsewhere");
    for lie in [foreign, misplaced] {
        publish_notice(&mut world, &everyone, 2, &lie);
    }
    return_with_preview(&mut world);
    assert_eq!(preview_texts(&world), texts(0..2));
}

#[test]
fn junk_notices_cost_a_preview_bounded_work_and_do_not_affect_normal_delivery() {
    let (mut world, everyone) = world_with_member_away(4);
    post_while_away(&mut world, &everyone, 2);
    for salt in 0..40 {
        let hint = MessageKindHint::Notice(world.members[0].id(), PostId::from_bytes([salt; 32]));
        let junk = HintedMessage::new(hint, vec![salt; 200]);
        let envelope = wire::envelope(&world.keys(&everyone), &[junk.clone(), junk]);
        world.router.append(envelope, None);
    }
    return_with_preview(&mut world);
    assert_eq!(
        world.engine(AWAY).work_counters().opened,
        PREVIEW_OPENED_MAX as u64
    );
    assert!(preview_texts(&world).is_empty());
    world.run_until_idle();
    assert_eq!(certified_texts(&world, AWAY, &everyone)[1..], texts(0..2));
}

#[test]
fn a_preview_is_cleared_when_an_exhausted_quota_stops_reading() {
    let (mut world, everyone) = world_with_member_away(4);
    post_while_away(&mut world, &everyone, 3);
    world.choose(2, ConsentChoice::Accept(everyone.clone()));
    let used_bytes = world.engine(2).contacts().map(|contact| contact.used_bytes).max();
    world.members[AWAY].policy.contact_bytes = used_bytes.unwrap();
    post_while_away(&mut world, &everyone, MISSED);
    return_with_preview(&mut world);
    assert_eq!(preview_texts(&world), texts(4..MISSED));
    world.settle();
    assert!(
        world
            .engine(AWAY)
            .agent_with_exhausted_quota(everyone.conversation_id())
            .is_some()
    );
    assert!(preview_texts(&world).is_empty());
}

#[test]
fn envelopes_that_have_already_been_read_are_not_previewed() {
    let (mut world, everyone) = world_with_member_away(4);
    post_while_away(&mut world, &everyone, 4);
    world.restart(AWAY);
    let late = newest_unread_input(&world, usize::MAX);
    world.settle();
    let opened = world.engine(AWAY).work_counters().opened;
    world.handle(AWAY, late);
    assert!(preview_texts(&world).is_empty());
    assert_eq!(world.engine(AWAY).work_counters().opened, opened);
}

#[test]
fn previews_are_disabled_for_conversations_with_strangers_and_for_the_lazy_engine() {
    for is_lazy in [false, true] {
        let mut world = World::new(4);
        let everyone = world.everyone();
        world.members[AWAY].is_lazy = is_lazy;
        world.set_policy(AWAY, |policy| policy.sleeps = is_lazy);
        assert!(world.post(0, &everyone, "first"));
        if is_lazy {
            world.choose(AWAY, ConsentChoice::Accept(everyone.clone()));
        }
        world.members[AWAY].sees_unread = true;
        world.crash(AWAY);
        post_while_away(&mut world, &everyone, 4);
        world.restart(AWAY);
        world.handle(AWAY, Input::Cache(CacheInput::Load(*everyone.conversation_id())));
        let input = newest_unread_input(&world, usize::MAX);
        assert!(matches!(&input, Input::Newest(envelopes) if !envelopes.is_empty()));
        world.handle(AWAY, input);
        assert!(preview_texts(&world).is_empty());
    }
}

mod thorough {
    use super::*;

    #[test]
    fn posts_leave_the_preview_as_they_are_stored_without_changing_order() {
        for members in [2, 4] {
            let (mut world, everyone) = world_with_member_away(members);
            post_while_away(&mut world, &everyone, MISSED);
            return_with_preview(&mut world);
            while world.deliver_one(AWAY) {
                let mut shown = certified_texts(&world, AWAY, &everyone).split_off(1);
                let open = world.engine(AWAY).announced_posts(everyone.conversation_id());
                shown.extend(open.map(|post| text(post.intent)));
                let read = shown.len();
                shown.extend(preview_texts(&world));
                assert_eq!(shown, [texts(0..read), texts(read.max(4)..MISSED)].concat());
            }
            assert!(preview_texts(&world).is_empty());
            world.run_until_idle();
            assert_eq!(world.members[AWAY].texts().split_off(2), texts(0..MISSED));
            world.check_invariants(&everyone);
        }
    }
}
