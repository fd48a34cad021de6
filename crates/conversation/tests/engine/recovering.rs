//! Tests catch-up: how a member that missed messages requests them, and when it resumes normal traffic.

use conclave_conversation::engine::timing::CATCH_UP_RETRIES_MAX;
use conclave_conversation::engine::{AwaitedMessageKind, ConversationStatus, IgnoreReason, Input, TimerId};
use conclave_conversation::values::DirectPacket;

use super::scenario::{
    MISSING, inject, outbound, packets, pages, request, status, world_with_lagging_member,
};
use super::world::World;

// CONV-I03, CONV-I04, CONV-I05, CONV-I11
#[test]
fn a_member_catches_up_after_a_feed_gap_and_delivers_every_post_once_and_in_order() {
    let (mut world, everyone) = world_with_lagging_member(4, 5);
    world.crash(1);
    world.lose_unread(3, &everyone);
    assert_eq!(status(&world, 3, &everyone), MISSING);
    world.settle();
    assert_eq!(status(&world, 3, &everyone), ConversationStatus::Recovered);
    assert_eq!(world.chain(3, &everyone), world.chain(0, &everyone));
    assert_eq!(
        world.members[3].texts(),
        ["post 0", "post 1", "post 2", "post 3", "post 4"]
    );
    // The last catch-up request started at the end of the history, and two of the three other members
    // responded to it.
    let asked = packets(&world, &everyone, 3, "request");
    let Some(DirectPacket::CatchUpRequest(last)) = asked.last() else {
        panic!("a request")
    };
    assert_eq!(**last, request(&world, &everyone, 3, true));
    assert!(world.members[3].fatal.is_none());
    let post = world.send(3, &everyone, "after");
    world.settle();
    assert!(world.members[3].sent[&post].is_ok());
    world.check_invariants(&everyone);
}

// CONV-I07
#[test]
fn duplicate_catch_up_requests_are_answered_but_duplicate_responses_are_ignored() {
    let (mut world, everyone) = world_with_lagging_member(4, 1);
    let asked = request(&world, &everyone, 3, true);
    for _ in 0..2 {
        inject(&mut world, &everyone, 3, asked.clone());
    }
    world.settle();
    assert_eq!(packets(&world, &everyone, 0, "incomplete").len(), 2);

    let (mut world, everyone) = world_with_lagging_member(4, 3);
    for silent in [1, 2] {
        world.crash(silent);
    }
    world.lose_unread(3, &everyone);
    world.settle();
    // Member 0 supplied all the missing history. Replay one of its catch-up pages, which responds to a
    // request that is no longer pending.
    let page = pages(&world, &everyone, 0).remove(0);
    inject(&mut world, &everyone, 0, page);
    let incomplete = packets(&world, &everyone, 0, "incomplete").pop().unwrap();
    inject(&mut world, &everyone, 0, incomplete);
    world.settle();
    let ignored = &world.members[3].ignored;
    assert!(ignored.contains(&IgnoreReason::Unsolicited) && ignored.contains(&IgnoreReason::Duplicate));
    assert_eq!(
        status(&world, 3, &everyone),
        MISSING,
        "one of three others answered"
    );
    assert_eq!(world.chain(3, &everyone).len(), 3);
}

// CONV-I08, CONV-I09, CONV-I12
#[test]
fn catch_up_retries_are_bounded_and_restart_on_a_reconnect_a_post_or_a_peer_message() {
    let (mut world, everyone) = world_with_lagging_member(4, 1);
    for silent in [0, 1, 2] {
        world.crash(silent);
    }
    let retries = CATCH_UP_RETRIES_MAX as usize;
    world.lose_unread(3, &everyone);
    world.run_until_idle();
    assert_eq!(world.count_messages(&everyone, "request"), 1 + retries);
    let stall = world.members[3].stall(&everyone).expect("a stall");
    assert_eq!(stall.waiting_for, AwaitedMessageKind::Responses);
    let others: Vec<_> = everyone
        .agent_ids()
        .into_iter()
        .filter(|member| *member != world.members[3].id())
        .collect();
    assert_eq!(stall.members, others);
    // Reconnecting restarts the retries.
    world.attach(3);
    world.run_until_idle();
    assert_eq!(world.count_messages(&everyone, "request"), 2 * (1 + retries));
    // A local post also restarts the retries, and is itself held back.
    let post = world.send(3, &everyone, "waits");
    world.run_until_idle();
    assert_eq!(world.count_messages(&everyone, "request"), 3 * (1 + retries));
    assert_eq!(world.count_messages(&everyone, "proposal"), 1);
    // A message from another member also restarts the catch-up retries. Member 0's response still counts
    // after a retry, so member 1's response completes the recovery.
    world.open(0);
    world.attach(0);
    let asked = request(&world, &everyone, 0, true);
    inject(&mut world, &everyone, 0, asked);
    world.settle();
    assert_eq!(status(&world, 3, &everyone), MISSING);
    world.fire_next_timer();
    world.settle();
    world.open(1);
    world.attach(1);
    world.run_until_idle();
    assert_eq!(status(&world, 3, &everyone), ConversationStatus::Recovered);
    assert!(world.members[3].sent[&post].is_ok());
    world.check_invariants(&everyone);
}

