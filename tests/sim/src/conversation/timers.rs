//! Fires the engines' timers, also after a member's clock has jumped.

use conclave_conversation::engine::{Engine, Input, TimerId};

use super::world::{ScheduledEvent, World};

impl World {
    pub(super) fn fire_timer(&mut self, member: usize, life: u32, id: TimerId, set: u64) {
        if !self.is_alive(member, life) {
            return;
        }
        match self.members[member].timers.get(&id) {
            Some((found, at_ms)) if *found == set => {
                let delay = self.members[member].delay_until_us(*at_ms, self.now_us);
                if delay > 0 {
                    // The member's clock has jumped backwards since the timer was set, so reschedule the
                    // timer.
                    return self.schedule(
                        delay,
                        ScheduledEvent::Timer {
                            member,
                            life,
                            id,
                            set,
                        },
                    );
                }
            }
            _ => return,
        }
        self.members[member].timers.remove(&id);
        if id == TimerId::Commit {
            self.members[member].batch.force_commit();
        }
        if id == TimerId::CacheTick {
            let step = self.step_with_heads(Engine::tick_cache);
            self.inputs += 1;
            self.members[member].batch.add(step);
            return self.open_batch(member);
        }
        self.handle_input(member, Input::Timer(id));
    }

    pub(super) fn jump_clock(&mut self, member: usize, jump_ms: i64) {
        self.members[member].clock_ms += jump_ms;
        let life = self.members[member].life;
        let timers: Vec<_> = self.members[member]
            .timers
            .iter()
            .map(|(id, timer)| (*id, *timer))
            .collect();
        for (id, (set, at_ms)) in timers {
            let delay = self.members[member].delay_until_us(at_ms, self.now_us);
            self.schedule(
                delay,
                ScheduledEvent::Timer {
                    member,
                    life,
                    id,
                    set,
                },
            );
        }
    }
}
