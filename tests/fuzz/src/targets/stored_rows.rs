//! Fuzzes the two kinds of row in an endpoint's store that are not JSON: certified records and the journal.

use conclave_conversation::store::{
    FlushMode, Key, LiveRows, MirroredRows, Row, Snapshot, Table, rows::CertifiedRecordRow,
};

use super::outer_message::GROUP;

/// Checks that a decoded record encodes to the same bytes, and that a journal yields the same rows before and
/// after a flush.
pub fn run(data: &[u8]) {
    let key = CertifiedRecordRow::key_for(*GROUP.membership.conversation_id(), 1);
    if let Ok(row) = CertifiedRecordRow::decode(&key, data) {
        assert_eq!(row.encode(), data);
    }
    let mut tables = Snapshot::new();
    tables.insert(Table::OutboundMessages, Key::single(1_u64), b"{}".to_vec());
    tables.insert(Table::Journal, Key::single("changes"), data.to_vec());
    if let Ok(live) = MirroredRows::new(tables.clone()) {
        let (_, writes) = live
            .decide(&[], &tables, FlushMode::Now)
            .expect("no other writer");
        tables.apply(&writes);
        assert_eq!(
            MirroredRows::new(tables).expect("flushed tables").rows(),
            live.rows()
        );
    }
}
