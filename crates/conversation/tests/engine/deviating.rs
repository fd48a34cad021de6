//! Tests Byzantine members that sign twice, seal messages to only some members, withhold messages or lie.
//! Member 3 of four is Byzantine: it runs no engine, and the test builds its messages.

use conclave_conversation::engine::{AwaitedMessageKind, IgnoreReason};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Transition;
use conclave_conversation::store::rows::{
    EvidenceKind, EvidenceRow, EvidenceSubjectId, ProposalLockRow, StagedRecordRow,
};
use conclave_conversation::values::{
    ActionCore, ActionHash, ClosedSchemaValue, ConversationId, DirectPacket, DurabilityVoteStatement,
    GenesisActionCore, GenesisActionKind, Null, Plaintext,
};
use conclave_crypto::{MessageId, SignedMessage, WIRE_VERSION};

use super::builders::{intent, post, proposal, record_copy, record_hash_for, signature, vote_statement};
use super::scenario::packets;
use super::world::World;

const BYZANTINE: usize = 3;

/// Sets up four members with one certified post, then stops the fourth member's engine so that the test can
/// act in its name.
fn world_with_byzantine() -> (World, Membership) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.send(0, &everyone, "genesis");
    world.settle();
    world.crash(BYZANTINE);
    (world, everyone)
}

/// Sends a plaintext as the Byzantine member, sealed so that the members in `away` cannot open it.
fn byzantine_send(world: &mut World, everyone: &Membership, plaintext: &[u8], away: &[usize]) {
    let message = world.seal_outer_except(BYZANTINE, everyone, plaintext, away);
    world.inject(everyone, message);
}

fn locked_action(world: &World, everyone: &Membership, member: usize) -> Option<ActionHash> {
    let head = world.history(member, everyone).pop()?.record_hash;
    let locks: Vec<ProposalLockRow> = world.members[member].store.unfolded_snapshot().rows().unwrap();
    locks
        .into_iter()
        .find(|row| row.previous_record_hash == Some(head))
        .map(|row| row.action_hash)
}

fn own_evidence_subjects(world: &World, member: usize, kind: EvidenceKind) -> Vec<EvidenceSubjectId> {
    let id = world.members[member].id();
    let rows: Vec<EvidenceRow> = world.members[member].store.unfolded_snapshot().rows().unwrap();
    rows.into_iter()
        .filter(|row| row.evidence_kind == kind && row.evidence_key == id)
        .map(|row| row.subject_id)
        .collect()
}

// CONV-D18, CONV-F02
#[test]
fn a_member_that_signed_a_losing_proposal_votes_to_store_the_winner_without_signing_it() {
    let (mut world, everyone) = world_with_byzantine();
    let a = post(&world, &everyone, BYZANTINE, "A");
    let b = post(&world, &everyone, 0, "B");
    // The Byzantine member shows its own proposal only to member 2, and then also signs member 0's proposal.
    byzantine_send(&mut world, &everyone, &proposal(&a), &[0, 1]);
    while world.deliver_one(2) {}
    assert_eq!(locked_action(&world, &everyone, 2), Some(a.hash()));
    assert_eq!(own_evidence_subjects(&world, 2, EvidenceKind::Action).len(), 2);
    let request = world.send(0, &everyone, "B itself");
    while world.transmit_one(0) {}
    let b_sent = match packets(&world, &everyone, 0, "proposal").pop() {
        Some(DirectPacket::ActionProposal(proposal)) => proposal.action,
        other => panic!("{other:?}"),
    };
    assert_ne!(b_sent, b);
    for signed in [a.hash(), b_sent.hash()] {
        let signature = signature(&world, BYZANTINE, signed)
            .encoded()
            .to_canonical_bytes();
        byzantine_send(&mut world, &everyone, &signature, &[]);
    }
    world.settle();
    assert!(world.members[0].sent[&request].is_ok());
    let chain = world.chain(0, &everyone);
    assert_eq!(chain.len(), 2, "at most one of the two is certified");
    for member in 0..3 {
        assert_eq!(world.chain(member, &everyone), chain);
    }
    let snapshot = world.members[2].store.unfolded_snapshot();
    let evidence: Vec<EvidenceRow> = snapshot.rows().unwrap();
    assert!(
        evidence.iter().all(|row| row.subject_id != a.hash().into()),
        "the signature on A is gone"
    );
    assert!(
        !own_evidence_subjects(&world, 2, EvidenceKind::Action).contains(&b_sent.hash().into()),
        "B is not signed"
    );
    assert!(
        own_evidence_subjects(&world, 2, EvidenceKind::Durability).contains(&chain[1].into()),
        "but voted for"
    );
    // Member 2 does not sign action B after a restart either.
    world.restart(2);
    world.settle();
    assert!(!own_evidence_subjects(&world, 2, EvidenceKind::Action).contains(&b_sent.hash().into()));
}

