//! Injects random background faults: objects crash, hibernate or are replaced, Workers restart, clocks jump.

use std::rc::Rc;

use super::{edge::Edge, faults::Fault, world::World};

/// The maximum clock error: ten minutes.
const CLOCK_OFFSET_NS_MAX: i64 = 600_000_000_000;

/// Runs until faults stop.
pub(super) async fn run(world: Rc<World>, edges: Rc<Vec<Edge>>) {
    while world.are_faults_on() {
        let pause_ms = world.random.between(10, 400);
        world.sleep_ms(pause_ms).await;
        for object in world.objects() {
            if world.strikes(Fault::Hibernate) {
                object.hibernate(&world);
            }
            if world.strikes(Fault::Succeed) {
                object.succeed(&world);
            }
            // Twelve tries, so that idle objects crash too. Busy objects get a try at every await.
            if (0..12).any(|_| world.strikes(Fault::Crash)) {
                object.break_down(&world);
            }
            if world.strikes(Fault::Clock) {
                object.clock_offset_ns.set(jump(&world));
            }
        }
        for edge in edges.iter() {
            if world.strikes(Fault::Edge) {
                edge.restart();
            }
            if world.strikes(Fault::Clock) {
                edge.set_clock_offset_ns(jump(&world));
            }
        }
    }
}

fn jump(world: &World) -> i64 {
    let span = CLOCK_OFFSET_NS_MAX.unsigned_abs();
    let sampled = world.random.between(0, 2 * span);
    i64::try_from(sampled).unwrap_or(0) - CLOCK_OFFSET_NS_MAX
}
