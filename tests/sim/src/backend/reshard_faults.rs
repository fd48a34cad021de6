//! Schedules faults during a reshard. A reshard needs hundreds of consecutive successful calls, so at a
//! constant fault rate it would not switch to the new shard count until faults had stopped. To avoid that, a
//! failed command may start a calm period without faults. The reshard's freeze step usually ends the calm
//! period.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
};

use conclave_topiclog::messages::command::CommandMessageBody;

use super::{
    reshard_checks,
    world::{MILLI_NS, World},
};

/// The maximum length of a calm period without faults, in virtual milliseconds.
const CALM_MS_MAX: u64 = 30_000;

#[derive(Default)]
pub(super) struct ReshardFaults {
    has_started: Cell<bool>,
    /// The virtual time until which no faults are injected.
    calm_until_ns: Cell<u64>,
    /// Maps the id of each reshard that has reached its freeze step to whether faults were enabled during its
    /// pause.
    pauses: RefCell<BTreeMap<String, bool>>,
}

impl ReshardFaults {
    /// Usually ends the calm period at a reshard's first freeze step, and runs the checks that precede a
    /// switch. Call this before an object receives a reshard step.
    pub(super) fn before_step(&self, world: &World, request: &[u8]) {
        self.has_started.set(true);
        let request = CommandMessageBody::decode(request.to_vec().into())
            .expect("a step")
            .fields;
        if request["step"] == "Freeze" {
            self.pauses
                .borrow_mut()
                .entry(request["plan"]["id"].to_string())
                .or_insert_with(|| {
                    if world.random.chance(900) {
                        self.calm_until_ns.set(0);
                    }
                    world.are_faults_on() && !self.is_calm(world)
                });
        }
        if request["step"].get("Switch").is_some() {
            reshard_checks::check_before_switch(world, &request["plan"]);
        }
    }

    /// Starts a calm period without faults, with a probability of 50%. Call this when the operator's reshard
    /// command has failed.
    pub(super) fn after_failure(&self, world: &World) {
        if world.random.chance(500) {
            let calm_ns = world.random.between(0, CALM_MS_MAX) * MILLI_NS;
            self.calm_until_ns.set(world.executor.now_ns() + calm_ns);
        }
    }

    pub(super) fn is_calm(&self, world: &World) -> bool {
        world.executor.now_ns() < self.calm_until_ns.get()
    }

    /// Returns whether any object has received a reshard step.
    pub(super) fn has_started(&self) -> bool {
        self.has_started.get()
    }

    /// Returns the total number of reshard pauses and the number that had faults enabled, so that the report
    /// shows what the run covered. Zero counts are omitted.
    pub(super) fn counts(&self) -> Vec<(String, u64)> {
        let pauses = self.pauses.borrow();
        let under_faults = pauses.values().filter(|had_faults| **had_faults).count();
        let counts = [("pauses", pauses.len()), ("pauses under faults", under_faults)];
        let counts = counts.into_iter().filter(|(_, count)| *count > 0);
        counts
            .map(|(name, count)| (name.to_owned(), count as u64))
            .collect()
    }
}
