//! Tests the decision to initialize, reopen, migrate or reject a store.

use conclave_conversation::store::migration::{Cursor, Layouts, Migration};
use conclave_conversation::store::opening::{self, Backup, Found, Opening, OpeningRefusal, RestoreRefusal};
use conclave_conversation::store::{Key, Row, SchemaRow, Table};

const ID: &str = "id of the store";

/// The store layouts of a test release with one migration, which adds a table.
const LAYOUTS: Layouts = Layouts {
    baseline: BASELINE,
    migrations: &[Migration {
        added: &[Table::Notices],
        rewrite: None,
    }],
};
const BASELINE: u32 = 7;
const CURRENT: u32 = 8;

fn judge(found: &Found<'_>) -> Result<Opening, OpeningRefusal> {
    opening::judge(found, LAYOUTS)
}

fn judge_restore(found: &Found<'_>) -> Result<(), RestoreRefusal> {
    opening::judge_restore(found, LAYOUTS)
}

fn row(version: u32, migrated_from: Option<u32>) -> Vec<u8> {
    SchemaRow {
        version,
        migrated_from,
        ..SchemaRow::fresh(LAYOUTS, ID)
    }
    .encode()
}

/// Describes a previously used store with this schema row.
fn used(schema: &[u8]) -> Found<'_> {
    Found {
        tables: Some(&Table::ALL),
        schema: Some(schema),
        holds_key: true,
        key_store_id: Some(ID.as_bytes()),
        was_started: true,
        is_bound: true,
        ..Found::NOTHING
    }
}

// CONV-G01
#[test]
fn a_store_is_made_reopened_migrated_or_refused_for_one_of_three_reasons() {
    assert_eq!(judge(&Found::NOTHING), Ok(Opening::Initialize));
    let empty = Found {
        tables: Some(&Table::ALL),
        ..Found::NOTHING
    };
    assert_eq!(judge(&empty), Ok(Opening::Initialize));
    let reopened = Ok(Opening::Reopen {
        unverified_since: None,
    });
    assert_eq!(judge(&used(&row(CURRENT, None))), reopened);
    assert_eq!(
        judge(&used(&row(BASELINE, None))),
        Ok(Opening::Migrate { from: BASELINE })
    );
    let newer = CURRENT + 1;
    assert_eq!(
        judge(&used(&row(newer, None))),
        Err(OpeningRefusal::NewerSchema { version: newer })
    );
    let older = BASELINE - 1;
    assert_eq!(
        judge(&used(&row(older, None))),
        Err(OpeningRefusal::SchemaTooOld { version: older })
    );
    let foreign = Found {
        tables: Some(&[Table::SchemaMeta]),
        ..Found::NOTHING
    };
    assert!(matches!(judge(&foreign), Err(OpeningRefusal::Incompatible(_))));
    let unversioned = Found {
        holds_rows: true,
        ..empty
    };
    assert!(matches!(
        judge(&unversioned),
        Err(OpeningRefusal::Incompatible(_))
    ));
    for schema in [&b"{}"[..], b"no json", b"{\"version\":8,\"more\":1}"] {
        let garbled = Found {
            tables: Some(&Table::ALL),
            schema: Some(schema),
            ..Found::NOTHING
        };
        assert!(matches!(judge(&garbled), Err(OpeningRefusal::Incompatible(_))));
    }
}

