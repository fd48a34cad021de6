//! Tests which agent cards a restored Registry readmits. A second Registry with the same seed represents the
//! state that was lost.

use crate::{devices::*, support::*};
use conclave_grpc_web::Code;
use conclave_limits::CallerId;
use conclave_proto::conclave::registry::v1::{
    LookupRequest,
    device::State::{Active, Idle, Retired},
    lookup_request::By,
    registry_service::Lookup,
};

#[test]
fn a_device_lost_in_a_restore_is_readmitted_with_its_card_and_registration_time() {
    let lost = registry();
    let restored = registry();
    let [mut devices, _] = [&restored, &lost]
        .map(|registry| Vec::from_iter((0..5).map(|number| new_device(registry, DANA, number))));
    let young = new_device(&lost, DANA, 5);
    for _ in 0..2 {
        let listed = open(&restored, DANA, &young, 600).unwrap().devices;
        assert_eq!(
            (listed.len(), listed[0].registered_ms),
            (6, NOW_NS / 1_000_000_000 * 1_000)
        );
    }
    let by = Some(By::AgentName(young.agent_name().to_string()));
    let found = call::<Lookup>(&restored, &LookupRequest { by }).unwrap();
    assert_eq!(
        found.agent_card,
        Some(young.encoded().to_canonical_bytes().into())
    );
    devices.push(young);
    assert_eq!(
        states(&restored, &devices, 600),
        [Idle, Active, Active, Active, Active, Active]
    );
    retire(&restored, Some(DANA), &devices[5], 600).unwrap();
    open(&restored, DANA, &devices[5], 600).unwrap();
    assert_eq!(states(&restored, &devices[5..], 600), [Retired]);
}

#[test]
fn readmission_rejects_the_card_of_another_registry_another_user_or_a_program() {
    let lost = registry();
    let restored = registry();
    let foreign = registry_with(|configuration| configuration.signing_seed = Some([8; 32]));
    let mut named = device_register_call(None, 3, "shop", Some(DANA));
    named.has_users = false;
    for card in [
        new_device(&foreign, DANA, 1),
        new_device(&lost, "erin", 2),
        expect_card(send(&lost, &named, 0)),
    ] {
        assert_eq!(open(&restored, DANA, &card, 0), Err(Code::NotFound));
    }
    assert_eq!(restored.agent_count(), Ok(0));
}

#[test]
fn a_suspended_device_is_readmitted_only_after_the_suspension_is_lifted() {
    let young = new_device(&registry(), DANA, 1);
    let restored = registry();
    for caller in [
        CallerId::user(&DANA.parse().unwrap()),
        CallerId::agent(young.agent_id()),
    ] {
        restored.suspend_caller(&caller).unwrap();
        assert_eq!(open(&restored, DANA, &young, 0), Err(Code::PermissionDenied));
        restored.resume_caller(&caller).unwrap();
    }
    assert_eq!(restored.agent_count(), Ok(0));
    assert!(open(&restored, DANA, &young, 0).is_ok());
}

#[test]
fn readmission_rejects_a_card_whose_name_or_key_is_now_taken() {
    // Two test Registries that have written the same number of rows generate the same agent id, and therefore
    // the same device name.
    let young = new_device(&registry(), DANA, 1);
    let same_name = registry();
    assert_eq!(new_device(&same_name, "erin", 2).agent_name(), young.agent_name());
    assert_eq!(open(&same_name, DANA, &young, 0), Err(Code::NotFound));

    let same_key = registry();
    let earlier = registry();
    new_device(&earlier, "erin", 2);
    let young = new_device(&earlier, DANA, 1);
    assert_ne!(registered_card(&same_key, 1, "shop").agent_id(), young.agent_id());
    assert_eq!(open(&same_key, DANA, &young, 0), Err(Code::PermissionDenied));
    assert_eq!(same_key.agent_count(), Ok(1));
}
