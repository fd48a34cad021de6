//! Tests users' devices: who may register one, which are active, and how they are retired.

use crate::{opening::File, support::*};
use conclave_crypto::{AgentCard, PrincipalId, UserId, randomness::SeededRandomness};
use conclave_grpc_web::{Code, Status};
use conclave_limits::{CallerId, Rates};
use conclave_proto::{
    Rpc,
    conclave::{
        internal::v1::{AccessList, RegisterCall, UserCall, register_call::Standing},
        registry::v1::{
            ListRequest, LookupUserRequest, ReportOpenedRequest, RetireDeviceRequest, User,
            device::State::{self, Active, Idle, Retired, Suspended},
            lookup_user_request::By,
            register_response::Refusal,
            registry_service::{List, LookupUser, ReportOpened, RetireDevice},
        },
    },
};
use conclave_registry::{
    ACCESS_METHOD, ACTIVE_MS, AdmissionToken, IS_RETIRED_METHOD, LISTED_DEVICES_MAX, NamePolicy,
};
use prost::Message;

pub(crate) const DANA: &str = "dana@example.org";
const ACTIVE_SECONDS: u64 = ACTIVE_MS / 1_000;

fn principal(user: &str) -> PrincipalId {
    user.parse::<UserId>().unwrap().principal_id()
}

pub(crate) fn user(id: &str) -> Option<Standing> {
    Some(Standing::UserId(id.to_owned()))
}

/// Builds the call that registers key `number` in a deployment with users. If `claimed` is given, the request
/// carries that user's principal id.
pub(crate) fn device_register_call(
    standing: Option<Standing>,
    number: u8,
    name: &str,
    claimed: Option<&str>,
) -> RegisterCall {
    let mut request = registration_request(number, number, name);
    request.principal_id = claimed.map_or(request.principal_id, principal);
    RegisterCall {
        request: with_proof(&request, number).encode_to_vec().into(),
        has_users: true,
        standing,
        ..RegisterCall::default()
    }
}

pub(crate) fn new_device(registry: &TestRegistry, owner: &str, number: u8) -> AgentCard {
    expect_card(send(
        registry,
        &device_register_call(user(owner), number, "u-new", None),
        0,
    ))
}

pub(crate) fn call_method(
    registry: &TestRegistry,
    method: &str,
    request: &[u8],
    seconds: u64,
) -> Result<Vec<u8>, Status> {
    let now_ns = NOW_NS + seconds * 1_000_000_000;
    registry.handle(method, request, now_ns, &mut SeededRandomness::new(1))
}

pub(crate) fn call_as<R: Rpc>(
    registry: &TestRegistry,
    (user, card): (Option<&str>, Option<&AgentCard>),
    request: &R::Request,
    seconds: u64,
) -> Result<R::Response, Code> {
    let call = UserCall {
        request: request.encode_to_vec().into(),
        user_id: user.map(str::to_owned),
        agent_id: card.map(|card| card.agent_id().to_string()),
        agent_card: card.map(|card| card.encoded().to_canonical_bytes().into()),
    };
    let response =
        call_method(registry, R::PATH, &call.encode_to_vec(), seconds).map_err(|status| status.code)?;
    Ok(R::Response::decode(&*response).unwrap())
}

pub(crate) fn look_up(registry: &TestRegistry, by: By, seconds: u64) -> User {
    call_as::<LookupUser>(
        registry,
        (None, None),
        &LookupUserRequest { by: Some(by) },
        seconds,
    )
    .unwrap()
}

/// Reports to the Registry that `device` was opened, and returns the device list as seen by `user`.
pub(crate) fn open(
    registry: &TestRegistry,
    user: &str,
    device: &AgentCard,
    seconds: u64,
) -> Result<User, Code> {
    let sender = (Some(user), Some(device));
    call_as::<ReportOpened>(registry, sender, &ReportOpenedRequest {}, seconds)?;
    let by = Some(By::AgentId(device.agent_id().to_string()));
    call_as::<LookupUser>(registry, (Some(user), None), &LookupUserRequest { by }, seconds)
}

