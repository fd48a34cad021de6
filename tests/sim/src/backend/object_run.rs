//! One run of an object, from its start until it crashes or hibernates, and the run's output gate.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    future::poll_fn,
    rc::Rc,
    task::{Poll, Waker},
};

use conclave_topiclog::{objects::host::ObjectProgramHost, platform::SocketId};

use super::{
    bugs::Bug, cancellation::CancellationToken, object_runtime::ObjectRuntime, storage::StorageView,
    world::World,
};

/// An object's in-memory state.
pub(super) struct ObjectRun {
    pub(super) program: RefCell<Option<Program>>,
    pub(super) view: StorageView,
    pub(super) cancellation: CancellationToken,
    /// The number of requests and background tasks in progress.
    pub(super) busy: Cell<usize>,
    /// The number of requests in progress, excluding background tasks.
    pub(super) requests: Cell<usize>,
    pub(super) is_flushing: Cell<bool>,
    pub(super) waiting: RefCell<Vec<Waker>>,
    /// Stream messages held by the output gate, each with the number of writes that must be durable before it
    /// is sent.
    pub(super) gated: RefCell<VecDeque<(u64, SocketId, Vec<u8>)>>,
}

/// The code that an object runs.
pub(super) type Program = Rc<ObjectProgramHost<ObjectRuntime>>;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum WorkKind {
    /// A call, a message or an alarm.
    Request,
    /// A background task.
    Task,
}

/// A guard that marks a run as having work in progress until the guard is dropped.
pub(super) struct WorkGuard(Rc<ObjectRun>, WorkKind);

impl Drop for WorkGuard {
    fn drop(&mut self) {
        self.0.busy.set(self.0.busy.get() - 1);
        if self.1 == WorkKind::Request {
            self.0.requests.set(self.0.requests.get() - 1);
        }
    }
}

/// The error returned when a run ends before its writes become durable.
pub(super) struct WritesLost;

impl ObjectRun {
    pub(super) fn start_work(self: &Rc<Self>, work: WorkKind) -> WorkGuard {
        self.busy.set(self.busy.get() + 1);
        if work == WorkKind::Request {
            self.requests.set(self.requests.get() + 1);
        }
        WorkGuard(Rc::clone(self), work)
    }

    pub(super) fn program(&self) -> Option<Program> {
        self.program.borrow().clone()
    }

    pub(super) fn end(&self) {
        self.cancellation.cancel();
        self.waiting.take().iter().for_each(Waker::wake_by_ref);
        self.gated.borrow_mut().clear();
        drop(self.program.borrow_mut().take());
    }

    /// Waits until everything written so far is durable.
    pub(super) async fn wait_until_durable(&self) -> Result<(), WritesLost> {
        let position = self.view.written_count();
        poll_fn(|context| {
            if self.cancellation.is_cancelled() {
                return Poll::Ready(Err(WritesLost));
            }
            if self.view.durable_count() >= position {
                return Poll::Ready(Ok(()));
            }
            self.waiting.borrow_mut().push(context.waker().clone());
            Poll::Pending
        })
        .await
    }

    /// Waits until earlier writes are durable, as a Durable Object's output gate does. Returns immediately if
    /// a planted bug disables the gate.
    pub(super) async fn wait_for_output_gate(&self, world: &World) -> Result<(), WritesLost> {
        if world.has_bug(Bug::OutputGateIgnored) || world.has_bug(Bug::DurabilityRelaxed) {
            return Ok(());
        }
        self.wait_until_durable().await
    }
}
