//! Tests which differences from a backup make a Registry count as incomplete.

use crate::{devices::*, opening::File, support::*};
use conclave_crypto::{UserId, randomness::SeededRandomness};
use conclave_grpc_web::Code;
use conclave_proto::conclave::internal::v1::{BackupPage, SqlValue, backup_page::Rows, sql_value::Kind};
use conclave_registry::{Erased, RegistryConfiguration};
use conclave_sql::{Row, Sql, Value};

/// Returns a page with every row of every table, in the format of a backup.
pub(crate) fn back_up(sql: &impl Sql) -> BackupPage {
    let names = |statement: &str| {
        let rows = sql.query(statement, &[]).unwrap();
        Vec::from_iter(rows.iter().map(|row| row.text(0).unwrap().to_owned()))
    };
    let to_wire = |value| SqlValue {
        kind: match value {
            Value::Null => None,
            Value::Integer(number) => Some(Kind::Integer(number.get())),
            Value::Text(text) => Some(Kind::Text(text)),
            Value::Blob(bytes) => Some(Kind::Blob(bytes)),
        },
    };
    let tables = names("SELECT name FROM sqlite_master WHERE type = 'table'");
    let rows = tables.into_iter().map(|table| {
        let rows = sql.query(&format!("SELECT * FROM {table}"), &[]).unwrap();
        Rows {
            columns: names(&format!("SELECT name FROM pragma_table_info('{table}')")),
            values: rows.into_iter().flat_map(Row::into_values).map(to_wire).collect(),
            table,
        }
    });
    BackupPage {
        rows: rows.collect(),
        ..BackupPage::default()
    }
}

fn dana() -> UserId {
    DANA.parse().unwrap()
}

#[test]
fn each_kind_of_permanent_change_is_missing_only_from_a_registry_that_has_not_made_it() {
    type Change = fn(&TestRegistry);
    let changes: [(&str, Change); 6] = [
        ("a name", |registry| drop(registered_card(registry, 1, "alice"))),
        ("a device", |registry| drop(new_device(registry, DANA, 2))),
        ("a retirement", |registry| {
            drop(registry.retire_user(&dana(), None, NOW_NS).unwrap())
        }),
        ("an erased user", |registry| {
            assert!(registry.erase_user(&dana(), 1).is_ok())
        }),
        ("an erased topic", |registry| {
            registry.remember_erased([Erased::Topic("t".into())]).unwrap()
        }),
        ("a key rotation", |registry| {
            registry
                .rotate_key(0, NOW_NS, &mut SeededRandomness::new(2))
                .unwrap();
        }),
    ];
    let files = ["ahead", "behind"].map(File::new);
    let [ahead, behind] = [0, 1].map(|index| files[index].open_with(RegistryConfiguration::default()));
    let missing = |registry: &TestRegistry, file: &File| {
        let page = back_up(&file.database());
        registry.compare_with_backup(&page).unwrap().missing
    };
    for (name, change) in changes {
        change(&ahead);
        assert_eq!(
            (missing(&behind, &files[0]), missing(&ahead, &files[1])),
            (1, 0),
            "{name}"
        );
        change(&behind);
        assert_eq!(missing(&behind, &files[0]), 0, "{name}");
    }
}

#[test]
fn a_suspension_that_was_lifted_after_the_backup_is_not_missing() {
    let file = File::new("lifted");
    let registry = file.open_with(default_configuration());
    let name = "alice".parse().unwrap();
    registry.suspend(&name).unwrap();
    let page = back_up(&file.database());
    registry.resume(&name).unwrap();
    assert_eq!(registry.compare_with_backup(&page).unwrap().missing, 0);
}

#[test]
fn a_registry_with_another_key_lacks_the_backups_key_and_is_empty_until_somebody_registers() {
    let file = File::new("other-key");
    file.open_with(RegistryConfiguration::default());
    let page = back_up(&file.database());
    let registry = registry();
    let compare = || {
        let comparison = registry.compare_with_backup(&page).unwrap();
        (comparison.missing, comparison.is_empty)
    };
    assert_eq!(compare(), (1, true));
    registered_card(&registry, 1, "alice");
    assert_eq!(compare(), (1, false));
}

#[test]
fn rows_with_a_missing_column_or_an_incomplete_row_are_rejected() {
    for (columns, values) in [(&["id"][..], 1), (&["id", "signed"], 3), (&[], 0)] {
        let rows = Rows {
            table: "rotation".to_owned(),
            columns: columns.iter().map(ToString::to_string).collect(),
            values: vec![SqlValue::default(); values],
        };
        let page = BackupPage {
            rows: vec![rows],
            ..BackupPage::default()
        };
        assert_eq!(
            registry().compare_with_backup(&page).unwrap_err().code,
            Code::InvalidArgument
        );
    }
}
