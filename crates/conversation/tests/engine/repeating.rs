//! Tests that repeating a send with the same host-generated post id creates only one post.

use conclave_conversation::engine::SendError;
use conclave_conversation::values::PostId;

use super::world::World;

const POST: PostId = PostId::from_bytes([7; 32]);

#[test]
fn repeating_a_pending_send_creates_one_post_and_the_latest_caller_gets_the_result() {
    let mut world = World::new(2);
    let pair = world.everyone();
    let first = world.send_as(Some(POST), 0, &pair, "once");
    let again = world.send_as(Some(POST), 0, &pair, "once");
    let pending = SendError::DeliveryPending { post_id: POST };
    assert_eq!(world.members[0].sent[&first], Err(pending));
    world.settle();
    assert_eq!(world.members[0].sent[&again].as_ref().unwrap().post_id, POST);
    assert_eq!(world.history(0, &pair).len(), 1);
    assert_eq!(world.members[1].texts(), ["once"]);
}

// CONV-D11
#[test]
fn repeating_a_pending_send_after_a_restart_creates_only_one_post() {
    let mut world = World::new(2);
    let pair = world.everyone();
    world.send_as(Some(POST), 0, &pair, "once");
    world.restart(0);
    let again = world.send_as(Some(POST), 0, &pair, "once");
    world.settle();
    assert_eq!(world.members[0].sent[&again].as_ref().unwrap().post_id, POST);
    assert_eq!(world.history(1, &pair).len(), 1);
}

#[test]
fn repeating_a_certified_send_returns_the_original_result_even_after_a_restart() {
    let mut world = World::new(2);
    let pair = world.everyone();
    let first = world.send_as(Some(POST), 0, &pair, "once");
    world.settle();
    let made = world.members[0].sent[&first].clone();
    let rows = world.members[0].store.snapshot();
    for _ in 0..2 {
        let again = world.send_as(Some(POST), 0, &pair, "once");
        assert!(made.is_ok());
        assert_eq!(world.members[0].sent[&again], made);
        assert!(world.members[0].transmits.is_empty());
        assert_eq!(world.members[0].store.snapshot(), rows);
        world.restart(0);
    }
}

// CONV-D08
#[test]
fn reusing_a_post_id_with_different_content_or_recipients_fails_without_storing_anything() {
    let mut world = World::new(3);
    let pair = world.membership(&[0, 1]);
    let everyone = world.everyone();
    world.send_as(Some(POST), 0, &pair, "once");
    let differs = Err(SendError::PostDiffers { post_id: POST });
    for _ in 0..2 {
        let rows = world.members[0].store.snapshot();
        let content = world.send_as(Some(POST), 0, &pair, "twice");
        let address = world.send_as(Some(POST), 0, &everyone, "once");
        assert_eq!(world.members[0].sent[&content], differs);
        assert_eq!(world.members[0].sent[&address], differs);
        assert_eq!(world.members[0].store.snapshot(), rows);
        world.settle();
    }
}
