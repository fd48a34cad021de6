//! Simulates a Durable Object's alarm. Setting the alarm becomes durable together with the surrounding
//! writes, and a failed alarm handler is retried a few times.

use std::rc::Rc;

use super::{
    bugs::Bug,
    faults::Fault,
    object::Object,
    object_run::WorkKind,
    world::{MILLI_NS, World},
};

/// The maximum number of attempts to run an alarm, including the first.
const ALARM_ATTEMPTS: u32 = 6;

impl Object {
    /// Schedules the durable alarm, unless it is already scheduled.
    pub(super) fn schedule_alarm(self: &Rc<Self>, world: &Rc<World>) {
        let Some(at_ms) = self.disk.alarm_ms() else { return };
        if world.has_bug(Bug::AlarmsForgotten) {
            return;
        }
        if self.armed_ms.replace(Some(at_ms)) == Some(at_ms) {
            return;
        }
        let object = Rc::clone(self);
        let world = Rc::clone(world);
        let wait_ms = at_ms.saturating_sub(self.clock_ns(&world) / MILLI_NS);
        let late_ms = match world.should_inject(Fault::Alarm) {
            true => world.random.between(1, 30_000),
            false => 0,
        };
        let twice = world.should_inject(Fault::Alarm);
        let executor = Rc::clone(&world);
        executor.executor.spawn(async move {
            world.sleep_ms(wait_ms + late_ms).await;
            if object.armed_ms.get() != Some(at_ms) {
                return;
            }
            // A test may have set the clock back. The test then reschedules the alarm, so it must not fire
            // early here.
            let is_early = world.script.is_active.get() && world.wall_ns() / MILLI_NS < at_ms;
            if is_early || world.script.silent_alarms.borrow().contains(&object.name) {
                return;
            }
            object.armed_ms.set(None);
            object.disk.clear_alarm();
            object.fire_alarm(&world).await;
            if twice {
                object.fire_alarm(&world).await;
            }
        });
    }

    /// Reschedules the alarm after time was skipped, so that it fires if it is now due.
    pub(super) fn reschedule_alarm(self: &Rc<Self>, world: &Rc<World>) {
        self.armed_ms.set(None);
        self.schedule_alarm(world);
    }

    /// Runs the alarm handler and retries it with backoff. Like the real platform, drops the alarm after
    /// `ALARM_ATTEMPTS` failures.
    async fn fire_alarm(self: &Rc<Self>, world: &Rc<World>) {
        for attempt in 0..ALARM_ATTEMPTS {
            if attempt > 0 {
                world.sleep_ms(2_000 << attempt).await;
            }
            let run = self.current_or_new_run(world);
            run.view.on_alarm_fired();
            let program = run.program();
            let gate = Rc::clone(&run);
            let work = async move {
                let Some(host) = program else { return false };
                host.on_alarm().await.is_ok() && gate.wait_until_durable().await.is_ok()
            };
            if self.with_crash_points(world, &run, WorkKind::Request, work).await == Some(true) {
                return;
            }
        }
        world.add_note(format!("the alarm of {:?} is forgotten", self.name));
    }
}
