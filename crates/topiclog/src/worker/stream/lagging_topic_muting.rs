//! Stops a shard from pushing new envelopes that a stream would only skip
//! (docs/decisions/0047-rate-limits-and-quotas.md).
//!
//! A topic that is behind skips new envelopes and reads them later as history. Once a stream has skipped a
//! lot of data, it *mutes* the topic: it unregisters the topic at the shard, and registers it again after
//! catching up. The head in the registration response reveals any envelopes stored in between.
//!
//! A muted topic is always behind, so a later read is guaranteed to unmute it.

use super::{state_machine::Session, topic_registrar::TopicChange, topic_registrations::RegistrationId};

/// A count of skipped bytes that decides when to mute a topic (stop its pushes). All of a stream's topics
/// share one counter, because a flooded topic is the most likely to take it over the threshold.
#[derive(Debug, Default)]
pub(super) struct SkippedBytesCounter {
    bytes: usize,
}

impl SkippedBytesCounter {
    /// Counts a skipped envelope of size `bytes`, and returns whether to mute its topic (ask the shard to
    /// stop pushing it). Returns `true` only each time the skipped bytes add up to half of `queue_bytes_max`,
    /// so that ordinary catch-up causes no extra requests.
    fn should_mute(&mut self, bytes: usize, queue_bytes_max: usize) -> bool {
        self.bytes += bytes;
        let is_due = self.bytes >= queue_bytes_max / 2;
        if is_due {
            self.bytes = 0;
        }
        is_due
    }
}

impl Session {
    /// Counts `bytes` that the shard pushed for this registration but the stream skipped. If too much has
    /// been skipped, mutes the topic by unregistering it at the shard.
    ///
    /// A topic that is already muted may need muting again, because resending the session's whole topic set
    /// registers muted topics too.
    pub(super) fn mute_if_flooded(&mut self, id: RegistrationId, bytes: usize) {
        if !self.skipped.should_mute(bytes, self.output.bytes_max()) {
            return;
        }
        if let Some(muted) = self.registrations.mute(id) {
            let change = TopicChange {
                removes: vec![muted.topic()],
                ..TopicChange::default()
            };
            self.send_change(muted.link_index(), change);
        }
    }

    pub(super) fn unmute_if_caught_up(&mut self, id: RegistrationId) {
        if let Some(link_index) = self.registrations.unmute(id) {
            let change = TopicChange {
                adds: [id].into(),
                ..TopicChange::default()
            };
            self.send_change(link_index, change);
        }
    }
}
