//! Tests a fenced (recovering) conversation: how it handles catch-up responses, which traffic is held back,
//! and that recovery terminates.

use conclave_conversation::engine::timing::RESENDS_MAX;
use conclave_conversation::engine::{ConversationStatus, IgnoreReason, Input};
use conclave_conversation::store::rows::ReanchorRow;
use conclave_conversation::test_support::router_instance;
use conclave_conversation::values::CertifiedRecord;

use super::builders::{catch_up_response, certified_record, post, post_at};
use super::scenario::{
    MISSING, are_recovered, inject, inject_vote, last_catch_up_request, lone_member_after_catch_up,
    lone_member_after_restart, lone_member_with_feed_gap, plaintexts, reanchor_body, respond_incomplete,
    respond_with_item, rows, status, world_with_genesis,
};
use super::world::CrashPoint;

// CONV-D16
#[test]
fn recovery_suspends_resends_without_using_up_the_resend_limit() {
    let (mut world, everyone) = world_with_genesis(4);
    for silent in [2, 3] {
        world.crash(silent);
    }
    world.send(0, &everyone, "two of three sign");
    world.settle();
    for _ in 0..3 {
        world.fire_next_timer();
        world.settle();
    }
    let proposed = plaintexts(&world, &everyone, 0, "proposal").len();
    assert!(proposed > 2, "the GENESIS, the post, and resends of it");
    world.lose_unread(0, &everyone);
    world.run_until_idle();
    assert_eq!(
        status(&world, 0, &everyone),
        MISSING,
        "one of three others answers"
    );
    assert_eq!(plaintexts(&world, &everyone, 0, "proposal").len(), proposed);
    respond_incomplete(&mut world, &everyone, &[2]);
    world.run_until_idle();
    assert_eq!(status(&world, 0, &everyone), ConversationStatus::Recovered);
    let all = plaintexts(&world, &everyone, 0, "proposal");
    assert_eq!(
        all.len(),
        2 + RESENDS_MAX as usize,
        "the whole budget, and no more"
    );
    assert!(all[1..].iter().all(|resend| *resend == all[1]), "the same bytes");
}

// CONV-F10
#[test]
fn a_conflicting_second_response_to_a_catch_up_request_is_ignored() {
    // Certifying two successors of one record requires more faulty members than the protocol tolerates. Here
    // members 1, 2 and 3 sign both.
    let (mut world, everyone) = lone_member_with_feed_gap(4);
    let first = certified_record(&world, &everyone, &post(&world, &everyone, 1, "A"), &[1, 2, 3]);
    let second = certified_record(&world, &everyone, &post(&world, &everyone, 2, "B"), &[1, 2, 3]);
    let asked = last_catch_up_request(&world, &everyone);
    respond_with_item(&mut world, &everyone, 1, first.to_value(), false);
    let late = catch_up_response(&world, 2, &asked, Some(second.to_value().into()), false);
    inject(&mut world, &everyone, 2, late);
    world.settle();
    assert!(world.members[0].ignored.contains(&IgnoreReason::Unsolicited));
    assert_eq!(world.chain(0, &everyone)[1], *first.record().hash());
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(status(&world, 0, &everyone), ConversationStatus::Recovered);
}

// CONV-F11
#[test]
fn a_catch_up_page_that_skips_a_record_is_ignored_and_catch_up_still_completes() {
    let (mut world, everyone) = lone_member_with_feed_gap(4);
    let next = certified_record(&world, &everyone, &post(&world, &everyone, 1, "A"), &[1, 2, 3]);
    let position = (*next.record().hash(), *next.record().anchor_hash());
    let beyond = post_at(&world, &everyone, 2, "B", position);
    let beyond = certified_record(&world, &everyone, &beyond, &[1, 2, 3]);
    respond_with_item(&mut world, &everyone, 3, beyond.to_value(), false);
    assert!(matches!(
        world.members[0].ignored.last(),
        Some(IgnoreReason::NotGapFree | IgnoreReason::Invalid(_))
    ));
    assert_eq!(world.chain(0, &everyone).len(), 1);
    respond_with_item(&mut world, &everyone, 1, next.to_value(), true);
    respond_with_item(&mut world, &everyone, 2, beyond.to_value(), false);
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(status(&world, 0, &everyone), ConversationStatus::Recovered);
    assert_eq!(world.chain(0, &everyone).len(), 3);
}

// CONV-F16
#[test]
fn a_wrong_has_more_hint_neither_ends_nor_prolongs_catch_up() {
    let (mut world, everyone) = lone_member_with_feed_gap(4);
    let first = certified_record(&world, &everyone, &post(&world, &everyone, 1, "A"), &[1, 2, 3]);
    let position = (*first.record().hash(), *first.record().anchor_hash());
    let second = certified_record(
        &world,
        &everyone,
        &post_at(&world, &everyone, 2, "B", position),
        &[1, 2, 3],
    );
    // Both catch-up pages carry a wrong `has_more` hint: the first claims to be the last, and the second
    // claims that more follow.
    respond_with_item(&mut world, &everyone, 3, first.to_value(), false);
    assert_eq!(status(&world, 0, &everyone), MISSING);
    respond_with_item(&mut world, &everyone, 3, second.to_value(), true);
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(status(&world, 0, &everyone), ConversationStatus::Recovered);
    assert_eq!(world.chain(0, &everyone).len(), 3);
}

