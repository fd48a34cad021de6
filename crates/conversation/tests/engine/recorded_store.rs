//! Opens a store that was recorded with the baseline layout. Any change that breaks these tests needs a
//! migration.

use conclave_conversation::engine::{
    Engine, LocalAgent, OpenError, StartupVerifier, StepContext, check_outbox_versions, history,
};
use conclave_conversation::store::migration::StoreLayouts;
use conclave_conversation::store::rows::{
    CertifiedRecordRow, OutboundRow, SequenceCounterRow, SequenceKind, TransportCursorRow,
};
use conclave_conversation::store::{Key, KeyPart, MirroredRows, Row, SchemaRow, Snapshot, Table};
use conclave_conversation::test_support::{NEXT_LAYOUTS, SECOND_VERSION, migrate_one_row};
use conclave_crypto::randomness::SeededRandomness;
use conclave_crypto::{AgentKey, EncodedAgentCard, PublicJwk, WireVersions, base64url};
use serde_json::Value;

/// The recorded store as JSON, with a `[key, row]` pair for every row of every table. Certified records are
/// base64url-encoded.
const STORE: &str = include_str!("../../../../tests/fixtures/store_v9.json");

/// Parses the recorded store into the engine's rows and the name-value pairs that the shell (the I/O layer
/// around the engine) stores for itself.
fn load_recorded_store() -> (Snapshot, Vec<(String, String)>) {
    let recorded: Value = serde_json::from_str(STORE).unwrap();
    let mut rows = Snapshot::new();
    let mut own = Vec::new();
    for (store, content) in recorded["stores"].as_object().unwrap() {
        for row in content.as_array().unwrap() {
            let text = row[1].as_str().unwrap().to_owned();
            let parts: Vec<KeyPart> = row[0].as_array().unwrap().iter().map(parse_key_part).collect();
            match Table::ALL.into_iter().find(|table| table.name() == store) {
                Some(table @ Table::CertifiedRecords) => {
                    rows.insert(table, Key::new(parts), base64url::decode(&text).unwrap())
                }
                Some(table) => rows.insert(table, Key::new(parts), text.into_bytes()),
                None => own.push((row[0][0].as_str().unwrap().to_owned(), text)),
            }
        }
    }
    (MirroredRows::new(rows).unwrap().into_rows(), own)
}

fn parse_key_part(value: &Value) -> KeyPart {
    match value.as_str() {
        Some(text) => text.into(),
        None => value.as_u64().unwrap().into(),
    }
}

/// Returns the local agent that the recorded store belongs to.
fn alice() -> LocalAgent {
    let (_, own) = load_recorded_store();
    let value = |name: &str| &own.iter().find(|(key, _)| key == name).unwrap().1;
    let signer = PublicJwk::from_canonical_bytes(value("registry-signer").as_bytes()).unwrap();
    let registry = signer.public_key();
    let card = EncodedAgentCard::from_canonical_bytes(value("own-card").as_bytes()).unwrap();
    let card = card
        .verify(&registry, &WireVersions::for_stored_history())
        .unwrap();
    let agent: Value = serde_json::from_str(value("agent")).unwrap();
    let seed = base64url::decode_array(agent["seed"].as_str().unwrap()).unwrap();
    LocalAgent::new(card, AgentKey::from_seed(seed), registry)
}

fn open(rows: &Snapshot) -> Result<usize, OpenError> {
    let mut randomness = SeededRandomness::new(1);
    let context = StepContext {
        now_ms: 0,
        randomness: &mut randomness,
    };
    let (engine, _) = Engine::open(alice(), rows, context)?;
    Ok(engine.conversations().map(|held| held.records as usize).sum())
}

/// Fails if `Table` gains a table that no migration adds.
#[test]
fn the_baseline_layout_has_the_same_tables_as_the_recorded_store() {
    let recorded: Value = serde_json::from_str(STORE).unwrap();
    let layouts = StoreLayouts::RELEASED;
    let mut names: Vec<_> = layouts
        .tables(layouts.baseline)
        .map(Table::name)
        .chain(["local"])
        .collect();
    names.sort_unstable();
    assert_eq!(
        recorded["stores"].as_object().unwrap().keys().collect::<Vec<_>>(),
        names
    );
}

