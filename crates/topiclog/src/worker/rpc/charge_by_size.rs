//! Charges publishes and reads by size. Otherwise a call that transfers megabytes or reads a thousand topics
//! would cost no more than an empty one.

use bytes::Bytes;
use conclave_grpc_web::Status;
use conclave_limits::{RateLimitCategory, TransferKind};

use super::{
    Backend, CallContext,
    routes::{self, Route},
};
use crate::platform::{EncodedBody as _, Platform};

/// The approximate encoded size of one topic in a read request, used to estimate the topic count. Each topic
/// lookup is charged like 1 KiB of transfer.
const TOPIC_BYTES: usize = 24;
/// The maximum number of rate limit units charged for the topics of one read request. The charge is capped
/// because a request with far more topics is rejected before any of them is looked up.
const TOPIC_UNITS_MAX: usize = 2_000;

impl<P: Platform> Backend<P> {
    /// Runs a unary RPC and, if it is a publish or a read, charges for its size. The request is charged
    /// beforehand, and a read's response afterwards.
    pub(super) async fn dispatch_and_charge(
        &self,
        path: &str,
        message: Bytes,
        context: &CallContext,
    ) -> Result<P::EncodedBody, Status> {
        let flow = match routes::find(path) {
            Some(Route::Query | Route::QueryNewest) => TransferKind::Read,
            Some(Route::Publish) => TransferKind::Published,
            _ => return self.dispatch(path, message, context).await,
        };
        let is_read = flow == TransferKind::Read;
        let topics = if is_read { message.len() / TOPIC_BYTES } else { 0 };
        let meter = self.caller_meter(&context.caller);
        meter.spend(
            RateLimitCategory::Transfer(flow),
            message.len().div_ceil(1_024) + topics.min(TOPIC_UNITS_MAX),
        )?;
        let response = self.dispatch(path, message, context).await?;
        if is_read {
            meter.overdraw(flow, response.length() / 1_024);
        }
        Ok(response)
    }
}
