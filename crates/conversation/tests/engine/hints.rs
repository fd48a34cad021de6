//! Tests envelopes that carry several messages, and which messages a member drops unopened because of their
//! hints, the unsigned labels that give each message's kind (decision 0032).

use conclave_conversation::binding::{HintedMessage, MessageKindHint};
use conclave_conversation::engine::{ConsentChoice, IgnoreReason};
use conclave_conversation::membership::Membership;
use conclave_conversation::outer_message::OuterMessageError;
use conclave_conversation::test_support::wire;
use conclave_conversation::values::ClosedSchemaValue;

use super::builders;
use super::bundles::world_with_proposal_in_flight;
use super::world::World;

/// The reason that a member reports after trying to open a message with an empty body. It shows that the
/// member opened the message instead of dropping it based on its hint (its unsigned kind label).
const OPENED: IgnoreReason = IgnoreReason::Outer(OuterMessageError::Form);

/// Publishes `messages` in one envelope, and returns member 1's reasons for ignoring them. Member 1 must
/// already have read all earlier envelopes.
fn publish_and_collect_ignored(
    world: &mut World,
    everyone: &Membership,
    messages: &[HintedMessage],
) -> Vec<IgnoreReason> {
    let envelope = wire::envelope(&world.keys(everyone), messages);
    world.router.append(envelope, None);
    let before = world.members[1].ignored.len();
    assert!(world.deliver_one(1));
    world.members[1].ignored.split_off(before)
}

fn empty_message(hint: MessageKindHint) -> HintedMessage {
    HintedMessage::new(hint, Vec::new())
}

/// Seals `plaintext` as member `sender`, and returns the message in its wire form, with its hint (an unsigned
/// label that gives the message's kind).
fn sealed_message(
    world: &mut World,
    everyone: &Membership,
    sender: usize,
    plaintext: &[u8],
) -> HintedMessage {
    let message = world.seal_outer(sender, everyone, plaintext);
    world.hinted_message(everyone, &message)
}

fn world_with_genesis(members: usize) -> (World, Membership) {
    let mut world = World::new(members);
    let everyone = world.everyone();
    assert!(world.post(0, &everyone, "first"));
    (world, everyone)
}

#[test]
fn the_head_record_and_the_next_proposal_share_an_envelope() {
    let (world, everyone) = world_with_proposal_in_flight(2);
    let sent = &world.members[0].transmits[0];
    let messages = wire::messages_in(
        &world.keys(&everyone),
        &sent.envelopes[sent.envelope_indexes[0]].data,
    );
    let hints: Vec<_> = messages.iter().map(HintedMessage::hint).collect();
    let head = world.chain(0, &everyone)[0];
    assert!(
        matches!(hints[..], [MessageKindHint::Head(record), MessageKindHint::Proposal(_)] if record == head)
    );
}

#[test]
fn redundant_copies_of_a_stored_or_certified_record_are_dropped_without_being_opened() {
    let (mut world, everyone) = world_with_genesis(4);
    let action = builders::post(&world, &everyone, 3, "second");
    let record = builders::record_hash_for(&everyone, &action);
    let mut asked = 0;
    let mut drops = |world: &mut World| {
        // Vary the payload so that each probe is a distinct envelope.
        asked += 1;
        let probes = [MessageKindHint::Copy(record), MessageKindHint::Head(record)]
            .map(|hint| HintedMessage::new(hint, vec![asked]));
        let ignored = publish_and_collect_ignored(world, &everyone, &probes);
        assert!(
            ignored
                .iter()
                .all(|reason| [OPENED, IgnoreReason::Duplicate].contains(reason))
        );
        [0, 1].map(|index| ignored[index] == IgnoreReason::Duplicate)
    };
    assert_eq!(drops(&mut world), [false, false]);
    let copy = builders::record_copy(&world, &everyone, &action, &[0, 2, 3]).encode();
    let whole = builders::certified_record(&world, &everyone, &action, &[0, 2, 3])
        .to_value()
        .encode();
    for (plaintext, expected) in [
        (builders::proposal(&action), [false, false]),
        (copy, [true, false]),
        (whole, [true, true]),
    ] {
        let message = sealed_message(&mut world, &everyone, 3, &plaintext);
        assert_eq!(publish_and_collect_ignored(&mut world, &everyone, &[message]), []);
        assert_eq!(drops(&mut world), expected);
    }
}

