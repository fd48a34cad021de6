//! Transitions for feed cursors and watched conversations.

use super::{
    ReadSet, RowRead, RowWrite, SequenceKind, Table, TransitionDecision, TransitionRejection,
    advance_sequence, row_read, sequence_read,
};
use crate::store::rows::{MembershipRow, TransportCursorRow, WatchedConversationRow};
use crate::store::{Key, Row};
use crate::values::ConversationId;

/// Advance a feed's cursor. Committed together with the changes caused by the messages up to that position.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AdvanceCursor {
    /// The new cursor.
    pub cursor: TransportCursorRow,
}

impl AdvanceCursor {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![row_read(&self.cursor)]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        match reads.get::<TransportCursorRow>(&self.cursor.key())? {
            Some(existing) if existing == self.cursor => Ok(TransitionDecision::already_applied()),
            Some(existing)
                if existing.router_instance_id == self.cursor.router_instance_id
                    && existing.position > self.cursor.position =>
            {
                Err(TransitionRejection::Conflict("the cursor cannot move backwards"))
            }
            _ => Ok(TransitionDecision::applied(vec![self.cursor.put()])),
        }
    }
}

/// Create or update the row of a conversation, pending invitation or contact. The conversation secret cannot
/// change once a GENESIS has been signed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WatchConversation {
    /// The new row.
    pub watched: WatchedConversationRow,
    /// Whether to delete the feed's cursor, so that the topic is read from its start.
    pub forget_cursor: bool,
}

impl WatchConversation {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![row_read(&self.watched), sequence_read(SequenceKind::Watch)]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let row = &self.watched;
        let mut writes = vec![row.put()];
        match reads.get::<WatchedConversationRow>(&row.key())? {
            None => writes.push(advance_sequence(reads, SequenceKind::Watch, row.watch_sequence)?),
            Some(stored) if stored == *row => return Ok(TransitionDecision::already_applied()),
            Some(stored) => {
                let keeps_secret = stored.secret.is_none() || stored.secret == row.secret;
                if stored.has_signed && !(row.has_signed && keeps_secret) {
                    return Err(TransitionRejection::Conflict(
                        "the secret cannot change after signing",
                    ));
                }
            }
        }
        if self.forget_cursor {
            writes.push(delete_cursor(row));
        }
        Ok(TransitionDecision::applied(writes))
    }
}

/// Delete a pending invitation and its cursor. Fails with a conflict if the conversation itself is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnwatchConversation {
    /// The conversation.
    pub conversation_id: ConversationId,
}

impl UnwatchConversation {
    fn key(&self) -> Key {
        Key::single(self.conversation_id)
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        vec![
            RowRead::Row(Table::WatchedConversations, self.key()),
            RowRead::Row(Table::Memberships, self.key()),
        ]
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        if reads.get::<MembershipRow>(&self.key())?.is_some() {
            return Err(TransitionRejection::Conflict(
                "the conversation is already stored",
            ));
        }
        Ok(match reads.get::<WatchedConversationRow>(&self.key())? {
            Some(row) => TransitionDecision::applied(vec![row.delete(), delete_cursor(&row)]),
            None => TransitionDecision::already_applied(),
        })
    }
}

fn delete_cursor(row: &WatchedConversationRow) -> RowWrite {
    RowWrite::Delete {
        table: Table::TransportCursors,
        key: row.key(),
    }
}
