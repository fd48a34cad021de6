//! Tests deliveries to the host, their acknowledgment and their replay.

use conclave_conversation::engine::{AcknowledgeError, Effect, Input};
use conclave_conversation::values::DeliveryToken;

use super::scenario::deliveries;
use super::world::World;

// CONV-M01
#[test]
fn a_post_is_delivered_once_to_each_member_except_its_author() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    world.send(0, &everyone, "hello");
    world.settle();
    let record = world.chain(0, &everyone)[0];
    assert!(deliveries(&world, 0).is_empty());
    for member in 1..3 {
        let [(record_hash, state)] = deliveries(&world, member)[..] else {
            panic!("one delivery")
        };
        assert_eq!(record_hash, record);
        assert_eq!(
            state.delivery_token,
            world.members[member].delivered[0].delivery_token
        );
        assert_eq!(world.members[member].delivered.len(), 1);
    }
}

// CONV-M02, CONV-M04, CONV-M05
#[test]
fn an_unacknowledged_delivery_is_repeated_unchanged_after_a_restart() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.send(0, &pair, "one");
    world.settle();
    world.send(0, &pair, "two");
    world.settle();
    let before = world.members[1].delivered.clone();
    assert_eq!(before.len(), 2);
    for delivery in &before {
        let token = delivery.delivery_token.to_string();
        assert!(token.starts_with("dlv_") && token.len() == 4 + 43);
        assert_eq!(token.parse(), Ok(delivery.delivery_token));
    }
    // The host's callback failed, so nothing is acknowledged. Every restart repeats the deliveries in order.
    for _ in 0..2 {
        world.members[1].delivered.clear();
        world.restart(1);
        assert_eq!(world.members[1].delivered, before);
    }
    world.acknowledge(1, &before[0]);
    world.members[1].delivered.clear();
    world.restart(1);
    assert_eq!(world.members[1].delivered, before[1..]);
}

// CONV-M03
#[test]
fn acknowledge_is_idempotent_and_rejects_an_unknown_token() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.send(0, &pair, "one");
    world.settle();
    let delivery = world.members[1].delivered[0].clone();
    world.acknowledge(1, &delivery);
    assert!(
        deliveries(&world, 1)[0].1.acknowledged,
        "the token stays in its record"
    );
    let delivery_token = delivery.delivery_token;
    let again = world.step(1, Input::Acknowledge { delivery_token });
    assert!(again.transitions.is_empty());
    assert_eq!(
        again.effects,
        [Effect::Acknowledged {
            delivery_token,
            result: Ok(())
        }]
    );
    world.restart(1);
    let again = world.step(1, Input::Acknowledge { delivery_token });
    assert_eq!(
        again.effects,
        [Effect::Acknowledged {
            delivery_token,
            result: Ok(())
        }]
    );
    let delivery_token = DeliveryToken::from_bytes([9; 32]);
    let unknown = world.step(1, Input::Acknowledge { delivery_token });
    let result = Err(AcknowledgeError::UnknownDelivery);
    assert_eq!(
        unknown.effects,
        [Effect::Acknowledged {
            delivery_token,
            result
        }]
    );
}

// CONV-M06
#[test]
fn deliveries_follow_commit_order_and_a_stalled_conversation_does_not_block_others() {
    let mut world = World::new(4);
    let everyone = world.everyone();
    let pair = world.membership(&[0, 1]);
    world.send(0, &everyone, "group 1");
    world.settle();
    world.crash(2);
    world.crash(3);
    world.send(0, &everyone, "stalled");
    world.settle();
    for text in ["pair 1", "pair 2", "pair 3"] {
        world.send(0, &pair, text);
    }
    world.settle();
    assert_eq!(
        world.members[1].texts(),
        ["group 1", "pair 1", "pair 2", "pair 3"]
    );
    let numbers: Vec<_> = world.members[1]
        .delivered
        .iter()
        .map(|delivery| delivery.delivery_sequence)
        .collect();
    assert_eq!(numbers, [0, 1, 2, 3]);
    world.check_invariants(&pair);
}

// CONV-M07
#[test]
fn a_delivery_includes_the_direct_address_or_the_full_group_address() {
    let mut world = World::new(3);
    let everyone = world.everyone();
    let pair = world.membership(&[0, 1]);
    world.send(0, &pair, "direct");
    world.send(0, &everyone, "group");
    world.settle();
    let of = |text: &str| -> serde_json::Value {
        let member = &world.members[1];
        let mut messages = member
            .delivered
            .iter()
            .map(|delivery| delivery.canonical_message(&member.store).unwrap());
        serde_json::from_str(
            &messages
                .find(|message| super::world::message_text(message) == text)
                .unwrap(),
        )
        .unwrap()
    };
    let sender = format!("agent:{}", world.members[0].agent.card.agent_name());
    let direct = of("direct");
    assert_eq!(direct["kind"], "direct");
    assert_eq!(direct["address"], sender);
    assert_eq!(direct["sender"], sender);
    assert!(direct.get("members").is_none());
    let group = of("group");
    assert_eq!(group["kind"], "group");
    assert_eq!(group["address"], "group:agent-0,agent-1,agent-2");
    assert_eq!(group["sender"], sender);
    assert_eq!(
        group["members"],
        serde_json::json!(["agent:agent-0", "agent:agent-1", "agent:agent-2"])
    );
}

// CONV-M10
#[test]
fn after_a_restart_the_host_receives_the_backlog_once_and_before_new_posts() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.send(0, &pair, "backlog");
    world.settle();
    world.restart(1);
    world.members[1].delivered.drain(..1);
    world.send(0, &pair, "live");
    world.settle();
    assert_eq!(world.members[1].texts(), ["backlog", "live"]);
}
