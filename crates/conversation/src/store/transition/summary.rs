//! Writes a conversation's summary, and updates its index rows and the parties' usage totals in the same
//! commit (decision 0074).

use super::{Decision, Read, ReadSet, Rejection, Table, Write, row_read};
use crate::store::Row;
use crate::store::rows::{SummaryRow, UsageRow};
use crate::values::ConversationId;

/// Create, replace or delete the summary of a conversation, pending invitation or contact. Committed together
/// with the changes that it describes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PutSummary {
    /// The conversation.
    pub conversation_id: ConversationId,
    /// The previous summary, exactly as stored. The transition is refused if it differs, so an engine that
    /// mistakes a stored conversation for a new one cannot overwrite it.
    pub before: Option<Box<SummaryRow>>,
    /// The new summary, or `None` to delete the summary.
    pub after: Option<Box<SummaryRow>>,
}

impl PutSummary {
    /// Returns whether the conversation's entry in the due queue is unchanged.
    pub(crate) fn is_schedule_unchanged(&self) -> bool {
        let due = |row: &Option<Box<SummaryRow>>| row.as_ref().map(|row| row.due);
        due(&self.before) == due(&self.after)
    }

    /// Returns the storage usage that the old and the new summary charge to each party's quota, or two empty
    /// slices if it is unchanged.
    fn changed_charges(&self) -> [&[UsageRow]; 2] {
        let charges = [&self.before, &self.after].map(|row| row.as_ref().map_or(&[][..], |row| &row.charges));
        if charges[0] == charges[1] {
            [&[], &[]]
        } else {
            charges
        }
    }

    pub(super) fn reads(&self) -> Vec<Read> {
        let own = Read::Row(Table::Summaries, SummaryRow::key_for(self.conversation_id));
        let totals = self.changed_charges().into_iter().flatten().map(row_read);
        totals.chain([own]).collect()
    }

    pub(super) fn decide(&self, reads: &ReadSet) -> Result<Decision, Rejection> {
        let table = Table::Summaries;
        let key = SummaryRow::key_for(self.conversation_id);
        if reads.get::<SummaryRow>(&key)?.as_ref() != self.before.as_deref() {
            return Err(Rejection::Conflict("summary mismatch"));
        }
        let mut writes = vec![
            self.after
                .as_ref()
                .map_or(Write::Delete { table, key }, |row| row.put()),
        ];
        let [old, new] =
            [&self.before, &self.after].map(|row| row.as_ref().map_or(Vec::new(), |row| row.index_keys()));
        for key in old.iter().filter(|key| !new.contains(key)).cloned() {
            writes.push(Write::Delete { table, key });
        }
        for key in new.into_iter().filter(|key| !old.contains(key)) {
            let bytes = Vec::new();
            writes.push(Write::Put { table, key, bytes });
        }
        let [old, new] = self.changed_charges();
        for party in old.iter().chain(new).map(|charge| charge.party) {
            let stored = reads.get::<UsageRow>(&UsageRow::key_for(party))?;
            let mut usage = stored.unwrap_or(UsageRow::empty(party));
            let of_party = |charge: &&UsageRow| charge.party == party;
            old.iter()
                .filter(of_party)
                .for_each(|charge| usage.subtract(charge));
            new.iter().filter(of_party).for_each(|charge| usage.add(charge));
            // Delete an empty usage row, which would otherwise still identify the party of a forgotten
            // conversation.
            let is_empty = usage == UsageRow::empty(party);
            writes.push(if is_empty { usage.delete() } else { usage.put() });
        }
        Ok(Decision::applied(writes))
    }
}
