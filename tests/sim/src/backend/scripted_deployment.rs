//! Lets a test drive the simulated platform step by step. Start with [`Deployment`].
//!
//! Only the faults that the test orders happen, and the clock moves only when the test moves it. The seed
//! still decides the order in which tasks run.

use std::{cell::Cell, future::Future, rc::Rc};

use conclave_proto::conclave::internal::v1::FromShard;
use conclave_sql::{Row, Sql as _};
use conclave_topiclog::{Configuration, platform::ObjectName};

pub use super::{
    bucket::{Files, SimulatedBucket},
    edge::{Connection, Worker},
    fault_script::{CallFate, MessageFate},
};
use super::{
    faults::Rates,
    world::{MILLI_NS, World},
};
use crate::random::Random;

/// A backend's objects, disks and network, under the control of a test.
pub struct Deployment {
    world: Rc<World>,
}

/// Running tasks and moving the clock.
impl Deployment {
    /// A deployment with empty disks.
    #[must_use]
    pub fn new(configuration: Configuration, seed: u64) -> Self {
        let world = World::new(configuration, Rates::none(), Random::new(seed), None);
        world.script.is_active.set(true);
        Self { world }
    }

    /// The platform of a new Worker invocation.
    pub fn worker(&self) -> Worker {
        Worker::new(&self.world, Rc::default())
    }

    /// The configuration that is deployed now.
    pub fn configuration(&self) -> Rc<Configuration> {
        self.world.configuration()
    }

    /// Restarts every object with another configuration.
    pub fn redeploy(&self, configuration: Configuration) {
        self.world.configuration.replace(Rc::new(configuration));
        for object in self.world.objects() {
            object.clear();
        }
    }

    /// Runs a future to its end.
    ///
    /// # Panics
    ///
    /// The future waits for the clock, or for ever.
    pub fn run<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> T {
        self.try_run(future)
            .expect("the future waits for something that never comes")
    }

    /// Runs a future without moving the clock. `None` if the future still waits.
    pub fn try_run<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> Option<T> {
        let slot = self.start(future);
        self.settle();
        slot.take()
    }

    /// Adds a task without running anything yet. Its output will appear in the returned cell.
    pub fn start<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> Rc<Cell<Option<T>>> {
        let slot = Rc::new(Cell::new(None));
        let output = Rc::clone(&slot);
        self.world
            .executor
            .spawn(async move { output.set(Some(future.await)) });
        slot
    }

    /// Runs tasks until all of them wait.
    pub fn settle(&self) {
        self.step(usize::MAX);
    }

    /// Polls tasks at most `steps` times.
    pub fn step(&self, steps: usize) {
        let World { executor, random, .. } = &*self.world;
        executor.run(random, executor.now_ns(), steps as u64, || false);
    }

    /// Moves the clock forward, and runs every timer and alarm on the way.
    pub fn advance_ms(&self, milliseconds: u64) {
        let World { executor, random, .. } = &*self.world;
        let span_ns = milliseconds * MILLI_NS;
        // The clock jumps from timer to timer, so it needs one at the end.
        let _end = executor.sleep_ns(span_ns);
        executor.run(random, executor.now_ns() + span_ns, u64::MAX, || false);
    }

    /// Sets the wall clock, in either direction. Alarms follow the wall clock; delays and deadlines do not.
    pub fn set_clock_ns(&self, now_ns: u64) {
        self.world.skip_ns(now_ns.wrapping_sub(self.now_ns()));
    }

    /// The wall clock, in nanoseconds since the Unix epoch.
    pub fn now_ns(&self) -> u64 {
        self.world.wall_ns()
    }

    /// Makes a delay of 0 wait for the clock, so that a test can act during a session's pause.
    pub fn set_min_delay_ms(&self, milliseconds: u32) {
        self.world.script.delay_ms_min.set(milliseconds);
    }
}

/// Ordering faults.
impl Deployment {
    /// The object loses its memory, its streams and every write that is not yet durable.
    pub fn crash(&self, name: ObjectName) {
        self.world.object(name).clear();
    }

    /// Like [`Self::crash`], but the object's streams stay open.
    pub fn crash_keeping_streams(&self, name: ObjectName) {
        self.world.object(name).end_run();
    }

    /// The object finishes its work and loses its memory. Its writes and streams stay.
    pub fn hibernate(&self, name: ObjectName) {
        self.settle();
        self.crash_keeping_streams(name);
    }

    /// The object's next disk write fails, which crashes the object.
    pub fn fail_next_sync(&self, name: ObjectName) {
        self.world.script.failing_syncs.borrow_mut().insert(name);
    }

    /// While `hold` is set, no write of the object becomes durable.
    pub fn hold_syncs(&self, name: ObjectName, hold: bool) {
        let mut held = self.world.script.held_syncs.borrow_mut();
        if hold {
            held.entry(name).or_default();
        } else {
            held.remove(&name);
        }
    }

