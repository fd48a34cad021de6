//! Lets the engine see the envelopes that have arrived at the shell and wait there.

use super::input::Delivered;

/// The envelopes that the shell has received, and has not yet passed to the engine.
///
/// Looking at one does not take it: the shell still passes each as an [`Input`](super::Input), in order. A shell may
/// show fewer than it has. That only costs time.
pub trait Unread {
    /// Returns a copy of a reader's first waiting envelope with a position above `position`.
    fn after(&self, reading: u64, position: u64) -> Option<Delivered>;
}

/// The queue of a shell that passes on each envelope when it arrives.
pub(crate) struct NothingUnread;

impl Unread for NothingUnread {
    fn after(&self, _: u64, _: u64) -> Option<Delivered> {
        None
    }
}