pub(crate) fn retire(
    registry: &TestRegistry,
    user: Option<&str>,
    device: &AgentCard,
    seconds: u64,
) -> Result<bool, Code> {
    let agent_name = device.agent_name().to_string();
    call_as::<RetireDevice>(
        registry,
        (user, None),
        &RetireDeviceRequest { agent_name },
        seconds,
    )
    .map(|response| response.changed)
}

fn state_in(user: &User, card: &AgentCard) -> Option<State> {
    let mut devices = user.devices.iter();
    devices
        .find(|device| device.agent_name == card.agent_name().as_str())
        .map(|device| device.state())
}

/// Returns the state of each of Dana's `devices`, in the order given.
pub(crate) fn states(registry: &TestRegistry, devices: &[AgentCard], seconds: u64) -> Vec<State> {
    let dana = look_up(registry, By::UserId(DANA.to_owned()), seconds);
    devices
        .iter()
        .map(|card| state_in(&dana, card).unwrap())
        .collect()
}

#[test]
fn the_agent_list_excludes_devices() {
    let registry = registry();
    new_device(&registry, DANA, 1);
    let shop = registered_card(&registry, 2, "shop")
        .encoded()
        .to_canonical_bytes();
    let page = call::<List>(&registry, &ListRequest::default()).unwrap();
    assert_eq!((page.agent_cards, page.has_more), (vec![shop.into()], false));
}

#[test]
fn device_registration_is_idempotent_and_needs_no_admission_token_under_any_policy() {
    for policy in ["open", "token", "claim:name", "user:sub"] {
        let registry = registry_with(|configuration| {
            configuration.policy = policy.parse().unwrap();
            configuration.admission_token = AdmissionToken::parse("let-me-in").ok();
        });
        let device = new_device(&registry, DANA, 1);
        assert_eq!(device.user(), Some(principal(DANA)));
        assert_eq!(new_device(&registry, DANA, 1), device);
        assert_eq!(
            look_up(&registry, By::UserId(DANA.to_owned()), 0).devices.len(),
            1
        );
    }
}

#[test]
fn a_user_principal_id_is_accepted_only_when_that_user_registers_a_device() {
    let registry = registry();
    let rows = registry.rows_written();
    for (standing, name) in [(user("mallory"), "u-new"), (user(DANA), "dana"), (None, "dana")] {
        assert_rejected(
            send(&registry, &device_register_call(standing, 1, name, Some(DANA)), 0),
            Refusal::PrincipalNotOwn,
        );
    }
    assert_rejected(
        send(&registry, &device_register_call(None, 1, "u-new", Some(DANA)), 0),
        Refusal::LoginRequired,
    );
    assert_eq!(registry.rows_written(), rows);
    let own = expect_card(send(
        &registry,
        &device_register_call(user(DANA), 1, "u-new", Some(DANA)),
        0,
    ));
    assert_eq!(own.user(), Some(principal(DANA)));
}

#[test]
fn a_card_that_claimed_a_user_principal_before_users_were_enabled_is_not_a_device() {
    let registry = registry();
    let mut call = device_register_call(None, 1, "mallory", Some(DANA));
    call.has_users = false;
    let card = expect_card(send(&registry, &call, 0));
    assert_eq!((card.principal_id(), card.user()), (principal(DANA), None));
    for by in [By::UserId(DANA.to_owned()), By::AgentName("mallory".to_owned())] {
        assert_eq!(look_up(&registry, by, 0), User::default());
    }
}

#[test]
fn names_with_the_device_prefix_are_reserved() {
    let registry = registry();
    let vouched = Some(Standing::ProgramName("u-dana".to_owned()));
    for call in [
        registration_call(1, "u-dana", None),
        device_register_call(vouched, 1, "u-dana", None),
    ] {
        assert_rejected(send(&registry, &call, 0), Refusal::NameReserved);
    }
    let token = registry.issue_token(
        &"u-dana".parse().unwrap(),
        60,
        NOW_NS,
        &mut SeededRandomness::new(1),
    );
    assert_eq!(token.unwrap_err().code, Code::FailedPrecondition);
}

