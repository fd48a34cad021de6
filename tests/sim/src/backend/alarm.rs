//! Simulates an object's alarm. It becomes durable with the surrounding writes, and is retried a few times if
//! it fails.

use std::rc::Rc;

use super::{
    bugs::Bug,
    faults::Fault,
    object::Object,
    run::Work,
    world::{MILLI_NS, World},
};

/// The maximum number of attempts to run an alarm, including the first.
const ALARM_ATTEMPTS: u32 = 6;

impl Object {
    /// Schedules the durable alarm, unless it is already scheduled.
    pub(super) fn arm(self: &Rc<Self>, world: &Rc<World>) {
        let Some(at_ms) = self.disk.alarm_ms() else { return };
        if world.has(Bug::AlarmsForgotten) {
            return;
        }
        if self.armed_ms.replace(Some(at_ms)) == Some(at_ms) {
            return;
        }
        let object = Rc::clone(self);
        let world = Rc::clone(world);
        let wait_ms = at_ms.saturating_sub(self.clock_ns(&world) / MILLI_NS);
        let late_ms = match world.strikes(Fault::Alarm) {
            true => world.random.between(1, 30_000),
            false => 0,
        };
        let twice = world.strikes(Fault::Alarm);
        let executor = Rc::clone(&world);
        executor.executor.spawn(async move {
            world.sleep_ms(wait_ms + late_ms).await;
            if object.armed_ms.get() != Some(at_ms) {
                return;
            }
            // A test that sets the clock back arms the alarm again, for later.
            let is_early = world.script.is_active.get() && world.wall_ns() / MILLI_NS < at_ms;
            if is_early || world.script.silent_alarms.borrow().contains(&object.name) {
                return;
            }
            object.armed_ms.set(None);
            object.disk.clear_alarm();
            object.fire(&world).await;
            if twice {
                object.fire(&world).await;
            }
        });
    }

    /// Reschedules the alarm after time was skipped, so that it fires if it is now due.
    pub(super) fn hear_of_skipped_time(self: &Rc<Self>, world: &Rc<World>) {
        self.armed_ms.set(None);
        self.arm(world);
    }

    /// Runs the alarm until it succeeds; after some failures the platform forgets it.
    async fn fire(self: &Rc<Self>, world: &Rc<World>) {
        for attempt in 0..ALARM_ATTEMPTS {
            if attempt > 0 {
                world.sleep_ms(2_000 << attempt).await;
            }
            let run = self.open(world);
            run.view.alarm_fires();
            let program = run.program();
            let gate = Rc::clone(&run);
            let work = async move {
                let Some(host) = program else { return false };
                host.alarm().await.is_ok() && gate.wait_until_durable().await.is_ok()
            };
            if self.guard(world, &run, Work::Request, work).await == Some(true) {
                return;
            }
        }
        world.note(format!("the alarm of {:?} is forgotten", self.name));
    }
}