// CONV-G09
#[test]
fn the_recorded_store_migrates_and_opens_with_all_its_posts() {
    let mut rows = load_recorded_store().0;
    while migrate_one_row(StoreLayouts::RELEASED, &mut rows).unwrap() {}
    let schema: SchemaRow = rows.row(&SchemaRow::singleton_key()).unwrap().unwrap();
    assert_eq!(schema.version, StoreLayouts::RELEASED.current());
    assert_eq!(open(&rows), Ok(4));
    let conversation = rows.keys(Table::Memberships).next().unwrap().to_string();
    let local = alice();
    let read = history::read(
        &rows,
        &conversation.parse().unwrap(),
        &local.registry,
        &local.history,
    );
    let texts: Vec<_> = read
        .unwrap()
        .unwrap()
        .entries
        .iter()
        .map(|entry| {
            serde_json::to_value(&entry.record_core.post_intent().content).unwrap()[0]["text"].clone()
        })
        .collect();
    assert_eq!(texts, ["one", "two", "three", "four"]);
}

// CONV-G14
#[test]
fn the_recorded_store_opens_after_a_migration_that_changes_its_rows() {
    let (mut rows, _) = load_recorded_store();
    while migrate_one_row(StoreLayouts::RELEASED, &mut rows).unwrap() {}
    let from = StoreLayouts::RELEASED.current();
    assert_ne!(rows.rows::<TransportCursorRow>().unwrap(), []);
    while migrate_one_row(NEXT_LAYOUTS, &mut rows).unwrap() {}
    assert_eq!(rows.rows::<TransportCursorRow>().unwrap(), []);
    let schema: SchemaRow = rows.row(&SchemaRow::singleton_key()).unwrap().unwrap();
    assert_eq!((schema.version, schema.migrated_from), (from + 1, Some(from)));
    assert_eq!(open(&rows), Ok(4));
}

// CONV-G14, CONV-G15
#[test]
fn check_outbox_versions_rejects_retired_and_mislabelled_wire_versions() {
    let (rows, _) = load_recorded_store();
    assert_eq!(
        check_outbox_versions(&rows, &WireVersions::for_live_messages()),
        Ok(())
    );
    let later = WireVersions::from_slice(&[SECOND_VERSION]);
    let oldest = rows.rows::<OutboundRow>().unwrap().remove(0);
    assert_eq!(
        check_outbox_versions(&rows, &later),
        Err(OpenError::OutboxTooOld {
            outbound_id: oldest.outbound_id,
            version: oldest.wire_version,
        })
    );
    let mut mislabelled = rows.clone();
    let row = OutboundRow {
        wire_version: SECOND_VERSION,
        ..oldest
    };
    mislabelled.insert(Table::OutboundMessages, row.key(), row.encode());
    assert!(matches!(
        check_outbox_versions(&mislabelled, &WireVersions::for_live_messages()),
        Err(OpenError::Corrupt(_))
    ));
}

#[test]
fn startup_verifier_reports_progress_after_each_record() {
    let rows = load_recorded_store().0;
    let mut records: Vec<CertifiedRecordRow> = rows.rows().unwrap();
    let verify = |startup: &mut StartupVerifier<'_>, row: &CertifiedRecordRow| {
        let verified = startup.verify_record(&row.key(), &row.encode());
        verified.map(|()| startup.progress())
    };
    let mut startup = StartupVerifier::start(alice(), &rows).unwrap();
    assert_eq!(startup.progress(), (0, 4));
    for (row, done) in records.iter().zip(1..) {
        assert_eq!(verify(&mut startup, row), Ok((done, 4)));
    }
    // Corrupt the third record: the first two still verify, and the error identifies the row.
    records[2].packed.votes.pop();
    let mut startup = StartupVerifier::start(alice(), &rows).unwrap();
    let rejected = records.iter().find_map(|row| verify(&mut startup, row).err());
    assert_eq!(startup.progress(), (2, 4));
    let Some(OpenError::Corrupt(corruption)) = rejected else {
        panic!("{rejected:?}")
    };
    assert_eq!(
        (corruption.table, corruption.key),
        (Table::CertifiedRecords, records[2].key().to_string())
    );
}

#[test]
fn startup_rejects_a_post_or_delivery_counter_that_is_ahead_of_the_stored_rows() {
    let rows = load_recorded_store().0;
    assert_eq!(open(&rows), Ok(4));
    for sequence in [SequenceKind::Intent, SequenceKind::Delivery] {
        let mut row: SequenceCounterRow = rows.row(&sequence.key()).unwrap().unwrap();
        row.next += 1;
        let mut short = rows.clone();
        short.insert(Table::Sequences, row.key(), row.encode());
        assert!(matches!(open(&short), Err(OpenError::Corrupt(found)) if found.table == Table::Sequences));
    }
}
