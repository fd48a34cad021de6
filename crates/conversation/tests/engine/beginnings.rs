//! Tests Router restarts that happen before every member has certified the GENESIS. Honest members must end
//! up with the same GENESIS, regardless of restarts and late messages.
//!
//! In tests where member 3 of four is Byzantine, it runs no engine and the test builds its messages.

use conclave_conversation::certificates::SignerMap;
use conclave_conversation::engine::IgnoreReason;
use conclave_conversation::membership::Membership;
use conclave_conversation::store::rows::{EvidenceKind, EvidenceRow, EvidenceSubjectId, StagedRecordRow};
use conclave_conversation::values::{ActionCore, ClosedSchemaValue, DirectPacket, RecordHash, RouterAnchor};
use conclave_conversation::verification::{VerifiedActionCertifiedRecord, VerifiedCertifiedRecord};

use super::builders::{action_certified, catch_up_response, record_hash_for, signature, vote_for};
use super::scenario::{are_recovered, inject, inject_plaintext, packets, rows};
use super::world::World;

const BYZANTINE: usize = 3;

/// Returns the last action that `author` proposed.
fn last_proposal(world: &World, everyone: &Membership, author: usize) -> ActionCore {
    match packets(world, everyone, author, "proposal").pop() {
        Some(DirectPacket::ActionProposal(proposal)) => proposal.action,
        other => panic!("{other:?}"),
    }
}

/// Builds the record of a GENESIS with every member's signature.
fn signed_by_all(
    world: &World,
    everyone: &Membership,
    genesis: &ActionCore,
) -> VerifiedActionCertifiedRecord {
    let ActionCore::Genesis(core) = genesis else {
        panic!("{genesis:?}");
    };
    let anchor = RouterAnchor::from(core.anchor.clone());
    let all: Vec<usize> = (0..everyone.len()).collect();
    action_certified(world, everyone, genesis, &all, anchor)
}

/// Builds the certified record of a GENESIS with every member's signature and the votes of `voters`.
fn certified_by(
    world: &World,
    everyone: &Membership,
    genesis: &ActionCore,
    voters: &[usize],
) -> VerifiedCertifiedRecord {
    let record = signed_by_all(world, everyone, genesis);
    let mut votes = SignerMap::new(record.record().durability_evidence_subject());
    for voter in voters {
        let vote = vote_for(world, everyone, *voter, *record.record().hash());
        votes.merge(vote).unwrap();
    }
    VerifiedCertifiedRecord::assemble(record, votes, everyone).unwrap()
}

/// Sends a plaintext as the Byzantine member, sealed so that the members in `away` cannot open it.
fn byzantine_send(world: &mut World, everyone: &Membership, plaintext: &[u8], away: &[usize]) {
    let message = world.seal_outer_except(BYZANTINE, everyone, plaintext, away);
    world.inject(everyone, message);
}

fn byzantine_sign(world: &mut World, everyone: &Membership, genesis: &ActionCore, away: &[usize]) {
    let signature = signature(world, BYZANTINE, genesis.hash());
    byzantine_send(world, everyone, &signature.encoded().to_canonical_bytes(), away);
}

fn byzantine_vote(world: &mut World, everyone: &Membership, record: RecordHash, away: &[usize]) {
    let vote = vote_for(world, everyone, BYZANTINE, record);
    byzantine_send(world, everyone, &vote.encoded().to_canonical_bytes(), away);
}

fn deliver_all(world: &mut World, members: &[usize]) {
    for member in members {
        while world.deliver_one(*member) {}
    }
}

fn transmit_all(world: &mut World, members: &[usize]) {
    for member in members {
        while world.transmit_one(*member) {}
    }
}