// CONV-D21
#[test]
fn a_crash_right_after_a_lock_is_superseded_does_not_cause_double_signing() {
    let (mut world, everyone) = world_with_byzantine();
    let a = post(&world, &everyone, BYZANTINE, "A");
    let b = post(&world, &everyone, BYZANTINE, "B");
    byzantine_send(&mut world, &everyone, &proposal(&a), &[0, 1]);
    while world.deliver_one(2) {}
    let copy = record_copy(&world, &everyone, &b, &[0, 1, BYZANTINE]);
    let copy = world.seal_outer(BYZANTINE, &everyone, &copy.encode());
    world.inject(&everyone, copy);
    let ordered = world.router.log.last().unwrap().clone();
    let input = world.to_input(2, &ordered);
    let step = world.step(2, input);
    // Commit the step's transitions only up to the one that moves the lock from action A to action B, as a
    // faulty store might. Member 2 must still not sign B.
    let moved = step
        .transitions
        .iter()
        .position(|step| matches!(step, Transition::SupersedeLock(_)))
        .unwrap();
    world.members[2].store.apply(&step.transitions[..=moved]).unwrap();
    world.restart(2);
    world.settle();
    assert_eq!(world.chain(2, &everyone)[1], record_hash_for(&everyone, &b));
    assert!(!own_evidence_subjects(&world, 2, EvidenceKind::Action).contains(&b.hash().into()));
    assert!(
        own_evidence_subjects(&world, 2, EvidenceKind::Durability)
            .contains(&record_hash_for(&everyone, &b).into())
    );
}

/// Sets up a world in which member 2 locked the Byzantine member's action "A", and then received "B" with a
/// certificate of three signatures.
pub(super) fn world_with_superseded_lock() -> (World, Membership, ActionCore, ActionCore) {
    let (mut world, everyone) = world_with_byzantine();
    let a = post(&world, &everyone, BYZANTINE, "A");
    let b = post(&world, &everyone, BYZANTINE, "B");
    byzantine_send(&mut world, &everyone, &proposal(&a), &[0, 1]);
    while world.deliver_one(2) {}
    let copy = record_copy(&world, &everyone, &b, &[0, 1, BYZANTINE]);
    byzantine_send(&mut world, &everyone, &copy.encode(), &[0, 1]);
    while world.deliver_one(2) {}
    assert_eq!(locked_action(&world, &everyone, 2), Some(b.hash()));
    (world, everyone, a, b)
}

// A superseded action leaves no state that a late signature could be merged into.
#[test]
fn a_late_signature_for_a_superseded_action_is_ignored() {
    let (mut world, everyone, a, b) = world_with_superseded_lock();
    let late = signature(&world, BYZANTINE, a.hash())
        .encoded()
        .to_canonical_bytes();
    byzantine_send(&mut world, &everyone, &late, &[0, 1]);
    while world.deliver_one(2) {}
    assert_eq!(world.members[2].ignored.last(), Some(&IgnoreReason::NoSubject));
    assert!(world.members[2].fatal.is_none());
    let held = own_evidence_subjects(&world, 2, EvidenceKind::Durability);
    assert!(held.contains(&record_hash_for(&everyone, &b).into()));
}

// The whole certificate is stored when a lock is superseded, so the record's evidence is available after a
// restart.
#[test]
fn quorum_signatures_that_overrode_a_members_own_choice_of_proposal_survive_a_restart() {
    let (mut world, everyone, _, b) = world_with_superseded_lock();
    world.restart(2);
    let signers = |world: &World| {
        let rows: Vec<EvidenceRow> = world.members[2].store.unfolded_snapshot().rows().unwrap();
        rows.into_iter()
            .filter(|row| row.subject_id == b.hash().into())
            .count()
    };
    assert_eq!(signers(&world), 3);
    world.settle();
    assert!(
        own_evidence_subjects(&world, 2, EvidenceKind::Durability)
            .contains(&record_hash_for(&everyone, &b).into())
    );
}