// CONV-I10
#[test]
fn a_recovered_conversation_sends_no_more_catch_up_requests() {
    let (mut world, everyone) = world_with_lagging_member(4, 2);
    world.lose_unread(3, &everyone);
    world.settle();
    let asked = world.count_messages(&everyone, "request");
    let timer = TimerId::CatchUp(*everyone.conversation_id());
    assert!(!world.members[3].timers.contains_key(&timer));
    world.handle(3, Input::Timer(timer));
    world.run_until_idle();
    assert_eq!(world.count_messages(&everyone, "request"), asked);
}

// CONV-F15
#[test]
fn a_catch_up_page_with_the_wrong_sender_or_a_false_has_more_hint_is_rejected() {
    let (mut world, everyone) = world_with_lagging_member(4, 3);
    for silent in [1, 2] {
        world.crash(silent);
    }
    world.members[0].online = false;
    world.lose_unread(3, &everyone);
    world.settle();
    world.members[0].online = true;
    while world.deliver_one(0) {}
    let before = world.router.log.len();
    while world.transmit_one(0)
        || world.members[0]
            .timers
            .keys()
            .any(|id| matches!(id, TimerId::Drain(_)))
    {
        if !world.transmit_one(0) && !world.fire_next_timer() {
            break;
        }
    }
    let page = pages(&world, &everyone, 0).pop().expect("an answer");
    world.crash(0);
    // Drop the original page from the Router's log.
    world.router.log.truncate(before);
    // Send two invalid pages: one relayed by another member, and one whose `has_more` hint contradicts its
    // attestation.
    inject(&mut world, &everyone, 1, page.clone());
    let mut hinted = page.clone();
    hinted.has_more = !hinted.has_more;
    inject(&mut world, &everyone, 0, hinted);
    world.settle();
    let rejected = |reason: &&IgnoreReason| matches!(reason, IgnoreReason::Invalid(_));
    assert_eq!(world.members[3].ignored.iter().filter(rejected).count(), 2);
    assert_eq!(world.chain(3, &everyone).len(), 1);
    assert!(world.members[3].fatal.is_none());
}

// CONV-L02, CONV-L03, CONV-L05
#[test]
fn a_recovering_conversation_defers_its_outbox_and_processes_only_recovery_messages() {
    let (mut world, everyone) = world_with_lagging_member(4, 2);
    for silent in [1, 2] {
        world.crash(silent);
    }
    // An unsent envelope is retained and later sent unchanged.
    world.members[3].online = false;
    let post = world.send(3, &everyone, "retained");
    while world.transmit_one(3) {}
    let before: Vec<_> = outbound(&world, 3);
    assert!(!before.is_empty());
    world.members[3].online = true;
    world.lose_unread(3, &everyone);
    world.settle();
    assert_eq!(
        world.chain(3, &everyone).len(),
        2,
        "it catches up behind its fence"
    );
    assert_eq!(status(&world, 3, &everyone), MISSING);
    assert_eq!(world.count_messages(&everyone, "proposal"), 2);
    for row in &before {
        assert!(
            outbound(&world, 3)
                .iter()
                .any(|held| held.outbound_id == row.outbound_id)
        );
    }
    // Proposals and signatures are ignored during recovery.
    let other = world.send(0, &everyone, "meanwhile");
    world.settle();
    assert!(world.members[3].ignored.contains(&IgnoreReason::NotRecovered));
    world.open(1);
    world.attach(1);
    world.open(2);
    world.attach(2);
    world.run_until_idle();
    assert_eq!(status(&world, 3, &everyone), ConversationStatus::Recovered);
    for row in &before {
        let ordered = world
            .router
            .log
            .iter()
            .filter(|ordered| ordered.contains_message(row.outbound_id))
            .count();
        assert_eq!(ordered, 1);
    }
    assert!(world.members[3].sent[&post].is_ok() && world.members[0].sent[&other].is_ok());
    world.check_invariants(&everyone);
}

