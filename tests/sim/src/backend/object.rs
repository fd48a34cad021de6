//! Simulates a Durable Object: its disk, its streams and its runs (in-memory instances). At most one run is
//! current. A replaced run may still finish its work, but its writes never become durable.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    future::{Future, poll_fn},
    pin::Pin,
    rc::Rc,
    task::{Poll, Waker},
};

use conclave_topiclog::{
    objects::host::ObjectProgramHost,
    platform::{ObjectName, ObjectPlatform as _, SocketId},
};
use futures_channel::oneshot;

use super::{
    bugs::Bug,
    cancellation::CancellationToken,
    faults::Fault,
    object_run::{ObjectRun, WorkKind},
    object_runtime::ObjectRuntime,
    pipe::Pipe,
    storage::Disk,
    world::{MILLI_NS, World},
};

pub(super) struct Object {
    pub(super) name: ObjectName,
    pub(super) disk: Rc<Disk>,
    pub(super) run: RefCell<Option<Rc<ObjectRun>>>,
    pub(super) sockets: RefCell<BTreeMap<SocketId, Rc<Pipe>>>,
    /// The offset of this object's clock from the true time.
    pub(super) clock_offset_ns: Cell<i64>,
    /// The time of the scheduled alarm.
    pub(super) armed_ms: Cell<Option<u64>>,
}

impl Object {
    pub(super) fn new(name: ObjectName) -> Self {
        Self {
            name,
            disk: Rc::default(),
            run: RefCell::default(),
            sockets: RefCell::default(),
            clock_offset_ns: Cell::new(0),
            armed_ms: Cell::new(None),
        }
    }

    /// Returns the time on this object's clock, in nanoseconds since the Unix epoch.
    pub(super) fn clock_ns(&self, world: &World) -> u64 {
        world.wall_ns().saturating_add_signed(self.clock_offset_ns.get())
    }

    /// Starts a call on this object and returns a receiver for the response. The receiver fails if the object
    /// crashes before responding.
    pub(super) fn call(
        self: &Rc<Self>,
        world: &Rc<World>,
        method: &str,
        request: Vec<u8>,
    ) -> oneshot::Receiver<Vec<u8>> {
        let (sender, receiver) = oneshot::channel();
        let method = method.to_owned();
        let run = self.current_or_new_run(world);
        let gate = Rc::clone(&run);
        let gate_world = Rc::clone(world);
        self.spawn_work(world, &run, WorkKind::Request, async move {
            let Some(host) = gate.program() else { return };
            let response = host.call(&method, request.into()).await.encode();
            if gate.wait_for_output_gate(&gate_world).await.is_ok() {
                let _ = sender.send(response);
            }
        });
        receiver
    }

    /// Spawns a background task that belongs to `run`.
    pub(super) fn spawn(
        self: &Rc<Self>,
        world: &Rc<World>,
        run: &Rc<ObjectRun>,
        work: impl Future<Output = ()> + 'static,
    ) {
        self.spawn_work(world, run, WorkKind::Task, work);
    }

    fn spawn_work(
        self: &Rc<Self>,
        world: &Rc<World>,
        run: &Rc<ObjectRun>,
        kind: WorkKind,
        work: impl Future<Output = ()> + 'static,
    ) {
        let guarded = self.with_crash_points(world, run, kind, work);
        world.executor.spawn(async move {
            guarded.await;
        });
    }

