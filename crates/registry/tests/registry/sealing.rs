//! Tests that a user's sealing key never changes, and when a restore keeps the secret behind it.

use crate::{backup_comparison::back_up, devices::*, opening::File, rotation::rotate, support::*};
use conclave_crypto::UserId;
use conclave_grpc_web::Code;
use conclave_limits::CallerId;
use conclave_proto::conclave::registry::v1::{
    GetSealingKeyRequest, GetSealingKeyResponse, registry_service::GetSealingKey,
};
use conclave_registry::RegistryConfiguration;
use conclave_sql::Sql;
use prost::bytes::Bytes;

fn request_key(registry: &TestRegistry, user: Option<&str>) -> Result<GetSealingKeyResponse, Code> {
    call_as::<GetSealingKey>(registry, (user, None), &GetSealingKeyRequest {}, 0)
}

fn danas_key(registry: &TestRegistry) -> Bytes {
    request_key(registry, Some(DANA)).unwrap().key
}

/// Opens the Registry in `file`, which generates its seed from `randomness` if it is new.
fn reopen(file: &File, randomness: u64) -> TestRegistry {
    file.open(None, randomness).unwrap()
}

/// Gives `file` the schema of the last release that had no sealing secret.
fn remove_secret(file: &File) {
    for statement in [
        "DROP TABLE sealing_secret",
        "DELETE FROM migration WHERE version > 4",
    ] {
        file.database().execute(statement, &[]).unwrap();
    }
}

/// Creates a Registry that has rotated its key `rotations` times and has no sealing secret yet.
fn before_upgrade(name: &str, randomness: u64, rotations: u32) -> File {
    let file = File::new(name);
    let registry = reopen(&file, randomness);
    for _ in 0..rotations {
        rotate(&registry, 0).unwrap();
    }
    remove_secret(&file);
    file
}

/// Leaves the secret of `live` in `backup`, as a restore that replaces the Registry does.
fn set_aside_secret(live: &File, backup: &File) {
    let rows = live
        .database()
        .query("SELECT * FROM sealing_secret", &[])
        .unwrap();
    let sql = backup.database();
    let create = "CREATE TABLE replaced_sealing_secret (id, secret, signer, rotation_count)";
    sql.execute(create, &[]).unwrap();
    for row in rows {
        let insert = "INSERT INTO replaced_sealing_secret VALUES (?, ?, ?, ?)";
        sql.execute(insert, &Vec::from_iter(row.into_values())).unwrap();
    }
}

// The expected key comes from Python's `hashlib` and `hmac`. Changing it locks every sealed store.
#[test]
fn the_sealing_key_matches_the_test_vector() {
    let response = request_key(&registry(), Some(DANA)).unwrap();
    let hex = String::from_iter(response.key.iter().map(|byte| format!("{byte:02x}")));
    assert_eq!(
        hex,
        "4d024a8f03668287822a3f3674240c341377cc1965b6613ea869bbdb715174ac"
    );
    assert_eq!(response.principal_id, "prn_noeWwEfwqCxgsLPcNcukpw");
}

#[test]
fn each_user_of_each_registry_has_a_different_key_and_other_callers_have_none() {
    let other = registry_with(|configuration| configuration.signing_seed = Some([7; 32]));
    let registry = registry();
    assert_ne!(danas_key(&registry), danas_key(&other));
    for user in ["erin", "Dana@example.org", "dana@example.org\0"] {
        assert_ne!(
            request_key(&registry, Some(user)).unwrap().key,
            danas_key(&registry)
        );
    }
    assert_eq!(request_key(&registry, None), Err(Code::Unauthenticated));
}

#[test]
fn a_user_keeps_the_key_after_being_suspended_retired_and_erased() {
    let registry = registry();
    let dana: UserId = DANA.parse().unwrap();
    let expected = danas_key(&registry);
    new_device(&registry, DANA, 1);
    registry.suspend_caller(&CallerId::user(&dana)).unwrap();
    registry.retire_user(&dana, None, NOW_NS).unwrap();
    assert_eq!(danas_key(&registry), expected);
    registry.erase_user(&dana, 1).unwrap();
    assert_eq!(danas_key(&registry), expected);
}

