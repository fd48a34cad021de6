//! A deterministic single-threaded executor with virtual time. The seed decides which ready task runs next,
//! and the clock advances only when no task is ready.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    future::Future,
    pin::Pin,
    rc::Rc,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
    task::{Context, Poll, Wake, Waker},
};

use crate::random::Random;

type Task = Pin<Box<dyn Future<Output = ()>>>;
type ReadyQueue = Arc<Mutex<Vec<u64>>>;
type Timers = Rc<RefCell<BTreeMap<(u64, u64), Rc<Timer>>>>;

/// A deterministic executor with a virtual clock. Dropping it drops all unfinished tasks.
#[derive(Default)]
pub struct Executor {
    tasks: RefCell<BTreeMap<u64, (Task, Arc<TaskWaker>)>>,
    ready: ReadyQueue,
    next_task: Cell<u64>,
    timers: Timers,
    next_timer: Cell<u64>,
    now_ns: Cell<u64>,
    steps: Cell<u64>,
}

struct TaskWaker {
    task: u64,
    is_queued: AtomicBool,
    ready: ReadyQueue,
}

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        if !self.is_queued.swap(true, Ordering::Relaxed) {
            let mut ready = self.ready.lock().unwrap_or_else(PoisonError::into_inner);
            ready.push(self.task);
        }
    }
}

#[derive(Default)]
struct Timer {
    has_fired: Cell<bool>,
    waker: RefCell<Option<Waker>>,
}

/// A timer future. Dropping it cancels the timer, so that the clock does not stop at its deadline.
pub struct Sleep {
    key: (u64, u64),
    timer: Rc<Timer>,
    timers: Timers,
}

impl Future for Sleep {
    type Output = ();

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        if self.timer.has_fired.get() {
            return Poll::Ready(());
        }
        *self.timer.waker.borrow_mut() = Some(context.waker().clone());
        Poll::Pending
    }
}

impl Drop for Sleep {
    fn drop(&mut self) {
        self.timers.borrow_mut().remove(&self.key);
    }
}

impl Executor {
    /// Spawns a task and marks it as ready to run.
    pub fn spawn(&self, future: impl Future<Output = ()> + 'static) {
        let task = self.next_task.replace(self.next_task.get() + 1);
        let waker = Arc::new(TaskWaker {
            task,
            is_queued: AtomicBool::new(false),
            ready: Arc::clone(&self.ready),
        });
        self.tasks
            .borrow_mut()
            .insert(task, (Box::pin(future), Arc::clone(&waker)));
        waker.wake();
    }

    /// Returns the virtual time since the simulation started, in nanoseconds.
    pub fn now_ns(&self) -> u64 {
        self.now_ns.get()
    }

    /// Returns the total number of task polls so far. Two events with the same step count happened during the
    /// same poll of the same task.
    pub fn steps(&self) -> u64 {
        self.steps.get()
    }

    /// Returns a future that resolves after `nanoseconds` of virtual time.
    pub fn sleep_ns(&self, nanoseconds: u64) -> Sleep {
        let id = self.next_timer.replace(self.next_timer.get() + 1);
        let key = (self.now_ns.get().saturating_add(nanoseconds), id);
        let timer = Rc::new(Timer::default());
        self.timers.borrow_mut().insert(key, Rc::clone(&timer));
        Sleep {
            key,
            timer,
            timers: Rc::clone(&self.timers),
        }
    }

    /// Runs until `is_done` is true, the virtual time `end_ns` or `steps_max` is reached, or no task can ever
    /// run again. Returns `is_done()`.
    pub fn run(&self, random: &Random, end_ns: u64, steps_max: u64, is_done: impl Fn() -> bool) -> bool {
        let last_step = self.steps.get().saturating_add(steps_max);
        while !is_done() && self.steps.get() < last_step {
            if !self.run_one(random) && !self.advance(end_ns) {
                break;
            }
        }
        is_done()
    }

    fn run_one(&self, random: &Random) -> bool {
        let task = {
            let mut ready = self.ready.lock().unwrap_or_else(PoisonError::into_inner);
            if ready.is_empty() {
                return false;
            }
            let place = random.below(ready.len());
            ready.swap_remove(place)
        };
        let Some((mut future, waker)) = self.tasks.borrow_mut().remove(&task) else {
            return true;
        };
        self.steps.set(self.steps.get() + 1);
        waker.is_queued.store(false, Ordering::Relaxed);
        let standard = Waker::from(Arc::clone(&waker));
        if future
            .as_mut()
            .poll(&mut Context::from_waker(&standard))
            .is_pending()
        {
            self.tasks.borrow_mut().insert(task, (future, waker));
        }
        true
    }

    /// Advances the clock to the next deadline and fires the timers that are due. Returns false if no timer
    /// is due by `end_ns`.
    fn advance(&self, end_ns: u64) -> bool {
        let Some(due_ns) = self.timers.borrow().keys().next().map(|(due_ns, _)| *due_ns) else {
            return false;
        };
        if due_ns > end_ns {
            return false;
        }
        self.now_ns.set(self.now_ns.get().max(due_ns));
        let due = {
            let mut timers = self.timers.borrow_mut();
            let later = timers.split_off(&(due_ns + 1, 0));
            std::mem::replace(&mut *timers, later)
        };
        for timer in due.values() {
            timer.has_fired.set(true);
            timer
                .waker
                .borrow_mut()
                .take()
                .iter()
                .for_each(Waker::wake_by_ref);
        }
        true
    }

    /// Drops every task, to break reference cycles with this executor.
    pub fn clear(&self) {
        // Repeat until no tasks remain, because dropping a task may spawn or wake others.
        loop {
            let tasks = std::mem::take(&mut *self.tasks.borrow_mut());
            if tasks.is_empty() {
                break;
            }
        }
    }
}

impl std::fmt::Debug for Executor {
    fn fmt(&self, out: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        out.debug_struct("Executor")
            .field("now_ns", &self.now_ns.get())
            .field("steps", &self.steps.get())
            .finish_non_exhaustive()
    }
}