    /// Wraps a run's work so that the object may crash at each await. The result is `None` if the run ends
    /// first.
    pub(super) fn with_crash_points<T: 'static>(
        self: &Rc<Self>,
        world: &Rc<World>,
        run: &Rc<ObjectRun>,
        kind: WorkKind,
        work: impl Future<Output = T> + 'static,
    ) -> impl Future<Output = Option<T>> + 'static {
        let object = Rc::clone(self);
        let world = Rc::clone(world);
        let run = Rc::clone(run);
        let busy = run.start_work(kind);
        let mut work = Box::pin(work);
        let mut is_registered = false;
        async move {
            let _busy = busy;
            poll_fn(move |context| {
                if !run.cancellation.is_cancelled()
                    && object.is_current(&run)
                    && world.should_inject(Fault::Crash)
                {
                    object.crash(&world);
                }
                if run.cancellation.is_cancelled() {
                    return Poll::Ready(None);
                }
                if !std::mem::replace(&mut is_registered, true) {
                    run.cancellation.register(context.waker());
                }
                let polled = Pin::new(&mut work).poll(context).map(Some);
                object.schedule_flush(&world, &run);
                polled
            })
            .await
        }
    }

    pub(super) fn is_current(&self, run: &Rc<ObjectRun>) -> bool {
        self.run
            .borrow()
            .as_ref()
            .is_some_and(|current| Rc::ptr_eq(current, run))
    }

    /// Makes the pending writes durable after a delay.
    fn schedule_flush(self: &Rc<Self>, world: &Rc<World>, run: &Rc<ObjectRun>) {
        if run.view.durable_count() == run.view.written_count() || run.is_flushing.replace(true) {
            return;
        }
        let object = Rc::clone(self);
        let world = Rc::clone(world);
        let run = Rc::clone(run);
        let delay_ns = match world.speeds.get() {
            Some(speeds) => speeds.flush_ns(),
            None if world.random.below(20) == 0 => world.random.between(50, 1_500) * MILLI_NS,
            None => world.random.between(MILLI_NS / 2, 20 * MILLI_NS),
        };
        let executor = Rc::clone(&world);
        executor.executor.spawn(async move {
            world.wait_for_io(delay_ns).await;
            world.script.hold_sync(object.name).await;
            run.is_flushing.set(false);
            if run.cancellation.is_cancelled() {
                return;
            }
            if world.script.failing_syncs.borrow_mut().remove(&object.name) {
                object.end_run();
                return;
            }
            if !run.view.flush() {
                run.end();
                return;
            }
            object.schedule_alarm(&world);
            run.waiting.take().iter().for_each(Waker::wake_by_ref);
            object.flush_output_gate(&world, &run);
        });
    }

    /// Returns the current run, starting one if necessary.
    pub(super) fn current_or_new_run(self: &Rc<Self>, world: &Rc<World>) -> Rc<ObjectRun> {
        if let Some(run) = self.run.borrow().clone() {
            return run;
        }
        let steps = Rc::downgrade(world);
        let view = self.disk.start_run(Rc::new(move || {
            steps.upgrade().map_or(0, |world| world.executor.steps())
        }));
        let run = Rc::new(ObjectRun {
            program: RefCell::new(None),
            view,
            cancellation: CancellationToken::default(),
            busy: Cell::new(0),
            requests: Cell::new(0),
            is_flushing: Cell::new(false),
            waiting: RefCell::default(),
            gated: RefCell::default(),
        });
        let machine = ObjectRuntime::new(Rc::clone(world), Rc::clone(self), Rc::clone(&run));
        // The simulated Registry reports agents' states. It echoes every other request, unless the test has
        // set a response.
        let host = ObjectProgramHost::new(machine, self.name, world.configuration(), |machine| {
            let responses = Rc::clone(&machine.world.script.registry_responses);
            let machine = machine.clone();
            Ok(Rc::new(move |method, request| {
                if method == "agent-states" {
                    return Ok(super::registry::agent_states(machine.sql(), &request));
                }
                let response = responses.borrow().get(method).cloned();
                Ok(response.unwrap_or_else(|| request.into()))
            }))
        });
        // The error can be ignored, because each later call tries to open the host again and reports any
        // failure.
        let _ = host.open();
        *run.program.borrow_mut() = Some(Rc::new(host));
        *self.run.borrow_mut() = Some(Rc::clone(&run));
        self.schedule_flush(world, &run);
        run
    }

    /// Crashes the object, which loses its memory and its non-durable writes. Its streams close, but may
    /// survive if no request was running (docs/decisions/0001-worker-build-and-panic-recovery.md).
    pub(super) fn crash(self: &Rc<Self>, world: &Rc<World>) {
        let Some(run) = self.run.borrow_mut().take() else {
            return;
        };
        let torn = world.has_bug(Bug::TornTransactions);
        if torn || world.random.chance(300) {
            run.view.flush_some(|bound| world.random.below(bound), torn);
            self.schedule_alarm(world);
        }
        let keeps_streams = run.requests.get() == 0 && world.random.chance(500);
        world.add_note(format!("{:?} breaks", self.name));
        run.end();
        if !keeps_streams {
            self.close_sockets();
        }
    }

    /// Hibernates the object if it is idle. Returns whether it did.
    pub(super) fn hibernate(&self, world: &World) -> bool {
        let run = self.run.borrow().clone();
        let Some(run) =
            run.filter(|run| run.busy.get() == 0 && run.view.durable_count() == run.view.written_count())
        else {
            return false;
        };
        world.add_note(format!("{:?} sleeps", self.name));
        *self.run.borrow_mut() = None;
        run.end();
        true
    }

    /// Starts a new run. The old run continues for a while, but cannot make writes durable.
    pub(super) fn replace_run(self: &Rc<Self>, world: &Rc<World>) {
        let Some(run) = self.run.borrow_mut().take() else {
            return;
        };
        world.add_note(format!("{:?} is succeeded", self.name));
        self.close_sockets();
        run.view.detach();
        let lasts_ms = world.random.between(0, 5_000);
        let ending = Rc::clone(world);
        self.current_or_new_run(world);
        world.executor.spawn(async move {
            ending.sleep_ms(lasts_ms).await;
            run.end();
        });
    }

    /// Drops the object's memory and every write that is not durable.
    pub(super) fn end_run(&self) {
        if let Some(run) = self.run.take() {
            run.end();
        }
    }

    pub(super) fn clear(&self) {
        self.end_run();
        self.close_sockets();
    }
}
