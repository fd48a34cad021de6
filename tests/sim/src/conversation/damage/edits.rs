//! Edits that an attacker without any key can make to a store. The entry point is `StoreEditor::damage`.

use conclave_conversation::store::{
    Key, Row, Snapshot, Table,
    rows::{
        CertifiedRecordRow, ChainMac, ConversationStateRow, MacTag, PackedAction, PackedStatement,
        StatementForm,
    },
};

use super::{StoreCondition, StoreTamperer};
use crate::random::Random;

/// An edit to the stored row of one record.
#[derive(Clone, Copy, Debug)]
enum RecordEdit {
    FlipSignature,
    FlipVote,
    FlipContent,
    /// Flips a bit in the hashes, which are the first bytes of the row.
    FlipHash,
    FlipAnywhere,
    /// Removes one signature. The record remains valid if it still has a quorum.
    DropSignature,
    DropVote,
    Delete,
    /// Swaps the record with a random record, possibly from another conversation.
    Swap,
    /// Copies the record over another record, or appends the copy after the last one.
    Duplicate,
    /// Replaces the row with another member's row for the same record, which may have different signers.
    TakeOthersRow,
    TakeOthersStatements,
    /// Leaves the record intact but flips a bit in a membership, anchor or conversation state row.
    FlipFoundation,
}

const RECORD_EDITS: [RecordEdit; 13] = {
    use RecordEdit as Edit;
    [
        Edit::FlipSignature,
        Edit::FlipVote,
        Edit::FlipContent,
        Edit::FlipHash,
        Edit::FlipAnywhere,
        Edit::DropSignature,
        Edit::DropVote,
        Edit::Delete,
        Edit::Swap,
        Edit::Duplicate,
        Edit::TakeOthersRow,
        Edit::TakeOthersStatements,
        Edit::FlipFoundation,
    ]
};

/// An edit to a conversation's stored MAC.
#[derive(Clone, Copy, Debug)]
enum MacEdit {
    FlipTag,
    Remove,
    /// Raises the MAC's record count to include the edited record, and possibly more records than exist.
    Raise,
    /// Restores a MAC that this member stored earlier for this conversation.
    RollBack,
    /// Restores the earlier MAC that ends just before the edited record.
    RollBackToRecord,
    /// Substitutes a MAC from any member and any conversation.
    Replace,
}

const MAC_EDITS: [MacEdit; 6] = [
    MacEdit::FlipTag,
    MacEdit::Remove,
    MacEdit::Raise,
    MacEdit::RollBack,
    MacEdit::RollBackToRecord,
    MacEdit::Replace,
];

/// An editor that damages copies of one member's store.
pub(super) struct StoreEditor<'a> {
    pub(super) tamperer: &'a StoreTamperer,
    pub(super) member: usize,
    /// The store's original records. There is at least one.
    pub(super) records: &'a [CertifiedRecordRow],
    /// The records that are covered by a MAC.
    pub(super) covered: &'a [&'a CertifiedRecordRow],
    /// The records of another member.
    pub(super) others: &'a [CertifiedRecordRow],
}

