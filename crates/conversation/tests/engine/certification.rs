//! Tests the path from a proposal to a certified record.

use conclave_conversation::engine::{IgnoreReason, Input};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::Failpoint;
use conclave_conversation::store::rows::{
    CertifiedRecordRow, EvidenceKind, EvidenceRow, EvidenceSubjectId, PostIntentRow, PostOrigin,
    StagedRecordRow,
};
use conclave_conversation::test_support::wire;
use conclave_conversation::values::{
    ActionCertifiedRecord, ClosedSchemaValue, DirectPacket, MembershipHash, Plaintext, RecordCore,
};

use super::world::{LogEntry, World, plaintext_kind};

fn world_with_genesis(members: usize) -> World {
    let mut world = World::new(members);
    let everyone = world.everyone();
    world.send(0, &everyone, "genesis");
    world.settle();
    world
}

fn evidence(
    world: &World,
    member: usize,
    kind: EvidenceKind,
    subject: EvidenceSubjectId,
) -> Vec<EvidenceRow> {
    let rows: Vec<EvidenceRow> = world.members[member].store.unfolded_snapshot().rows().unwrap();
    rows.into_iter()
        .filter(|row| row.evidence_kind == kind && row.subject_id == subject)
        .collect()
}

/// Returns the envelope that carries the last message of the given `kind` from `sender` in the Router's log.
fn find_last_envelope(world: &World, membership: &Membership, sender: usize, kind: &str) -> LogEntry {
    let opened = world.opened_messages(membership);
    let index = opened
        .iter()
        .rposition(|(from, plaintext)| *from == sender && plaintext_kind(plaintext) == kind)
        .expect("such a message");
    let topic = world.keys(membership).topic();
    let of_it: Vec<_> = world
        .router
        .log
        .iter()
        .filter(|ordered| ordered.envelope.topic == topic.as_bytes())
        .flat_map(|ordered| ordered.messages.iter().map(move |_| ordered))
        .collect();
    of_it[index].clone()
}

// CONV-E13, CONV-E03, CONV-E12, CONV-E06
#[test]
fn posts_are_certified_with_two_three_four_and_ten_members() {
    for members in [2, 3, 4, 10] {
        let mut world = World::new(members);
        let everyone = world.everyone();
        let first = world.send(0, &everyone, "first");
        world.settle();
        assert_eq!(
            (
                world.message_kinds(&everyone).len(),
                world.count_messages(&everyone, "notice")
            ),
            (1 + 3 * members + 1, 1),
            "messages of a GENESIS, and its notice"
        );
        let second = world.send(1, &everyone, "second");
        world.settle();
        assert_eq!(
            (
                world.message_kinds(&everyone).len(),
                world.count_messages(&everyone, "notice")
            ),
            (3 + 6 * members + 2, 2),
            "and of a POST"
        );
        let chain = world.chain(0, &everyone);
        assert_eq!(chain.len(), 2, "among {members}");
        for member in 0..members {
            assert_eq!(
                world.chain(member, &everyone),
                chain,
                "member {member} of {members}"
            );
            for entry in world.history(member, &everyone) {
                assert_eq!(entry.action_signatures.len(), members, "late signatures merge");
                assert_eq!(entry.durability_votes.len(), members, "late votes merge");
            }
        }
        for (member, request, record) in [(0, first, chain[0]), (1, second, chain[1])] {
            let sent = world.members[member].sent[&request].clone().unwrap();
            assert_eq!(sent.record_hash, record);
            let rows = world.members[member].store.snapshot();
            assert_eq!(rows.rows::<PostIntentRow>().unwrap(), []);
            let row = rows.rows::<CertifiedRecordRow>().unwrap().remove(member);
            assert_eq!((row.record_hash, row.origin), (record, PostOrigin::Local(None)));
        }
        world.check_invariants(&everyone);
    }
}

