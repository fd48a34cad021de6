//! The rule that exempts a conversation's latest post from retention.
//!
//! Members lock the first proposal that they read for a position, and a lock never expires. If retention deleted that
//! proposal, a returning member could lock a different one, and neither could ever be certified. Clients therefore write
//! the post's position into the frame's `epoch` field, and the [sweep](crate::shard::retention) spares the envelopes
//! with the highest epoch on each topic.

use conclave_envelope::mls::{ContentType, Framing};
use conclave_sql::INTEGER_MAX;

/// The epoch of an envelope, as retention sees it. The default is 0, which is never spared.
///
/// The sender chooses the value and the backend cannot verify it, so it affects only what is deleted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Epoch(u64);

impl Epoch {
    /// Reads the epoch from the `data` of a group message, clamped to the largest integer that a shard can store.
    ///
    /// Returns 0 for anything but a conversation frame, so XMTP's own group messages are never spared.
    #[must_use]
    pub fn of_frame(data: &[u8]) -> Self {
        match Framing::parse(data) {
            Ok(framing) if framing.lacks_sender && framing.content_type == ContentType::Application => {
                Self(framing.epoch.min(INTEGER_MAX.unsigned_abs()))
            }
            _ => Self::default(),
        }
    }

    /// Returns whether an envelope with this epoch is kept after it expires, given the highest epoch on its topic.
    #[must_use]
    pub fn is_spared(self, highest_on_topic: Self) -> bool {
        self.0 != 0 && self >= highest_on_topic
    }
}