impl StoreEditor<'_> {
    /// Edits a random record, its conversation's MAC, or both. Occasionally applies a second round of edits.
    pub(super) fn damage(&self, mut rows: Snapshot) -> (Snapshot, StoreCondition) {
        let random = &self.tamperer.random;
        let mut edits = Vec::new();
        for _ in 0..=u8::from(random.chance(150)) {
            let record = if !self.covered.is_empty() && random.chance(600) {
                *random.pick(self.covered)
            } else {
                random.pick(self.records)
            };
            let edits_mac = random.chance(450);
            if edits_mac {
                let edit = *random.pick(&MAC_EDITS);
                let mac = self.edit_mac(edit, record, &mut rows);
                edits.push(format!("{edit:?} of the MAC to {mac:?} records"));
            }
            if !edits_mac || random.chance(750) {
                let edit = *random.pick(&RECORD_EDITS);
                self.edit_record(edit, record.clone(), &mut rows);
                edits.push(format!("{edit:?} of record {}", record.ordinal));
            }
        }
        let has_changed =
            |record: &&CertifiedRecordRow| rows.row(&record.key()).ok().flatten().as_ref() != Some(*record);
        let condition = StoreCondition::Damaged {
            edits,
            is_forged: self.is_forged(&rows),
            is_under_mac: self.covered.iter().any(has_changed),
        };
        (rows, condition)
    }

    fn edit_record(&self, edit: RecordEdit, mut record: CertifiedRecordRow, rows: &mut Snapshot) {
        let random = &self.tamperer.random;
        let key = record.key();
        let theirs = self.others.iter().find(|theirs| theirs.key() == key);
        let theirs = theirs.unwrap_or(&record).clone();
        let packed = &mut record.packed;
        match edit {
            RecordEdit::FlipSignature => flip_statement(&mut packed.signatures, random),
            RecordEdit::FlipVote => flip_statement(&mut packed.votes, random),
            RecordEdit::FlipContent => {
                let (PackedAction::Post(bytes) | PackedAction::Text(bytes)) = &mut packed.action;
                // Prefer a bit in the post's text. Most other bits would break the encoding or the hash
                // chain, which startup checks even without a MAC.
                let text = bytes.windows(5).position(|bytes| bytes == b"post ");
                match text.filter(|_| random.chance(700)) {
                    Some(index) => bytes[index] ^= 1,
                    None => flip(bytes, random),
                }
            }
            RecordEdit::DropSignature => drop_statement(&mut packed.signatures, random),
            RecordEdit::DropVote => drop_statement(&mut packed.votes, random),
            RecordEdit::TakeOthersRow => record = theirs,
            RecordEdit::TakeOthersStatements => record.packed = theirs.packed,
            RecordEdit::FlipHash | RecordEdit::FlipAnywhere => {
                let mut bytes = record.encode();
                let end = if matches!(edit, RecordEdit::FlipHash) {
                    64
                } else {
                    bytes.len()
                };
                flip(&mut bytes[..end], random);
                return rows.insert(Table::CertifiedRecords, key, bytes);
            }
            RecordEdit::Delete => return rows.apply(&[record.delete()]),
            RecordEdit::Swap => {
                let other = random.pick(self.records);
                rows.insert(Table::CertifiedRecords, other.key(), record.encode());
                return rows.insert(Table::CertifiedRecords, key, other.encode());
            }
            RecordEdit::Duplicate => {
                let other = random.pick(self.records);
                (record.conversation_id, record.ordinal) = (other.conversation_id, other.ordinal + 1);
            }
            RecordEdit::FlipFoundation => {
                let table = *random.pick(&[Table::Memberships, Table::Anchors, Table::ConversationState]);
                let keys: Vec<Key> = rows.keys(table).cloned().collect();
                let key = random.pick(&keys).clone();
                let mut bytes = rows.remove(table, &key).expect("the key is the table's");
                flip(&mut bytes, random);
                return rows.insert(table, key, bytes);
            }
        }
        rows.apply(&[record.put()]);
    }

    /// Applies `edit` to the MAC of the record's conversation. Returns the number of records that the new MAC
    /// claims to cover, or `None` if an earlier edit corrupted its row.
    fn edit_mac(&self, edit: MacEdit, record: &CertifiedRecordRow, rows: &mut Snapshot) -> Option<u64> {
        let random = &self.tamperer.random;
        let id = record.conversation_id;
        let mut state: ConversationStateRow = rows.row(&Key::single(id)).ok()??;
        match edit {
            MacEdit::FlipTag => {
                let mut tag = *state.mac.tag.as_bytes();
                flip(&mut tag, random);
                state.mac.tag = MacTag::from_bytes(tag);
            }
            MacEdit::Remove => state.mac = ChainMac::default(),
            MacEdit::Raise => {
                let more = *random.pick(&[1, 2, 5, 1 << 40]);
                state.mac.records = state.mac.records.max(record.ordinal) + more;
            }
            MacEdit::RollBack | MacEdit::RollBackToRecord | MacEdit::Replace => {
                let mut seen = self.tamperer.macs.clone();
                if !matches!(edit, MacEdit::Replace) {
                    seen.retain(|(member, of, _)| (*member, *of) == (self.member, id));
                }
                if matches!(edit, MacEdit::RollBackToRecord) {
                    seen.retain(|(.., mac)| mac.records == record.ordinal);
                }
                let chosen = seen.get(random.below(seen.len()));
                state.mac = chosen.map_or(state.mac, |(.., mac)| *mac);
            }
        }
        rows.apply(&[state.put()]);
        Some(state.mac.records)
    }

    /// Returns whether the damaged rows contain a missing or forged record. It compares them with the
    /// originals instead of verifying signatures, so it cannot share a bug with the engine.
    fn is_forged(&self, rows: &Snapshot) -> bool {
        let Ok(found) = rows.rows::<CertifiedRecordRow>() else {
            return true;
        };
        let is_true = |(found, own): (&CertifiedRecordRow, &CertifiedRecordRow)| {
            let theirs = self.others.iter().find(|theirs| theirs.key() == own.key());
            let holders = [&own.packed, &theirs.unwrap_or(own).packed];
            let signatures = &found.packed.signatures;
            let votes = &found.packed.votes;
            (found.key(), found.record_hash, found.anchor_hash)
                == (own.key(), own.record_hash, own.anchor_hash)
                && found.packed.action == own.packed.action
                && signatures
                    .iter()
                    .all(|one| holders.iter().any(|held| held.signatures.contains(one)))
                && votes
                    .iter()
                    .all(|one| holders.iter().any(|held| held.votes.contains(one)))
        };
        found.len() != self.records.len() || !found.iter().zip(self.records).all(is_true)
    }
}

fn flip(bytes: &mut [u8], random: &Random) {
    bytes[random.below(bytes.len())] ^= 1 << random.below(8);
}

fn flip_statement(statements: &mut [PackedStatement], random: &Random) {
    match &mut statements[random.below(statements.len())].form {
        StatementForm::Signature(signature) => flip(signature, random),
        StatementForm::Text(text) => flip(text, random),
    }
}

fn drop_statement(statements: &mut Vec<PackedStatement>, random: &Random) {
    statements.remove(random.below(statements.len()));
}
