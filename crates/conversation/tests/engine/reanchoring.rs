//! Tests Router restarts: the members re-anchor together, or report that they are waiting.

use conclave_conversation::engine::{AwaitedMessageKind, ConversationStatus, RecoveryReason};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{
    AnchorRow, EvidenceKind, EvidenceRow, ProposalLockRow, ReanchorRow,
};
use conclave_conversation::test_support::router_instance;
use conclave_conversation::values::{DirectPacket, Plaintext};

use super::scenario::{
    anchor, are_recovered, lone_member_after_restart, plaintexts, rows, status, world_with_genesis,
};
use super::world::World;

// CONV-J01, CONV-J14, CONV-J18
#[test]
fn members_agree_on_a_new_anchor_and_resume_posting_after_a_router_restart() {
    for members in [2, 3, 4, 7] {
        let (mut world, everyone) = world_with_genesis(members);
        world.restart_router(1);
        world.settle();
        let all: Vec<usize> = (0..members).collect();
        assert!(are_recovered(&world, &all, &everyone), "among {members}");
        let anchors: Vec<_> = all.iter().map(|member| anchor(&world, *member)).collect();
        assert!(
            anchors.iter().all(|found| *found == anchors[0]),
            "among {members}"
        );
        assert!(world.count_messages(&everyone, "completed") >= 1);
        let stored: Vec<AnchorRow> = rows(&world, 0);
        let current = stored.iter().find(|row| row.anchor_hash == anchors[0]).unwrap();
        let head = world.history(0, &everyone).pop().unwrap();
        let version = head.record_core.sharness_version().to_string();
        assert!(
            current
                .canonical_anchor
                .contains(&format!("\"sharnessVersion\":\"{version}\""))
        );
        let post = world.send(1, &everyone, "under the new anchor");
        world.settle();
        assert!(world.members[1].sent[&post].is_ok());
        for member in all {
            assert_eq!(rows::<ReanchorRow>(&world, member), []);
            world.restart(member);
        }
        world.settle();
        assert_eq!(world.chain(0, &everyone).len(), 2);
        world.check_invariants(&everyone);
    }
}

// CONV-J02
#[test]
fn restarting_with_the_same_router_instance_keeps_the_outbox_and_does_not_reanchor() {
    let (mut world, everyone) = world_with_genesis(3);
    world.members[1].online = false;
    world.send(1, &everyone, "pending");
    while world.transmit_one(1) {}
    let before: Vec<conclave_conversation::store::rows::OutboundRow> = rows(&world, 1);
    world.restart(1);
    let after: Vec<conclave_conversation::store::rows::OutboundRow> = rows(&world, 1);
    let ids = |rows: &[conclave_conversation::store::rows::OutboundRow]| -> Vec<String> {
        rows.iter()
            .map(|row| row.canonical_signed_message.clone())
            .collect()
    };
    assert_eq!(ids(&before), ids(&after));
    assert_eq!(rows::<ReanchorRow>(&world, 1), []);
    assert_eq!(status(&world, 1, &everyone), ConversationStatus::Recovered);
}

// CONV-J04, CONV-J05, CONV-G07, CONV-D15
#[test]
fn a_router_restart_releases_the_proposal_lock_and_the_post_is_proposed_again() {
    let (mut world, everyone) = world_with_genesis(3);
    world.crash(2);
    let post = world.send(0, &everyone, "again");
    world.settle();
    let locked = |world: &World| -> Vec<ProposalLockRow> { rows(world, 1) };
    let before = locked(&world).last().unwrap().action_hash;
    assert_eq!(locked(&world).len(), 2);
    world.open(2);
    world.restart_router(1);
    world.run_until_idle();
    assert!(world.members[0].sent[&post].is_ok());
    assert!(locked(&world).iter().all(|row| row.action_hash != before));
    let proposals = plaintexts(&world, &everyone, 0, "proposal");
    assert_ne!(proposals[proposals.len() - 1], proposals[1]);
    for member in 0..3 {
        world.restart(member);
    }
    world.settle();
    world.check_invariants(&everyone);
}

// CONV-J06
#[test]
fn an_unsent_reanchor_vote_is_sent_unchanged_after_a_restart() {
    let (mut world, everyone) = world_with_genesis(4);
    for silent in [2, 3] {
        world.crash(silent);
    }
    world.restart_router(1);
    world.settle();
    for member in [0, 1] {
        // Two of four members are not a quorum.
        assert_ne!(status(&world, member, &everyone), ConversationStatus::Recovered);
    }
    world.open(2);
    world.attach(2);
    while world.deliver_one(0) || world.deliver_one(1) || world.deliver_one(2) || world.transmit_one(2) {}
    while rows::<ReanchorRow>(&world, 0).is_empty() {
        if !(world.transmit_one(1) || world.transmit_one(2) || world.deliver_one(0)) {
            assert!(world.transmit_one(0) || world.deliver_one(1) || world.deliver_one(2));
        }
    }
    let vote: Vec<EvidenceRow> = rows(&world, 0);
    let vote = vote
        .iter()
        .find(|row| row.evidence_kind == EvidenceKind::Reanchor)
        .unwrap()
        .canonical_evidence
        .clone();
    world.restart(0);
    world.run_until_idle();
    let sent = plaintexts(&world, &everyone, 0, "reanchor");
    assert!(!sent.is_empty() && sent.iter().all(|sent| *sent == vote.as_bytes()));
    assert!(are_recovered(&world, &[0, 1, 2], &everyone));
    world.check_invariants(&everyone);
}

