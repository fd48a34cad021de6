//! Tracks how far each feed has been read. A cursor advances in memory with every envelope, and is persisted
//! only on request.

use conclave_crypto::RouterInstanceId;
use litemap::LiteMap;

use crate::engine::io::limits::UNSTORED_INVITATIONS_MAX;
use crate::engine::io::{DeliveredEnvelope, Feed, IgnoreReason, StepBuilder, TimerId};
use crate::store::rows::TransportCursorRow;
use crate::store::transition::AdvanceCursor;

/// The cursors of all feeds.
#[derive(Debug)]
pub(crate) struct FeedCursors {
    rows: LiteMap<Feed, TransportCursorRow>,
    /// The number of envelopes by which the invitation feed's in-memory cursor is ahead of the persisted one.
    unstored_invitations: u32,
}

impl FeedCursors {
    pub(super) fn new(stored: Vec<TransportCursorRow>) -> Self {
        let mut rows = LiteMap::new();
        for row in stored {
            rows.insert(row.feed, row);
        }
        FeedCursors {
            rows,
            unstored_invitations: 0,
        }
    }

    /// The Router instance from which a feed was last read; `None` if it has no cursor.
    pub(crate) fn router_instance(&self, feed: Feed) -> Option<RouterInstanceId> {
        Some(self.rows.get(&feed)?.router_instance_id)
    }

    /// Returns the feed's cursor position, if it belongs to this Router instance.
    pub(crate) fn read_position(&self, feed: Feed, instance: RouterInstanceId) -> Option<u64> {
        let cursor = self.rows.get(&feed)?;
        (cursor.router_instance_id == instance).then_some(cursor.position)
    }

    /// Moves a feed's cursor to an envelope, in memory only.
    pub(crate) fn advance(
        &mut self,
        delivered: &DeliveredEnvelope,
        builder: &mut StepBuilder<'_>,
    ) -> Result<(), IgnoreReason> {
        let DeliveredEnvelope {
            feed,
            position,
            router_instance_id,
            ..
        } = *delivered;
        if self
            .read_position(feed, router_instance_id)
            .is_some_and(|read| position <= read)
        {
            return Err(IgnoreReason::AlreadyRead);
        }
        self.rows.insert(
            feed,
            TransportCursorRow {
                feed,
                router_instance_id,
                position,
            },
        );
        if feed == Feed::Invitations {
            self.unstored_invitations += 1;
            if self.unstored_invitations == UNSTORED_INVITATIONS_MAX {
                builder.set_timer(TimerId::InvitationCursor, builder.now_ms);
            }
        }
        Ok(())
    }

    /// Rewinds a feed's cursor, which must have just advanced to `delivered`, to the position before that
    /// envelope.
    pub(super) fn rewind(&mut self, delivered: &DeliveredEnvelope) {
        if let Some(cursor) = self.rows.get_mut(&delivered.feed) {
            cursor.position = delivered.position.saturating_sub(1);
        }
    }

    /// Persists a feed's cursor.
    pub(crate) fn store(&self, feed: Feed, builder: &mut StepBuilder<'_>) {
        if let Some(cursor) = self.rows.get(&feed) {
            builder.commit(AdvanceCursor {
                cursor: cursor.clone(),
            });
        }
    }

    /// Persists the invitation feed's cursor if it has advanced.
    pub(crate) fn store_invitations(&mut self, builder: &mut StepBuilder<'_>) {
        if std::mem::take(&mut self.unstored_invitations) > 0 {
            self.store(Feed::Invitations, builder);
        }
    }

    /// Restores the persisted cursor of a conversation that has just been loaded.
    pub(crate) fn restore(&mut self, stored: Option<TransportCursorRow>) {
        if let Some(row) = stored {
            self.rows.insert(row.feed, row);
        }
    }

    pub(super) fn forget(&mut self, feed: Feed) {
        self.rows.remove(&feed);
    }
}
