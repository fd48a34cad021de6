//! Tests recovery of records that were staged but not certified when the Router restarted.

use conclave_conversation::engine::timing::CATCH_UP_RETRIES_MAX;
use conclave_conversation::engine::{AwaitedMessageKind, ConversationStatus, IgnoreReason};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{AnchorRow, ReanchorRow, StagedRecordRow};
use conclave_conversation::test_support::router_instance;
use conclave_conversation::values::RecordHash;
use conclave_conversation::verification::VerifiedActionCertifiedRecord;

use super::builders::{action_certified, certified_record, completed_reanchor, post, post_at, vote_for};
use super::scenario::{
    FIRST_INSTANCE, MISSING, anchor, are_recovered, inject, inject_plaintext, lone_member_after_catch_up,
    lone_member_after_restart, lone_member_after_restart_of, lone_member_with_feed_gap, plaintexts,
    publish_record_and_votes, reanchor_body, respond_incomplete, respond_with_item, restart_with_staged_post,
    rows, status,
};
use super::world::World;

// CONV-K01
#[test]
fn after_a_router_restart_two_members_first_certify_a_record_that_only_one_had_stored() {
    let (mut world, pair) = restart_with_staged_post(2, &[0]);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1], &pair));
    assert_eq!(world.chain(0, &pair).len(), 2);
    assert_eq!(world.chain(1, &pair), world.chain(0, &pair));
    let anchors: Vec<AnchorRow> = rows(&world, 0);
    let head = world.history(0, &pair).pop().unwrap();
    assert_eq!(
        anchors.iter().find_map(|row| row.selected_record_hash),
        Some(head.record_hash)
    );
    world.check_invariants(&pair);
}

// CONV-K02
#[test]
fn a_record_staged_by_every_member_is_certified_after_a_router_restart() {
    let (mut world, everyone) = restart_with_staged_post(3, &[0, 1, 2]);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2], &everyone));
    assert_eq!(world.chain(2, &everyone).len(), 2);
    world.check_invariants(&everyone);
}

// CONV-K05, CONV-K09
#[test]
fn a_post_stored_by_too_few_members_is_proposed_again_after_a_router_restart() {
    let (mut world, everyone) = restart_with_staged_post(4, &[0]);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2, 3], &everyone));
    // The post is proposed again under the new anchor.
    assert_eq!(world.chain(0, &everyone).len(), 2);
    let records: Vec<StagedRecordRow> = rows(&world, 0);
    assert_eq!(records.len(), 2);
    assert!(
        records
            .iter()
            .all(|row| row.previous_record_hash.is_none() || row.anchor_hash == anchor(&world, 0))
    );
    world.check_invariants(&everyone);
}

/// Builds a record that follows member 0's head under the genesis anchor, signed by `signers`. The first
/// signer is its author.
fn successor(world: &World, everyone: &Membership, signers: &[usize]) -> VerifiedActionCertifiedRecord {
    let action = post(world, everyone, signers[0], "successor");
    let anchor = everyone.genesis_anchor(FIRST_INSTANCE);
    action_certified(world, everyone, &action, signers, anchor.into())
}

fn is_staged(world: &World, record: &VerifiedActionCertifiedRecord) -> bool {
    let hash = *record.record().hash();
    let staged: Vec<StagedRecordRow> = rows(world, 0);
    staged.iter().any(|row| row.record_hash == hash)
}

