//! Spreads the faults over a reshard. It needs hundreds of calls in a row, so under steady faults it would
//! only switch once they have stopped. Instead, a failed command may bring a calm spell, and a freeze usually
//! ends that.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
};

use conclave_topiclog::command::CommandMessageBody;

use super::{
    reshard_checks,
    world::{MILLI_NS, World},
};

/// The longest calm spell, in virtual milliseconds.
const CALM_MS_MAX: u64 = 30_000;

#[derive(Default)]
pub(super) struct ReshardFaults {
    has_started: Cell<bool>,
    /// The virtual time until which no fault strikes.
    calm_until_ns: Cell<u64>,
    /// For each reshard that has come to its pause, by its id: whether faults could strike in it.
    pauses: RefCell<BTreeMap<String, bool>>,
}

impl ReshardFaults {
    /// Call it before an object receives a step.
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

    /// Call it when the operator's command has failed.
    pub(super) fn after_failure(&self, world: &World) {
        if world.random.chance(500) {
            let calm_ns = world.random.between(0, CALM_MS_MAX) * MILLI_NS;
            self.calm_until_ns.set(world.executor.now_ns() + calm_ns);
        }
    }

    pub(super) fn is_calm(&self, world: &World) -> bool {
        world.executor.now_ns() < self.calm_until_ns.get()
    }

    /// Whether any object has received a step.
    pub(super) fn has_started(&self) -> bool {
        self.has_started.get()
    }

    /// For the report, so that a run shows what it has tried. Empty without a pause.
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
