//! The simulated platform of a deployment: its objects, the network between them, and their faults.

use std::{
    cell::{Cell, OnceCell, RefCell},
    collections::BTreeMap,
    pin::pin,
    rc::Rc,
};

use conclave_topiclog::{
    Configuration,
    platform::{CallError, ObjectName},
};
use futures_channel::oneshot;
use futures_util::future::{Either, select};

use super::{
    bucket::SimulatedBucket,
    bugs::Bug,
    fault_script::{CallFate, FaultScript},
    faults::{Fault, Rates},
    object::Object,
    planted_bugs::PlantedBugState,
    receivers::PushReceivers,
    reshard_faults::ReshardFaults,
    speeds::Speeds,
};
use crate::{executor::Executor, random::Random};

/// 2027-01-01 in nanoseconds since the Unix epoch.
const START_NS: u64 = 1_798_761_600_000_000_000;
pub(super) const MILLI_NS: u64 = 1_000_000;

/// The state that all parts of a simulated deployment share.
pub(super) struct World {
    pub(super) executor: Executor,
    pub(super) random: Random,
    pub(super) configuration: RefCell<Rc<Configuration>>,
    /// The shard count from the latest redirect that a client received when calling a shard directly.
    pub(super) shard_count: Cell<u32>,
    pub(super) reshard_faults: ReshardFaults,
    pub(super) bucket: SimulatedBucket,
    pub(super) receivers: PushReceivers,
    pub(super) script: FaultScript,
    /// The timing model, which is set only in a load run.
    pub(super) speeds: OnceCell<Speeds>,
    pub(super) bug: Option<Bug>,
    pub(super) bug_state: PlantedBugState,
    rates: Rates,
    are_faults_on: Cell<bool>,
    objects: RefCell<BTreeMap<ObjectName, Rc<Object>>>,
    next_socket: Cell<u64>,
    /// The total time skipped, in nanoseconds. The value wraps around when a test sets the clock back.
    skipped_ns: Cell<u64>,
    /// For each object, the virtual time until which `apply` calls to it are lost.
    blocked_until_ns: RefCell<BTreeMap<ObjectName, u64>>,
    notes: RefCell<Vec<Note>>,
}

/// A timestamped event in the deployment, recorded for the report.
#[derive(Clone, Debug)]
pub(super) struct Note {
    pub(super) at_ns: u64,
    pub(super) text: String,
}

impl World {
    pub(super) fn new(
        configuration: Configuration,
        rates: Rates,
        random: Random,
        bug: Option<Bug>,
    ) -> Rc<Self> {
        Rc::new(Self {
            executor: Executor::default(),
            random,
            shard_count: Cell::new(configuration.shard_count),
            configuration: RefCell::new(Rc::new(configuration)),
            reshard_faults: ReshardFaults::default(),
            bucket: SimulatedBucket::default(),
            receivers: PushReceivers::default(),
            script: FaultScript::default(),
            speeds: OnceCell::new(),
            bug,
            bug_state: PlantedBugState::default(),
            rates,
            are_faults_on: Cell::new(true),
            objects: RefCell::default(),
            next_socket: Cell::new(1),
            skipped_ns: Cell::new(0),
            blocked_until_ns: RefCell::default(),
            notes: RefCell::default(),
        })
    }

    pub(super) fn has_bug(&self, bug: Bug) -> bool {
        self.bug == Some(bug)
    }

    pub(super) fn configuration(&self) -> Rc<Configuration> {
        Rc::clone(&self.configuration.borrow())
    }

    /// Decides at random whether to inject `fault` now.
    pub(super) fn should_inject(&self, fault: Fault) -> bool {
        self.are_faults_on.get()
            && !self.reshard_faults.is_calm(self)
            && self.random.chance(self.rates.get(fault))
    }

    pub(super) fn are_faults_on(&self) -> bool {
        self.are_faults_on.get()
    }

    /// Returns whether `fault` has a nonzero rate in this simulation.
    pub(super) fn is_fault_enabled(&self, fault: Fault) -> bool {
        self.rates.get(fault) > 0
    }

    pub(super) fn start_faults(&self) {
        self.are_faults_on.set(true);
        self.add_note("faults start");
    }

    pub(super) fn stop_faults(&self) {
        self.are_faults_on.set(false);
        self.blocked_until_ns.borrow_mut().clear();
        self.add_note("faults stop");
    }

    /// Returns the wall-clock time without any clock skew, in nanoseconds since the Unix epoch.
    pub(super) fn wall_ns(&self) -> u64 {
        (START_NS + self.executor.now_ns()).wrapping_add(self.skipped_ns.get())
    }

    /// Moves the wall clock forward without running anything.
    pub(super) fn skip_ns(self: &Rc<Self>, nanoseconds: u64) {
        self.add_note("time passes");
        self.skipped_ns
            .set(self.skipped_ns.get().wrapping_add(nanoseconds));
        for object in self.objects() {
            object.reschedule_alarm(self);
        }
    }

    pub(super) fn add_note(&self, text: impl Into<String>) {
        let at_ns = self.executor.now_ns();
        self.notes.borrow_mut().push(Note {
            at_ns,
            text: text.into(),
        });
    }

    pub(super) fn take_notes(&self) -> Vec<Note> {
        self.notes.take()
    }

    pub(super) fn object(&self, name: ObjectName) -> Rc<Object> {
        let mut objects = self.objects.borrow_mut();
        Rc::clone(objects.entry(name).or_insert_with(|| Rc::new(Object::new(name))))
    }

    pub(super) fn objects(&self) -> Vec<Rc<Object>> {
        self.objects.borrow().values().cloned().collect()
    }

