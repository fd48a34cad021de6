//! The Worker's end of a message stream to a shard, over a WebSocket.

use std::{
    rc::Rc,
    task::{Context, Poll},
};

use conclave_topiclog::platform::{self, CallError, ObjectName};
use futures_util::task::AtomicWaker;
use wasm_bindgen::{JsCast as _, prelude::Closure};
use wasm_bindgen_futures::JsFuture;

use crate::{
    bindings::{self, PendingConnection},
    environment::{Environment, namespace},
    platform::outcome_unknown_error,
};

const CONNECT_DEADLINE_MS: u32 = 10_000;

/// Closes the WebSocket when dropped, even if it is still opening.
struct ConnectionGuard(PendingConnection);

impl Drop for ConnectionGuard {
    fn drop(&mut self) {
        self.0.give_up();
    }
}

/// An open message stream. Dropping it closes the WebSocket.
pub(crate) struct UpstreamSocket {
    _connection: ConnectionGuard,
    socket: bindings::ObjectMessageStream,
    waker: Rc<AtomicWaker>,
    /// The wake callback, which JavaScript may call until the connection is dropped.
    _wake: Closure<dyn FnMut()>,
}

impl UpstreamSocket {
    pub(crate) async fn connect(env: &Environment, shard: u32) -> Result<Self, CallError> {
        let to = ObjectName::Shard(shard);
        let deadline_ms = CONNECT_DEADLINE_MS;
        let namespace = namespace(env, to)?;
        let connection = ConnectionGuard(PendingConnection::new(
            namespace.as_ref(),
            &to.to_string(),
            deadline_ms,
        ));
        let opened = JsFuture::from(connection.0.opened()).await;
        let socket: bindings::ObjectMessageStream = opened.map_err(outcome_unknown_error)?.unchecked_into();
        if socket.is_undefined() {
            return Err(CallError::DeadlineExceeded { deadline_ms });
        }
        let waker = Rc::new(AtomicWaker::new());
        let woken = Rc::clone(&waker);
        let wake = Closure::new(move || woken.wake());
        socket.set_wake(&wake);
        Ok(Self {
            _connection: connection,
            socket,
            waker,
            _wake: wake,
        })
    }
}

impl platform::ShardStream for UpstreamSocket {
    fn send(&self, message: Vec<u8>) {
        self.socket.send(message);
    }

    fn poll_receive(&mut self, context: &mut Context<'_>) -> Poll<Option<Vec<u8>>> {
        let message = self.socket.take();
        if message.is_none() && !self.socket.ended() {
            self.waker.register(context.waker());
            return Poll::Pending;
        }
        Poll::Ready(message)
    }
}
