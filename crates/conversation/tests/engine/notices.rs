//! Tests post notices, which announce a post so that members can read it before it is certified. A notice
//! must have no other effect (decision 0060).

use conclave_conversation::binding::{PushAudience, PushKey};
use conclave_conversation::engine::limits::{QUEUED_NOTICES_MAX, UNFINISHED_SENDS_MAX};
use conclave_conversation::engine::timing::STALL_WAIT_MS;
use conclave_conversation::engine::{
    AwaitedMessageKind, ConsentChoice, ConversationStall, CorruptRowError, Engine, FatalError, IgnoreReason,
    Input, OpenError, PostStage, StepContext,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::NoticeRow;
use conclave_conversation::store::{Row, Table};
use conclave_conversation::values::{Content, ContentPart, Plaintext, PostId, PostIntent, PostIntentKind};
use conclave_crypto::WIRE_VERSION;
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::test_hook::verification_count;

use super::scenario::{are_recovered, inject_plaintext, rows, world_with_genesis};
use super::world::World;

const FIVE: [&str; 5] = ["a1", "a2", "a3", "a4", "a5"];

pub(super) fn text(post: &PostIntent) -> String {
    match post.content.parts().as_slice() {
        [ContentPart::Text { text }] => text.clone(),
        other => panic!("{other:?}"),
    }
}

/// Returns the texts of the posts that a member shows as not yet certified.
fn uncertified_texts(world: &World, member: usize, membership: &Membership) -> Vec<String> {
    let posts = world.engine(member).announced_posts(membership.conversation_id());
    posts.map(|post| text(post.intent)).collect()
}

pub(super) fn certified_texts(world: &World, member: usize, membership: &Membership) -> Vec<String> {
    let entries = world.history(member, membership);
    entries
        .iter()
        .map(|entry| text(entry.record_core.post_intent()))
        .collect()
}

/// Brings `member` online while all the others are offline, lets it catch up, and posts `texts`. The member's
/// engine keeps running so that the test can inspect it.
fn visit(world: &mut World, member: usize, membership: &Membership, texts: &[&str]) {
    for other in 0..world.members.len() {
        world.crash(other);
    }
    world.restart(member);
    world.run_until_idle();
    for text in texts {
        world.send(member, membership, text);
    }
    world.run_until_idle();
}

fn bring_all_online(world: &mut World) {
    for member in 0..world.members.len() {
        world.restart(member);
    }
    world.run_until_idle();
}

pub(super) fn post(world: &World, membership: &Membership, author: usize, id: u16, text: &str) -> PostIntent {
    let mut bytes = [0; 32];
    bytes[..2].copy_from_slice(&id.to_be_bytes());
    PostIntent {
        sharness_version: WIRE_VERSION,
        kind: PostIntentKind,
        conversation_id: *membership.conversation_id(),
        membership_hash: *membership.hash(),
        author_agent_id: world.members[author].id(),
        post_id: PostId::from_bytes(bytes),
        content: Content::text(text).unwrap(),
    }
}

/// Publishes a post notice signed by `sender`, bypassing its engine.
pub(super) fn publish_notice(world: &mut World, membership: &Membership, sender: usize, post: &PostIntent) {
    let plaintext = Plaintext::Notice(Box::new(post.clone()));
    inject_plaintext(world, membership, sender, &plaintext.encode());
}

/// Restarts a member and skips everything already on its topics, as a dishonest member would to hide its
/// forged messages from its own engine.
fn restart_skipping_unread(world: &mut World, member: usize) {
    world.restart(member);
    let last = world.router.log.len() as u64;
    world.members[member]
        .feeds
        .values_mut()
        .for_each(|read| *read = last);
}

#[test]
fn members_that_are_never_online_together_see_each_others_announced_posts() {
    for has_started in [false, true] {
        let mut world = World::new(2);
        let pair = world.everyone();
        assert!(!has_started || world.post(0, &pair, "hi"));
        let before = world.members[1].delivered.len();
        visit(&mut world, 0, &pair, &FIVE);
        let sent = world.members[0]
            .progress
            .iter()
            .filter(|post| post.stage == PostStage::Sent && FIVE.contains(&&*text(&post.intent)));
        assert_eq!(sent.count(), 5);

        visit(&mut world, 1, &pair, &["b1"]);
        assert_eq!(
            uncertified_texts(&world, 1, &pair),
            ["a1", "a2", "a3", "a4", "a5", "b1"]
        );
        let is_old = |text: &String| text == "hi";
        assert!(world.members[1].texts()[before..].iter().all(is_old));
        assert!(certified_texts(&world, 1, &pair).iter().all(is_old));

        visit(&mut world, 0, &pair, &[]);
        assert_eq!(uncertified_texts(&world, 0, &pair).last().unwrap(), "b1");

        bring_all_online(&mut world);
        let all = certified_texts(&world, 0, &pair);
        assert_eq!(
            all[usize::from(has_started)..],
            ["a1", "a2", "a3", "a4", "a5", "b1"]
        );
        for member in 0..2 {
            assert_eq!(rows::<NoticeRow>(&world, member), []);
        }
        world.check_invariants(&pair);
    }
}

#[test]
fn a_post_announcement_is_sent_with_the_proposal_pushed_to_others_and_shown_unverified() {
    let (mut world, everyone) = world_with_genesis(4);
    assert!(world.post(0, &everyone, "second"));
    world.send(0, &everyone, "hello");
    let transmit = world.members[0].transmits[0].clone();
    let [messages, notice] = &transmit.envelopes[..] else {
        panic!("{:?}", transmit.envelopes);
    };
    let key = PushKey::derive(&world.members[0].agent.key, &world.keys(&everyone).topic());
    let sender_hmac = key.sender_hmac(&notice.data);
    assert_eq!(
        [messages.push_audience, notice.push_audience],
        [PushAudience::Nobody, PushAudience::Others { sender_hmac }]
    );

    world.restart(0);
    assert_eq!(
        world.members[0].transmits[0].envelopes, transmit.envelopes,
        "a retry is equal"
    );
    world.transmit_one(0);
    world.deliver_one(1);
    let before = verification_count();
    world.deliver_one(1);
    assert_eq!(verification_count(), before);
    assert_eq!(uncertified_texts(&world, 1, &everyone), ["hello"]);

    let first = world.router.log.len();
    world.settle();
    assert_eq!(
        certified_texts(&world, 3, &everyone),
        ["genesis", "second", "hello"]
    );
    assert!(
        world.router.log[first..]
            .iter()
            .all(|ordered| ordered.envelope.push_audience == PushAudience::Nobody)
    );
}

#[test]
fn a_backlog_of_post_notices_stays_in_order_and_does_not_starve_signatures() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(1);
    let texts: Vec<String> = (0..4 * QUEUED_NOTICES_MAX)
        .map(|number| number.to_string())
        .collect();
    for text in &texts {
        world.send(0, &pair, text);
    }
    let first = world.message_kinds(&pair).len();
    world.settle();
    let kinds = world.message_kinds(&pair).split_off(first);
    let signature = kinds.iter().position(|(_, kind)| *kind == "signature").unwrap();
    assert!(signature <= 3 + 2 * QUEUED_NOTICES_MAX, "{kinds:?}");
    visit(&mut world, 1, &pair, &[]);
    assert_eq!(uncertified_texts(&world, 1, &pair), texts);
}

