//! Tests message floods from a member: memory and storage stay bounded, and the other members are still
//! served.

use conclave_conversation::engine::IgnoreReason;
use conclave_conversation::engine::limits::{
    REPEATED_RESPONSE_INTERVAL_MS, REPEATED_RESPONSES_MAX, RESPONSES_PENDING_PER_MEMBER_MAX,
    RETAINED_ACTIONS_MAX,
};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::{Key, Table};
use conclave_conversation::test_support::router_instance;
use conclave_conversation::values::{ClosedSchemaValue, DirectPacket, ReanchorBody, RecordHash};
use conclave_crypto::randomness::{Randomness, SeededRandomness, random_array};

use super::builders::{catch_up_response, certified_record, post, proposal, signature, vote_for};
use super::scenario::{inject, inject_plaintext, packets, reanchor_body, request, vote, world_with_genesis};
use super::world::World;

/// Counts the rows that a member stores for pending proposals and certified records.
fn protocol_row_count(world: &World, member: usize) -> usize {
    let tables = [
        Table::ProposalLocks,
        Table::ProtocolEvidence,
        Table::StagedRecords,
        Table::CertifiedRecords,
        Table::OutboundMessages,
        Table::DisseminationObligations,
        Table::Reanchors,
        Table::WatchedConversations,
    ];
    let snapshot = world.members[member].store.unfolded_snapshot();
    tables
        .iter()
        .map(|table| snapshot.count_with_prefix(*table, &Key::new([""; 0])))
        .sum()
}

/// Builds a random message of a kind that one member can create without a quorum.
fn random_hostile_message(
    world: &World,
    everyone: &Membership,
    randomness: &mut SeededRandomness,
) -> Vec<u8> {
    let [kind, number] = random_array::<2>(randomness);
    let hash = RecordHash::from_bytes(random_array(randomness));
    let text = format!("flood {number}");
    match kind % 9 {
        0 => proposal(&post(world, everyone, 3, &text)),
        1 => signature(world, 3, post(world, everyone, 3, &text).hash())
            .encoded()
            .to_canonical_bytes(),
        2 => vote_for(world, everyone, 3, hash).encoded().to_canonical_bytes(),
        3 => {
            let body = ReanchorBody {
                selected_record_hash: hash,
                ..reanchor_body(world, 0, everyone, router_instance(number))
            };
            vote(world, 3, &body).encoded().to_canonical_bytes()
        }
        4 => {
            let packet: DirectPacket = request(world, everyone, 3, number % 2 == 0).into();
            packet.encode()
        }
        5 => {
            let mut asked = request(world, everyone, 3, true);
            asked.known_record_hash = Some(hash);
            let packet: DirectPacket = asked.into();
            packet.encode()
        }
        6 => catch_up_response(world, 3, &request(world, everyone, 0, true), None, false).encode(),
        7 => {
            let mut junk = vec![0; usize::from(number)];
            randomness.fill(&mut junk);
            junk
        }
        _ => {
            let record = certified_record(world, everyone, &post(world, everyone, 3, &text), &[0, 1, 2, 3]);
            let request = request(world, everyone, 0, true);
            catch_up_response(world, 3, &request, Some(record.to_value().into()), true).encode()
        }
    }
}

#[test]
fn repeated_catch_up_requests_are_rate_limited_but_one_for_a_later_position_is_answered() {
    let (mut world, everyone) = world_with_genesis(2);
    world.send(0, &everyone, "second");
    world.settle();
    world.crash(1);
    let response_count = |world: &World| {
        packets(world, &everyone, 0, "page").len() + packets(world, &everyone, 0, "incomplete").len()
    };
    let from_the_start = request(&world, &everyone, 1, false);
    for _ in 0..2 * REPEATED_RESPONSES_MAX {
        inject(&mut world, &everyone, 1, from_the_start.clone());
        world.settle();
    }
    assert_eq!(response_count(&world), 1 + REPEATED_RESPONSES_MAX as usize);
    assert!(world.members[0].ignored.contains(&IgnoreReason::RepeatedTooOften));
    let from_the_end = request(&world, &everyone, 1, true);
    inject(&mut world, &everyone, 1, from_the_end);
    world.settle();
    assert_eq!(response_count(&world), 2 + REPEATED_RESPONSES_MAX as usize);
    world.now_ms += 3 * REPEATED_RESPONSE_INTERVAL_MS;
    for _ in 0..10 {
        inject(&mut world, &everyone, 1, from_the_start.clone());
        world.settle();
    }
    assert_eq!(response_count(&world), 5 + REPEATED_RESPONSES_MAX as usize);
}

mod thorough {
    use super::*;

    #[test]
    fn a_flood_from_one_member_keeps_memory_and_storage_bounded_and_spares_other_conversations() {
        let (mut world, everyone) = world_with_genesis(4);
        let pair = world.membership(&[0, 1]);
        world.crash(3);
        let mut randomness = SeededRandomness::new(5);
        let check = |world: &World| {
            for member in 0..3 {
                let memory = world.members[member].engine.as_ref().unwrap().memory_use();
                assert!(memory.actions <= RETAINED_ACTIONS_MAX + 1);
                assert!(memory.buffered <= 3 * 4);
                assert!(memory.envelopes <= RESPONSES_PENDING_PER_MEMBER_MAX + 2);
                assert_eq!(world.members[member].fatal, None);
            }
            // The row limit allows one lock, its signatures and a record copy for each certified record, and
            // the same again for one pending proposal.
            let records = world.chain(0, &everyone).len() + world.chain(0, &pair).len();
            assert!(protocol_row_count(world, 0) <= 16 * (records + 1));
        };
        for round in 0..150 {
            let plaintext = random_hostile_message(&world, &everyone, &mut randomness);
            inject_plaintext(&mut world, &everyone, 3, &plaintext);
            if round % 10 == 9 {
                world.settle();
                check(&world);
            }
        }
        // Another conversation between some of the same agents still makes progress during the flood.
        let elsewhere = world.send(0, &pair, "elsewhere");
        world.settle();
        assert!(world.members[0].sent[&elsewhere].is_ok());
        // Flood again during recovery.
        world.lose_unread(0, &everyone);
        for _ in 0..100 {
            let plaintext = random_hostile_message(&world, &everyone, &mut randomness);
            inject_plaintext(&mut world, &everyone, 3, &plaintext);
        }
        world.settle();
        check(&world);
        world.check_invariants(&pair);
    }
}