// CONV-D19, CONV-F19
#[test]
fn a_member_with_a_staged_record_rejects_a_conflicting_record_signed_by_a_quorum() {
    let (mut world, everyone) = world_with_byzantine();
    let a = post(&world, &everyone, BYZANTINE, "A");
    let b = post(&world, &everyone, 0, "B");
    // This test exceeds the number of faulty members that the protocol tolerates: members 0, 1 and 3 sign
    // both A and B.
    let for_a = record_copy(&world, &everyone, &a, &[0, 1, 3]);
    byzantine_send(&mut world, &everyone, &for_a.encode(), &[0, 1]);
    world.deliver_one(2);
    assert_eq!(
        world.members[2]
            .store
            .unfolded_snapshot()
            .rows::<StagedRecordRow>()
            .unwrap()
            .len(),
        2
    );
    while world.transmit_one(2) {}
    let votes = own_evidence_subjects(&world, 2, EvidenceKind::Durability);
    let before = (locked_action(&world, &everyone, 2), votes.clone());
    let for_b = record_copy(&world, &everyone, &b, &[0, 1, 3]);
    byzantine_send(&mut world, &everyone, &for_b.encode(), &[]);
    while world.deliver_one(2) {}
    assert_eq!(
        world.members[2]
            .ignored
            .iter()
            .filter(|reason| **reason == IgnoreReason::LockedAndStaged)
            .count(),
        1
    );
    assert_eq!(
        (
            locked_action(&world, &everyone, 2),
            own_evidence_subjects(&world, 2, EvidenceKind::Durability)
        ),
        before
    );
    assert_eq!(
        world.members[2]
            .store
            .unfolded_snapshot()
            .rows::<StagedRecordRow>()
            .unwrap()
            .len(),
        2
    );
}

// CONV-D22
#[test]
fn a_genesis_lock_is_never_superseded() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.send(0, &everyone, "the first");
    while world.transmit_one(0) {}
    while world.deliver_one(1) {}
    let locks: Vec<ProposalLockRow> = world.members[1].store.unfolded_snapshot().rows().unwrap();
    assert_eq!(locks.len(), 1);
    let post_intent = intent(&world, &everyone, BYZANTINE, "another first");
    let other: ActionCore = GenesisActionCore {
        sharness_version: WIRE_VERSION,
        kind: GenesisActionKind,
        conversation_id: *everyone.conversation_id(),
        membership: everyone.descriptor().clone(),
        anchor: everyone.genesis_anchor(world.router.instance),
        previous_record_hash: Null,
        post_intent_hash: post_intent.hash(),
        post_intent,
    }
    .into();
    for signer in [0, 2, 3] {
        world.sign_topic(signer, &everyone, &world.keys(&everyone));
    }
    let whole = record_copy(&world, &everyone, &other, &[0, 1, 2, 3]);
    byzantine_send(&mut world, &everyone, &whole.encode(), &[]);
    while world.deliver_one(1) {}
    assert_eq!(world.members[1].ignored, [IgnoreReason::Locked]);
    assert_eq!(
        world.members[1]
            .store
            .unfolded_snapshot()
            .rows::<ProposalLockRow>()
            .unwrap(),
        locks
    );
}

