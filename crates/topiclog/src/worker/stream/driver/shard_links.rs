//! Lets a client's publishes reuse the shard connections of its stream
//! (docs/decisions/0012-streams-and-websocket-calls.md).

use std::{fmt, pin::pin, rc::Weak};

use conclave_proto::conclave::internal::v1::{
    ToShard,
    to_shard::{Message, Store},
};
use futures_util::future::{Either, select};
use prost::Message as _;

use super::{LinkState, SharedStateCell};
use crate::platform::{CallError, Platform, ShardStream as _};

/// Maximum size of a publish request sent over a stream's shard connection. Larger requests are sent as
/// separate calls, so that they do not delay the stream's reads.
const REQUEST_BYTES_MAX: usize = 256 << 10;

/// A weak handle to a Subscribe stream's open shard connections. It keeps neither the connections nor the
/// stream alive.
///
/// The runtime allows a connection to be used only by the request that opened it.
#[derive(Clone)]
pub struct ShardLinks<P: Platform> {
    pub(super) shared: Weak<SharedStateCell<P>>,
}

impl<P: Platform> ShardLinks<P> {
    /// Sends a "store" request to `shard` over the stream's connection. The returned future resolves in the
    /// same way as [`Platform::call`].
    ///
    /// # Errors
    /// Returns the request, unsent, if it is too large or the stream has no open connection to that shard.
    pub(crate) fn send_store_request(
        &self,
        shard: u32,
        request: Vec<u8>,
        deadline_ms: u32,
    ) -> Result<impl Future<Output = Result<Vec<u8>, CallError>> + use<P>, Vec<u8>> {
        let Some(shared) = self
            .shared
            .upgrade()
            .filter(|_| request.len() <= REQUEST_BYTES_MAX)
        else {
            return Err(request);
        };
        let shared = &mut *shared.borrow_mut();
        let link_index = shared.session.registrar.find_link(shard);
        let Some(LinkState::Open(upstream)) = link_index.and_then(|link_index| shared.links.get(link_index))
        else {
            return Err(request);
        };
        let (id, response) = shared.session.pending_publishes.register();
        let request = request.into();
        let message = Some(Message::Store(Store { id, request }));
        upstream.send(ToShard { message }.encode_to_vec());
        let platform = shared.platform.clone();
        Ok(async move {
            match select(response, pin!(platform.delay(deadline_ms))).await {
                Either::Left((Ok(response), _)) => Ok(response.into()),
                Either::Left((Err(_), _)) => Err(CallError::OutcomeUnknown {
                    reason: "the connection to the shard was closed".to_owned(),
                }),
                Either::Right(_) => Err(CallError::DeadlineExceeded { deadline_ms }),
            }
        })
    }
}

impl<P: Platform> fmt::Debug for ShardLinks<P> {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.debug_struct("ShardLinks").finish_non_exhaustive()
    }
}