// CONV-L01
#[test]
fn a_stalled_recovery_does_not_block_other_conversations() {
    let mut world = World::new(3);
    let pair = world.membership(&[0, 1]);
    let everyone = world.everyone();
    for membership in [&pair, &everyone] {
        world.send(0, membership, "hello");
        world.settle();
    }
    world.crash(2);
    world.restart_router(1);
    world.settle();
    assert_eq!(status(&world, 0, &pair), ConversationStatus::Recovered);
    assert_ne!(status(&world, 0, &everyone), ConversationStatus::Recovered);
    let here = world.send(1, &pair, "here");
    let there = world.send(1, &everyone, "there");
    world.settle();
    assert!(world.members[1].sent[&here].is_ok());
    assert!(!world.members[1].sent.contains_key(&there));
    world.open(2);
    world.attach(2);
    world.run_until_idle();
    assert!(world.members[1].sent[&there].is_ok());
    world.check_invariants(&pair);
    world.check_invariants(&everyone);
}

#[test]
fn a_certified_record_that_reveals_a_gap_starts_recovery() {
    let (mut world, everyone) = world_with_lagging_member(4, 4);
    // The transport does not report the missed messages. Member 3 discovers the gap from the latest certified
    // record, which the next author sends with its proposal.
    let last = world.router.log.len() as u64;
    let feed = conclave_conversation::engine::Feed::Conversation(*everyone.conversation_id());
    world.members[3].feeds.insert(feed, last);
    world.send(0, &everyone, "shows the gap");
    world.settle();
    world.run_until_idle();
    assert_eq!(status(&world, 3, &everyone), ConversationStatus::Recovered);
    assert_eq!(world.chain(3, &everyone), world.chain(0, &everyone));
    assert!(world.members[3].fatal.is_none());
}

/// Checks that the record that revealed a gap is read again after a crash, because nothing else shows that
/// posts have expired. The test uses a long post so that its record is sent in a separate envelope.
#[test]
fn the_record_that_started_recovery_is_read_again_after_a_crash() {
    let (mut world, everyone) = world_with_lagging_member(4, 3);
    world.crash(3);
    assert!(world.post(0, &everyone, &"long ".repeat(4_000)));
    let expired = world.router.log.len() as u64;
    assert!(world.post(0, &everyone, "shows the gap"));
    let feed = conclave_conversation::engine::Feed::Conversation(*everyone.conversation_id());
    for _ in 0..2 {
        world.restart(3);
        let cursor = world.members[3].feeds[&feed];
        world.members[3].feeds.insert(feed, cursor.max(expired));
        while world.deliver_one(3) {}
        assert_eq!(status(&world, 3, &everyone), MISSING);
    }
    world.run_until_idle();
    assert_eq!(world.chain(3, &everyone), world.chain(0, &everyone));
}

// After a crash during recovery the member finds the gap again, because the cursor is not persisted until
// recovery ends.
#[test]
fn the_feed_cursor_is_not_persisted_until_recovery_ends() {
    let (mut world, everyone) = world_with_lagging_member(4, 3);
    let cursors = |world: &World| -> Vec<conclave_conversation::store::rows::TransportCursorRow> {
        world.members[3].store.snapshot().rows().unwrap()
    };
    let before = cursors(&world);
    for silent in [1, 2] {
        world.crash(silent);
    }
    world.lose_unread(3, &everyone);
    world.settle();
    assert_eq!(world.chain(3, &everyone).len(), 3);
    assert_eq!(cursors(&world), before);
    for member in [1, 2] {
        world.open(member);
        world.attach(member);
    }
    world.run_until_idle();
    assert_eq!(status(&world, 3, &everyone), ConversationStatus::Recovered);
    assert_ne!(cursors(&world), before);
}