/// Has the Byzantine member respond "incomplete" to each honest member's latest catch-up request.
fn byzantine_deny_catch_up(world: &mut World, everyone: &Membership) {
    for requester in 0..BYZANTINE {
        if let Some(DirectPacket::CatchUpRequest(request)) =
            packets(world, everyone, requester, "request").pop()
        {
            let response = catch_up_response(world, BYZANTINE, &request, None, false);
            inject(world, everyone, BYZANTINE, response);
        }
    }
}

/// Sets up four members with a GENESIS whose votes only the Byzantine member has seen.
///
/// The `holders` staged the GENESIS and voted, but only the Byzantine member read the votes before the Router
/// restarted. The other members then restarted the conversation while the holders were down. All honest
/// members are running again on return.
fn world_with_hidden_votes(holders: &[usize]) -> (World, Membership, ActionCore) {
    let (mut world, everyone) = world_with_byzantine();
    world.send(0, &everyone, "first");
    world.settle();
    let genesis = last_proposal(&world, &everyone, 0);
    let away: Vec<usize> = (0..BYZANTINE)
        .filter(|member| !holders.contains(member))
        .collect();
    byzantine_sign(&mut world, &everyone, &genesis, &away);
    deliver_all(&mut world, holders);
    transmit_all(&mut world, holders);
    for member in 0..BYZANTINE {
        let staged = rows::<StagedRecordRow>(&world, member).len();
        assert_eq!(staged, usize::from(holders.contains(&member)), "member {member}");
    }
    for holder in holders {
        world.crash(*holder);
    }
    world.restart_router(1);
    world.run_until_idle();
    for holder in holders {
        world.open(*holder);
        world.attach(*holder);
    }
    transmit_all(&mut world, holders);
    byzantine_deny_catch_up(&mut world, &everyone);
    (world, everyone, genesis)
}

/// Sets up four members, the last of them Byzantine.
fn world_with_byzantine() -> (World, Membership) {
    let mut world = World::new(4);
    let everyone = world.everyone();
    world.crash(BYZANTINE);
    world.byzantine.push(BYZANTINE);
    world.sign_topic(BYZANTINE, &everyone, &world.keys(&everyone));
    (world, everyone)
}

/// Returns the records that a member voted for, judging by the copies it sent.
fn voted_records(world: &World, everyone: &Membership, member: usize) -> Vec<RecordHash> {
    let copies = packets(world, everyone, member, "copy");
    let mut records: Vec<RecordHash> = copies
        .into_iter()
        .map(|packet| match packet {
            DirectPacket::ActionCertifiedRecord(record) => record.record_hash,
            other => panic!("{other:?}"),
        })
        .collect();
    records.sort();
    records.dedup();
    records
}

fn assert_one_genesis(world: &World, everyone: &Membership, genesis: &ActionCore) {
    for member in 0..BYZANTINE {
        let chain = world.chain(member, everyone);
        assert_eq!(
            chain.first(),
            Some(&record_hash_for(everyone, genesis)),
            "member {member}"
        );
        assert!(
            voted_records(world, everyone, member).len() <= chain.len(),
            "member {member}"
        );
    }
    world.check_invariants(everyone);
}

#[test]
fn members_agree_on_the_first_post_when_its_certificate_is_withheld_across_a_router_restart() {
    let (mut world, everyone, genesis) = world_with_hidden_votes(&[0, 1]);
    // The Byzantine member sends member 2 the certificate, regardless of what member 2 did before learning of
    // the record.
    let shown = certified_by(&world, &everyone, &genesis, &[0, 1, BYZANTINE]);
    for _ in 0..3 {
        world.settle();
        let latest = last_proposal(&world, &everyone, 0);
        if latest.hash() != genesis.hash() {
            let packet: DirectPacket = shown.to_value().into();
            byzantine_send(&mut world, &everyone, &packet.encode(), &[0, 1]);
            deliver_all(&mut world, &[2]);
            byzantine_sign(&mut world, &everyone, &latest, &[]);
            byzantine_vote(&mut world, &everyone, record_hash_for(&everyone, &latest), &[]);
        }
        world.settle();
    }
    assert_one_genesis(&world, &everyone, &genesis);
}