// CONV-J07, CONV-J12
#[test]
fn a_member_that_was_offline_adopts_the_completed_reanchor_and_catches_up() {
    let (mut world, everyone) = world_with_genesis(4);
    world.send(0, &everyone, "before");
    world.crash(3);
    world.settle();
    world.restart_router(1);
    world.settle();
    world.send(1, &everyone, "under the new anchor");
    world.settle();
    assert_eq!(world.chain(0, &everyone).len(), 3);
    world.open(3);
    world.attach(3);
    world.settle();
    assert_eq!(world.chain(3, &everyone), world.chain(0, &everyone));
    assert_eq!(anchor(&world, 3), anchor(&world, 0));
    assert!(are_recovered(&world, &[3], &everyone));
    assert_eq!(rows::<AnchorRow>(&world, 3).len(), 2);
    world.check_invariants(&everyone);
}

// CONV-K12
#[test]
fn recovery_waits_for_every_member_if_the_router_restarts_again_during_the_recovery_vote() {
    let (mut world, everyone) = world_with_genesis(4);
    // Three of the four members vote to re-anchor to Router instance 1, which is replaced before the
    // re-anchor completes.
    world.crash(3);
    world.restart_router(1);
    while rows::<ReanchorRow>(&world, 0).is_empty() {
        for member in 0..3 {
            world.transmit_one(member);
            world.deliver_one(member);
        }
    }
    let earlier = rows::<ReanchorRow>(&world, 0)[0].anchor_hash;
    world.restart_router(2);
    while world.transmit_one(0) {}
    world.settle();
    // Member 3 is offline, so the others wait for it until their retries run out.
    assert!(!are_recovered(&world, &[0], &everyone));
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2], &everyone));
    assert_ne!(anchor(&world, 0), earlier);
    let votes = plaintexts(&world, &everyone, 0, "reanchor");
    assert!(votes.len() >= 2, "the earlier vote and the new one");
    world.open(3);
    world.attach(3);
    world.run_until_idle();
    assert_eq!(anchor(&world, 3), anchor(&world, 0));
    world.check_invariants(&everyone);
}

// CONV-J03
#[test]
fn only_conversations_anchored_to_a_previous_router_instance_are_reanchored() {
    let (mut world, everyone) = world_with_genesis(3);
    let pair = world.membership(&[0, 1]);
    world.router.restart(1);
    for member in [0, 1] {
        world.attach(member);
    }
    world.send(0, &pair, "young");
    world.settle();
    world.attach(2);
    world.settle();
    let anchors: Vec<AnchorRow> = rows(&world, 0);
    let of = |membership: &Membership| {
        let id = *membership.conversation_id();
        anchors.iter().filter(|row| row.conversation_id == id).count()
    };
    assert_eq!((of(&everyone), of(&pair)), (2, 1));
    world.check_invariants(&everyone);
    world.check_invariants(&pair);
}

// CONV-J17
#[test]
fn a_conversation_with_no_records_proposes_its_first_post_again_after_a_router_restart() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    world.crash(2);
    let post = world.send(0, &everyone, "first");
    world.settle();
    assert_eq!(rows::<ProposalLockRow>(&world, 1).len(), 1);
    world.open(2);
    world.restart_router(1);
    world.run_until_idle();
    assert!(world.members[0].sent[&post].is_ok());
    assert_eq!(rows::<AnchorRow>(&world, 1).len(), 1);
    assert_eq!(world.chain(0, &everyone).len(), 1);
    world.check_invariants(&everyone);
}

#[test]
fn a_recovery_without_a_quorum_reports_the_members_it_is_waiting_for() {
    let (mut world, everyone) = lone_member_after_restart();
    world.run_until_idle();
    let stall = world.members[0].stall(&everyone).expect("a stall");
    assert_eq!(stall.waiting_for, AwaitedMessageKind::Responses);
    let others: Vec<_> = everyone
        .agent_ids()
        .into_iter()
        .filter(|member| *member != world.members[0].id())
        .collect();
    assert_eq!(stall.members, others);
    let anchored = router_instance(0);
    let current = router_instance(1);
    let reason = RecoveryReason::RouterInstanceChanged { anchored, current };
    assert_eq!(
        status(&world, 0, &everyone),
        ConversationStatus::Recovering { reason }
    );
}

// CONV-J16
#[test]
fn members_reanchor_only_to_the_latest_instance_after_two_router_restarts() {
    let (mut world, everyone) = world_with_genesis(3);
    world.restart_router(1);
    world.restart_router(2);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2], &everyone));
    for (_, plaintext) in world.opened_messages(&everyone) {
        if let Plaintext::Packet(DirectPacket::CompletedReanchor(completed)) = plaintext {
            assert_eq!(completed.reanchor.router_instance_id, router_instance(2));
        }
    }
    world.check_invariants(&everyone);
}

// CONV-H16
#[test]
fn a_member_detects_on_reconnect_that_the_router_restarted_while_it_was_offline() {
    let (mut world, everyone) = world_with_genesis(3);
    world.members[1].online = false;
    world.restart_router(1);
    world.crash(1);
    world.open(1);
    world.settle();
    assert_eq!(status(&world, 0, &everyone), status(&world, 2, &everyone));
    assert!(
        !are_recovered(&world, &[0], &everyone),
        "two of three do not settle"
    );
    // Member 1 reconnects and finds that the Router instance has changed.
    world.members[1].online = true;
    world.attach(1);
    assert!(!are_recovered(&world, &[1], &everyone));
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2], &everyone));
    assert_eq!(anchor(&world, 1), anchor(&world, 0));
    world.check_invariants(&everyone);
}
