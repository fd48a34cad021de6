//! Tests which re-anchor votes are counted, buffered or ignored.

use conclave_conversation::engine::{AwaitedMessageKind, IgnoreReason};
use conclave_conversation::store::rows::{EvidenceKind, EvidenceRow, ReanchorRow, StagedRecordRow};
use conclave_conversation::store::{CommitError, MemoryStore, Row};
use conclave_conversation::test_support::{SECOND_VERSION, router_instance};
use conclave_conversation::values::{
    AnchorHash, ClosedSchemaValue, ReanchorBody, ReanchorBodyKind, ReanchorVoteKind, ReanchorVoteStatement,
    RecordHash,
};
use conclave_crypto::{AgentId, WIRE_VERSION};

use super::builders::{catch_up_response, certified_record, completed_reanchor, post, proposal, signature};
use super::scenario::{
    anchor, anchor_in, are_recovered, inject, inject_plaintext, inject_vote, last_catch_up_request,
    lone_member_after_catch_up, lone_member_after_restart, plaintexts, reanchor_body, respond_incomplete,
    respond_with_item, rows, world_with_genesis,
};
use super::world::{CrashPoint, World};

// CONV-J10
#[test]
fn a_reanchor_vote_is_ignored_unless_the_conversation_is_reanchoring() {
    let (mut world, everyone) = world_with_genesis(4);
    let body = reanchor_body(&world, 0, &everyone, router_instance(0));
    world.crash(3);
    inject_vote(&mut world, &everyone, 3, &body);
    world.settle();
    assert!(world.members[0].ignored.contains(&IgnoreReason::NotRecovering));
    world.crash(2);
    world.lose_unread(0, &everyone);
    inject_vote(&mut world, &everyone, 3, &body);
    world.settle();
    assert!(world.members[0].ignored.contains(&IgnoreReason::NotReanchoring));
    assert_eq!(rows::<ReanchorRow>(&world, 0), []);
}

// CONV-F06, CONV-F08, CONV-L07
#[test]
fn votes_for_an_unknown_anchor_or_head_are_not_counted_and_do_not_block_recovery() {
    let (mut world, everyone) = lone_member_after_restart();
    let honest = reanchor_body(&world, 0, &everyone, router_instance(1));
    let unknown_anchor = ReanchorBody {
        previous_anchor_hash: AnchorHash::from_bytes([9; 32]),
        ..honest.clone()
    };
    let unknown_head = ReanchorBody {
        selected_record_hash: RecordHash::from_bytes([9; 32]),
        ..honest.clone()
    };
    inject_vote(&mut world, &everyone, 3, &unknown_anchor);
    inject_vote(&mut world, &everyone, 3, &unknown_head);
    world.settle();
    assert!(world.members[0].ignored.contains(&IgnoreReason::NotGapFree));
    assert_eq!(rows::<ReanchorRow>(&world, 0), []);
    // Nobody supplies the unknown head that the vote refers to, so the others re-anchor at their own head.
    for member in [1, 2] {
        world.open(member);
        world.attach(member);
    }
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1, 2], &everyone));
    world.check_invariants(&everyone);
}

// CONV-F13
#[test]
fn a_reanchor_vote_with_a_mismatched_anchor_hash_is_ignored() {
    let (mut world, everyone) = lone_member_after_restart();
    let honest = reanchor_body(&world, 0, &everyone, router_instance(1));
    let statement = ReanchorVoteStatement {
        sharness_version: WIRE_VERSION,
        kind: ReanchorVoteKind,
        signer_agent_id: world.members[3].id(),
        anchor_hash: AnchorHash::from_bytes([5; 32]),
        reanchor: honest.clone(),
    };
    let forged = world.members[3].agent.sign(statement);
    inject_plaintext(&mut world, &everyone, 3, &forged.encoded().to_canonical_bytes());
    world.settle();
    assert!(
        world.members[0]
            .ignored
            .iter()
            .any(|reason| matches!(reason, IgnoreReason::InvalidEvidence(_)))
    );
    for _ in 0..2 {
        inject_vote(&mut world, &everyone, 3, &honest);
    }
    world.settle();
    assert!(world.members[0].fatal.is_none());
    assert_eq!(
        rows::<ReanchorRow>(&world, 0),
        [],
        "it is buffered until the position is ready"
    );
}