#[test]
fn a_member_that_stored_a_first_post_proposes_no_other_even_if_a_quorum_has_not_seen_it() {
    let (mut world, everyone, genesis) = world_with_hidden_votes(&[0]);
    // Members 1 and 2 respond to the catch-up request before they learn of member 0's staged record, and the
    // Byzantine member denies that the record exists.
    world.run_until_idle();
    let proposals = packets(&world, &everyone, 0, "proposal").len();
    assert_eq!(proposals, 1, "0 proposes no other");
    assert_one_genesis(&world, &everyone, &genesis);
    let own = |member: usize| -> Vec<EvidenceSubjectId> {
        let id = world.members[member].id();
        rows::<EvidenceRow>(&world, member)
            .into_iter()
            .filter(|row| row.evidence_kind == EvidenceKind::Action && row.evidence_key == id)
            .map(|row| row.subject_id)
            .collect()
    };
    assert!(own(0).contains(&genesis.hash().into()));
}

/// Sets up a conversation of honest members in which only `holder` has staged member 0's GENESIS. The holder
/// has missed all later messages.
fn genesis_staged_by_one(members: usize, holder: usize) -> (World, Membership, ActionCore) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    world.send(0, &everyone, "first");
    // Only the holder receives the last signature.
    loop {
        let mut moved = false;
        for member in 0..members {
            moved |= world.transmit_one(member);
            let signed = !rows::<EvidenceRow>(&world, member).is_empty();
            if member == holder || !signed {
                moved |= world.deliver_one(member);
            }
        }
        if !rows::<StagedRecordRow>(&world, holder).is_empty() {
            break;
        }
        // The invited member of a pair sends its signature only after a short wait.
        assert!(moved || world.fire_next_timer());
    }
    for member in 0..members {
        let staged = rows::<StagedRecordRow>(&world, member).len();
        assert_eq!(staged, usize::from(member == holder), "member {member}");
    }
    let genesis = last_proposal(&world, &everyone, 0);
    world.crash(holder);
    world.restart_router(1);
    (world, everyone, genesis)
}

fn assert_staged_genesis_wins(members: usize, holder: usize) {
    let (mut world, everyone, genesis) = genesis_staged_by_one(members, holder);
    // The other members restart the conversation, and their new post cannot be certified until `holder`,
    // which staged the old GENESIS, returns.
    world.run_until_idle();
    let other = usize::from(holder == 1) ^ 1;
    let later = world.send(other, &everyone, "later");
    world.run_until_idle();
    world.open(holder);
    world.attach(holder);
    world.run_until_idle();
    let chain = world.chain(holder, &everyone);
    assert_eq!(
        chain[0],
        record_hash_for(&everyone, &genesis),
        "{members}/{holder}"
    );
    for member in 0..members {
        assert_eq!(
            world.chain(member, &everyone),
            chain,
            "{members}/{holder}: {member}"
        );
    }
    assert!(are_recovered(
        &world,
        &(0..members).collect::<Vec<_>>(),
        &everyone
    ));
    assert!(world.members[other].sent[&later].is_ok(), "{members}/{holder}");
    world.check_invariants(&everyone);
    for member in 0..members {
        world.restart(member);
    }
    world.run_until_idle();
    world.check_invariants(&everyone);
}

#[test]
fn members_adopt_a_first_post_stored_by_one_member_despite_repeated_router_restarts() {
    let (mut world, everyone, genesis) = genesis_staged_by_one(4, 1);
    world.run_until_idle();
    world.restart_router(2);
    world.run_until_idle();
    world.open(1);
    world.attach(1);
    world.run_until_idle();
    world.restart_router(3);
    world.restart(1);
    world.run_until_idle();
    for member in 0..4 {
        assert_eq!(
            world.chain(member, &everyone)[0],
            record_hash_for(&everyone, &genesis)
        );
    }
    world.check_invariants(&everyone);
}