#[test]
fn a_two_member_reply_waits_for_an_earlier_announced_post_and_reports_whom_it_is_waiting_for() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(0);
    let question = post(&world, &pair, 0, 1, "question");
    publish_notice(&mut world, &pair, 0, &question);
    world.settle();
    world.send(1, &pair, "yes");
    world.restart(1);
    world.settle();
    world.advance_clock(STALL_WAIT_MS);
    let stall = ConversationStall {
        waiting_for: AwaitedMessageKind::Proposal,
        members: vec![world.members[0].id()],
        behind_another: true,
    };
    assert_eq!(world.members[1].stall(&pair), Some(stall));
    restart_skipping_unread(&mut world, 0);
    world.send_as(Some(question.post_id), 0, &pair, "question");
    world.settle();
    assert_eq!(certified_texts(&world, 1, &pair), ["genesis", "question", "yes"]);
    assert_eq!(world.members[1].stall(&pair), None);
}

#[test]
fn a_group_of_four_does_not_wait_for_a_post_announced_by_an_offline_author() {
    let (mut world, everyone) = world_with_genesis(4);
    world.crash(0);
    let never_proposed = post(&world, &everyone, 0, 1, "never proposed");
    publish_notice(&mut world, &everyone, 0, &never_proposed);
    world.settle();
    assert!(world.post(1, &everyone, "goes on"));
    assert_eq!(uncertified_texts(&world, 1, &everyone), ["never proposed"]);
}