#[test]
fn a_program_can_register_with_an_api_key_a_one_time_token_or_an_app_assigned_name() {
    let registry = registry_with(|configuration| configuration.policy = NamePolicy::User("sub".to_owned()));
    let vouched = || Some(Standing::ProgramName("support".to_owned()));
    let with_key = || Some(Standing::ApiKey("api_key:app".to_owned()));
    for (standing, name, rejection) in [
        (None, "shop", Refusal::TokenRequired),
        (user(DANA), "shop", Refusal::TokenRequired),
        (vouched(), "shop", Refusal::NameNotClaimed),
        (with_key(), "support", Refusal::NameReserved),
    ] {
        assert_rejected(
            send(&registry, &device_register_call(standing, 1, name, None), 0),
            rejection,
        );
    }
    expect_card(send(
        &registry,
        &device_register_call(vouched(), 1, "support", None),
        0,
    ));
    expect_card(send(
        &registry,
        &device_register_call(with_key(), 2, "shop", None),
        0,
    ));
    let token = registry.issue_token(&"bot".parse().unwrap(), 60, NOW_NS, &mut SeededRandomness::new(1));
    expect_card(send(
        &registry,
        &registration_call(3, "bot", Some(&token.unwrap())),
        0,
    ));
}

#[test]
fn a_logged_in_user_cannot_choose_a_name_even_under_the_open_policy() {
    assert_rejected(
        send(&registry(), &device_register_call(user(DANA), 1, "shop", None), 0),
        Refusal::TokenRequired,
    );
}

#[test]
fn the_five_most_recently_opened_devices_are_active_even_if_timestamps_tie() {
    let registry = registry();
    let devices = Vec::from_iter((0..6).map(|number| new_device(&registry, DANA, number)));
    new_device(&registry, "erin", 9);
    assert_eq!(
        states(&registry, &devices, 0),
        [Idle, Active, Active, Active, Active, Active]
    );
    open(&registry, DANA, &devices[0], 0).unwrap();
    assert_eq!(
        states(&registry, &devices, 0),
        [Active, Idle, Active, Active, Active, Active]
    );
    retire(&registry, Some(DANA), &devices[5], 0).unwrap();
    assert_eq!(
        states(&registry, &devices, 0),
        [Active, Active, Active, Active, Active, Retired]
    );
}

#[test]
fn a_device_becomes_idle_after_30_days_and_active_again_when_opened() {
    let registry = registry();
    let devices = [new_device(&registry, DANA, 1)];
    assert_eq!(states(&registry, &devices, ACTIVE_SECONDS - 1), [Active]);
    assert_eq!(states(&registry, &devices, ACTIVE_SECONDS), [Idle]);
    open(&registry, DANA, &devices[0], ACTIVE_SECONDS).unwrap();
    assert_eq!(states(&registry, &devices, 2 * ACTIVE_SECONDS - 1), [Active]);
}

#[test]
fn a_device_is_suspended_while_its_name_agent_id_or_user_is_suspended() {
    let registry = registry();
    let devices = [1, 2, 3].map(|number| new_device(&registry, DANA, number));
    registry.suspend(devices[1].agent_name()).unwrap();
    registry
        .suspend_caller(&CallerId::agent(devices[2].agent_id()))
        .unwrap();
    let dana = CallerId::user(&DANA.parse().unwrap());
    registry.suspend_caller(&dana).unwrap();
    assert_eq!(states(&registry, &devices, 0), [Suspended; 3]);
    registry.resume_caller(&dana).unwrap();
    assert_eq!(states(&registry, &devices, 0), [Active, Suspended, Suspended]);
}

#[test]
fn reopening_the_most_recent_device_within_an_hour_writes_no_rows() {
    let registry = registry();
    let device = new_device(&registry, DANA, 1);
    let rows = registry.rows_written();
    open(&registry, DANA, &device, 3_599).unwrap();
    assert_eq!(registry.rows_written(), rows);
}