// CONV-F07
#[test]
fn after_voting_in_recovery_a_member_ignores_a_vote_that_names_an_unknown_record() {
    let (mut world, everyone) = lone_member_after_catch_up();
    let honest = reanchor_body(&world, 0, &everyone, router_instance(1));
    let elsewhere = ReanchorBody {
        selected_record_hash: RecordHash::from_bytes([9; 32]),
        ..honest.clone()
    };
    inject_vote(&mut world, &everyone, 3, &elsewhere);
    world.settle();
    assert!(world.members[0].ignored.contains(&IgnoreReason::CandidateStaged));
    assert!(!are_recovered(&world, &[0], &everyone));
    for voter in [1, 2] {
        inject_vote(&mut world, &everyone, voter, &honest);
    }
    world.settle();
    assert!(are_recovered(&world, &[0], &everyone));
}

// CONV-F09
#[test]
fn an_empty_conversation_ignores_recovery_votes_and_certificates_once_it_has_recovered() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    world.crash(2);
    let post = world.send(0, &everyone, "first");
    world.settle();
    world.restart_router(1);
    world.run_until_idle();
    assert!(are_recovered(&world, &[0, 1], &everyone));
    let before = anchor(&world, 0);
    let invented = ReanchorBody {
        sharness_version: WIRE_VERSION,
        kind: ReanchorBodyKind,
        conversation_id: *everyone.conversation_id(),
        membership_hash: *everyone.hash(),
        previous_anchor_hash: before,
        selected_record_hash: RecordHash::from_bytes([9; 32]),
        router_instance_id: router_instance(1),
    };
    inject_vote(&mut world, &everyone, 2, &invented);
    let finished = completed_reanchor(&world, &everyone, &invented, &[0, 1, 2]);
    inject(&mut world, &everyone, 2, finished);
    world.run_until_idle();
    for member in [0, 1] {
        assert_eq!(anchor(&world, member), before);
        assert_eq!(rows::<ReanchorRow>(&world, member), []);
        assert!(world.members[member].fatal.is_none());
    }
    world.open(2);
    world.attach(2);
    world.run_until_idle();
    assert!(
        are_recovered(&world, &[0, 1, 2], &everyone),
        "and it holds nobody's fence up"
    );
    assert_eq!(world.chain(2, &everyone).len(), 1);
    assert!(world.members[0].sent.contains_key(&post));
    world.check_invariants(&everyone);
}

// CONV-F12
#[test]
fn a_differently_signed_copy_of_a_stored_vote_is_ignored_and_recovery_continues() {
    let (mut world, everyone) = lone_member_after_catch_up();
    let honest = reanchor_body(&world, 0, &everyone, router_instance(1));
    inject_vote(&mut world, &everyone, 3, &honest);
    world.settle();
    let kept: Vec<EvidenceRow> = rows(&world, 0);
    // Sign the same vote with a different wire version, which produces a second valid signature for the same
    // re-anchor.
    let again = world.members[3].agent.sign(ReanchorVoteStatement {
        sharness_version: SECOND_VERSION,
        kind: ReanchorVoteKind,
        signer_agent_id: world.members[3].id(),
        anchor_hash: honest.hash(),
        reanchor: honest.clone(),
    });
    inject_plaintext(&mut world, &everyone, 3, &again.encoded().to_canonical_bytes());
    world.settle();
    assert!(world.members[0].ignored.contains(&IgnoreReason::DifferentCopy));
    assert_eq!(rows::<EvidenceRow>(&world, 0), kept);
    inject_vote(&mut world, &everyone, 2, &honest);
    world.settle();
    assert!(are_recovered(&world, &[0], &everyone));
}

// CONV-I13, CONV-J08, CONV-J09
#[test]
fn a_member_that_gets_a_record_after_its_recovery_vote_does_not_revote_but_adopts_the_result() {
    let (mut world, everyone) = lone_member_after_catch_up();
    let candidates: Vec<ReanchorRow> = rows(&world, 0);
    // A catch-up page arrives after member 0 has finished catching up and has voted to re-anchor.
    let action = post(&world, &everyone, 1, "certified elsewhere");
    let record = certified_record(&world, &everyone, &action, &[1, 2, 3]);
    respond_with_item(&mut world, &everyone, 3, record.to_value(), false);
    assert_eq!(world.chain(0, &everyone).len(), 2);
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert_eq!(rows::<ReanchorRow>(&world, 0), candidates, "one vote a scope");
    assert_eq!(plaintexts(&world, &everyone, 0, "reanchor").len(), 1);
    assert!(!are_recovered(&world, &[0], &everyone));
    // Another conversation of the same agent is not blocked.
    let pair = world.membership(&[0, 3]);
    world.open(3);
    world.attach(3);
    let elsewhere = world.send(0, &pair, "elsewhere");
    world.settle();
    assert!(world.members[0].sent[&elsewhere].is_ok());
    world.crash(3);
    // Member 0 adopts the others' re-anchor at the new head and drops its own candidate.
    let at_head = reanchor_body(&world, 0, &everyone, router_instance(1));
    let finished = completed_reanchor(&world, &everyone, &at_head, &[1, 2, 3]);
    inject(&mut world, &everyone, 1, finished);
    world.settle();
    assert_eq!(anchor_in(&world, 0, &everyone), at_head.hash());
    assert_eq!(rows::<ReanchorRow>(&world, 0), []);
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert!(are_recovered(&world, &[0], &everyone));
}