#[test]
fn rotating_a_generated_seed_before_anyone_asks_does_not_change_the_key() {
    let [unrotated, rotated] = ["sealing-unrotated", "sealing-rotated"].map(File::new);
    for _ in 0..2 {
        rotate(&reopen(&rotated, 1), 0).unwrap();
    }
    assert_eq!(danas_key(&reopen(&rotated, 1)), danas_key(&reopen(&unrotated, 1)));
}

#[test]
fn replacing_a_configured_seed_before_anyone_asks_does_not_change_the_key() {
    let file = File::new("sealing-configured");
    let with_next_seed = RegistryConfiguration {
        next_seed: Some([7; 32]),
        ..default_configuration()
    };
    rotate(&file.open_with(with_next_seed), 0).unwrap();
    assert_eq!(
        danas_key(&file.open(Some([7; 32]), 1).unwrap()),
        danas_key(&registry())
    );
}

#[test]
fn an_upgrade_derives_the_same_secret_during_and_after_the_notice_period_of_a_rotation() {
    let pending = File::new("sealing-pending");
    rotate(&reopen(&pending, 1), 600).unwrap();
    remove_secret(&pending);
    let finished = File::new("sealing-finished");
    let registry = reopen(&finished, 1);
    rotate(&registry, 0).unwrap();
    // This call also deletes the old seed, because the notice period has ended.
    let from_old_seed = danas_key(&registry);
    remove_secret(&finished);
    assert_eq!(danas_key(&reopen(&pending, 1)), danas_key(&reopen(&finished, 1)));
    assert_ne!(danas_key(&reopen(&pending, 1)), from_old_seed);
}

#[test]
fn a_backup_without_a_secret_takes_the_live_one_unless_it_has_another_or_a_newer_key() {
    for (randomness, rotations, is_kept) in [(1, 0, true), (1, 1, true), (1, 2, false), (2, 0, false)] {
        let case = format!("seed {randomness} after {rotations} rotations");
        let live_file = before_upgrade("sealing-live", 1, 1);
        let live = reopen(&live_file, 1);
        // A rotation after the secret was derived makes no difference.
        rotate(&live, 0).unwrap();
        let backup = before_upgrade("sealing-old-backup", randomness, rotations);
        let comparison = live.compare_with_backup(&back_up(&backup.database())).unwrap();
        assert_eq!(comparison.has_same_secret, None, "{case}");
        assert_eq!(comparison.has_key_unknown_to_secret, !is_kept, "{case}");

        set_aside_secret(&live_file, &backup);
        let derived = danas_key(&reopen(
            &before_upgrade("sealing-derived", randomness, rotations),
            1,
        ));
        let expected = if is_kept { danas_key(&live) } else { derived };
        assert_eq!(danas_key(&reopen(&backup, 1)), expected, "{case}");
        let leftover = "SELECT 1 FROM sqlite_master WHERE name = 'replaced_sealing_secret'";
        assert!(
            backup.database().query(leftover, &[]).unwrap().is_empty(),
            "{case}"
        );
    }
}

#[test]
fn a_backup_with_a_secret_keeps_it_and_the_comparison_says_whether_it_is_the_live_one() {
    for (rotations, is_same) in [(1, true), (0, false)] {
        let live_file = before_upgrade("sealing-replaced", 1, 1);
        let live = reopen(&live_file, 1);
        let backup = before_upgrade("sealing-new-backup", 1, rotations);
        let expected = danas_key(&reopen(&backup, 1));
        let comparison = live.compare_with_backup(&back_up(&backup.database())).unwrap();
        assert_eq!(comparison.has_same_secret, Some(is_same));
        assert_eq!(expected == danas_key(&live), is_same);

        set_aside_secret(&live_file, &backup);
        assert_eq!(danas_key(&reopen(&backup, 1)), expected);
    }
}

#[test]
fn a_page_that_has_the_table_but_not_its_row_says_nothing_about_the_secret() {
    let file = File::new("sealing-empty-page");
    let registry = reopen(&file, 1);
    let mut page = back_up(&file.database());
    for rows in &mut page.rows {
        rows.values.clear();
    }
    assert_eq!(registry.compare_with_backup(&page).unwrap().has_same_secret, None);
}
