//! Lets the engine peek at the envelopes queued in the shell.

use super::input::DeliveredEnvelope;

/// A view of the envelopes that the shell has received but not yet passed to the engine.
///
/// Peeking at an envelope does not consume it: the shell still passes each one as an [`Input`](super::Input),
/// in order. A shell may expose fewer envelopes than it has queued, which only affects performance.
pub trait UnreadEnvelopes {
    /// Returns a copy of the first envelope queued for the reader `reader_id` whose position is above
    /// `position`.
    fn peek_after(&self, reader_id: u64, position: u64) -> Option<DeliveredEnvelope>;
}

/// An always-empty queue, for a shell that passes each envelope to the engine as soon as it arrives.
pub(crate) struct NoUnreadEnvelopes;

impl UnreadEnvelopes for NoUnreadEnvelopes {
    fn peek_after(&self, _: u64, _: u64) -> Option<DeliveredEnvelope> {
        None
    }
}