// CONV-F01
#[test]
fn a_vote_for_another_conversation_or_membership_is_discarded() {
    let (mut world, everyone) = world_with_byzantine();
    world.crash(2);
    world.send(0, &everyone, "two of four");
    let head = world.router.log.len();
    world.settle();
    let action = world
        .opened_messages(&everyone)
        .into_iter()
        .find_map(|(_, plaintext)| match plaintext {
            Plaintext::Packet(DirectPacket::ActionProposal(proposal))
                if proposal.action.previous_record_hash().is_some() =>
            {
                Some(proposal.action)
            }
            _ => None,
        })
        .expect("a POST");
    let signature = signature(&world, BYZANTINE, action.hash())
        .encoded()
        .to_canonical_bytes();
    byzantine_send(&mut world, &everyone, &signature, &[]);
    world.settle();
    assert!(world.router.log.len() > head);
    let record = record_hash_for(&everyone, &action);
    let truthful = vote_statement(&world, &everyone, BYZANTINE, record);
    let elsewhere = DurabilityVoteStatement {
        conversation_id: ConversationId::from_bytes([1; 32]),
        ..truthful.clone()
    };
    let otherwise = DurabilityVoteStatement {
        membership_hash: conclave_conversation::values::MembershipHash::from_bytes([1; 32]),
        ..truthful.clone()
    };
    for statement in [elsewhere, otherwise] {
        let vote = world.members[BYZANTINE].agent.sign(statement);
        let before: Vec<EvidenceRow> = world.members[0].store.unfolded_snapshot().rows().unwrap();
        byzantine_send(&mut world, &everyone, &vote.encoded().to_canonical_bytes(), &[]);
        world.settle();
        assert!(matches!(
            world.members[0].ignored.last(),
            Some(IgnoreReason::WrongSubject(_))
        ));
        assert_eq!(
            world.members[0]
                .store
                .unfolded_snapshot()
                .rows::<EvidenceRow>()
                .unwrap(),
            before
        );
        assert_eq!(world.chain(0, &everyone).len(), 1);
    }
    let vote = world.members[BYZANTINE].agent.sign(truthful);
    byzantine_send(&mut world, &everyone, &vote.encoded().to_canonical_bytes(), &[]);
    world.settle();
    assert_eq!(
        world.chain(0, &everyone).len(),
        2,
        "the truthful vote is the third"
    );
}

// CONV-F03
#[test]
fn an_author_that_sends_each_member_a_different_proposal_stalls_only_that_conversation() {
    let (mut world, everyone) = world_with_byzantine();
    let trio = world.membership(&[0, 1, 2]);
    for (member, text) in ["for 0", "for 1", "for 2"].into_iter().enumerate() {
        let away: Vec<usize> = (0..3).filter(|other| *other != member).collect();
        let action = post(&world, &everyone, BYZANTINE, text);
        byzantine_send(&mut world, &everyone, &proposal(&action), &away);
    }
    let stalled = world.send(0, &everyone, "stalled");
    world.run_until_idle();
    let locks: std::collections::BTreeSet<_> = (0..3)
        .map(|member| locked_action(&world, &everyone, member).expect("a lock"))
        .collect();
    assert_eq!(locks.len(), 3, "the locks are split");
    // Each honest member has locked a different proposal. Member 0's stall report lists the Byzantine author,
    // who has not signed, and indicates that another member's proposal is ahead of member 0's own.
    let stall = |world: &World| {
        let engine = world.members[0].engine.as_ref().expect("an engine");
        engine.current_stall(everyone.conversation_id())
    };
    let reported = stall(&world).expect("a stall");
    assert_eq!(
        (reported.waiting_for, reported.behind_another),
        (AwaitedMessageKind::Signatures, true)
    );
    assert_eq!(reported.members, [world.members[BYZANTINE].id()]);
    assert!(!world.members[0].sent.contains_key(&stalled));
    assert_eq!(world.chain(0, &everyone).len(), 1);
    let elsewhere = world.send(0, &trio, "elsewhere");
    world.settle();
    assert!(world.members[0].sent[&elsewhere].is_ok());
    assert_eq!(world.chain(2, &trio).len(), 1);
}

// CONV-F04
#[test]
fn withholding_a_signature_and_vote_from_one_member_does_not_stall_certification() {
    let (mut world, everyone) = world_with_byzantine();
    let request = world.send(0, &everyone, "goes on");
    while world.transmit_one(0) {}
    let action = match packets(&world, &everyone, 0, "proposal").pop() {
        Some(DirectPacket::ActionProposal(proposal)) => proposal.action,
        other => panic!("{other:?}"),
    };
    // With the Byzantine member's signature, members 0 and 1 can complete the certificate before member 2's
    // signature arrives.
    let secret = signature(&world, BYZANTINE, action.hash())
        .encoded()
        .to_canonical_bytes();
    byzantine_send(&mut world, &everyone, &secret, &[2]);
    for member in [0, 1] {
        while world.deliver_one(member) {}
        while world.transmit_one(member) {}
    }
    for member in [0, 1] {
        while world.deliver_one(member) {}
    }
    let record = record_hash_for(&everyone, &action);
    let vote = world.members[BYZANTINE]
        .agent
        .sign(vote_statement(&world, &everyone, BYZANTINE, record));
    byzantine_send(&mut world, &everyone, &vote.encoded().to_canonical_bytes(), &[2]);
    world.settle();
    assert!(world.members[0].sent[&request].is_ok());
    for member in 0..3 {
        assert_eq!(
            world.chain(member, &everyone),
            [world.chain(0, &everyone)[0], record]
        );
    }
    let signers: Vec<_> = world.history(2, &everyone)[1]
        .action_signatures
        .keys()
        .copied()
        .collect();
    // Member 2 had already staged the record when the copies with the Byzantine member's signature arrived,
    // so it dropped them.
    assert_eq!(signers, [0, 1, 2].map(|member| world.members[member].id()));
}