    /// The object's alarms no longer fire.
    pub fn delay_alarms(&self, name: ObjectName) {
        self.world.script.silent_alarms.borrow_mut().insert(name);
    }

    /// Lets `fault` decide the fate of each message from a shard to a session.
    pub fn on_message(&self, fault: impl FnMut(&FromShard) -> MessageFate + 'static) {
        self.world.script.message_fault.replace(Some(Box::new(fault)));
    }

    /// Lets `fault` decide the fate of each call, from its target and method.
    pub fn on_call(&self, fault: impl FnMut(ObjectName, &str) -> CallFate + 'static) {
        self.world.script.call_fault.replace(Some(Box::new(fault)));
    }

    /// Like [`Self::on_call`]: each call of `wanted` gets `fate`, and all others are answered.
    pub fn on_method(&self, wanted: &'static str, fate: CallFate) {
        self.on_call(move |_, method| if method == wanted { fate } else { CallFate::Respond });
    }

    /// Cancels [`Self::on_message`], [`Self::on_call`] and [`Self::fail_next_sync`].
    pub fn clear_faults(&self) {
        self.world.script.message_fault.take();
        self.world.script.call_fault.take();
        self.world.script.failing_syncs.take();
    }

    /// Releases the answers that [`CallFate::HoldResponse`] held back.
    pub fn release_responses(&self) {
        self.world.script.held_responses.take();
    }
}

/// Looking inside.
impl Deployment {
    /// The deployment's bucket. It is not bound at first.
    pub fn bucket(&self) -> &SimulatedBucket {
        &self.world.bucket
    }

    /// The webhooks and push services that the deployment can reach.
    pub fn receivers(&self) -> &super::receivers::PushReceivers {
        &self.world.receivers
    }

    /// Describes bodies that have not moved yet, and bytes that the archive lacks or does not need.
    pub fn archive_problems(&self) -> Vec<String> {
        super::archive::find_problems(&self.world)
    }

    /// Describes the shards that have rows which `shard_count` gives to another.
    pub fn reshard_problems(&self, shard_count: u32) -> Vec<String> {
        super::reshard_checks::find_misplaced_rows(&self.world, shard_count)
    }

    /// Whether the object is in memory.
    pub fn is_awake(&self, name: ObjectName) -> bool {
        self.world.object(name).run.borrow().is_some()
    }

    /// Milliseconds until the object's durable alarm fires, if one is set.
    pub fn alarm_in_ms(&self, name: ObjectName) -> Option<u64> {
        let due_ms = self.world.object(name).disk.alarm_ms()?;
        Some(due_ms.saturating_sub(self.now_ns() / MILLI_NS))
    }

    /// How many streams from Workers the shard has open.
    pub fn open_stream_count(&self, shard: u32) -> usize {
        self.world.object(ObjectName::Shard(shard)).sockets.borrow().len()
    }

    /// How often one method of one object was called.
    pub fn call_count(&self, to: ObjectName, method: &str) -> usize {
        let calls = self.world.script.calls.borrow();
        calls
            .iter()
            .filter(|call| call.0 == to && call.1 == method)
            .count()
    }

    /// How often any object was called.
    pub fn total_call_count(&self) -> usize {
        self.world.script.calls.borrow().len()
    }

    /// How often the object made writes durable.
    pub fn sync_count(&self, name: ObjectName) -> u64 {
        self.world.object(name).disk.syncs.get()
    }

    /// How many SQL statements all objects have run.
    pub fn statement_count(&self) -> usize {
        let objects = self.world.objects();
        objects.iter().map(|object| object.disk.statements.get()).sum()
    }

    /// How many bytes of blobs all objects have loaded from SQLite.
    pub fn loaded_bytes(&self) -> usize {
        let objects = self.world.objects();
        objects.iter().map(|object| object.disk.loaded_bytes.get()).sum()
    }

    /// How many table rows the object has written.
    pub fn rows_written(&self, name: ObjectName) -> u64 {
        self.world.object(name).disk.rows_written()
    }

    /// How many instructions the object's SQLite has run. They grow with the rows read.
    pub fn sql_instructions(&self, name: ObjectName) -> u64 {
        self.world.object(name).disk.instructions()
    }

    /// Stops the object and runs a statement on its disk. A change is durable at once.
    ///
    /// # Panics
    ///
    /// The statement fails.
    pub fn run_sql(&self, name: ObjectName, statement: &str) -> Vec<Row> {
        self.hibernate(name);
        let view = self.world.object(name).disk.start_run(Rc::new(|| 0));
        let rows = view.query(statement, &[]).expect("the statement runs");
        view.flush();
        rows
    }
}

impl Drop for Deployment {
    fn drop(&mut self) {
        self.world.clear();
    }
}
