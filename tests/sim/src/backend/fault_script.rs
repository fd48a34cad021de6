//! The faults that a scripted test has requested. The simulated platform consults this script wherever a
//! seeded simulation would choose a fault at random.

use std::{
    cell::{Cell, RefCell},
    collections::{BTreeMap, BTreeSet},
    rc::Rc,
};

use conclave_proto::conclave::internal::v1::FromShard;
use conclave_topiclog::platform::ObjectName;
use futures_channel::oneshot;
use prost::Message as _;

/// What happens to a message from a shard to a session.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MessageFate {
    /// The message arrives once.
    Deliver,
    /// The message is lost.
    Drop,
    /// The message arrives twice.
    Duplicate,
    /// The message arrives after the next message on the same stream.
    Overtake,
}

/// What happens to a call to an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CallFate {
    /// The call runs once and its response arrives.
    Respond,
    /// The request is lost, so the call never runs.
    LoseRequest,
    /// The call runs, but its response is lost.
    LoseResponse,
    /// The call runs twice, and one of the responses arrives.
    Repeat,
    /// The call runs, but its response is held until the test releases it.
    HoldResponse,
}

type MessageFault = Box<dyn FnMut(&FromShard) -> MessageFate>;
type CallFault = Box<dyn FnMut(ObjectName, &str) -> CallFate>;

/// The senders that waiting tasks are blocked on. Dropping the list wakes the tasks.
type Waiters = Vec<oneshot::Sender<()>>;

/// The faults that a test has requested. Seeded simulations use the default, which requests none.
#[derive(Default)]
pub(super) struct FaultScript {
    /// Whether a scripted test drives the deployment. If so, messages and disk writes take no virtual time.
    pub(super) is_active: Cell<bool>,
    pub(super) message_fault: RefCell<Option<MessageFault>>,
    pub(super) call_fault: RefCell<Option<CallFault>>,
    /// The target and method of every call so far.
    pub(super) calls: RefCell<Vec<(ObjectName, String)>>,
    pub(super) held_responses: RefCell<Waiters>,
    pub(super) held_syncs: RefCell<BTreeMap<ObjectName, Waiters>>,
    pub(super) failing_syncs: RefCell<BTreeSet<ObjectName>>,
    pub(super) silent_alarms: RefCell<BTreeSet<ObjectName>>,
    /// The Registry's responses, by method. It echoes the request of any other method.
    pub(super) registry_responses: Rc<RefCell<BTreeMap<&'static str, Vec<u8>>>>,
    /// The minimum length of a Worker's delays. Shorter delays are extended to this value.
    pub(super) delay_ms_min: Cell<u32>,
}

impl FaultScript {
    /// Records a call and returns what the script says should happen to it.
    pub(super) fn record_call(&self, to: ObjectName, method: &str) -> CallFate {
        if self.is_active.get() {
            self.calls.borrow_mut().push((to, method.to_owned()));
        }
        let mut fault = self.call_fault.borrow_mut();
        fault
            .as_mut()
            .map_or(CallFate::Respond, |fault| fault(to, method))
    }

    pub(super) fn fate_of_message(&self, message: &[u8]) -> MessageFate {
        match self.message_fault.borrow_mut().as_mut() {
            Some(fault) => fault(&FromShard::decode(message).expect("a message of a shard decodes")),
            None => MessageFate::Deliver,
        }
    }

    /// Waits until the test releases the held responses.
    pub(super) async fn hold_response(&self) {
        let (sender, released) = oneshot::channel();
        self.held_responses.borrow_mut().push(sender);
        let _ = released.await;
    }

    /// Waits while the test holds back this object's disk writes.
    pub(super) async fn hold_sync(&self, name: ObjectName) {
        let released = self.held_syncs.borrow_mut().get_mut(&name).map(|waiting| {
            let (sender, released) = oneshot::channel();
            waiting.push(sender);
            released
        });
        if let Some(released) = released {
            let _ = released.await;
        }
    }
}