#[test]
fn the_time_a_device_was_last_opened_is_visible_only_to_its_user() {
    let registry = registry();
    let device = new_device(&registry, DANA, 1);
    let own = open(&registry, DANA, &device, 7_200).unwrap().devices.remove(0);
    let request = LookupUserRequest {
        by: Some(By::AgentId(device.agent_id().to_string())),
    };
    let seen = call_as::<LookupUser>(&registry, (Some("erin"), None), &request, 7_200).unwrap();
    let now_ms = NOW_NS / 1_000_000;
    assert_eq!((own.registered_ms, own.opened_ms), (now_ms, now_ms + 7_200_000));
    assert_eq!(seen.user_id.as_deref(), Some(DANA));
    assert_eq!(
        (seen.devices[0].registered_ms, seen.devices[0].opened_ms),
        (now_ms, 0)
    );
}

#[test]
fn only_the_owner_can_open_or_retire_a_device_and_retirement_is_permanent() {
    let registry = registry();
    let device = new_device(&registry, DANA, 1);
    assert_eq!(open(&registry, "erin", &device, 0), Err(Code::NotFound));
    assert_eq!(retire(&registry, Some("erin"), &device, 0), Err(Code::NotFound));
    assert_eq!(retire(&registry, None, &device, 0), Err(Code::Unauthenticated));
    assert_eq!(retire(&registry, Some(DANA), &device, 1), Ok(true));
    assert_eq!(retire(&registry, Some(DANA), &device, 2), Ok(false));
    // Neither registering again nor opening the device reactivates it.
    assert_eq!(new_device(&registry, DANA, 1), device);
    let listed = open(&registry, DANA, &device, 3).unwrap().devices.remove(0);
    assert_eq!(
        (listed.state(), listed.retired_ms),
        (Retired, NOW_NS / 1_000_000 + 1_000)
    );
}

#[test]
fn a_retired_device_expires_from_the_access_list_but_stays_retired() {
    let registry = registry();
    let devices = [new_device(&registry, DANA, 1), new_device(&registry, DANA, 2)];
    retire(&registry, Some(DANA), &devices[0], 0).unwrap();
    let listed = |seconds| {
        AccessList::decode(&*call_method(&registry, ACCESS_METHOD, &[], seconds).unwrap())
            .unwrap()
            .retired
    };
    assert_eq!(listed(720), [devices[0].agent_id().as_bytes().to_vec()]);
    assert!(listed(900).is_empty());
    let responses = devices
        .map(|card| call_method(&registry, IS_RETIRED_METHOD, card.agent_id().as_bytes(), 900).unwrap());
    assert_eq!(responses, [[1], [0]]);
}

#[test]
fn a_truncated_user_lookup_still_includes_the_requested_device() {
    let registry = registry_with(|configuration| configuration.rate = Rates::UNLIMITED);
    let max = u8::try_from(LISTED_DEVICES_MAX).unwrap();
    let devices = Vec::from_iter((0..=max).map(|number| new_device(&registry, DANA, number)));
    for (seconds, device) in (0..).zip(&devices) {
        retire(&registry, Some(DANA), device, seconds).unwrap();
    }
    let by_user = look_up(&registry, By::UserId(DANA.to_owned()), 200);
    assert_eq!(
        (by_user.devices.len(), by_user.has_more),
        (usize::from(max), true)
    );
    assert_eq!(state_in(&by_user, &devices[0]), None);
    let by_agent = look_up(&registry, By::AgentName(devices[0].agent_name().to_string()), 200);
    assert_eq!(state_in(&by_agent, &devices[0]), Some(Retired));
}

#[test]
fn a_malformed_lookup_is_rejected() {
    for by in [
        None,
        Some(By::UserId(String::new())),
        Some(By::UserId("x".repeat(257))),
        Some(By::AgentId("dana".to_owned())),
    ] {
        let result = call_as::<LookupUser>(&registry(), (None, None), &LookupUserRequest { by }, 0);
        assert_eq!(result, Err(Code::InvalidArgument));
    }
}

#[test]
fn devices_persist_across_a_registry_restart() {
    let file = File::new("devices");
    registered_card(&file.open_with(default_configuration()), 1, "alice");
    let devices = [new_device(&file.open_with(default_configuration()), DANA, 2)];
    let registry = file.open_with(default_configuration());
    assert_eq!(states(&registry, &devices, 0), [Active]);
    assert_eq!(registry.agent_count(), Ok(2));
}