// CONV-J11
#[test]
fn a_vote_for_a_missing_head_triggers_catch_up_and_counts_once_the_head_arrives() {
    let (mut world, everyone) = lone_member_after_restart();
    world.run_until_idle();
    let action = post(&world, &everyone, 1, "certified elsewhere");
    let record = certified_record(&world, &everyone, &action, &[1, 2, 3]);
    let at_head = ReanchorBody {
        selected_record_hash: *record.record().hash(),
        ..reanchor_body(&world, 0, &everyone, router_instance(1))
    };
    let asked = world.count_messages(&everyone, "request");
    inject_vote(&mut world, &everyone, 3, &at_head);
    world.settle();
    assert_eq!(world.count_messages(&everyone, "request"), asked + 1);
    assert!(!stored_voters(&world).contains(&world.members[3].id()));
    respond_with_item(&mut world, &everyone, 3, record.to_value(), false);
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert!(stored_voters(&world).contains(&world.members[3].id()));
    inject_vote(&mut world, &everyone, 2, &at_head);
    world.settle();
    assert!(are_recovered(&world, &[0], &everyone));
}

/// Returns the signers of the re-anchor votes in member 0's store.
fn stored_voters(world: &World) -> Vec<AgentId> {
    let evidence: Vec<EvidenceRow> = rows(world, 0);
    evidence
        .into_iter()
        .filter(|row| row.evidence_kind == EvidenceKind::Reanchor)
        .map(|row| row.evidence_key)
        .collect()
}

// CONV-J13
#[test]
fn a_recovery_certificate_for_a_missing_record_triggers_catch_up_and_is_adopted_when_resent() {
    let (mut world, everyone) = lone_member_after_restart();
    world.run_until_idle();
    let action = post(&world, &everyone, 1, "certified elsewhere");
    let record = certified_record(&world, &everyone, &action, &[1, 2, 3]);
    let at_head = ReanchorBody {
        selected_record_hash: *record.record().hash(),
        ..reanchor_body(&world, 0, &everyone, router_instance(1))
    };
    let finished = completed_reanchor(&world, &everyone, &at_head, &[1, 2, 3]);
    let asked = world.count_messages(&everyone, "request");
    let before = anchor(&world, 0);
    inject(&mut world, &everyone, 1, finished.clone());
    world.settle();
    assert_eq!(world.count_messages(&everyone, "request"), asked + 1);
    assert_eq!(anchor(&world, 0), before);
    respond_with_item(&mut world, &everyone, 3, record.to_value(), false);
    inject(&mut world, &everyone, 1, finished);
    world.settle();
    assert_eq!(anchor(&world, 0), at_head.hash());
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert!(are_recovered(&world, &[0], &everyone));
}