// CONV-I14
#[test]
fn catch_up_starts_from_a_certified_record_received_before_recovery() {
    let (mut world, everyone) = world_with_genesis(4);
    for silent in 1..4 {
        world.crash(silent);
    }
    let record = certified_record(&world, &everyone, &post(&world, &everyone, 1, "A"), &[1, 2, 3]);
    let packet: CertifiedRecord = record.to_value();
    inject(&mut world, &everyone, 1, packet);
    world.settle();
    assert_eq!(world.members[0].texts(), ["A"]);
    world.lose_unread(0, &everyone);
    world.settle();
    assert_eq!(
        last_catch_up_request(&world, &everyone).known_record_hash,
        Some(*record.record().hash())
    );
}

// CONV-K13
#[test]
fn after_two_router_restarts_a_catch_up_reply_repeats_only_the_vote_from_the_first_restart() {
    let (mut world, everyone) = lone_member_after_catch_up();
    let earlier = plaintexts(&world, &everyone, 0, "reanchor");
    assert_eq!(earlier.len(), 1);
    world.restart_router(2);
    world.settle();
    respond_incomplete(&mut world, &everyone, &[1, 2, 3]);
    assert_eq!(rows::<ReanchorRow>(&world, 0).len(), 2, "one for each instance");
    let mut asked = last_catch_up_request(&world, &everyone);
    asked.requester_agent_id = world.members[3].id();
    let before = world.opened_messages(&everyone).len();
    inject(&mut world, &everyone, 3, asked);
    world.settle();
    let said: Vec<_> = world.opened_messages(&everyone).split_off(before + 1);
    assert_eq!(said.len(), 2);
    assert_eq!(said[0].1.encode(), earlier[0]);
    assert_eq!(super::world::plaintext_kind(&said[1].1), "incomplete");
}

// CONV-K14
#[test]
fn catch_up_still_waits_for_every_member_after_a_retry() {
    let (mut world, everyone) = lone_member_after_restart();
    let earlier = reanchor_body(&world, 0, &everyone, router_instance(7));
    inject_vote(&mut world, &everyone, 3, &earlier);
    world.settle();
    assert!(world.fire_next_timer(), "the retry");
    world.settle();
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(
        rows::<ReanchorRow>(&world, 0),
        [],
        "the third is still waited for"
    );
    respond_incomplete(&mut world, &everyone, &[3]);
    assert_eq!(rows::<ReanchorRow>(&world, 0).len(), 1);
}

// CONV-L04
#[test]
fn recovery_completes_despite_a_crash_in_its_final_step() {
    for point in [CrashPoint::BeforeCommit, CrashPoint::AfterCommit] {
        let (mut world, everyone) = lone_member_with_feed_gap(4);
        let asked = last_catch_up_request(&world, &everyone);
        for responder in [1, 2] {
            let response = catch_up_response(&world, responder, &asked, None, false);
            inject(&mut world, &everyone, responder, response);
        }
        while world.members[0].ignored.len() + world.router.log.len() > 0 && world.deliver_one(0) {
            let left = world.router.log.last().unwrap().position;
            let read = *world.members[0].feeds.values().max().unwrap();
            if read + 1 == left {
                break;
            }
        }
        world.crash_at.insert(0, point);
        assert!(world.deliver_one(0), "the answer that completes the recovery");
        assert!(world.members[0].engine.is_none());
        for member in 1..4 {
            world.open(member);
            world.attach(member);
        }
        world.open(0);
        world.attach(0);
        world.run_until_idle();
        assert_eq!(
            status(&world, 0, &everyone),
            ConversationStatus::Recovered,
            "{point:?}"
        );
        let post = world.send(0, &everyone, "after");
        world.settle();
        assert!(world.members[0].sent[&post].is_ok(), "{point:?}");
    }
}

// CONV-L06
#[test]
fn a_send_completes_if_its_publish_triggers_a_recovery_or_stays_in_flight_during_one() {
    // First case: the outcome of a publish reveals the Router restart and triggers the recovery.
    let (mut world, everyone) = world_with_genesis(3);
    let post = world.send(1, &everyone, "across the restart");
    world.router.restart(1);
    assert!(world.transmit_one(1), "answered with another instance");
    assert!(!are_recovered(&world, &[1], &everyone));
    for member in [0, 2] {
        world.attach(member);
    }
    world.run_until_idle();
    assert!(world.members[1].sent[&post].is_ok());
    world.check_invariants(&everyone);

    // Second case: a publish stays in flight throughout a recovery, and its outcome arrives afterwards.
    let (mut world, everyone) = world_with_genesis(3);
    let post = world.send(1, &everyone, "across the run");
    let out = world.members[1].transmits.pop_front().unwrap();
    world.lose_unread(1, &everyone);
    world.settle();
    assert!(are_recovered(&world, &[1], &everyone));
    let attempt = out.attempt;
    let outcome = out.accepted_outcome();
    let outbound_id = out.messages[0].message_id();
    world.handle(1, Input::SendOutcome { attempt, outcome });
    world.run_until_idle();
    assert!(world.members[1].sent[&post].is_ok());
    let ordered = |ordered: &&super::world::LogEntry| ordered.contains_message(outbound_id);
    assert_eq!(world.router.log.iter().filter(ordered).count(), 1);
    world.check_invariants(&everyone);
}