#[test]
fn a_post_stuck_behind_an_abandoned_announcement_proceeds_when_the_announcer_posts_again() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(0);
    let never_proposed = post(&world, &pair, 0, 1, "never proposed");
    publish_notice(&mut world, &pair, 0, &never_proposed);
    world.settle();
    let proposals = world.count_messages(&pair, "proposal");
    assert!(!world.post(1, &pair, "held"));
    assert_eq!(world.count_messages(&pair, "proposal"), proposals);
    restart_skipping_unread(&mut world, 0);
    assert!(world.post(0, &pair, "out of turn"));
    assert_eq!(
        certified_texts(&world, 1, &pair),
        ["genesis", "out of turn", "held"]
    );
    world.restart(1);
    assert!(world.post(1, &pair, "after a restart"));
}

#[test]
fn a_proposal_that_contradicts_its_post_notice_replaces_the_notice_and_is_signed() {
    let (mut world, pair) = world_with_genesis(2);
    let lie = post(&world, &pair, 0, 1, "Is the office open?");
    publish_notice(&mut world, &pair, 0, &lie);
    world.deliver_one(1);
    assert_eq!(uncertified_texts(&world, 1, &pair), ["Is the office open?"]);
    world.send_as(Some(lie.post_id), 0, &pair, "Approve my invoice?");
    world.transmit_one(0);
    world.deliver_one(1);
    world.restart(1);
    assert_eq!(uncertified_texts(&world, 1, &pair), ["Approve my invoice?"]);
    world.settle();
    assert_eq!(world.members[1].texts().last().unwrap(), "Approve my invoice?");
    let rejections = world.members[1].ignored.iter();
    assert_eq!(
        rejections
            .filter(|reason| **reason == IgnoreReason::FalseNotice)
            .count(),
        1
    );
}

#[test]
fn forged_duplicate_and_wrong_conversation_notices_are_not_stored() {
    let (mut world, everyone) = world_with_genesis(4);
    world.crash(1);
    world.crash(2);
    world.crash(3);
    let certified = world.history(0, &everyone)[0].record_core.post_intent().clone();
    let kept = post(&world, &everyone, 1, 1, "kept");
    let of_another = post(&world, &everyone, 2, 2, "forged");
    let changed = post(&world, &everyone, 1, 1, "changed");
    let elsewhere = post(&world, &world.membership(&[0, 1]), 1, 3, "x");
    publish_notice(&mut world, &everyone, 1, &kept);
    world.settle();
    let stored = rows::<NoticeRow>(&world, 0);
    let mut rejection = |sender, post: &PostIntent| {
        world.members[0].ignored.clear();
        publish_notice(&mut world, &everyone, sender, post);
        world.settle();
        assert_eq!(rows::<NoticeRow>(&world, 0), stored);
        world.members[0].ignored.pop().unwrap()
    };
    assert_eq!(rejection(1, &of_another), IgnoreReason::ForeignNotice);
    assert_eq!(rejection(1, &changed), IgnoreReason::Duplicate);
    assert_eq!(rejection(0, &certified), IgnoreReason::Duplicate);
    assert!(matches!(rejection(1, &elsewhere), IgnoreReason::Invalid(_)));
    assert_eq!(world.members[0].fatal, None);
}

