//! Tests the decision to initialize, reopen, migrate or reject a store.

use conclave_conversation::store::migration::{Migration, MigrationCursor, StoreLayouts};
use conclave_conversation::store::opening::{
    self, BackupState, DatabaseState, OpenAction, OpeningRejection, RestoreRejection,
};
use conclave_conversation::store::{Key, Row, SchemaRow, Table};

const ID: &str = "id of the store";

/// The store layouts of a test release with one migration, which adds a table.
const LAYOUTS: StoreLayouts = StoreLayouts {
    baseline: BASELINE,
    migrations: &[Migration {
        added: &[Table::Notices],
        rewrite: None,
    }],
};
const BASELINE: u32 = 7;
const CURRENT: u32 = 8;

fn decide_opening(found: &DatabaseState<'_>) -> Result<OpenAction, OpeningRejection> {
    opening::decide_open_action(found, LAYOUTS)
}

fn check_restorable(found: &DatabaseState<'_>) -> Result<(), RestoreRejection> {
    opening::check_restorable(found, LAYOUTS)
}

fn row(version: u32, migrated_from: Option<u32>) -> Vec<u8> {
    SchemaRow {
        version,
        migrated_from,
        ..SchemaRow::for_new_store(LAYOUTS, ID)
    }
    .encode()
}

/// Returns the state of a previously used store whose schema row is `schema`.
fn used_store(schema: &[u8]) -> DatabaseState<'_> {
    DatabaseState {
        tables: Some(&Table::ALL),
        schema: Some(schema),
        holds_key: true,
        key_store_id: Some(ID.as_bytes()),
        was_started: true,
        is_bound: true,
        ..DatabaseState::ABSENT
    }
}

// CONV-G01
#[test]
fn a_store_is_initialized_reopened_migrated_or_rejected_depending_on_its_schema() {
    assert_eq!(decide_opening(&DatabaseState::ABSENT), Ok(OpenAction::Initialize));
    let empty = DatabaseState {
        tables: Some(&Table::ALL),
        ..DatabaseState::ABSENT
    };
    assert_eq!(decide_opening(&empty), Ok(OpenAction::Initialize));
    let reopened = Ok(OpenAction::Reopen {
        unverified_since: None,
    });
    assert_eq!(decide_opening(&used_store(&row(CURRENT, None))), reopened);
    assert_eq!(
        decide_opening(&used_store(&row(BASELINE, None))),
        Ok(OpenAction::Migrate { from: BASELINE })
    );
    let newer = CURRENT + 1;
    assert_eq!(
        decide_opening(&used_store(&row(newer, None))),
        Err(OpeningRejection::NewerSchema { version: newer })
    );
    let older = BASELINE - 1;
    assert_eq!(
        decide_opening(&used_store(&row(older, None))),
        Err(OpeningRejection::PreReset { version: older })
    );
    let foreign = DatabaseState {
        tables: Some(&[Table::SchemaMeta]),
        ..DatabaseState::ABSENT
    };
    assert!(matches!(
        decide_opening(&foreign),
        Err(OpeningRejection::Incompatible(_))
    ));
    let unversioned = DatabaseState {
        holds_rows: true,
        ..empty
    };
    assert!(matches!(
        decide_opening(&unversioned),
        Err(OpeningRejection::Incompatible(_))
    ));
    for schema in [&b"{}"[..], b"no json", b"{\"version\":8,\"more\":1}"] {
        let garbled = DatabaseState {
            tables: Some(&Table::ALL),
            schema: Some(schema),
            ..DatabaseState::ABSENT
        };
        assert!(matches!(
            decide_opening(&garbled),
            Err(OpeningRejection::Incompatible(_))
        ));
    }
}

