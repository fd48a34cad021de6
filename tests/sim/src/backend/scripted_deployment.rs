//! Lets a test drive the simulated platform step by step. Start with [`Deployment`].
//!
//! Faults occur only when the test injects them, and the clock moves only when the test advances it. The seed
//! still determines the order in which tasks run.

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

/// Methods that run tasks and advance the clock.
impl Deployment {
    /// Creates a deployment with empty disks.
    #[must_use]
    pub fn new(configuration: Configuration, seed: u64) -> Self {
        let world = World::new(configuration, Rates::none(), Random::new(seed), None);
        world.script.is_active.set(true);
        Self { world }
    }

    /// Returns the platform for a new Worker invocation.
    pub fn worker(&self) -> Worker {
        Worker::new(&self.world, Rc::default())
    }

    /// Returns the currently deployed configuration.
    pub fn configuration(&self) -> Rc<Configuration> {
        self.world.configuration()
    }

    /// Restarts every object with a new configuration.
    pub fn redeploy(&self, configuration: Configuration) {
        self.world.configuration.replace(Rc::new(configuration));
        for object in self.world.objects() {
            object.clear();
        }
    }

    /// Runs a future to completion and returns its output.
    ///
    /// # Panics
    ///
    /// Panics if the future cannot complete without the clock advancing.
    pub fn run<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> T {
        self.try_run(future)
            .expect("the future waits for something that never comes")
    }

    /// Runs a future without advancing the clock. Returns `None` if the future is still pending.
    pub fn try_run<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> Option<T> {
        let slot = self.start(future);
        self.settle();
        slot.take()
    }

    /// Spawns a task without polling it yet. Its output is stored in the returned cell when it completes.
    pub fn start<T: 'static>(&self, future: impl Future<Output = T> + 'static) -> Rc<Cell<Option<T>>> {
        let slot = Rc::new(Cell::new(None));
        let output = Rc::clone(&slot);
        self.world
            .executor
            .spawn(async move { output.set(Some(future.await)) });
        slot
    }

    /// Runs tasks until none of them can make progress.
    pub fn settle(&self) {
        self.step(usize::MAX);
    }

    /// Polls tasks at most `steps` times.
    pub fn step(&self, steps: usize) {
        let World { executor, random, .. } = &*self.world;
        executor.run(random, executor.now_ns(), steps as u64, || false);
    }

    /// Advances the clock, firing every timer and alarm that becomes due.
    pub fn advance_ms(&self, milliseconds: u64) {
        let World { executor, random, .. } = &*self.world;
        let span_ns = milliseconds * MILLI_NS;
        // The clock jumps from timer to timer, so set a timer at the end of the interval.
        let _end = executor.sleep_ns(span_ns);
        executor.run(random, executor.now_ns() + span_ns, u64::MAX, || false);
    }

    /// Sets the wall clock, in either direction. Alarms follow the wall clock; delays and deadlines do not.
    pub fn set_clock_ns(&self, now_ns: u64) {
        self.world.skip_ns(now_ns.wrapping_sub(self.now_ns()));
    }

    /// Returns the wall-clock time in nanoseconds since the Unix epoch.
    pub fn now_ns(&self) -> u64 {
        self.world.wall_ns()
    }

    /// Sets a minimum length for delays. Even a zero delay then waits for the clock, so a test can act while
    /// a session is paused.
    pub fn set_min_delay_ms(&self, milliseconds: u32) {
        self.world.script.delay_ms_min.set(milliseconds);
    }
}

/// Methods that inject faults.
impl Deployment {
    /// Crashes the object, discarding its in-memory state, its streams and every write that is not yet
    /// durable.
    pub fn crash(&self, name: ObjectName) {
        self.world.object(name).clear();
    }

    /// Like [`Self::crash`], but the object's streams stay open.
    pub fn crash_keeping_streams(&self, name: ObjectName) {
        self.world.object(name).end_run();
    }

    /// Lets pending work finish, then discards the object's in-memory state. Its writes persist and its
    /// streams stay open.
    pub fn hibernate(&self, name: ObjectName) {
        self.settle();
        self.crash_keeping_streams(name);
    }

    /// Makes the object's next disk write fail, which crashes the object.
    pub fn fail_next_sync(&self, name: ObjectName) {
        self.world.script.failing_syncs.borrow_mut().insert(name);
    }

    /// Prevents the object's writes from becoming durable, until this is called again with `hold` set to
    /// `false`.
    pub fn hold_syncs(&self, name: ObjectName, hold: bool) {
        let mut held = self.world.script.held_syncs.borrow_mut();
        if hold {
            held.entry(name).or_default();
        } else {
            held.remove(&name);
        }
    }

    /// Stops the object's alarms from firing.
    pub fn delay_alarms(&self, name: ObjectName) {
        self.world.script.silent_alarms.borrow_mut().insert(name);
    }