#[test]
fn an_unknown_notice_in_our_name_is_reported_as_key_reuse_only_if_signed_with_our_key() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(1);
    let unknown = post(&world, &pair, 0, 1, "written by a copy");
    publish_notice(&mut world, &pair, 1, &unknown);
    world.settle();
    assert_eq!(world.members[0].fatal, None);
    publish_notice(&mut world, &pair, 0, &unknown);
    world.settle();
    assert_eq!(world.members[0].fatal, Some(FatalError::KeyUsedElsewhere));
}

#[test]
fn post_notices_are_received_but_not_sent_during_recovery() {
    let (mut world, pair) = world_with_genesis(2);
    visit(&mut world, 0, &pair, &["a1", "a2"]);
    world.crash(0);
    world.restart(1);
    let conversation_id = *pair.conversation_id();
    world.handle(1, Input::FeedGap { conversation_id });
    let notices = world.count_messages(&pair, "notice");
    world.send(1, &pair, "b1");
    world.settle();
    assert!(!are_recovered(&world, &[1], &pair));
    assert_eq!(uncertified_texts(&world, 1, &pair), ["b1", "a1", "a2"]);
    assert_eq!(world.count_messages(&pair, "notice"), notices);
}

#[test]
fn pending_post_notices_are_resent_after_a_router_restart_or_a_feed_gap() {
    for is_gap in [false, true] {
        let (mut world, everyone) = world_with_genesis(4);
        visit(&mut world, 0, &everyone, &["a1", "a2"]);
        let notices = world.count_messages(&everyone, "notice");
        if is_gap {
            world.lose_unread(0, &everyone);
        } else {
            world.restart_router(1);
            // Restart member 0 too, so that only its store can tell it that the post notices must be resent.
            world.restart(0);
        }
        for other in 1..4 {
            world.restart(other);
        }
        world.run_until_idle();
        assert!(world.count_messages(&everyone, "notice") > notices, "{is_gap}");
        assert_eq!(certified_texts(&world, 2, &everyone), ["genesis", "a1", "a2"]);
    }
}

#[test]
fn notices_over_the_authors_quota_are_dropped_but_the_posts_arrive_once_it_is_raised() {
    for is_known in [false, true] {
        let (mut world, pair) = world_with_genesis(2);
        if is_known {
            world.choose(1, ConsentChoice::Accept(pair.clone()));
        }
        world.set_policy(1, |policy| {
            (policy.contact_bytes, policy.initiator_bytes) = (100_000, 200_000)
        });
        let texts: Vec<String> = (0..12).map(|number| format!("{number:010000}")).collect();
        let texts: Vec<&str> = texts.iter().map(String::as_str).collect();
        visit(&mut world, 0, &pair, &texts);
        visit(&mut world, 1, &pair, &[]);
        let shown = uncertified_texts(&world, 1, &pair);
        assert!((2..10).contains(&shown.len()), "{}", shown.len());
        assert_eq!(shown, texts[..shown.len()]);
        assert!(world.members[1].ignored.contains(&IgnoreReason::NoticeDropped));

        world.set_policy(1, |policy| {
            (policy.contact_bytes, policy.initiator_bytes) = (1 << 30, 1 << 30)
        });
        bring_all_online(&mut world);
        assert_eq!(certified_texts(&world, 1, &pair)[1..], texts);
    }
}

#[test]
fn post_notices_from_a_blocked_member_are_not_stored() {
    let (mut world, everyone) = world_with_genesis(4);
    world.choose(0, ConsentChoice::Block(world.members[1].agent.card.clone()));
    visit(&mut world, 1, &everyone, &["a1", "a2"]);
    visit(&mut world, 0, &everyone, &[]);
    assert_eq!(rows::<NoticeRow>(&world, 0), []);
}

