//! Pins the stored key and text of every kind of row. Changing either requires a new layout and a migration.

use std::collections::BTreeSet;

use conclave_conversation::store::migration::StoreLayouts;
use conclave_conversation::store::rows::*;
use conclave_conversation::store::{Key, KeyPart, Row, SchemaRow, Table};
use conclave_crypto::base64url;
use serde_json::Value;

/// Decodes a row, which also checks its key, and encodes it again. Certified records are binary, so their
/// `text` is base64url.
fn reencode_row(table: Table, key: &Value, text: &str) -> String {
    fn round_trip<R: Row>(key: &Key, text: &str) -> (Table, Vec<u8>) {
        (R::TABLE, R::decode(key, text.as_bytes()).unwrap().encode())
    }
    fn round_trip_binary(key: &Key, text: &str) -> (Table, Vec<u8>) {
        let row = CertifiedRecordRow::decode(key, &base64url::decode(text).unwrap()).unwrap();
        assert_eq!(row.key(), *key);
        (
            CertifiedRecordRow::TABLE,
            base64url::encode(&row.encode()).into_bytes(),
        )
    }
    let rewrite = match table {
        Table::SchemaMeta => round_trip::<SchemaRow>,
        Table::IdentityBinding => round_trip::<IdentityBindingRow>,
        Table::Memberships => round_trip::<MembershipRow>,
        Table::Anchors => round_trip::<AnchorRow>,
        Table::ConversationState => round_trip::<ConversationStateRow>,
        Table::PostIntents => round_trip::<PostIntentRow>,
        Table::ProposalLocks => round_trip::<ProposalLockRow>,
        Table::StagedRecords => round_trip::<StagedRecordRow>,
        Table::ProtocolEvidence => round_trip::<EvidenceRow>,
        Table::CertifiedRecords => round_trip_binary,
        Table::RecordPages => unreachable!("`a_record_page_round_trips_its_pinned_encoding` pins them"),
        Table::Reanchors => round_trip::<ReanchorRow>,
        Table::Journal => unreachable!("`live_rows` pins its text"),
        Table::OutboundMessages => round_trip::<OutboundRow>,
        Table::DisseminationObligations => round_trip::<DisseminationObligationRow>,
        Table::TransportCursors => round_trip::<TransportCursorRow>,
        Table::WatchedConversations => round_trip::<WatchedConversationRow>,
        Table::Notices => round_trip::<NoticeRow>,
        Table::Buckets => round_trip::<RateLimitBucketsRow>,
        Table::Summaries if key[0] == "account" => round_trip::<PartyUsageRow>,
        Table::Summaries => round_trip::<ConversationSummaryRow>,
        Table::Sequences => round_trip::<SequenceCounterRow>,
        Table::Tombstones if key[0] == "deletion" => round_trip::<DeletionProgressRow>,
        Table::Tombstones => round_trip::<TombstoneRow>,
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
fn every_row_type_round_trips_its_pinned_key_and_encoding() {
    let mut seen = BTreeSet::from([Table::RecordPages, Table::Journal]);
    for line in include_str!("rows_v9.txt").lines() {
        let (name, rest) = line.split_once(' ').unwrap();
        let (key, text) = rest.split_once(' ').unwrap();
        let table = Table::ALL.into_iter().find(|table| table.name() == name).unwrap();
        assert_eq!(reencode_row(table, &key.parse().unwrap(), text), text);
        seen.insert(table);
    }
    assert_eq!(seen, BTreeSet::from(Table::ALL));
}

#[test]
fn every_row_of_the_store_fixture_reencodes_unchanged() {
    let store: Value = include_str!("../../../../tests/fixtures/store_v9.json")
        .parse()
        .unwrap();
    for table in StoreLayouts::RELEASED
        .tables(StoreLayouts::RELEASED.baseline)
        .filter(|table| *table != Table::Journal)
    {
        for row in store["stores"][table.name()].as_array().unwrap() {
            let text = row[1].as_str().unwrap();
            assert_eq!(reencode_row(table, &row[0], text), text);
        }
    }
}

#[test]
fn decoding_a_certified_record_rejects_a_wrong_length_a_wrong_key_and_unsorted_or_duplicate_votes() {
    let store = super::store();
    let mut row: CertifiedRecordRow = super::rows(&store).remove(0);
    let key = row.key();
    let bytes = row.encode();
    let is_rejected = |key: &Key, bytes: &[u8]| CertifiedRecordRow::decode(key, bytes).is_err();
    assert!(!is_rejected(&key, &bytes));
    assert!((0..bytes.len()).all(|length| is_rejected(&key, &bytes[..length])));
    assert!(is_rejected(&key, &[&bytes[..], &[0]].concat()));
    assert!(
        is_rejected(&key.clone().with(1_u64), &bytes) && is_rejected(&Key::single("x").with(0_u64), &bytes)
    );
    row.packed.votes.swap(0, 1);
    assert!(is_rejected(&key, &row.encode()), "the votes are out of order");
    row.packed.votes[1].member = row.packed.votes[0].member;
    assert!(is_rejected(&key, &row.encode()), "one member votes twice");
}

#[test]
fn decoding_a_row_rejects_a_malformed_id_or_an_id_of_the_wrong_type() {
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

#[test]
fn a_record_page_round_trips_its_pinned_encoding() {
    let facts = [
        &[1; 32][..],
        &[2; 32],
        &[3; 32],
        &[4; 16],
        &[5; 32],
        &[0, 0, 1, 0],
    ]
    .concat();
    let keyed = [&facts[..], b"\x01\0\0\0\x01k\x01\0\0\0\x0b2026.1006.1"].concat();
    let bytes = [keyed, [&facts[..], &[0]].concat().repeat(63)].concat();
    let key = Key::single("cnv_9vb29vb29vb29vb29vb29vb29vb29vb29vb29vb29vY").with(7_u64);
    let page = RecordPageRow::decode(&key, &bytes).unwrap();
    let first = &page.records[0];
    assert_eq!(
        (first.intent_hash.as_bytes(), first.content_bytes),
        (&[3; 32], 256)
    );
    assert_eq!(first.send_key.as_ref().unwrap().0.as_str(), "k");
    assert_eq!((page.key(), page.encode()), (key.clone(), bytes.clone()));
    for wrong in [&bytes[..bytes.len() - 1], &[&bytes[..], &[0]].concat()] {
        assert!(RecordPageRow::decode(&key, wrong).is_err());
    }
}