// CONV-K03
#[test]
fn after_a_router_restart_a_member_resends_its_uncertified_record_instead_of_a_recovery_vote() {
    let (mut world, everyone) = restart_with_staged_post(4, &[0]);
    for silent in 1..4 {
        world.crash(silent);
    }
    world.settle();
    let shown = |world: &World, kind| plaintexts(world, &everyone, 0, kind).len();
    let before = (shown(&world, "copy"), shown(&world, "vote"));
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(
        (shown(&world, "copy"), shown(&world, "vote")),
        (before.0 + 1, before.1 + 1)
    );
    assert_eq!(rows::<ReanchorRow>(&world, 0), []);
    // Nobody responds, so the staged record is resent until the retries run out, and then a stall is
    // reported.
    world.run_until_idle();
    assert_eq!(rows::<ReanchorRow>(&world, 0), []);
    let repeated = CATCH_UP_RETRIES_MAX as usize;
    assert_eq!(shown(&world, "vote"), before.1 + 1 + repeated);
    let stall = world.members[0].stall(&everyone).expect("a stall");
    assert_eq!(stall.waiting_for, AwaitedMessageKind::Votes);
}

// CONV-F17
#[test]
fn a_recovering_member_in_a_group_of_seven_stages_a_record_after_three_votes_but_not_two() {
    let (mut world, everyone) = lone_member_after_restart_of(7);
    let record = successor(&world, &everyone, &[1, 2, 3, 4, 5]);
    publish_record_and_votes(&mut world, &everyone, 1, &record, &[1, 2]);
    // Member 2 relays the same two votes again, which must not increase the number of voters.
    publish_record_and_votes(&mut world, &everyone, 2, &record, &[2, 1]);
    assert!(!is_staged(&world, &record));
    publish_record_and_votes(&mut world, &everyone, 3, &record, &[3]);
    assert!(is_staged(&world, &record));
}

// CONV-F18
#[test]
fn a_flood_of_votes_buffers_one_vote_per_member_and_stores_nothing() {
    let (mut world, everyone) = lone_member_after_restart_of(7);
    let before = world.members[0].store.snapshot();
    let record = successor(&world, &everyone, &[1, 2, 3, 4, 5]);
    for number in 0..100 {
        let vote = vote_for(&world, &everyone, 6, RecordHash::from_bytes([number; 32]));
        inject_plaintext(&mut world, &everyone, 6, &vote.encoded().to_canonical_bytes());
        world.settle();
        let held = world.members[0].engine.as_ref().unwrap().memory_use().buffered;
        assert_eq!(held, 1);
    }
    assert_eq!(world.members[0].store.snapshot(), before);
    // The flood displaces no other member's vote: three honest votes still stage the record.
    publish_record_and_votes(&mut world, &everyone, 1, &record, &[1, 2]);
    // Relaying member 1's vote for another record does not displace its vote for this record either.
    let older = vote_for(&world, &everyone, 1, RecordHash::from_bytes([200; 32]));
    inject_plaintext(&mut world, &everyone, 6, &older.encoded().to_canonical_bytes());
    publish_record_and_votes(&mut world, &everyone, 3, &record, &[3]);
    assert!(is_staged(&world, &record));
}

// CONV-K06, CONV-K10
#[test]
fn a_member_that_voted_to_switch_routers_stores_records_for_the_new_one_but_not_the_old_one() {
    let (mut world, everyone) = lone_member_after_catch_up();
    let old = successor(&world, &everyone, &[1, 2, 3]);
    publish_record_and_votes(&mut world, &everyone, 1, &old, &[1, 2]);
    assert!(world.members[0].ignored.contains(&IgnoreReason::CandidateStaged));
    assert!(!is_staged(&world, &old));
    let left = reanchor_body(&world, 0, &everyone, router_instance(1));
    let finished = completed_reanchor(&world, &everyone, &left, &[1, 2, 3]);
    inject(&mut world, &everyone, 1, finished.clone());
    world.settle();
    assert_eq!(anchor(&world, 0), left.hash());
    // Records under the old anchor are now ignored.
    publish_record_and_votes(&mut world, &everyone, 1, &old, &[1, 2, 3]);
    assert!(world.members[0].ignored.contains(&IgnoreReason::NotGapFree));
    assert!(!is_staged(&world, &old));
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert!(are_recovered(&world, &[0], &everyone));
    world.restart_router(2);
    world.settle();
    let action = post_at(
        &world,
        &everyone,
        2,
        "later",
        (left.selected_record_hash, left.hash()),
    );
    let later = action_certified(&world, &everyone, &action, &[1, 2, 3], finished.into());
    publish_record_and_votes(&mut world, &everyone, 2, &later, &[1]);
    assert!(!is_staged(&world, &later));
    publish_record_and_votes(&mut world, &everyone, 2, &later, &[2]);
    assert!(is_staged(&world, &later));
}