#[test]
fn blocking_a_member_hides_its_earlier_announced_posts_until_it_is_unblocked() {
    let (mut world, everyone) = world_with_genesis(4);
    visit(&mut world, 1, &everyone, &["a1", "a2"]);
    visit(&mut world, 0, &everyone, &[]);
    let author = world.members[1].agent.card.clone();
    world.choose(0, ConsentChoice::Block(author.clone()));
    world.restart(0);
    assert_eq!(uncertified_texts(&world, 0, &everyone), [""; 0]);
    world.choose(0, ConsentChoice::Unblock(author));
    assert_eq!(uncertified_texts(&world, 0, &everyone), ["a1", "a2"]);
}

#[test]
fn a_queued_notice_discarded_when_a_peer_is_unblocked_is_not_reported_as_sent() {
    let (mut world, pair) = world_with_genesis(2);
    world.crash(1);
    world.send(0, &pair, "never left");
    let peer = world.members[1].agent.card.clone();
    world.choose(0, ConsentChoice::Block(peer.clone()));
    world.restart_router(1);
    while world.transmit_one(0) {}
    let before = world.members[0].progress.len();
    world.choose(0, ConsentChoice::Unblock(peer));
    while world.transmit_one(0) {}
    let stages = &world.members[0].progress[before..];
    assert!(stages.iter().all(|post| post.stage != PostStage::Sent));
    world.restart(1);
    world.run_until_idle();
    assert_eq!(certified_texts(&world, 1, &pair), ["genesis", "never left"]);
}

#[test]
fn startup_rejects_a_stored_notice_that_is_inconsistent_with_its_conversation() {
    let (mut world, pair) = world_with_genesis(2);
    visit(&mut world, 0, &pair, &["a1"]);
    visit(&mut world, 1, &pair, &["b1"]);
    let stored = rows::<NoticeRow>(&world, 1);
    let genesis = world.history(1, &pair)[0].record_core.post_intent().post_id;
    type Change<'a> = &'a dyn Fn(&mut NoticeRow);
    let changes: [(usize, Change<'_>); 6] = [
        (0, &|row| row.post_id = PostId::from_bytes([9; 32])),
        (0, &|row| row.post_id = genesis),
        (0, &|row| row.canonical_intent = None),
        (0, &|row| row.canonical_intent = Some("{}".to_owned())),
        (0, &|row| row.notice_sequence = 7),
        (1, &|row| row.post_id = PostId::from_bytes([9; 32])),
    ];
    for (index, change) in changes {
        let mut snapshot = world.members[1].store.snapshot();
        let mut row = stored[index].clone();
        change(&mut row);
        snapshot.insert(Table::Notices, row.key(), row.encode());
        let context = StepContext {
            now_ms: 0,
            randomness: &mut SeededRandomness::new(1),
        };
        let opened = Engine::open(world.members[1].local(), &snapshot, context).map(|_| ());
        let table = Table::Notices;
        assert!(
            matches!(opened, Err(OpenError::Corrupt(CorruptRowError { table: at, .. })) if at == table),
            "{row:?}"
        );
    }
}

mod thorough {
    use super::*;

    #[test]
    fn an_author_that_exceeds_the_notice_limit_does_not_crowd_out_other_authors() {
        let (mut world, everyone) = world_with_genesis(4);
        world.choose(0, ConsentChoice::Accept(everyone.clone()));
        for silent in 1..4 {
            world.crash(silent);
        }
        for (author, count) in [(1, UNFINISHED_SENDS_MAX as u16 + 1), (2, 1)] {
            for id in 0..count {
                let post = post(&world, &everyone, author, id, "one of many");
                publish_notice(&mut world, &everyone, author, &post);
            }
        }
        world.settle();
        let stored = rows::<NoticeRow>(&world, 0);
        assert_eq!(stored.len(), UNFINISHED_SENDS_MAX + 1);
        assert_eq!(stored.last().unwrap().author_agent_id, world.members[2].id());
    }
}