// CONV-J15
#[test]
fn a_failed_commit_during_a_reanchor_is_a_local_error_rather_than_an_invalid_message() {
    // Member 0 crashes before it commits another member's vote, so that step is lost and nothing is sent.
    let (mut world, everyone) = lone_member_after_catch_up();
    let honest = reanchor_body(&world, 0, &everyone, router_instance(1));
    for voter in [1, 2] {
        inject_vote(&mut world, &everyone, voter, &honest);
    }
    world.crash_at.insert(0, CrashPoint::BeforeCommit);
    while world.members[0].engine.is_some() {
        assert!(world.deliver_one(0));
    }
    let before = world.router.log.len();
    assert_eq!(stored_voters(&world).len(), 1, "the own one");
    world.open(0);
    world.attach(0);
    while world.deliver_one(0) {}
    world.settle();
    assert!(world.router.log.len() > before, "it asks again");
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    assert!(are_recovered(&world, &[0], &everyone));

    // The store already holds a different candidate for the same anchor and Router instance, so it rejects
    // the local vote. That counts as a local failure.
    let (mut world, everyone) = lone_member_after_restart();
    let other = ReanchorBody {
        selected_record_hash: RecordHash::from_bytes([9; 32]),
        ..reanchor_body(&world, 0, &everyone, router_instance(1))
    };
    let mut spoilt = world.members[0].store.snapshot();
    let row = ReanchorRow {
        conversation_id: *everyone.conversation_id(),
        anchor_hash: other.hash(),
        previous_anchor_hash: other.previous_anchor_hash,
        router_instance_id: other.router_instance_id,
        selected_record_hash: other.selected_record_hash,
        canonical_body: String::from_utf8(other.encode()).unwrap(),
        canonical_completed_reanchor: None,
    };
    spoilt.insert(ReanchorRow::TABLE, row.key(), row.encode());
    let question = last_catch_up_request(&world, &everyone);
    for responder in [1, 2] {
        let response = catch_up_response(&world, responder, &question, None, false);
        inject(&mut world, &everyone, responder, response);
    }
    assert!(world.deliver_one(0), "the first answer");
    world.members[0].store = MemoryStore::from_snapshot(spoilt);
    let last = world.router.log.last().unwrap().clone();
    let input = world.to_input(0, &last);
    let step = world.step(0, input);
    assert_eq!(step.ignored, []);
    assert!(matches!(
        world.members[0].store.apply(&step.transitions),
        Err(CommitError::Rejected { .. })
    ));
}

// Once a member has voted to replace an anchor, it stages no records under that anchor, whichever Router
// instance it connects to.
#[test]
fn a_member_that_voted_to_switch_routers_does_not_vote_on_posts_if_the_old_router_returns() {
    let (mut world, everyone) = lone_member_after_catch_up();
    world.restart_router(0);
    world.settle();
    // Member 0 has a re-anchor candidate for another Router instance, so it waits for a response from every
    // member.
    respond_incomplete(&mut world, &everyone, &[1, 2, 3]);
    assert!(are_recovered(&world, &[0], &everyone));
    assert_eq!(
        rows::<ReanchorRow>(&world, 0).len(),
        1,
        "the vote is not forgotten"
    );
    let action = post(&world, &everyone, 1, "under the anchor that was left");
    inject_plaintext(&mut world, &everyone, 1, &proposal(&action));
    for signer in [1, 2] {
        let signature = signature(&world, signer, action.hash());
        inject_plaintext(
            &mut world,
            &everyone,
            signer,
            &signature.encoded().to_canonical_bytes(),
        );
    }
    world.settle();
    let signed: Vec<EvidenceRow> = rows(&world, 0);
    let signed = signed.iter().filter(|row| row.subject_id == action.hash().into());
    assert_eq!(signed.count(), 3, "its action certificate is complete");
    assert_eq!(rows::<StagedRecordRow>(&world, 0).len(), 1, "the GENESIS alone");
    assert!(plaintexts(&world, &everyone, 0, "vote").len() <= 1);
    // A record that a quorum certified is still accepted.
    let whole = certified_record(&world, &everyone, &action, &[1, 2, 3]);
    inject(&mut world, &everyone, 1, whole.to_value());
    world.settle();
    assert_eq!(world.chain(0, &everyone).len(), 2);
}

// Two re-anchors from the same anchor can both complete if they are for different Router instances. The
// members' histories still agree.
#[test]
fn a_member_that_sees_two_conflicting_recovery_results_keeps_the_first_and_reports_a_stall() {
    let (mut world, everyone) = lone_member_after_catch_up();
    let seen_here = reanchor_body(&world, 0, &everyone, router_instance(1));
    let seen_there = ReanchorBody {
        router_instance_id: router_instance(2),
        ..seen_here.clone()
    };
    let here = completed_reanchor(&world, &everyone, &seen_here, &[0, 2, 3]);
    inject(&mut world, &everyone, 3, here);
    world.settle();
    assert_eq!(anchor(&world, 0), seen_here.hash());
    world.restart_router(2);
    world.settle();
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    let before = world.chain(0, &everyone);
    let there = completed_reanchor(&world, &everyone, &seen_there, &[1, 2, 3]);
    inject(&mut world, &everyone, 1, there);
    world.settle();
    respond_incomplete(&mut world, &everyone, &[1, 2]);
    world.run_until_idle();
    assert_eq!(anchor(&world, 0), seen_here.hash());
    assert_eq!(world.chain(0, &everyone), before);
    let stall = world.members[0].stall(&everyone).expect("a stall");
    assert_eq!(stall.waiting_for, AwaitedMessageKind::ReanchorVotes);
    assert!(world.members[0].fatal.is_none());
}
