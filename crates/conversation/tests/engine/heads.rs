//! Tests how members sign statements of where the history ends, for inclusion in an export. Member 0 creates
//! the export.

use conclave_conversation::binding::{
    HeadMessage, HeadSignerRole, HeadStatement, HistoryHead, PendingPostSummary, RetentionEpoch,
};
use conclave_conversation::engine::limits::HEAD_RESPONSE_INTERVAL_MS;
use conclave_conversation::engine::{Input, SignedHeads};
use conclave_conversation::values::ClosedSchemaValue;

use super::builders;
use super::world::World;

fn world_with_genesis() -> World {
    let mut world = World::new(4);
    assert!(world.post(0, &world.everyone(), "first"));
    world
}

fn request_heads(world: &mut World, member_mask: u32) {
    let conversation_id = *world.everyone().conversation_id();
    world.handle(
        0,
        Input::RequestHeads {
            conversation_id,
            member_mask,
        },
    );
    world.settle();
}

fn signed_heads(world: &World, since_ms: u64) -> SignedHeads {
    world
        .engine(0)
        .sign_head(world.everyone().conversation_id(), since_ms, world.now_ms)
        .unwrap()
}

fn publish(world: &mut World, statement: HeadStatement) {
    let envelope = world
        .keys(&world.everyone())
        .seal_publication(RetentionEpoch::NONE, &HeadMessage::Response(statement).encode());
    world.router.append(envelope, None);
    world.settle();
}

#[test]
fn requested_members_sign_the_head_and_a_later_export_needs_fresh_confirmations() {
    let mut world = world_with_genesis();
    request_heads(&mut world, 0b0110);
    let SignedHeads {
        own, confirmations, ..
    } = signed_heads(&world, world.now_ms);
    let heads: Vec<_> = confirmations
        .iter()
        .map(|statement| (statement.member, statement.head))
        .collect();
    assert_eq!(heads, [1, 2].map(|member| (world.members[member].id(), own.head)));
    assert_eq!(own.head.records, 1);
    assert_eq!(signed_heads(&world, world.now_ms + 1).confirmations, []);
}

#[test]
fn a_member_that_was_offline_reads_newer_posts_before_signing_the_head() {
    let mut world = world_with_genesis();
    world.members[3].online = false;
    request_heads(&mut world, 0b1000);
    assert!(world.post(0, &world.everyone(), "after the request"));
    world.members[3].online = true;
    world.settle();
    assert_eq!(signed_heads(&world, 0).confirmations[0].head.records, 2);
}

#[test]
fn a_members_signed_history_confirmation_counts_its_own_unfinished_post() {
    let mut world = world_with_genesis();
    (world.members[2].online, world.members[3].online) = (false, false);
    assert!(!world.post(1, &world.everyone(), "I cancel"));
    request_heads(&mut world, 0b0010);
    let SignedHeads {
        own, confirmations, ..
    } = signed_heads(&world, 0);
    let unfinished = PendingPostSummary {
        unfinished: 1,
        is_staged: false,
    };
    assert_eq!(confirmations[0].pending, unfinished);
    assert_eq!(own.pending, PendingPostSummary::default());
}

#[test]
fn a_member_that_confirms_the_end_of_the_history_reports_its_uncertified_record() {
    let mut world = world_with_genesis();
    let everyone = world.everyone();
    (world.members[2].online, world.members[3].online) = (false, false);
    let action = builders::post(&world, &everyone, 2, "certified elsewhere");
    let copy = builders::record_copy(&world, &everyone, &action, &[0, 2, 3]);
    let message = world.seal_outer(2, &everyone, &copy.encode());
    world.inject(&everyone, message);
    world.settle();
    request_heads(&mut world, 0b0010);
    let SignedHeads {
        own, confirmations, ..
    } = signed_heads(&world, 0);
    let staged = PendingPostSummary {
        unfinished: 0,
        is_staged: true,
    };
    assert_eq!([own.pending, confirmations[0].pending], [staged; 2]);
}

#[test]
fn a_member_that_may_have_missed_posts_does_not_sign_the_head() {
    let mut world = world_with_genesis();
    (world.members[1].online, world.members[2].online) = (false, false);
    let conversation_id = *world.everyone().conversation_id();
    world.handle(3, Input::FeedGap { conversation_id });
    request_heads(&mut world, 0b1000);
    assert_eq!(signed_heads(&world, 0).confirmations, []);
}

#[test]
fn a_flood_of_head_requests_is_answered_only_once_per_interval() {
    let mut world = world_with_genesis();
    let before = world.router.log.len();
    for _ in 0..20 {
        request_heads(&mut world, 0b0010);
        world.now_ms += HEAD_RESPONSE_INTERVAL_MS / 10;
    }
    // Each request is published with a nudge (an empty envelope that wakes sleeping agents), so it counts
    // twice.
    assert_eq!(world.router.log.len() - before, 2 * 20 + 2 * 2);
}

#[test]
fn forged_replayed_and_unknown_head_statements_are_not_counted_as_confirmations() {
    let mut world = world_with_genesis();
    request_heads(&mut world, 0b0010);
    let honest = signed_heads(&world, 0).confirmations[0];
    let sign = |member: usize, head| {
        HeadStatement::sign(
            HeadSignerRole::Confirmer,
            &world.everyone(),
            head,
            PendingPostSummary::default(),
            0,
            &world.members[member].agent.key,
        )
        .unwrap()
    };
    let forged = HeadStatement {
        member: world.members[2].id(),
        ..honest
    };
    for statement in [
        forged,
        sign(1, honest.head),
        sign(
            3,
            HistoryHead {
                records: 2,
                ..honest.head
            },
        ),
    ] {
        publish(&mut world, statement);
    }
    let result = signed_heads(&world, 0);
    assert_eq!(result.confirmations, [honest]);
    assert_eq!(result.differing, [world.members[3].id()]);
}