    /// Installs a callback that decides how each message from a shard to a session is delivered, if at all.
    pub fn on_message(&self, fault: impl FnMut(&FromShard) -> MessageFate + 'static) {
        self.world.script.message_fault.replace(Some(Box::new(fault)));
    }

    /// Installs a callback that decides the outcome of each call, given its target and method.
    pub fn on_call(&self, fault: impl FnMut(ObjectName, &str) -> CallFate + 'static) {
        self.world.script.call_fault.replace(Some(Box::new(fault)));
    }

    /// Like [`Self::on_call`], but applies `fate` to every call of the method `wanted` and lets all other
    /// calls complete normally.
    pub fn on_method(&self, wanted: &'static str, fate: CallFate) {
        self.on_call(move |_, method| if method == wanted { fate } else { CallFate::Respond });
    }

    /// Makes the Registry return `response` for every call of `method`.
    pub fn set_registry_response(&self, method: &'static str, response: Vec<u8>) {
        let responses = &self.world.script.registry_responses;
        responses.borrow_mut().insert(method, response);
    }

    /// Cancels [`Self::on_message`], [`Self::on_call`] and [`Self::fail_next_sync`].
    pub fn clear_faults(&self) {
        self.world.script.message_fault.take();
        self.world.script.call_fault.take();
        self.world.script.failing_syncs.take();
    }

    /// Releases the responses that [`CallFate::HoldResponse`] held back.
    pub fn release_responses(&self) {
        self.world.script.held_responses.take();
    }
}

/// Methods that inspect the deployment's state.
impl Deployment {
    /// Returns the deployment's archive bucket, which is initially unbound.
    pub fn bucket(&self) -> &SimulatedBucket {
        &self.world.bucket
    }

    /// Returns the webhooks and push services that the deployment can reach.
    pub fn receivers(&self) -> &super::receivers::PushReceivers {
        &self.world.receivers
    }

    /// Returns a description of each archive problem: bodies that have not been archived yet, and data that
    /// is missing from the archive or no longer needed in it.
    pub fn archive_problems(&self) -> Vec<String> {
        super::archive::find_problems(&self.world)
    }

    /// Returns a description of each shard that stores rows which belong on another shard when there are
    /// `shard_count` shards.
    pub fn reshard_problems(&self, shard_count: u32) -> Vec<String> {
        super::reshard_checks::find_misplaced_rows(&self.world, shard_count)
    }

    /// Returns whether the object is loaded in memory.
    pub fn is_awake(&self, name: ObjectName) -> bool {
        self.world.object(name).run.borrow().is_some()
    }

    /// Returns the milliseconds until the object's durable alarm fires, or `None` if no alarm is set.
    pub fn alarm_in_ms(&self, name: ObjectName) -> Option<u64> {
        let due_ms = self.world.object(name).disk.alarm_ms()?;
        Some(due_ms.saturating_sub(self.now_ns() / MILLI_NS))
    }

    /// Returns the number of open streams from Workers to the shard.
    pub fn open_stream_count(&self, shard: u32) -> usize {
        self.world.object(ObjectName::Shard(shard)).sockets.borrow().len()
    }

    /// Returns how many times `method` has been called on the object `to`.
    pub fn call_count(&self, to: ObjectName, method: &str) -> usize {
        let calls = self.world.script.calls.borrow();
        calls
            .iter()
            .filter(|call| call.0 == to && call.1 == method)
            .count()
    }

    /// Returns the total number of calls to all objects.
    pub fn total_call_count(&self) -> usize {
        self.world.script.calls.borrow().len()
    }

    /// Returns how many times the object has synced its writes to disk.
    pub fn sync_count(&self, name: ObjectName) -> u64 {
        self.world.object(name).disk.syncs.get()
    }

    /// Returns the total number of SQL statements that all objects have run.
    pub fn statement_count(&self) -> usize {
        let objects = self.world.objects();
        objects.iter().map(|object| object.disk.statements.get()).sum()
    }

    /// Returns the total size in bytes of the blobs that all objects have read from SQLite.
    pub fn loaded_bytes(&self) -> usize {
        let objects = self.world.objects();
        objects.iter().map(|object| object.disk.loaded_bytes.get()).sum()
    }

    /// Returns the number of table rows that the object has written.
    pub fn rows_written(&self, name: ObjectName) -> u64 {
        self.world.object(name).disk.rows_written()
    }

    /// Returns the number of SQLite instructions that the object has executed, which grows with the number of
    /// rows read.
    pub fn sql_instructions(&self, name: ObjectName) -> u64 {
        self.world.object(name).disk.instructions()
    }

    /// Stops the object and runs a SQL statement on its disk. Any change is durable immediately.
    ///
    /// # Panics
    ///
    /// Panics if the statement fails.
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
