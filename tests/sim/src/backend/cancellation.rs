//! Cancels all outstanding work when a Worker or an object's run ends.

use std::{
    cell::{Cell, RefCell},
    future::{Future, poll_fn},
    pin::Pin,
    rc::Rc,
    task::{Poll, Waker},
};

/// A token that is cancelled when its `ObjectRun` or Worker ends.
#[derive(Clone, Default)]
pub(super) struct CancellationToken(Rc<State>);

#[derive(Default)]
struct State {
    is_cancelled: Cell<bool>,
    waiting: RefCell<Vec<Waker>>,
}

impl CancellationToken {
    pub(super) fn is_cancelled(&self) -> bool {
        self.0.is_cancelled.get()
    }

    pub(super) fn cancel(&self) {
        self.0.is_cancelled.set(true);
        self.0.waiting.take().iter().for_each(Waker::wake_by_ref);
    }

    /// Registers `waker` to be woken on cancellation. A task only needs to register once, because its waker
    /// does not change.
    pub(super) fn register(&self, waker: &Waker) {
        self.0.waiting.borrow_mut().push(waker.clone());
    }

    /// Runs `future` to completion, or drops it and returns `None` if the token is cancelled first.
    pub(super) async fn run_until_cancelled<T>(self, future: impl Future<Output = T>) -> Option<T> {
        let mut future = Box::pin(future);
        let mut is_registered = false;
        poll_fn(|context| {
            if self.is_cancelled() {
                return Poll::Ready(None);
            }
            if !std::mem::replace(&mut is_registered, true) {
                self.register(context.waker());
            }
            Pin::new(&mut future).poll(context).map(Some)
        })
        .await
    }
}