    pub(super) fn next_socket(&self) -> u64 {
        self.next_socket.replace(self.next_socket.get() + 1)
    }

    pub(super) async fn sleep_ms(&self, milliseconds: u64) {
        self.executor.sleep_ns(milliseconds * MILLI_NS).await;
    }

    /// Waits for a random network latency.
    pub(super) async fn wait_for_network(&self) {
        let latency_ns = if self.should_inject(Fault::Delay) {
            match self.random.below(8) {
                0 => self.random.between(3_000, 40_000) * MILLI_NS,
                1 | 2 => self.random.between(300, 3_000) * MILLI_NS,
                _ => self.random.between(5, 300) * MILLI_NS,
            }
        } else {
            self.random.between(50_000, 3 * MILLI_NS)
        };
        self.wait_for_io(latency_ns).await;
    }

    /// Simulates network or disk latency. In a scripted test the clock does not advance, so this yields to
    /// other tasks a few times instead.
    pub(super) async fn wait_for_io(&self, latency_ns: u64) {
        if !self.script.is_active.get() {
            return self.executor.sleep_ns(latency_ns).await;
        }
        for _ in 0..self.random.between(1, 3) {
            self.executor.sleep_ns(0).await;
        }
    }

    /// Simulates a remote call to an object. The callee runs to completion even if the caller is dropped.
    pub(super) async fn call(
        self: &Rc<Self>,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<Vec<u8>, CallError> {
        let lost = || CallError::OutcomeUnknown {
            reason: "the call was lost".to_owned(),
        };
        let fate = self.script.record_call(to, method);
        if fate == CallFate::LoseRequest {
            return Err(lost());
        }
        if fate == CallFate::Repeat || self.should_inject(Fault::Repeat) {
            drop(self.deliver_call(to, method, request.clone()));
        }
        let response = self.deliver_call(to, method, request);
        let deadline = pin!(self.sleep_ms(deadline_ms.into()));
        let Either::Left((response, _)) = select(response, deadline).await else {
            return Err(CallError::DeadlineExceeded { deadline_ms });
        };
        let response = response.map_err(|_| lost())?;
        match fate {
            CallFate::LoseResponse => return Err(lost()),
            CallFate::HoldResponse => self.script.hold_response().await,
            _ => {}
        }
        Ok(response)
    }

    /// Delivers one copy of a call in a new task, and returns a receiver for the response.
    fn deliver_call(
        self: &Rc<Self>,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
    ) -> oneshot::Receiver<Vec<u8>> {
        let (sender, receiver) = oneshot::channel();
        let world = Rc::clone(self);
        let method = method.to_owned();
        self.executor.spawn(async move {
            let response = world.try_deliver_call(to, &method, request).await;
            match response {
                Some(response) => drop(sender.send(response)),
                None => {
                    // The response was lost. The caller finds out either immediately or when its deadline
                    // passes.
                    if !world.script.is_active.get() && world.random.chance(300) {
                        world.sleep_ms(60_000).await;
                    }
                    drop(sender);
                }
            }
        });
        receiver
    }

    async fn try_deliver_call(
        self: &Rc<Self>,
        to: ObjectName,
        method: &str,
        request: Vec<u8>,
    ) -> Option<Vec<u8>> {
        self.wait_for_network().await;
        if self.should_inject(Fault::Lose) || self.is_call_blocked(to, method) {
            self.add_note(format!("{method} to {to:?} is lost"));
            return None;
        }
        if method == "reshard" {
            self.reshard_faults.before_step(self, &request);
        }
        if let Some(speeds) = self.speeds.get() {
            let wait_ns = speeds.enqueue(to, method, self.executor.now_ns());
            self.executor.sleep_ns(wait_ns).await;
        }
        let response = self.run_call(to, method, request).await?;
        if method == "allocate" && self.should_inject(Fault::Ambush) {
            self.object(to).crash(self);
            self.sleep_ms(self.random.between(100, 4_500)).await;
        }
        self.wait_for_network().await;
        if self.should_inject(Fault::Lose) {
            self.add_note(format!("the answer of {method} from {to:?} is lost"));
            return None;
        }
        Some(response)
    }

    /// Randomly crashes an object just as it sends a decision, and then temporarily drops all `apply` calls
    /// to the target.
    pub(super) fn on_decision_sent(self: &Rc<Self>, from: &Rc<Object>, to: ObjectName) {
        if !self.should_inject(Fault::Ambush) {
            return;
        }
        let until_ns = self.executor.now_ns() + self.random.between(100, 8_000) * MILLI_NS;
        self.blocked_until_ns.borrow_mut().insert(to, until_ns);
        let world = Rc::clone(self);
        let from = Rc::clone(from);
        self.executor.spawn(async move { from.crash(&world) });
    }

    fn is_call_blocked(&self, to: ObjectName, method: &str) -> bool {
        let deaf = self.blocked_until_ns.borrow();
        method == "apply" && deaf.get(&to).is_some_and(|until| self.executor.now_ns() < *until)
    }

    /// Runs a call in its object, applying the planted bug if there is one.
    async fn run_call(self: &Rc<Self>, to: ObjectName, method: &str, request: Vec<u8>) -> Option<Vec<u8>> {
        if self.bug.is_some() {
            return super::planted_bugs::run_call(self, to, method, request).await;
        }
        self.object(to).call(self, method, request).await.ok()
    }

    /// Drops all objects and tasks, to break their reference cycles with the world.
    pub(super) fn clear(&self) {
        for object in self.objects() {
            object.clear();
        }
        self.executor.clear();
        for object in self.objects() {
            object.clear();
        }
        self.objects.borrow_mut().clear();
    }
}
