//! Pins the stored key and text of every kind of row. They may change only with a new layout and a migration.

use std::collections::BTreeSet;

use conclave_conversation::store::rows::*;
use conclave_conversation::store::{Key, KeyPart, Row, SchemaRow, Table};
use serde_json::Value;

/// Decodes a row, which also checks its key, and encodes it again.
fn rewritten(table: Table, key: &Value, text: &str) -> String {
    fn through<R: Row>(key: &Key, text: &str) -> (Table, Vec<u8>) {
        (R::TABLE, R::decode(key, text.as_bytes()).unwrap().encode())
    }
    let rewrite = match table {
        Table::SchemaMeta => through::<SchemaRow>,
        Table::IdentityBinding => through::<IdentityBindingRow>,
        Table::Memberships => through::<MembershipRow>,
        Table::Anchors => through::<AnchorRow>,
        Table::ConversationState => through::<ConversationStateRow>,
        Table::PostIntents => through::<PostIntentRow>,
        Table::ProposalLocks => through::<ProposalLockRow>,
        Table::StagedRecords => through::<StagedRecordRow>,
        Table::ProtocolEvidence => through::<EvidenceRow>,
        Table::CertifiedRecords => through::<CertifiedRecordRow>,
        Table::Reanchors => through::<ReanchorRow>,
        Table::PendingDeliveries => through::<PendingDeliveryRow>,
        Table::OutboundMessages => through::<OutboundRow>,
        Table::DisseminationObligations => through::<ObligationRow>,
        Table::TransportCursors => through::<TransportCursorRow>,
        Table::WatchedConversations => through::<WatchedConversationRow>,
        Table::Notices => through::<NoticeRow>,
        Table::Sequences => through::<SequenceRow>,
    };
    let parts = key.as_array().unwrap().iter().map(|part| match part.as_str() {
        Some(text) => KeyPart::from(text),
        None => KeyPart::from(part.as_u64().unwrap()),
    });
    let (written_to, bytes) = rewrite(&Key::new(parts), text);
    assert_eq!(written_to, table);
    String::from_utf8(bytes).unwrap()
}

#[test]
fn every_kind_of_row_keeps_its_key_and_its_text() {
    let mut seen = BTreeSet::new();
    for line in include_str!("rows_v4.txt").lines() {
        let (name, rest) = line.split_once(' ').unwrap();
        let (key, text) = rest.split_once(' ').unwrap();
        let table = Table::ALL.into_iter().find(|table| table.name() == name).unwrap();
        assert_eq!(rewritten(table, &key.parse().unwrap(), text), text);
        seen.insert(table);
    }
    assert_eq!(seen, BTreeSet::from(Table::ALL));
}

#[test]
fn every_row_of_the_recorded_store_is_written_back_unchanged() {
    let store: Value = include_str!("../../../../tests/fixtures/store_v4.json")
        .parse()
        .unwrap();
    for table in Table::ALL {
        for row in store["stores"][table.name()].as_array().unwrap() {
            let text = row[1].as_str().unwrap();
            assert_eq!(rewritten(table, &row[0], text), text);
        }
    }
}

#[test]
fn a_malformed_id_or_an_id_of_another_kind_is_corruption() {
    let key = IdentityBindingRow::singleton_key();
    let decode = |id: &str| {
        let text = format!(r#"{{"agent_id":"{id}","canonical_agent_card":""}}"#);
        IdentityBindingRow::decode(&key, text.as_bytes())
    };
    assert!(decode("agt_AQEBAQEBAQEBAQEBAQEBAQ").is_ok());
    for id in ["", "agt_x", "msg_AQEBAQEBAQEBAQEBAQEBAQ"] {
        assert_eq!(decode(id).unwrap_err().table, Table::IdentityBinding);
    }
}