// Each signature or vote arrives many times, because every record copy and certificate repeats it.
#[test]
fn duplicate_signatures_and_votes_are_verified_only_once() {
    for members in [2, 4, 10] {
        let mut world = world_with_genesis(members);
        let everyone = world.everyone();
        let before = world.message_kinds(&everyone).len();
        world.send(0, &everyone, "second");
        let last = members - 1;
        let mut verified = 0;
        loop {
            let mut moved = false;
            for member in 0..members {
                moved |= world.transmit_one(member);
                let count_before = conclave_crypto::test_hook::verification_count();
                moved |= world.deliver_one(member);
                if member == last {
                    verified += conclave_crypto::test_hook::verification_count() - count_before;
                }
            }
            if !moved {
                break;
            }
        }
        // Leave out the post notice, which is never even decrypted.
        let messages = world.message_kinds(&everyone).len() - before - 1;
        assert_eq!(messages, 2 + 3 * members);
        // Besides the signatures and votes, each message has an outer signature to verify.
        let statements = 2 * members as u64;
        assert!(
            verified <= statements + messages as u64,
            "{verified} among {members}"
        );
    }
}

// CONV-E13
#[test]
fn a_group_of_ten_certifies_posts_with_three_members_offline_but_not_with_four() {
    let mut world = world_with_genesis(10);
    let everyone = world.everyone();
    for silent in 7..10 {
        world.crash(silent);
    }
    world.send(0, &everyone, "with three silent");
    world.settle();
    assert_eq!(world.chain(0, &everyone).len(), 2);
    world.crash(6);
    world.send(0, &everyone, "with four silent");
    world.run_until_idle();
    assert_eq!(world.chain(0, &everyone).len(), 2);
    world.check_invariants(&everyone);
}

// CONV-E01, CONV-E02
#[test]
fn in_a_group_of_four_a_record_is_stored_at_three_signatures_and_certified_at_three_votes() {
    let mut world = world_with_genesis(4);
    let everyone = world.everyone();
    world.crash(3);
    let request = world.send(0, &everyone, "traced");
    while world.transmit_one(0) {}
    for member in 0..3 {
        while world.deliver_one(member) {}
    }
    // Every member has signed, but none of the signatures has reached the Router yet.
    let staged = |world: &World| {
        world.members[1]
            .store
            .unfolded_snapshot()
            .rows::<StagedRecordRow>()
            .unwrap()
            .len()
    };
    let certified = |world: &World| {
        world.members[1]
            .store
            .snapshot()
            .rows::<CertifiedRecordRow>()
            .unwrap()
            .len()
    };
    world.transmit_one(0);
    while world.deliver_one(1) {}
    assert_eq!(staged(&world), 1, "two of three signatures");
    world.transmit_one(2);
    while world.deliver_one(1) {}
    assert_eq!(
        (staged(&world), certified(&world)),
        (2, 1),
        "staged, not certified"
    );
    let rows: Vec<StagedRecordRow> = world.members[1].store.unfolded_snapshot().rows().unwrap();
    let row = rows
        .into_iter()
        .find(|row| row.previous_record_hash.is_some())
        .unwrap();
    let votes = evidence(&world, 1, EvidenceKind::Durability, row.record_hash.into());
    assert_eq!(votes.len(), 1, "its own vote alone");
    assert_eq!(votes[0].evidence_key, world.members[1].id());

    // Member 1 sends its signature, one record copy and one vote, in that order.
    let before = world.message_kinds(&everyone).len();
    while world.transmit_one(1) {}
    assert_eq!(
        world.message_kinds(&everyone)[before..],
        [(1, "signature"), (1, "copy"), (1, "vote")]
    );

    for member in [0, 2] {
        while world.deliver_one(member) {}
        while world.transmit_one(member) {}
    }
    let mut at = Vec::new();
    while world.deliver_one(1) {
        at.push((
            evidence(&world, 1, EvidenceKind::Durability, row.record_hash.into()).len(),
            certified(&world),
        ));
    }
    assert!(at.contains(&(2, 1)), "two of three votes do not certify");
    assert_eq!(at.last(), Some(&(3, 2)), "the third does");
    assert_eq!(
        evidence(&world, 1, EvidenceKind::Action, row.action_hash.into()).len(),
        3
    );
    world.settle();
    assert!(world.members[0].sent[&request].is_ok());
    world.check_invariants(&everyone);
}

