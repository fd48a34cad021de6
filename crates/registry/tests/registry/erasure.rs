//! Tests that an erased user's id is removed from every row, and that their devices stay retired.

use crate::{devices::*, opening::File, support::*};
use conclave_crypto::{AgentName, UserId};
use conclave_grpc_web::Code;
use conclave_limits::CallerId;
use conclave_proto::conclave::registry::v1::{
    User,
    device::State::{Active, Retired},
    lookup_user_request::By,
};
use conclave_registry::{Erased, ErasureResult, IS_RETIRED_METHOD, LISTED_DEVICES_MAX};
use conclave_sql::Sql;

fn dana() -> UserId {
    DANA.parse().unwrap()
}

/// Returns the tables that contain the test user's id (`DANA`) in any column.
fn tables_with_dana(sql: &impl Sql) -> Vec<String> {
    let columns = "SELECT t.name, c.name FROM sqlite_master t, pragma_table_info(t.name) c WHERE t.type = 'table' ORDER BY 1";
    let found = sql.query(columns, &[]).unwrap().into_iter().filter_map(|row| {
        let table = row.text(0).unwrap();
        let column = row.text(1).unwrap();
        let search = format!("SELECT 1 FROM {table} WHERE instr(CAST({column} AS BLOB), ?)");
        let rows = sql.query(&search, &[DANA.as_bytes().into()]).unwrap();
        (!rows.is_empty()).then(|| table.to_owned())
    });
    found.collect()
}

#[test]
fn erase_user_is_idempotent_and_removes_only_that_user_from_every_table() {
    let file = File::new("erasure");
    let registry = file.open_with(default_configuration());
    let mut call = device_register_call(user(DANA), 1, "u-new", None);
    call.caller = CallerId::user(&dana()).to_string();
    expect_card(send(&registry, &call, 0));
    new_device(&registry, "erin", 2);
    registry.suspend_caller(&CallerId::user(&dana())).unwrap();
    assert_eq!(
        registry.erase_user(&dana(), 1).unwrap_err().code,
        Code::FailedPrecondition
    );
    assert_eq!(
        tables_with_dana(&file.database()),
        ["device", "registration_rate", "suspended_caller"]
    );
    for (devices, was_suspended) in [(1, true), (0, false)] {
        registry.retire_user(&dana(), None, NOW_NS).unwrap();
        assert_eq!(
            registry.erase_user(&dana(), 1),
            Ok(ErasureResult {
                devices,
                was_suspended
            })
        );
        assert_eq!(tables_with_dana(&file.database()), [""; 0]);
    }
    assert_eq!(
        look_up(&registry, By::UserId("erin".to_owned()), 0).devices[0].state(),
        Active
    );
}

#[test]
fn erased_devices_omits_retired_devices_unknown_names_and_those_added_after_the_erasure() {
    let registry = registry();
    let old = new_device(&registry, DANA, 1);
    registry.retire_user(&dana(), None, NOW_NS).unwrap();
    let mut names = vec![old.agent_name().clone(), "unknown".parse().unwrap()];
    assert_eq!(registry.erased_devices(&names).unwrap(), [""; 0]);
    registry.erase_user(&dana(), 1).unwrap();
    names.push(new_device(&registry, DANA, 2).agent_name().clone());
    let erased = registry.erased_devices(&names).unwrap();
    assert_eq!(erased, [old.agent_name().as_str()]);
}

#[test]
fn a_device_of_an_erased_user_stays_retired_after_the_user_registers_again() {
    let registry = registry();
    let old = new_device(&registry, DANA, 1);
    registry.retire_user(&dana(), None, NOW_NS).unwrap();
    registry.erase_user(&dana(), 1).unwrap();
    assert_eq!(new_device(&registry, DANA, 1), old, "a repeated registration");
    assert_eq!(
        look_up(&registry, By::UserId(DANA.to_owned()), 0),
        User::default()
    );
    let new = new_device(&registry, DANA, 2);
    assert_eq!(states(&registry, &[new], 0), [Active]);
    assert_eq!(open(&registry, DANA, &old, 0), Err(Code::PermissionDenied));
    assert_eq!(
        call_method(&registry, IS_RETIRED_METHOD, old.agent_id().as_bytes(), 0),
        Ok(vec![1])
    );
    assert_eq!(registry.retire_device(old.agent_name(), None, NOW_NS), Ok(false));
    let seen = look_up(&registry, By::AgentId(old.agent_id().to_string()), 0);
    let seen_states = Vec::from_iter(seen.devices.iter().map(|device| device.state()));
    assert_eq!((seen.user_id, seen_states), (None, vec![Retired]));
}

#[test]
fn erase_user_fails_if_a_device_was_added_after_the_devices_were_listed() {
    let registry = registry();
    new_device(&registry, DANA, 1);
    registry.retire_user(&dana(), None, NOW_NS).unwrap();
    retire(&registry, Some(DANA), &new_device(&registry, DANA, 2), 0).unwrap();
    assert_eq!(
        registry.erase_user(&dana(), 1).unwrap_err().code,
        Code::FailedPrecondition
    );
    assert_eq!(registry.erase_user(&dana(), 2).unwrap().devices, 2);
}

#[test]
fn retire_user_returns_all_device_names_across_pages() {
    let registry = registry();
    let max = u8::try_from(LISTED_DEVICES_MAX).unwrap();
    let devices = Vec::from_iter((0..=max).map(|number| new_device(&registry, DANA, number)));
    retire(&registry, Some(DANA), &devices[0], 0).unwrap();
    let first = registry.retire_user(&dana(), None, NOW_NS).unwrap();
    let after: AgentName = first.next.unwrap().parse().unwrap();
    let second = registry.retire_user(&dana(), Some(&after), NOW_NS).unwrap();
    let mut names = Vec::from_iter(devices.iter().map(|card| card.agent_name().to_string()));
    names.sort();
    assert_eq!(([first.names, second.names].concat(), second.next), (names, None));
    assert_eq!(
        registry
            .erase_user(&dana(), LISTED_DEVICES_MAX + 1)
            .unwrap()
            .devices,
        u64::from(max) + 1
    );
}

#[test]
fn erased_topics_and_files_are_listed_once_each_in_pages() {
    let registry = registry();
    let items = [
        Erased::Topic("a".into()),
        Erased::File("a".into()),
        Erased::Topic("b".into()),
    ];
    for _ in 0..2 {
        registry.remember_erased(items.clone()).unwrap();
    }
    let first = registry.list_erased(0, 2).unwrap();
    let second = registry
        .list_erased(first.next.unwrap().try_into().unwrap(), 2)
        .unwrap();
    assert_eq!([first.items, second.items].concat(), items);
    assert_eq!(second.next, None);
}

#[test]
fn a_registry_without_the_table_of_erased_data_gains_it_and_keeps_its_devices() {
    let file = File::new("before-erased-data");
    let device = new_device(&file.open_with(default_configuration()), DANA, 1);
    for statement in [
        "DROP TABLE erased",
        "DROP TABLE sealing_secret",
        "DELETE FROM migration WHERE version > 3",
    ] {
        file.database().execute(statement, &[]).unwrap();
    }
    let registry = file.open_with(default_configuration());
    registry.remember_erased([Erased::File("a".into())]).unwrap();
    assert_eq!(
        registry.list_erased(0, 9).unwrap().items,
        [Erased::File("a".into())]
    );
    assert_eq!(states(&registry, &[device], 0), [Active]);
}