// CONV-G01
#[test]
fn a_newer_schema_is_recognized_despite_different_tables_and_unknown_fields() {
    let row = format!(r#"{{"version":{},"tables":["a"]}}"#, CURRENT + 5);
    let newer = DatabaseState {
        tables: Some(&[Table::SchemaMeta]),
        ..used_store(row.as_bytes())
    };
    let version = CURRENT + 5;
    assert_eq!(
        decide_opening(&newer),
        Err(OpeningRejection::NewerSchema { version })
    );
}

// CONV-G01
#[test]
fn a_store_from_before_the_first_release_is_rejected_as_too_old() {
    for version in 1..=6 {
        assert_eq!(
            opening::decide_open_action(&used_store(&row(version, None)), StoreLayouts::RELEASED),
            Err(OpeningRejection::PreReset { version })
        );
    }
}

// CONV-G14
#[test]
fn a_store_that_an_earlier_release_migrated_can_be_migrated_again() {
    let schema = row(BASELINE, Some(BASELINE - 1));
    let found = DatabaseState {
        backup: Some(BackupState::Superseded { layout: BASELINE }),
        ..used_store(&schema)
    };
    assert_eq!(decide_opening(&found), Ok(OpenAction::Migrate { from: BASELINE }));
}

// CONV-G01
#[test]
fn a_store_missing_a_table_that_its_schema_version_requires_is_rejected_as_data_loss() {
    let judged = |version, missing| {
        let tables: Vec<_> = Table::ALL.into_iter().filter(|table| *table != missing).collect();
        decide_opening(&DatabaseState {
            tables: Some(&tables),
            ..used_store(&row(version, None))
        })
    };
    assert_eq!(
        judged(BASELINE, Table::Notices),
        Ok(OpenAction::Migrate { from: BASELINE })
    );
    for rejected in [judged(CURRENT, Table::Notices), judged(BASELINE, Table::Anchors)] {
        assert!(matches!(rejected, Err(OpeningRejection::Evicted(_))));
    }
}

// CONV-G14
#[test]
fn an_interrupted_migration_can_be_resumed_or_restored_unless_its_layout_is_too_old() {
    let at = |layout| {
        let cursor = Some(MigrationCursor {
            layout,
            after: Key::single("a").with(3_u64),
        });
        SchemaRow {
            cursor,
            ..SchemaRow::for_new_store(LAYOUTS, ID)
        }
        .encode()
    };
    let schema = at(BASELINE);
    let found = DatabaseState {
        was_started: false,
        backup: Some(BackupState::Complete),
        ..used_store(&schema)
    };
    assert_eq!(decide_opening(&found), Ok(OpenAction::Resume));
    assert_eq!(check_restorable(&found), Ok(()));
    let version = BASELINE - 1;
    assert_eq!(
        decide_opening(&used_store(&at(version))),
        Err(OpeningRejection::PreReset { version })
    );
}

// CONV-N04
#[test]
fn an_older_store_that_lost_its_history_is_not_migrated() {
    let schema = row(BASELINE, None);
    let found = DatabaseState {
        is_bound: false,
        ..used_store(&schema)
    };
    assert!(matches!(
        decide_opening(&found),
        Err(OpeningRejection::Evicted(_))
    ));
}

// CONV-N04
#[test]
fn opening_reports_data_loss_if_the_signing_keys_store_is_missing_or_mismatched() {
    let schema = row(CURRENT, None);
    let store = used_store(&schema);
    let lost = [
        DatabaseState {
            schema: None,
            is_bound: false,
            ..store
        },
        DatabaseState {
            schema: None,
            holds_rows: true,
            ..store
        },
        DatabaseState {
            tables: Some(&[Table::SchemaMeta]),
            ..store
        },
        DatabaseState {
            key_store_id: Some(b"another"),
            ..store
        },
        DatabaseState {
            key_store_id: None,
            ..store
        },
        DatabaseState {
            is_bound: false,
            ..store
        },
        DatabaseState {
            schema: Some(b"{\"version\":8}"),
            ..store
        },
    ];
    for found in lost {
        let rejected = decide_opening(&found);
        assert!(
            matches!(rejected, Err(OpeningRejection::Evicted(_))),
            "{found:?}: {rejected:?}"
        );
    }
    // If no endpoint has ever run on the store, its key has signed nothing, so it is safe to reopen.
    let young = DatabaseState {
        was_started: false,
        is_bound: false,
        ..store
    };
    assert_eq!(
        decide_opening(&young),
        Ok(OpenAction::Reopen {
            unverified_since: None
        })
    );
}

// CONV-G14
#[test]
fn a_backup_can_be_restored_only_before_the_migrated_store_is_first_started() {
    let old = row(BASELINE, None);
    let migrated = row(CURRENT, Some(BASELINE));
    let unstarted = DatabaseState {
        was_started: false,
        backup: Some(BackupState::Complete),
        ..used_store(&migrated)
    };
    assert_eq!(
        decide_opening(&unstarted),
        Ok(OpenAction::Reopen {
            unverified_since: Some(BASELINE)
        })
    );
    assert_eq!(check_restorable(&unstarted), Ok(()));
    let rejected = |found: DatabaseState<'_>| check_restorable(&found).unwrap_err();
    assert_eq!(
        rejected(DatabaseState {
            was_started: true,
            ..unstarted
        }),
        RestoreRejection::Superseded
    );
    assert_eq!(
        rejected(DatabaseState {
            backup: Some(BackupState::Superseded { layout: CURRENT }),
            ..unstarted
        }),
        RestoreRejection::Superseded
    );
    assert_eq!(
        rejected(DatabaseState {
            backup: None,
            ..unstarted
        }),
        RestoreRejection::NoBackup
    );
    let untouched = DatabaseState {
        backup: Some(BackupState::Complete),
        ..used_store(&old)
    };
    assert_eq!(rejected(untouched), RestoreRejection::NothingChanged);
    let next = row(CURRENT + 1, None);
    let of_a_newer_release = DatabaseState {
        backup: Some(BackupState::Complete),
        ..used_store(&next)
    };
    assert_eq!(rejected(of_a_newer_release), RestoreRejection::Superseded);
    // A store that was rolled back to its old rows is rejected, because the key may have signed since then.
    let rolled_back = DatabaseState {
        backup: Some(BackupState::Superseded { layout: CURRENT }),
        ..used_store(&old)
    };
    assert_eq!(decide_opening(&rolled_back), Err(OpeningRejection::RolledBack));
}
