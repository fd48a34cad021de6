//! Writes a conversation's summary, and updates its index rows and the parties' usage totals in the same
//! commit (decision 0063).

use super::{ReadSet, RowRead, RowWrite, Table, TransitionDecision, TransitionRejection, row_read};
use crate::store::Row;
use crate::store::rows::{ConversationSummaryRow, PartyUsageRow};
use crate::values::ConversationId;

/// Create, replace or delete the summary of a conversation, pending invitation or contact. Committed together
/// with the changes that it describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutConversationSummary {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The previous summary, exactly as stored. The transition is refused if it differs, so an engine that
    /// mistakes a stored conversation for a new one cannot overwrite it.
    pub before: Option<Box<ConversationSummaryRow>>,
    /// The new summary, or `None` to delete the summary.
    pub after: Option<Box<ConversationSummaryRow>>,
}

impl PutConversationSummary {
    /// Returns whether the conversation's entry in the due queue is unchanged.
    pub(crate) fn is_schedule_unchanged(&self) -> bool {
        let due = |row: &Option<Box<ConversationSummaryRow>>| row.as_ref().map(|row| row.due);
        due(&self.before) == due(&self.after)
    }

    /// Returns the storage usage that the old and the new summary charge to each party's quota, or two empty
    /// slices if it is unchanged.
    fn changed_quota_charges(&self) -> [&[PartyUsageRow]; 2] {
        let charges = [&self.before, &self.after].map(|row| row.as_ref().map_or(&[][..], |row| &row.charges));
        if charges[0] == charges[1] {
            [&[], &[]]
        } else {
            charges
        }
    }

    pub(super) fn reads(&self) -> Vec<RowRead> {
        let own = RowRead::Row(
            Table::Summaries,
            ConversationSummaryRow::key_for(self.conversation_id),
        );
        let totals = self.changed_quota_charges().into_iter().flatten().map(row_read);
        totals.chain([own]).collect()
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<TransitionDecision, TransitionRejection> {
        let table = Table::Summaries;
        let key = ConversationSummaryRow::key_for(self.conversation_id);
        if reads.get::<ConversationSummaryRow>(&key)?.as_ref() != self.before.as_deref() {
            return Err(TransitionRejection::Conflict("summary mismatch"));
        }
        let mut writes = vec![
            self.after
                .as_ref()
                .map_or(RowWrite::Delete { table, key }, |row| row.put()),
        ];
        let [old, new] =
            [&self.before, &self.after].map(|row| row.as_ref().map_or(Vec::new(), |row| row.index_keys()));
        for key in old.iter().filter(|key| !new.contains(key)).cloned() {
            writes.push(RowWrite::Delete { table, key });
        }
        for key in new.into_iter().filter(|key| !old.contains(key)) {
            let bytes = Vec::new();
            writes.push(RowWrite::Put { table, key, bytes });
        }
        let [old, new] = self.changed_quota_charges();
        for party in old.iter().chain(new).map(|charge| charge.party) {
            let stored = reads.get::<PartyUsageRow>(&PartyUsageRow::key_for(party))?;
            let mut usage = stored.unwrap_or(PartyUsageRow::empty(party));
            let of_party = |charge: &&PartyUsageRow| charge.party == party;
            old.iter()
                .filter(of_party)
                .for_each(|charge| usage.subtract(charge));
            new.iter().filter(of_party).for_each(|charge| usage.add(charge));
            // Delete an empty usage row, which would otherwise still identify the party of a forgotten
            // conversation.
            let is_empty = usage == PartyUsageRow::empty(party);
            writes.push(if is_empty { usage.delete() } else { usage.put() });
        }
        Ok(TransitionDecision::applied(writes))
    }
}
