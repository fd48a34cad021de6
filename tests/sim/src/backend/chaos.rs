//! Injects random background faults: objects crash, hibernate or are replaced, Workers restart, clocks jump.

use std::rc::Rc;

use super::{edge::Edge, faults::Fault, world::World};

/// The maximum clock error: ten minutes.
const CLOCK_OFFSET_NS_MAX: i64 = 600_000_000_000;

/// Injects background faults at random intervals until fault injection is turned off.
pub(super) async fn run(world: Rc<World>, edges: Rc<Vec<Edge>>) {
    while world.are_faults_on() {
        let pause_ms = world.random.between(10, 400);
        world.sleep_ms(pause_ms).await;
        for object in world.objects() {
            if world.should_inject(Fault::Hibernate) {
                object.hibernate(&world);
            }
            if world.should_inject(Fault::Succeed) {
                object.replace_run(&world);
            }
            // Give each object twelve chances to crash, so that idle objects crash too. Busy objects also
            // have a chance to crash at every await point.
            if (0..12).any(|_| world.should_inject(Fault::Crash)) {
                object.crash(&world);
            }
            if world.should_inject(Fault::Clock) {
                object.clock_offset_ns.set(random_clock_offset_ns(&world));
            }
        }
        for edge in edges.iter() {
            if world.should_inject(Fault::Edge) {
                edge.restart();
            }
            if world.should_inject(Fault::Clock) {
                edge.set_clock_offset_ns(random_clock_offset_ns(&world));
            }
        }
    }
}

fn random_clock_offset_ns(world: &World) -> i64 {
    let span = CLOCK_OFFSET_NS_MAX.unsigned_abs();
    let sampled = world.random.between(0, 2 * span);
    i64::try_from(sampled).unwrap_or(0) - CLOCK_OFFSET_NS_MAX
}
