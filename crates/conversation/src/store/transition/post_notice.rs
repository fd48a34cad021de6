//! Transitions for open post notices. No protocol guarantee depends on these rows, so they are written
//! without checking any preconditions.

use super::{ReadSet, RowRead, RowWrite, Table, TransitionDecision, TransitionRejection};
use crate::store::Row;
use crate::store::rows::NoticeRow;
use crate::values::ConversationId;

/// Create or update an open post notice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutPostNotice {
    /// The new row.
    pub notice: NoticeRow,
}

impl PutPostNotice {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        Ok(TransitionDecision::applied(vec![self.notice.put()]))
    }
}

/// Delete a post notice. Committed together with the certified record of its post.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClosePostNotice {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The post notice's sequence number within the conversation.
    pub notice_sequence: u64,
}

impl ClosePostNotice {
    pub(super) fn reads(&self) -> Vec<RowRead> {
        Vec::new()
    }

    pub(super) fn decide(&self, _: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        Ok(TransitionDecision::applied(vec![RowWrite::Delete {
            table: Table::Notices,
            key: NoticeRow::key_for(self.conversation_id, self.notice_sequence),
        }]))
    }
}