// CONV-G01
#[test]
fn a_newer_release_may_have_other_tables_and_say_more_in_its_schema_row() {
    let row = format!(r#"{{"version":{},"tables":["a"]}}"#, CURRENT + 5);
    let newer = Found {
        tables: Some(&[Table::SchemaMeta]),
        ..used(row.as_bytes())
    };
    let version = CURRENT + 5;
    assert_eq!(judge(&newer), Err(OpeningRefusal::NewerSchema { version }));
}

// CONV-G01
#[test]
fn a_store_from_before_the_first_release_is_too_old() {
    for version in 1..=6 {
        assert_eq!(
            opening::judge(&used(&row(version, None)), Layouts::RELEASED),
            Err(OpeningRefusal::SchemaTooOld { version })
        );
    }
}

// CONV-G14
#[test]
fn a_store_that_an_earlier_release_migrated_can_be_migrated_again() {
    let schema = row(BASELINE, Some(BASELINE - 1));
    let found = Found {
        backup: Some(Backup::Superseded { layout: BASELINE }),
        ..used(&schema)
    };
    assert_eq!(judge(&found), Ok(Opening::Migrate { from: BASELINE }));
}

// CONV-G01
#[test]
fn a_store_needs_the_tables_of_its_own_layout() {
    let judged = |version, missing| {
        let tables: Vec<_> = Table::ALL.into_iter().filter(|table| *table != missing).collect();
        judge(&Found {
            tables: Some(&tables),
            ..used(&row(version, None))
        })
    };
    assert_eq!(
        judged(BASELINE, Table::Notices),
        Ok(Opening::Migrate { from: BASELINE })
    );
    for refused in [judged(CURRENT, Table::Notices), judged(BASELINE, Table::Anchors)] {
        assert!(matches!(refused, Err(OpeningRefusal::Evicted(_))));
    }
}

// CONV-G14
#[test]
fn a_store_with_a_cursor_is_finished_or_restored_and_never_started() {
    let at = |layout| {
        let cursor = Some(Cursor {
            layout,
            after: Key::of("a").with(3_u64),
        });
        SchemaRow {
            cursor,
            ..SchemaRow::fresh(LAYOUTS, ID)
        }
        .encode()
    };
    let schema = at(BASELINE);
    let found = Found {
        was_started: false,
        backup: Some(Backup::Complete),
        ..used(&schema)
    };
    assert_eq!(judge(&found), Ok(Opening::Resume));
    assert_eq!(judge_restore(&found), Ok(()));
    let version = BASELINE - 1;
    assert_eq!(
        judge(&used(&at(version))),
        Err(OpeningRefusal::SchemaTooOld { version })
    );
}

// CONV-N04
#[test]
fn an_older_store_that_lost_its_history_is_not_migrated() {
    let schema = row(BASELINE, None);
    let found = Found {
        is_bound: false,
        ..used(&schema)
    };
    assert!(matches!(judge(&found), Err(OpeningRefusal::Evicted(_))));
}

// CONV-N04
#[test]
fn a_key_beside_another_store_or_none_signs_nothing() {
    let schema = row(CURRENT, None);
    let store = used(&schema);
    let lost = [
        Found {
            schema: None,
            is_bound: false,
            ..store
        },
        Found {
            schema: None,
            holds_rows: true,
            ..store
        },
        Found {
            tables: Some(&[Table::SchemaMeta]),
            ..store
        },
        Found {
            key_store_id: Some(b"another"),
            ..store
        },
        Found {
            key_store_id: None,
            ..store
        },
        Found {
            is_bound: false,
            ..store
        },
        Found {
            schema: Some(b"{\"version\":8}"),
            ..store
        },
    ];
    for found in lost {
        let refused = judge(&found);
        assert!(
            matches!(refused, Err(OpeningRefusal::Evicted(_))),
            "{found:?}: {refused:?}"
        );
    }
    // A store that has a key but on which no endpoint has ever run has signed nothing, so it is safe to
    // reopen.
    let young = Found {
        was_started: false,
        is_bound: false,
        ..store
    };
    assert_eq!(
        judge(&young),
        Ok(Opening::Reopen {
            unverified_since: None
        })
    );
}

// CONV-G14
#[test]
fn a_backup_is_put_back_only_until_the_migrated_store_was_started() {
    let old = row(BASELINE, None);
    let migrated = row(CURRENT, Some(BASELINE));
    let unstarted = Found {
        was_started: false,
        backup: Some(Backup::Complete),
        ..used(&migrated)
    };
    assert_eq!(
        judge(&unstarted),
        Ok(Opening::Reopen {
            unverified_since: Some(BASELINE)
        })
    );
    assert_eq!(judge_restore(&unstarted), Ok(()));
    let refused = |found: Found<'_>| judge_restore(&found).unwrap_err();
    assert_eq!(
        refused(Found {
            was_started: true,
            ..unstarted
        }),
        RestoreRefusal::Superseded
    );
    assert_eq!(
        refused(Found {
            backup: Some(Backup::Superseded { layout: CURRENT }),
            ..unstarted
        }),
        RestoreRefusal::Superseded
    );
    assert_eq!(
        refused(Found {
            backup: None,
            ..unstarted
        }),
        RestoreRefusal::NoBackup
    );
    let untouched = Found {
        backup: Some(Backup::Complete),
        ..used(&old)
    };
    assert_eq!(refused(untouched), RestoreRefusal::NothingChanged);
    let next = row(CURRENT + 1, None);
    let of_a_newer_release = Found {
        backup: Some(Backup::Complete),
        ..used(&next)
    };
    assert_eq!(refused(of_a_newer_release), RestoreRefusal::Superseded);
    // A store that was rolled back to its old rows is rejected, because the key may have signed since then.
    let rolled_back = Found {
        backup: Some(Backup::Superseded { layout: CURRENT }),
        ..used(&old)
    };
    assert_eq!(judge(&rolled_back), Err(OpeningRefusal::RolledBack));
}