// CONV-K07
#[test]
fn a_member_that_missed_messages_stores_and_votes_for_the_next_record_before_others_vote() {
    let (mut world, everyone) = lone_member_with_feed_gap(4);
    let record = successor(&world, &everyone, &[1, 2, 3]);
    publish_record_and_votes(&mut world, &everyone, 1, &record, &[]);
    assert!(is_staged(&world, &record));
    let copies = plaintexts(&world, &everyone, 0, "copy");
    let votes = plaintexts(&world, &everyone, 0, "vote");
    assert_eq!(
        (copies.len(), votes.len()),
        (2, 2),
        "those of the GENESIS and of this"
    );
}

// CONV-K08
#[test]
fn recovery_does_not_finish_while_a_staged_record_is_uncertified_even_after_all_retries() {
    let (mut world, everyone) = lone_member_with_feed_gap(3);
    let record = successor(&world, &everyone, &[1, 0, 2]);
    // Member 1 responds with the staged record, and member 2 with "incomplete".
    publish_record_and_votes(&mut world, &everyone, 1, &record, &[1]);
    respond_incomplete(&mut world, &everyone, &[2]);
    world.run_until_idle();
    assert_eq!(status(&world, 0, &everyone), MISSING);
    assert_eq!(world.chain(0, &everyone).len(), 1);
    publish_record_and_votes(&mut world, &everyone, 2, &record, &[2]);
    assert_eq!(world.chain(0, &everyone).len(), 2, "it is certified instead");
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(status(&world, 0, &everyone), ConversationStatus::Recovered);
}

// CONV-K11
#[test]
fn votes_for_the_next_record_are_counted_after_catch_up_advances_the_head() {
    let (mut world, everyone) = lone_member_after_restart();
    let first = post(&world, &everyone, 1, "successor");
    let record = successor(&world, &everyone, &[1, 2, 3]);
    publish_record_and_votes(&mut world, &everyone, 1, &record, &[1]);
    assert!(!is_staged(&world, &record));
    let whole = certified_record(&world, &everyone, &first, &[1, 2, 3]);
    assert_eq!(whole.record().hash(), record.record().hash());
    respond_with_item(&mut world, &everyone, 2, whole.to_value(), true);
    assert_eq!(world.chain(0, &everyone).len(), 2);
    let anchor_hash = *whole.record().anchor_hash();
    let next = post_at(
        &world,
        &everyone,
        2,
        "next",
        (*record.record().hash(), anchor_hash),
    );
    let anchor = everyone.genesis_anchor(FIRST_INSTANCE);
    let next = action_certified(&world, &everyone, &next, &[1, 2, 3], anchor.into());
    publish_record_and_votes(&mut world, &everyone, 2, &next, &[1, 2]);
    assert!(is_staged(&world, &next));
}

mod thorough {
    use super::*;

    // CONV-K04
    #[test]
    fn a_record_staged_by_enough_members_is_certified_after_a_router_restart() {
        for (members, holders) in [(3, 1), (4, 2), (7, 3)] {
            let holding: Vec<usize> = (0..holders).collect();
            let (mut world, everyone) = restart_with_staged_post(members, &holding);
            world.run_until_idle();
            let all: Vec<usize> = (0..members).collect();
            assert!(are_recovered(&world, &all, &everyone), "among {members}");
            assert_eq!(world.chain(members - 1, &everyone).len(), 2, "among {members}");
            world.check_invariants(&everyone);
        }
    }
}