#[test]
fn a_certified_first_post_replaces_a_stored_but_uncertified_one() {
    let (mut world, everyone) = world_with_byzantine();
    world.send(0, &everyone, "first");
    world.settle();
    let first = last_proposal(&world, &everyone, 0);
    world.restart_router(1);
    transmit_all(&mut world, &[0, 1, 2]);
    byzantine_deny_catch_up(&mut world, &everyone);
    world.settle();
    let second = last_proposal(&world, &everyone, 0);
    assert_ne!(first.hash(), second.hash());
    // The Byzantine member completes both action certificates with its own signature. It shows the second
    // GENESIS's certificate to member 2, and the first one's to the other members.
    byzantine_sign(&mut world, &everyone, &second, &[0, 1]);
    deliver_all(&mut world, &[2]);
    assert_eq!(rows::<StagedRecordRow>(&world, 2).len(), 1);
    let shown: DirectPacket = signed_by_all(&world, &everyone, &first).to_value().into();
    byzantine_send(&mut world, &everyone, &shown.encode(), &[2]);
    deliver_all(&mut world, &[0, 1]);
    let copies = |world: &World, member| voted_records(world, &everyone, member);
    transmit_all(&mut world, &[0, 1, 2]);
    assert_eq!(copies(&world, 0), [record_hash_for(&everyone, &first)]);
    assert_eq!(copies(&world, 2), [record_hash_for(&everyone, &second)]);
    byzantine_vote(&mut world, &everyone, record_hash_for(&everyone, &first), &[]);
    byzantine_vote(&mut world, &everyone, record_hash_for(&everyone, &second), &[]);
    world.run_until_idle();
    // Two honest votes and the Byzantine member's form a quorum for the first GENESIS. The second never
    // reaches a quorum.
    for member in 0..BYZANTINE {
        assert_eq!(
            world.chain(member, &everyone).first(),
            Some(&record_hash_for(&everyone, &first)),
            "member {member}"
        );
    }
    assert_eq!(
        copies(&world, 2),
        [record_hash_for(&everyone, &second)],
        "and 2 voted once"
    );
    world.check_invariants(&everyone);
    world.restart(2);
    world.run_until_idle();
    world.check_invariants(&everyone);
}

#[test]
fn a_member_that_stored_a_first_post_rejects_a_competing_one_signed_by_every_member() {
    let (mut world, everyone) = world_with_byzantine();
    world.send(0, &everyone, "first");
    world.settle();
    let first = last_proposal(&world, &everyone, 0);
    world.restart_router(1);
    transmit_all(&mut world, &[0, 1, 2]);
    byzantine_deny_catch_up(&mut world, &everyone);
    world.settle();
    let second = last_proposal(&world, &everyone, 0);
    byzantine_sign(&mut world, &everyone, &second, &[0, 1]);
    deliver_all(&mut world, &[2]);
    let before = rows::<StagedRecordRow>(&world, 2);
    let shown: DirectPacket = signed_by_all(&world, &everyone, &first).to_value().into();
    inject_plaintext(&mut world, &everyone, BYZANTINE, &shown.encode());
    deliver_all(&mut world, &[2]);
    assert_eq!(rows::<StagedRecordRow>(&world, 2), before);
    assert!(world.members[2].ignored.contains(&IgnoreReason::LockedAndStaged));
}

mod thorough {
    use super::*;

    #[test]
    fn seven_members_agree_on_a_first_post_that_only_one_stored_before_a_router_restart() {
        assert_staged_genesis_wins(7, 3);
    }

    #[test]
    fn small_groups_agree_on_a_first_post_that_only_one_member_stored_before_a_router_restart() {
        for (members, holder) in [(2, 0), (2, 1), (3, 1), (4, 0), (4, 2)] {
            assert_staged_genesis_wins(members, holder);
        }
    }
}
