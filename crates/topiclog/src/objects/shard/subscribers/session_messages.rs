//! Handles the messages that a session sends over its stream to a shard: registrations, reads and publishes.

use std::rc::Rc;

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_proto::conclave::internal::v1::{
    ToShard,
    from_shard::{Message as Outgoing, Stored},
    to_shard::{Message as Incoming, Store},
};

use super::send;
use crate::{
    messages::{call_result, grpc_status},
    objects::shard::Shard,
    platform::{ObjectPlatform, SocketId},
};

impl<P: ObjectPlatform> Shard<P> {
    /// Handles a message from a stream, and closes the stream if the message is malformed or unknown. If the
    /// message was a publish that failed, returns its error for logging.
    pub async fn on_message(self: Rc<Self>, socket: SocketId, message: Bytes) -> Option<Status> {
        let decoded = call_result::decode_request::<ToShard>(message.clone()).ok();
        let record = async {
            self.deployment_record.check_shard_count(&message).await?;
            self.deployment_record.get_or_init().await
        };
        let response = match decoded.and_then(|decoded| decoded.message) {
            Some(Incoming::Store(store)) => return self.handle_stream_store(socket, store).await,
            Some(Incoming::Register(register)) => record.await.and_then(|record| {
                self.subscribers
                    .register(&self.platform, socket, register, &record.router_instance)
                    .map_err(grpc_status::from_sql_error)
            }),
            Some(Incoming::Read(read)) => match record.await {
                Ok(_) => self.read_history_runs(&read).await.map(Outgoing::Page),
                Err(rejection) => Err(rejection),
            },
            None => {
                self.platform.close(socket, "failed to decode a message");
                return None;
            }
        };
        match response {
            Ok(outgoing) => send(&self.platform, socket, outgoing),
            Err(failure) => send_failure(&self.platform, socket, failure),
        }
        None
    }

    /// Handles a publish sent over a stream exactly like a "store" call. A failure is sent in the response,
    /// leaving the stream open, and is also returned for logging.
    async fn handle_stream_store(
        self: &Rc<Self>,
        socket: SocketId,
        Store { id, request }: Store,
    ) -> Option<Status> {
        let call_result = Rc::clone(self).handle("store", request).await;
        let failure = call_result.result.as_ref().err().cloned();
        let response = call_result.encode().into();
        send(
            &self.platform,
            socket,
            Outgoing::Stored(Stored { id, answer: response }),
        );
        failure
    }
}

/// Responds to a stream's message with `failure`, which makes the session end the stream.
pub(crate) fn send_failure(platform: &impl ObjectPlatform, socket: SocketId, failure: Status) {
    send(
        platform,
        socket,
        Outgoing::Failure(call_result::to_failure(failure)),
    );
}