#[test]
fn a_bogus_message_with_the_same_hint_does_not_suppress_a_genuine_record_copy() {
    let (mut world, everyone) = world_with_genesis(4);
    world.crash(3);
    let action = builders::post(&world, &everyone, 3, "second");
    let record = builders::record_hash_for(&everyone, &action);
    let lie = HintedMessage::new(MessageKindHint::Copy(record), Vec::new());
    let proposal = sealed_message(&mut world, &everyone, 3, &builders::proposal(&action));
    assert_eq!(
        publish_and_collect_ignored(&mut world, &everyone, &[proposal, lie]),
        [OPENED]
    );
    // Member 1 cannot stage the record without the author's signature, and the others have no quorum without
    // member 1's vote.
    let signature = builders::signature(&world, 3, action.hash());
    let hidden = world.seal_outer_except(3, &everyone, &signature.encoded().to_canonical_bytes(), &[1]);
    world.inject(&everyone, hidden);
    world.settle();
    for member in 0..3 {
        assert_eq!(world.chain(member, &everyone)[1..], [record]);
    }
    let signatures = &world.history(1, &everyone)[1].action_signatures;
    assert!(signatures.contains_key(&world.members[3].id()));
}

#[test]
fn messages_are_not_dropped_based_on_their_hints_during_recovery() {
    let (mut world, everyone) = world_with_genesis(3);
    let head = world.chain(0, &everyone)[0];
    world.lose_unread(1, &everyone);
    let known = [
        empty_message(MessageKindHint::Copy(head)),
        empty_message(MessageKindHint::Head(head)),
    ];
    assert_eq!(
        publish_and_collect_ignored(&mut world, &everyone, &known),
        [OPENED, OPENED]
    );
}

#[test]
fn a_false_hint_does_not_suppress_the_genuine_message_or_the_rest_of_its_envelope() {
    let (mut world, everyone) = world_with_genesis(3);
    let head = world.chain(0, &everyone)[0];
    let action = builders::post(&world, &everyone, 2, "second");
    let proposal = sealed_message(&mut world, &everyone, 2, &builders::proposal(&action));
    let under = |hint| HintedMessage::new(hint, proposal.wire_form().to_vec());
    let lies = [
        MessageKindHint::Head(head),
        MessageKindHint::Other,
        MessageKindHint::Signature(action.hash()),
    ]
    .map(under);
    let false_hint = IgnoreReason::Outer(OuterMessageError::FalseHint);
    assert_eq!(
        publish_and_collect_ignored(&mut world, &everyone, &lies),
        [IgnoreReason::Duplicate, false_hint.clone(), false_hint.clone()]
    );
    assert!(world.members[1].transmits.is_empty());
    let both = [under(MessageKindHint::Other), proposal.clone()];
    assert_eq!(
        publish_and_collect_ignored(&mut world, &everyone, &both),
        [false_hint]
    );
    assert_eq!(world.members[1].transmits.len(), 1, "it signs");
}

#[test]
fn a_catch_up_request_replayed_in_another_envelope_is_not_answered_again() {
    let (mut world, everyone) = world_with_genesis(3);
    world.lose_unread(0, &everyone);
    let asking = world.members[0].transmits.pop_front().unwrap();
    let request = world.hinted_message(&everyone, &asking.messages[0]);
    assert_eq!(
        publish_and_collect_ignored(&mut world, &everyone, std::slice::from_ref(&request)),
        []
    );
    while world.transmit_one(1) {}
    while world.deliver_one(1) {}
    assert_eq!(
        publish_and_collect_ignored(
            &mut world,
            &everyone,
            &[empty_message(MessageKindHint::Other), request]
        ),
        [OPENED, IgnoreReason::KnownMessage]
    );
    assert!(world.members[1].transmits.is_empty());
}

#[test]
fn an_exhausted_quota_pauses_reading_partway_through_an_envelope_until_it_is_renewed() {
    let (mut world, everyone) = world_with_genesis(4);
    world.set_policy(1, |policy| policy.contact_bytes = 1);
    world.choose(1, ConsentChoice::Accept(everyone.clone()));
    while world.deliver_one(1) {}
    let second = builders::post(&world, &everyone, 3, "uses up the quota");
    let whole = builders::certified_record(&world, &everyone, &second, &[0, 2, 3]);
    let position = (*whole.record().hash(), *whole.record().anchor_hash());
    let third = builders::post_at(&world, &everyone, 3, "waits", position);
    let messages = [whole.to_value().encode(), builders::proposal(&third)];
    let messages = messages.map(|plaintext| sealed_message(&mut world, &everyone, 3, &plaintext));
    assert_eq!(
        publish_and_collect_ignored(&mut world, &everyone, &messages),
        [IgnoreReason::NoRoom]
    );
    assert_eq!(world.chain(1, &everyone).len(), 2);
    let is_proposed = |world: &World| {
        let post = third.post_intent().post_id;
        world.members[1]
            .progress
            .iter()
            .any(|report| report.intent.post_id == post)
    };
    assert!(!is_proposed(&world));
    world.choose(1, ConsentChoice::Accept(everyone.clone()));
    while world.deliver_one(1) {}
    assert!(is_proposed(&world));
}
