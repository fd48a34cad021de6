//! The parts of the platform that only a Durable Object has: storage, the alarm, and accepted WebSockets.

use std::{
    cell::{Cell, RefCell},
    collections::{HashMap, hash_map::Entry},
    rc::Rc,
};

use conclave_limits::LeasePool;
use conclave_topiclog::platform::{
    CallError, ObjectName, ObjectPlatform, PushRequest, PushResponse, SocketId,
};
use js_sys::{Date, Uint8Array};
use wasm_bindgen::JsCast as _;
use wasm_bindgen_futures::spawn_local;
use worker::{ScheduledTime, State, WebSocket, console_error};

use crate::{
    archive_folder::ArchiveFolder,
    bindings::AcceptedSocket,
    outbound_http,
    platform::{CloudflareRuntime, ExecutionScope, outcome_unknown_error, stub},
    sql::Database,
};

const NORMAL_CLOSE_CODE: u16 = 1000;

thread_local! {
    /// The memory pool shared by all objects in this isolate. Cloudflare may run many shards in one isolate.
    static MEMORY: RefCell<Option<LeasePool>> = const { RefCell::new(None) };
}

/// The platform of one Durable Object.
pub(crate) type DurableObject = CloudflareRuntime<Rc<DurableObjectScope>>;

/// The state that all calls to one Durable Object share.
#[derive(Debug)]
pub(crate) struct DurableObjectScope {
    state: State,
    database: Database,
    /// A cache of sockets by id, because looking up a socket by its tag costs more than sending a message on
    /// it.
    sockets: RefCell<HashMap<SocketId, WebSocket>>,
    /// The earliest alarm time that was requested and is not stored yet.
    pending_alarm_ms: Cell<Option<u64>>,
}

impl DurableObjectScope {
    pub(crate) fn new(state: State) -> Self {
        Self {
            database: Database::new(state.storage()),
            state,
            sockets: RefCell::default(),
            pending_alarm_ms: Cell::default(),
        }
    }

    /// Removes a closed socket from the cache.
    pub(crate) fn evict_socket(&self, id: SocketId) {
        self.sockets.borrow_mut().remove(&id);
    }

    fn find_socket(&self, id: SocketId) -> Option<WebSocket> {
        self.state.get_websockets_with_tag(&id.0.to_string()).pop()
    }

    fn cached_socket(&self, id: SocketId) -> Option<WebSocket> {
        match self.sockets.borrow_mut().entry(id) {
            Entry::Occupied(entry) => Some(entry.get().clone()),
            Entry::Vacant(entry) => Some(entry.insert(self.find_socket(id)?).clone()),
        }
    }

    fn accepted_socket(&self, id: SocketId) -> Option<AcceptedSocket> {
        Some(self.cached_socket(id)?.as_ref().clone().unchecked_into())
    }

    /// Stores the pending alarm time, unless an earlier one is stored.
    async fn store_alarm(&self) -> worker::Result<()> {
        let storage = self.state.storage();
        let stored_ms = storage.get_alarm().await;
        if let Some(at_ms) = self.pending_alarm_ms.take()
            && stored_ms?.is_none_or(|stored_ms| stored_ms as u64 > at_ms)
        {
            let at = Date::new(&(at_ms as f64).into());
            storage.set_alarm(ScheduledTime::new(at)).await?;
        }
        Ok(())
    }
}

impl ExecutionScope for Rc<DurableObjectScope> {
    fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        spawn_local(task);
    }
}

impl ObjectPlatform for DurableObject {
    type Bucket = ArchiveFolder;
    type Sql = Database;

    fn bucket(&self, lender: Option<u32>) -> Option<ArchiveFolder> {
        let id = match lender {
            None => self.scope.state.id().to_string(),
            // Creating a stub does not call the object. It fails only if the binding that created this object
            // is missing.
            Some(shard) => stub(&self.env, ObjectName::Shard(shard))
                .ok()?
                .id()
                .to_string()
                .into(),
        };
        ArchiveFolder::for_object(&self.env, &id)
    }

    fn sql(&self) -> &Database {
        &self.scope.database
    }

    fn shared_memory_pool(&self, own: LeasePool) -> LeasePool {
        MEMORY.with_borrow_mut(|memory| {
            // The size of the pool depends on the variables, which can change while the isolate lives.
            memory.take_if(|pool| pool.capacity() != own.capacity());
            memory.get_or_insert(own).clone()
        })
    }

    async fn sync(&self) -> Result<(), CallError> {
        #[cfg(feature = "test-panics")]
        crate::fault_injection::wait_for_hold_release().await;
        self.scope
            .state
            .storage()
            .sync()
            .await
            .map_err(outcome_unknown_error)
    }

    fn set_alarm(&self, at_ms: u64) {
        let scope = Rc::clone(&self.scope);
        match scope.pending_alarm_ms.replace(Some(at_ms)) {
            // Merge into the pending task. A second task would read the same stored time as the first, and
            // could overwrite an earlier alarm.
            Some(pending_ms) => scope.pending_alarm_ms.set(Some(pending_ms.min(at_ms))),
            None => spawn_local(async move {
                if let Err(error) = scope.store_alarm().await {
                    console_error!("an alarm could not be set: {error}");
                }
            }),
        }
    }

    async fn post_push_request(&self, post: PushRequest, deadline_ms: u32) -> Option<PushResponse> {
        outbound_http::send_push(&self.env, post, deadline_ms).await
    }

    fn send(&self, socket: SocketId, message: Vec<u8>) {
        self.send_to_all(&[socket], &message);
    }

    fn send_to_all(&self, sockets: &[SocketId], message: &[u8]) {
        let message = Uint8Array::from(message);
        for socket in sockets.iter().filter_map(|id| self.scope.cached_socket(*id)) {
            // Fails if the socket has just closed. Its close event follows.
            let _ = socket.as_ref().send_with_array_buffer_view(&message);
        }
    }

    fn sockets(&self) -> Vec<SocketId> {
        let state = &self.scope.state;
        let id_of = |socket: &WebSocket| state.get_tags(socket).first()?.parse().ok().map(SocketId);
        let mut cache = self.scope.sockets.borrow_mut();
        let remember = |socket: WebSocket| id_of(&socket).inspect(|id| drop(cache.insert(*id, socket)));
        state.get_websockets().into_iter().filter_map(remember).collect()
    }

    fn set_attachment(&self, socket: SocketId, attachment: Option<&[u8]>) {
        let Some(accepted) = self.scope.accepted_socket(socket) else {
            return;
        };
        // With a stale attachment, the stream could miss envelopes after hibernation, so close it instead.
        if accepted.attach(attachment.map(Uint8Array::from)).is_err() {
            self.close(socket, "its topics cannot be recorded");
        }
    }

    fn attachment(&self, socket: SocketId) -> Option<Vec<u8>> {
        self.scope.accepted_socket(socket)?.attachment().ok()?
    }

    fn close(&self, socket: SocketId, reason: &str) {
        if let Some(socket) = self.scope.find_socket(socket)
            && let Err(error) = socket.close(Some(NORMAL_CLOSE_CODE), Some(reason))
        {
            console_error!("a message stream could not be closed: {error}");
        }
    }
}
