//! Reads a single record or re-anchor back from the store, for a catch-up response or a page of history.

use super::{RowVerificationContext, load_anchor_at, load_certified_record};
use crate::engine::io::CorruptRowError;
use crate::engine::protocol::{ChainItem, Conversation};
use crate::store::rows::{AnchorRow, CertifiedRecordRow};
use crate::store::{Key, Row, RowRead, Snapshot};
use crate::values::{AnchorHash, CatchUpItem, RouterAnchor};

impl Conversation {
    /// Returns the store reads needed to load `item`, a record or re-anchor.
    pub(crate) fn item_reads(&self, item: ChainItem) -> Vec<RowRead> {
        let id = *self.membership().conversation_id();
        let key = Key::single(id);
        let anchor_read = |hash: AnchorHash| RowRead::Row(AnchorRow::TABLE, key.clone().with(hash));
        match item {
            ChainItem::Anchor(index) => self
                .chain()
                .anchors()
                .get(index)
                .map(|anchor| anchor_read(*anchor.hash()))
                .into_iter()
                .collect(),
            ChainItem::Record(ordinal) => {
                let Some(link) = self.chain().record_link(ordinal) else {
                    return Vec::new();
                };
                let mut reads = vec![RowRead::Row(CertifiedRecordRow::TABLE, key.clone().with(ordinal))];
                let anchor = self.chain().anchor_for_record(link);
                reads.extend(anchor.map(|anchor| anchor_read(*anchor.hash())));
                reads
            }
        }
    }

    /// Loads a record or re-anchor from `rows` and verifies it the same way as at startup. Returns `None` if
    /// the chain has no such item.
    pub(crate) fn load_item(
        &self,
        rows: &Snapshot,
        item: ChainItem,
        trust: &mut RowVerificationContext<'_>,
    ) -> Result<Option<CatchUpItem>, CorruptRowError> {
        match item {
            ChainItem::Record(ordinal) => {
                let Some(link) = self.chain().record_link(ordinal) else {
                    return Ok(None);
                };
                let record =
                    load_certified_record(rows, ordinal, &link.record_hash, self.membership(), trust)?;
                Ok(Some(record.to_value().into()))
            }
            ChainItem::Anchor(index) => {
                let Some(anchor) = self.chain().anchors().get(index) else {
                    return Ok(None);
                };
                let anchor = load_anchor_at(rows, anchor.hash(), index as u64, self.membership(), trust)?;
                Ok(match anchor.value() {
                    RouterAnchor::Genesis(_) => None,
                    RouterAnchor::Completed(completed) => Some((**completed).clone().into()),
                })
            }
        }
    }
}
