//! Stops a shard from sending new envelopes that a stream can only skip (docs/decisions/0047-who-pays.md).
//!
//! A topic that is behind reads its new envelopes later, as history. So a stream that has skipped much *mutes* the topic: it
//! removes it at the shard, and registers it again when it has caught up. The head in that answer covers the time between.
//!
//! A muted topic is always behind, so a read will come that unmutes it.

use super::{machine::Session, registrar::Change, registrations::RegistrationId};

/// Decides when to mute. One count serves all topics of a stream, because a flooded topic is the most likely to fill it.
#[derive(Debug, Default)]
pub(super) struct Skipped {
    bytes: usize,
}

impl Skipped {
    /// Counts an envelope of `bytes`. Returns true once for each half queue, so that ordinary catching up costs no request.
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
    /// Counts `bytes` that the shard has sent in vain for this registration, and mutes it if they are too many.
    ///
    /// A muted topic can be muted again, because a request with the whole set registers it too.
    pub(super) fn mute_if_flooded(&mut self, id: RegistrationId, bytes: usize) {
        if !self.skipped.should_mute(bytes, self.output.bytes_max()) {
            return;
        }
        if let Some(muted) = self.registrations.mute(id) {
            let change = Change {
                removes: vec![muted.topic()],
                ..Change::default()
            };
            self.send_change(muted.link_index(), change);
        }
    }

    pub(super) fn unmute_if_caught_up(&mut self, id: RegistrationId) {
        if let Some(link_index) = self.registrations.unmute(id) {
            let change = Change {
                adds: [id].into(),
                ..Change::default()
            };
            self.send_change(link_index, change);
        }
    }
}
