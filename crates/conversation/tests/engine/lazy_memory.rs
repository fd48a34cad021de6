//! Tests that other agents' content takes up bounded memory in a lazy engine, which loads its conversations
//! on demand. Member 0 runs it.

use conclave_conversation::engine::limits::PARTIES_TO_FILL_CACHE;
use conclave_conversation::engine::timing::{QUIET_MS, TICK_MS};
use conclave_conversation::engine::{CacheEvent, CacheInput, DeliveredMessage, Input, TimerId};
use conclave_conversation::membership::Membership;
use conclave_conversation::store::MemoryStore;

use super::lazy::{run, send_cache_input, send_webhook, sleep, wake, world_with_peers};
use super::world::World;

#[test]
fn a_delivery_refers_to_the_stored_message_which_is_readable_after_unloading() {
    let (mut world, directs) = world_with_peers(1);
    wake(&mut world);
    world.send(1, &directs[0], "waiting");
    send_webhook(&mut world, &directs[0]);
    run(&mut world, TICK_MS);
    // After a crash, loading the conversation delivers the message again.
    world.crash(0);
    wake(&mut world);
    world.unload_all(0);
    assert_eq!(world.members[0].texts(), ["waiting", "waiting"]);
    for delivery in &world.members[0].delivered {
        assert!(matches!(delivery.message, DeliveredMessage::Stored { .. }));
        assert!(delivery.canonical_message(&MemoryStore::new()).is_err());
    }
}

mod thorough {
    use super::*;

    /// The number of agents that flood member 0 with post notices. The cache fits the notices of all but
    /// three of them: one more agent is allowed to exceed the cache limit, and the conversations of the last
    /// two do not fit.
    const FLOODERS: usize = PARTIES_TO_FILL_CACHE + 3;
    const NOTICES: usize = 32;

    fn is_loaded(world: &World, direct: &Membership) -> bool {
        world.engine(0).membership(direct.conversation_id()).is_some()
    }

    #[test]
    fn conversations_flooded_with_post_notices_take_turns_in_the_cache() {
        let (mut world, directs) = world_with_peers(FLOODERS + 1);
        let (light, floods) = directs.split_last().unwrap();
        for (peer, direct) in (1..).zip(&directs) {
            for _ in 0..if direct == light { 1 } else { NOTICES } {
                world.post(peer, direct, &"x".repeat(32_000));
            }
            world.crash(peer);
        }
        let loaded = |world: &World| floods.iter().filter(|flood| is_loaded(world, flood)).count();

        // First load the conversations explicitly. Their post notices arrive only after they are loaded, and
        // the conversation with a single post is loaded last.
        wake(&mut world);
        for direct in &directs {
            send_cache_input(&mut world, CacheInput::Load(*direct.conversation_id()));
        }
        world.settle();
        assert!(world.engine(0).is_cache_overfull());
        world.handle(0, Input::Timer(TimerId::CacheTick));
        assert!(!world.engine(0).is_cache_overfull());
        assert_eq!((loaded(&world), is_loaded(&world, light)), (FLOODERS - 2, true));
        sleep(&mut world);

        // Then let the engine schedule the loads in response to webhooks. This time the post notices are
        // already in the store.
        wake(&mut world);
        run(&mut world, 2 * QUIET_MS);
        world.members[0].cache_events.clear();
        for direct in &directs {
            send_webhook(&mut world, direct);
        }
        run(&mut world, QUIET_MS);
        let mut now = 0;
        let mut most = 0;
        let mut seen = Vec::new();
        for event in &world.members[0].cache_events {
            match event {
                CacheEvent::Loaded(id) if id != light.conversation_id() => {
                    now += 1;
                    seen.push(*id);
                }
                CacheEvent::Unloaded { conversation_id, .. }
                    if conversation_id != light.conversation_id() =>
                {
                    now -= 1
                }
                _ => {}
            }
            most = most.max(now);
        }
        assert_eq!(most, PARTIES_TO_FILL_CACHE);
        assert!(floods.iter().all(|flood| seen.contains(flood.conversation_id())));
    }
}