// CONV-F05
#[test]
fn one_offline_member_of_four_blocks_a_genesis_but_not_later_posts() {
    let (mut world, everyone) = world_with_byzantine();
    world.send(0, &everyone, "without the fourth");
    world.settle();
    assert_eq!(world.chain(0, &everyone).len(), 2);

    let mut world = World::new(4);
    world.crash(BYZANTINE);
    let request = world.send(0, &everyone, "needs all");
    world.run_until_idle();
    assert!(!world.members[0].sent.contains_key(&request));
    assert!(world.chain(0, &everyone).is_empty());
    let stall = world.members[0].stall(&everyone).expect("a stall");
    assert_eq!(stall.waiting_for, AwaitedMessageKind::Signatures);
    assert_eq!(stall.members, [world.members[BYZANTINE].id()]);
    let latest = world.members[0].progress.last().expect("a report");
    assert_eq!(latest.signed_by.len(), 3, "the others' signatures are visible");
}

// CONV-B10
#[test]
fn invalid_outer_messages_are_ignored_and_the_next_valid_one_is_accepted() {
    let (mut world, everyone) = world_with_byzantine();
    let agent_key = |world: &World, member: usize| world.members[member].agent.key.clone();
    let card = world.members[BYZANTINE].agent.card.clone();
    let key = agent_key(&world, BYZANTINE);
    let ids = everyone.agent_ids();
    let sign = |recipients: &[conclave_crypto::AgentId], body: &[u8], number: u8| {
        let id = MessageId::from_bytes([number; 16]);
        SignedMessage::sign(&card, &key, recipients, id, body, WIRE_VERSION)
            .unwrap()
            .into_encoded()
    };
    let action = post(&world, &everyone, BYZANTINE, "good");
    let good = world.seal_outer(BYZANTINE, &everyone, &proposal(&action));
    let body = good
        .verify(&card, &conclave_crypto::WireVersions::for_live_messages())
        .unwrap()
        .body()
        .to_vec();
    let nonsense = world.seal_outer(BYZANTINE, &everyone, b"{}");
    let bad = [
        sign(&ids, &proposal(&action), 1),
        sign(&ids, &body, 2),
        sign(&ids[..2], &body, 3),
        nonsense,
        world.seal_outer_except(BYZANTINE, &everyone, &proposal(&action), &[0]),
    ];
    let count = bad.len();
    for message in bad {
        world.inject(&everyone, message);
    }
    world.inject(&everyone, good);
    for number in 1..=count {
        assert!(world.deliver_one(0));
        let outer = world.members[0]
            .ignored
            .iter()
            .filter(|reason| matches!(reason, IgnoreReason::Outer(_)));
        assert_eq!(outer.count(), number);
    }
    assert!(world.deliver_one(0));
    assert_eq!(locked_action(&world, &everyone, 0), Some(action.hash()));
}

#[test]
fn a_record_of_an_unknown_post_signed_with_our_own_key_stops_the_engine() {
    let (mut world, everyone) = world_with_byzantine();
    let forged = post(&world, &everyone, 0, "not said by 0");
    let copy = record_copy(&world, &everyone, &forged, &[0, 1, BYZANTINE]);
    byzantine_send(&mut world, &everyone, &copy.encode(), &[1, 2]);
    while world.deliver_one(0) {}
    assert_eq!(
        world.members[0].fatal,
        Some(conclave_conversation::engine::FatalError::KeyUsedElsewhere)
    );
    assert_eq!(locked_action(&world, &everyone, 0), None);
    let request = world.send(0, &everyone, "said by 0");
    assert!(world.members[0].sent[&request].is_err());
}
