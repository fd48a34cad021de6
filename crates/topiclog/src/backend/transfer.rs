//! Charges publishes and reads for their size. Otherwise a call that moves megabytes, or reads a thousand topics, would
//! cost as little as an empty one.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{Category, Flow};

use super::{
    Backend, CallContext,
    routes::{self, Route},
};
use crate::platform::{Passed as _, Platform};

/// About the size of one topic in a read request. Looking it up costs as much as moving a KiB.
const TOPIC_BYTES: usize = 24;
/// The most that the topics of one read cost. A much longer request is refused before any topic is looked up.
const TOPIC_UNITS_MAX: usize = 2_000;

impl<P: Platform> Backend<P> {
    /// Runs a unary RPC. Charges its request before, and the response of a read afterwards.
    pub(super) async fn dispatch_charged(
        &self,
        path: &str,
        message: Bytes,
        context: &CallContext,
    ) -> Result<P::Passed, Status> {
        let flow = match routes::find(path) {
            Some(Route::Query | Route::QueryNewest) => Flow::Read,
            Some(Route::Publish) => Flow::Published,
            _ => return self.dispatch(path, message, context).await,
        };
        let is_read = flow == Flow::Read;
        let topics = if is_read { message.len() / TOPIC_BYTES } else { 0 };
        let meter = self.meter(&context.caller);
        meter.spend(
            Category::Transfer(flow),
            message.len().div_ceil(1_024) + topics.min(TOPIC_UNITS_MAX),
        )?;
        let response = self.dispatch(path, message, context).await?;
        if is_read {
            meter.overdraw(flow, response.length() / 1_024);
        }
        Ok(response)
    }
}