// CONV-E04
#[test]
fn a_member_that_learns_of_a_record_from_a_peers_copy_rebroadcasts_it_before_voting() {
    let mut world = world_with_genesis(4);
    let everyone = world.everyone();
    world.members[3].online = false;
    world.send(0, &everyone, "seen late");
    world.settle();
    // Member 3 reads only member 1's record copy, and neither the proposal nor the signatures.
    world.members[3].online = true;
    let copy = find_last_envelope(&world, &everyone, 1, "copy");
    world.deliver(3, &copy);
    let before = world.message_kinds(&everyone).len();
    while world.transmit_one(3) {}
    assert_eq!(
        world.message_kinds(&everyone)[before..],
        [(3, "copy"), (3, "vote")],
        "and signs nothing"
    );
    world.settle();
    world.check_invariants(&everyone);
}

// CONV-E05, CONV-E10
#[test]
fn a_failed_commit_publishes_nothing_and_leaves_the_store_unchanged() {
    let mut world = world_with_genesis(2);
    let everyone = world.everyone();
    world.send(0, &everyone, "a post");
    // Every step of member 1 fails once before it succeeds.
    for _ in 0..40 {
        world.transmit_one(0);
        world.deliver_one(0);
        world.transmit_one(1);
        let next = world.router.log.iter().find(|ordered| {
            let feed = conclave_conversation::engine::Feed::Conversation(*everyone.conversation_id());
            !ordered.messages.is_empty()
                && world.members[1]
                    .feeds
                    .get(&feed)
                    .is_some_and(|read| ordered.position > *read)
        });
        let Some(ordered) = next.cloned() else { continue };
        let before = world.members[1].store.snapshot();
        let on_the_wire = world.router.log.len();
        let input: Input = world.to_input(1, &ordered);
        let step = world.step(1, input);
        world.members[1].store.set_failpoint(Failpoint::NextCommit);
        assert!(world.members[1].store.apply(&step.transitions).is_err());
        assert_eq!(world.members[1].store.snapshot(), before);
        assert_eq!(world.router.log.len(), on_the_wire);
        world.restart(1);
        let records = world.chain(1, &everyone).len() as u64;
        let view = world.members[1]
            .engine
            .as_ref()
            .unwrap()
            .conversations()
            .next()
            .unwrap()
            .records;
        assert_eq!(view, records, "memory and store agree");
        world.deliver_one(1);
    }
    world.settle();
    assert_eq!(world.chain(0, &everyone).len(), 2);
    assert_eq!(world.chain(1, &everyone).len(), 2);
    world.check_invariants(&everyone);
}

// CONV-E07
#[test]
fn duplicating_every_message_still_yields_one_record_and_one_delivery_per_recipient() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.send(0, &everyone, "once");
    // The proposal arrives twice in the middle of the exchange.
    while world.transmit_one(0) {}
    let proposal = find_last_envelope(&world, &everyone, 0, "proposal");
    world.inject(&everyone, proposal.messages[0].clone());
    world.settle();
    // The restart makes two members forget which envelopes they have opened, so the duplicates reach the
    // protocol layer.
    let delivery = world.members[2].delivered[0].clone();
    world.acknowledge(2, &delivery);
    world.restart(0);
    world.restart(2);
    for ordered in world.router.log.clone() {
        world.router.append(ordered.envelope, ordered.messages);
    }
    let before = world.router.log.len();
    world.settle();
    assert_eq!(
        world.router.log.len(),
        before,
        "repetitions are answered with nothing"
    );
    for member in 0..4 {
        assert_eq!(world.chain(member, &everyone).len(), 1);
        assert_eq!(world.members[member].delivered.len(), usize::from(member != 0));
    }
    world.check_invariants(&everyone);
}

// CONV-E08
#[test]
fn an_author_that_receives_its_own_certified_record_completes_the_send_without_a_delivery() {
    let mut world = world_with_genesis(4);
    let everyone = world.everyone();
    let request = world.send(0, &everyone, "mine");
    // The author signs, stages and votes, and then reads nothing more until another member proposes.
    for _ in 0..64 {
        for member in 0..4 {
            world.transmit_one(member);
            if member != 0
                || world.members[0]
                    .store
                    .unfolded_snapshot()
                    .rows::<StagedRecordRow>()
                    .unwrap()
                    .len()
                    < 2
            {
                world.deliver_one(member);
            }
        }
    }
    assert_eq!(world.chain(1, &everyone).len(), 2);
    assert_eq!(world.chain(0, &everyone).len(), 1);
    world.send(1, &everyone, "next");
    while world.transmit_one(1) {}
    let head = find_last_envelope(&world, &everyone, 1, "head");
    world.deliver(0, &head);
    assert_eq!(world.chain(0, &everyone).len(), 2);
    assert!(world.members[0].sent[&request].is_ok());
    assert!(
        world.members[0].delivered.is_empty(),
        "authors get no delivery of their own posts"
    );
    world.settle();
    assert_eq!(world.members[0].texts(), ["next"]);
    world.check_invariants(&everyone);
}

// CONV-E09
#[test]
fn a_member_does_not_vote_for_an_already_certified_record_even_after_a_restart() {
    let mut world = world_with_genesis(4);
    let everyone = world.everyone();
    world.members[3].online = false;
    world.send(0, &everyone, "missed");
    world.settle();
    world.send(1, &everyone, "next");
    while world.transmit_one(1) {}
    world.members[3].online = true;
    // Deliver the head record without the proposal that is bundled after it, which member 3 would sign.
    let mut head = find_last_envelope(&world, &everyone, 1, "head");
    head.envelope = wire::envelope(
        &world.keys(&everyone),
        &[world.hinted_message(&everyone, &head.messages[0])],
    );
    world.deliver(3, &head);
    assert_eq!(world.chain(3, &everyone).len(), 2);
    assert!(world.members[3].transmits.is_empty());
    assert_eq!(world.members[3].texts(), ["genesis", "missed"]);
    world.restart(3);
    assert!(world.members[3].transmits.is_empty());
    world.settle();
    let record = world.chain(0, &everyone)[1];
    let voted = evidence(&world, 0, EvidenceKind::Durability, record.into());
    assert!(voted.iter().all(|row| row.evidence_key != world.members[3].id()));
    world.check_invariants(&everyone);
}

// CONV-E11
#[test]
fn a_record_with_the_wrong_membership_hash_or_for_an_unknown_conversation_is_ignored() {
    let mut world = world_with_genesis(3);
    let everyone = world.everyone();
    world.send(0, &everyone, "a post");
    while world.transmit_one(0) {}
    for member in 0..3 {
        while world.deliver_one(member) {}
    }
    for member in 1..3 {
        while world.transmit_one(member) {}
    }
    while world.transmit_one(0) {}
    for _ in 0..3 {
        world.deliver_one(0);
    }
    while world.transmit_one(0) {}
    let copy = find_last_envelope(&world, &everyone, 0, "copy");
    let opened = world.opened_messages(&everyone);
    let Some((_, Plaintext::Packet(DirectPacket::ActionCertifiedRecord(record)))) = opened
        .into_iter()
        .rfind(|(_, plaintext)| plaintext_kind(plaintext) == "copy")
    else {
        panic!("a copy");
    };
    let RecordCore::Post(mut core) = record.record_core.clone() else {
        panic!("a POST")
    };
    core.membership_hash = MembershipHash::from_bytes([7; 32]);
    let forged = ActionCertifiedRecord {
        record_core: RecordCore::Post(core),
        ..*record
    };
    let packet: DirectPacket = forged.into();
    let message = world.seal_outer(0, &everyone, &packet.encode());
    let forged = LogEntry {
        instance: world.router.instance,
        envelope: wire::envelope(
            &world.keys(&everyone),
            &[world.hinted_message(&everyone, &message)],
        ),
        position: copy.position,
        ..copy.clone()
    };
    let before = world.members[1]
        .store
        .unfolded_snapshot()
        .rows::<StagedRecordRow>()
        .unwrap();
    world.deliver(1, &forged);
    assert!(matches!(
        world.members[1].ignored.last(),
        Some(IgnoreReason::Invalid(_))
    ));
    assert_eq!(
        world.members[1]
            .store
            .unfolded_snapshot()
            .rows::<StagedRecordRow>()
            .unwrap(),
        before
    );

    let pair = world.membership(&[0, 1]);
    let message = world.seal_outer(0, &pair, &packet.encode());
    world.choose(
        1,
        conclave_conversation::engine::ConsentChoice::Accept(pair.clone()),
    );
    world.inject(&pair, message);
    let ordered = world.router.log.last().unwrap().clone();
    world.deliver(1, &ordered);
    assert_eq!(
        world.members[1].ignored.last(),
        Some(&IgnoreReason::UnknownConversation)
    );
}
