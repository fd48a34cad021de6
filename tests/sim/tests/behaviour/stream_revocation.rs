//! Tests that open streams end when their caller is suspended, retired or logged out. No test makes another
//! call through the stream's process, so only the stream itself can notice the change.

use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

use bytes::Bytes;
use conclave_crypto::AgentId;
use conclave_grpc_web::{Code, Status};
use conclave_limits::{Caller, CallerId, LoginStatus, device_retired};
use conclave_proto::{
    Rpc as _,
    conclave::internal::v1::AccessList,
    xmtp::backend::v1::{
        SubscribeStaticRequest,
        query_service::Query,
        subscription_service::{Subscribe, SubscribeStatic},
    },
};
use conclave_topiclog::{
    Backend, CallContext, Configuration, StreamSession, platform::ObjectName,
    worker::isolate::activity_metrics::MetricFamily,
};
use prost::Message as _;

use super::{
    client::*,
    world::{CallFate, Worker, World},
};

const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1_440 * MINUTE_MS;
const DEVICE: [u8; 16] = [1; 16];

/// Returns a deployment whose streams send no keepalives, and one of its Worker processes.
fn quiet_world() -> (World, Rc<Backend<Worker>>) {
    let world = World::with_configuration(Configuration {
        shard_count: 1,
        keepalive_interval_ms: 200_000_000,
        max_pong_wait_ms: 400_000_000,
        ..Configuration::default()
    });
    let backend = world.client();
    (world, backend)
}

fn user(id: &str) -> LoginStatus {
    LoginStatus::User(id.parse().expect("a user id"))
}

fn anonymous() -> Caller {
    Caller::anonymous(CallerId::address([192, 0, 2, 1].into()))
}

fn danas_device() -> Caller {
    let mut caller = anonymous().with_login(user("dana"));
    caller.set_proven_agent(AgentId::from_bytes(DEVICE));
    caller
}

fn open_static(world: &World, backend: &Rc<Backend<Worker>>, caller: Caller) -> StreamSession<Worker> {
    let backend = Rc::clone(backend);
    let topics = vec![topic_query(&group_topic(&group(0)), 0)];
    let message = Bytes::from(SubscribeStaticRequest { topics }.encode_to_vec());
    let opened = world.run(async move {
        let context = CallContext::for_caller(caller);
        backend
            .open_server_stream(SubscribeStatic::PATH, message.clone(), message.len(), &context)
            .await
    });
    let mut stream = opened.expect("a stream");
    world.frames(&mut stream);
    stream
}

fn open_duplex(world: &World, backend: &Rc<Backend<Worker>>, caller: Caller) -> Duplex {
    let backend = Rc::clone(backend);
    let context = CallContext::for_caller(caller);
    let opened = world.run(async move { backend.open_bidi_stream(Subscribe::PATH, &context).await });
    let (stream, requests) = opened.expect("a stream");
    let mut duplex = Duplex { stream, requests };
    duplex.frames(world);
    duplex
}

/// Returns the code with which the stream has ended, or `None` if it is still open.
fn ending(world: &World, stream: &mut StreamSession<Worker>) -> Option<Code> {
    world.frames(stream).1.map(|status| status.code)
}

fn suspend(world: &World, caller: &str) {
    let list = AccessList {
        suspended: vec![caller.to_owned()],
        ..AccessList::default()
    };
    world.set_registry_response("access", list.encode_to_vec());
}

fn retire(world: &World, device: [u8; 16]) {
    let list = AccessList {
        retired: vec![device.to_vec().into()],
        ..AccessList::default()
    };
    world.set_registry_response("access", list.encode_to_vec());
}

/// An app's `authenticate`, whose result the test sets.
struct App {
    result: RefCell<Result<LoginStatus, Status>>,
    calls: Cell<u32>,
}

/// Opens a stream for which the app returned `login`.
fn open_with_login(
    world: &World,
    backend: &Rc<Backend<Worker>>,
    login: &LoginStatus,
) -> (StreamSession<Worker>, Rc<App>) {
    let stream = open_static(world, backend, anonymous().with_login(login.clone()));
    let app = Rc::new(App {
        result: RefCell::new(Ok(login.clone())),
        calls: Cell::new(0),
    });
    let asked = Rc::clone(&app);
    backend.recheck_login(&stream, login.clone(), async move || {
        asked.calls.set(asked.calls.get() + 1);
        asked.result.borrow().clone()
    });
    world.settle();
    (stream, app)
}

#[test]
fn suspending_a_user_an_agent_or_an_address_ends_both_kinds_of_stream_within_a_minute() {
    let agent = CallerId::agent(AgentId::from_bytes(DEVICE));
    for suspended in ["user:dana", agent.as_str(), "ip:192.0.2.1"] {
        let (world, backend) = quiet_world();
        let mut stream = open_static(&world, &backend, danas_device());
        let mut duplex = open_duplex(&world, &backend, danas_device());
        suspend(&world, "user:erin");
        world.advance_ms(MINUTE_MS);
        assert_eq!(ending(&world, &mut stream), None);
        suspend(&world, suspended);
        world.advance_ms(MINUTE_MS);
        assert_eq!(world.open_stream_count(0), 0, "{suspended}");
        world.publish_text(&group(0), "after the suspension");
        let rejection = Status::permission_denied("the operator has suspended this caller");
        assert_eq!(world.frames(&mut stream), (Vec::new(), Some(rejection.clone())));
        assert_eq!(duplex.frames(&world), (Vec::new(), Some(Err(rejection))));
    }
}

#[test]
fn retiring_a_device_ends_only_its_own_stream_within_a_minute() {
    let (world, backend) = quiet_world();
    let mut stream = open_static(&world, &backend, danas_device());
    retire(&world, [2; 16]);
    world.advance_ms(MINUTE_MS);
    assert_eq!(ending(&world, &mut stream), None);
    retire(&world, DEVICE);
    world.advance_ms(MINUTE_MS);
    assert_eq!(world.frames(&mut stream).1, Some(device_retired()));
}

#[test]
fn a_retirement_that_the_access_list_omits_ends_the_stream_within_ten_minutes() {
    let (world, backend) = quiet_world();
    let mut stream = open_static(&world, &backend, danas_device());
    let mut agent = anonymous();
    agent.set_proven_agent(AgentId::from_bytes([2; 16]));
    let _not_a_device = open_static(&world, &backend, agent);
    world.set_registry_response("is-retired", vec![1]);
    world.advance_ms(10 * MINUTE_MS);
    assert_eq!(world.frames(&mut stream).1, Some(device_retired()));
    assert_eq!(world.call_count(ObjectName::Registry, "is-retired"), 1);
}

#[test]
fn a_stream_survives_a_registry_outage_and_is_checked_again() {
    let (world, backend) = quiet_world();
    let mut stream = open_static(&world, &backend, danas_device());
    suspend(&world, "user:dana");
    world.on_call(|to, _| match to {
        ObjectName::Registry => CallFate::LoseRequest,
        _ => CallFate::Respond,
    });
    world.advance_ms(20 * MINUTE_MS);
    world.publish_text(&group(0), "during the outage");
    let (frames, ended) = world.frames(&mut stream);
    assert_eq!((frames.len(), ended), (1, None));
    world.clear_faults();
    world.advance_ms(MINUTE_MS);
    assert_eq!(ending(&world, &mut stream), Some(Code::PermissionDenied));
}

#[test]
fn a_stream_that_has_had_no_topics_stays_usable_until_a_deploy_restarts_the_shards() {
    let (world, backend) = quiet_world();
    let [mut empty, mut late] = [(); 2].map(|()| open_duplex(&world, &backend, anonymous()));
    world.advance_ms(MINUTE_MS);
    late.update(1, vec![topic_query(&group_topic(&group(0)), 0)], &[]);
    late.frames(&world);
    world.publish_text(&group(0), "for the late topic");
    assert_eq!(late.frames(&world).0.len(), 1);
    assert_eq!(empty.frames(&world), (Vec::new(), None));
    world.redeploy(Configuration::clone(&world.configuration()));
    let ended = empty.frames(&world).1.and_then(Result::err);
    assert_eq!(ended.map(|status| status.code), Some(Code::Unavailable));
}

#[test]
fn a_stream_that_closes_during_a_refresh_does_not_cancel_it_for_the_others() {
    let (world, backend) = quiet_world();
    let closing = open_static(&world, &backend, anonymous());
    world.advance_ms(5_000);
    let mut stream = open_static(&world, &backend, danas_device());
    suspend(&world, "user:dana");
    world.on_method("access", CallFate::HoldResponse);
    world.advance_ms(10_000);
    drop(closing);
    world.settle();
    world.release_responses();
    world.advance_ms(5_000);
    assert_eq!(ending(&world, &mut stream), Some(Code::PermissionDenied));
}

#[test]
fn a_stream_ends_with_unavailable_within_a_minute_once_the_app_returns_another_login() {
    let program = |name: &str| LoginStatus::Program(name.parse().expect("a name"));
    for (login, later) in [
        (user("dana"), LoginStatus::Absent),
        (user("dana"), user("erin")),
        (user("dana"), program("dana")),
        (program("shop"), LoginStatus::Absent),
    ] {
        let (world, backend) = quiet_world();
        let (mut stream, app) = open_with_login(&world, &backend, &login);
        world.advance_ms(MINUTE_MS);
        assert_eq!(ending(&world, &mut stream), None);
        *app.result.borrow_mut() = Ok(later);
        world.advance_ms(MINUTE_MS);
        world.publish_text(&group(0), "after the logout");
        let (frames, ended) = world.frames(&mut stream);
        assert_eq!(frames, []);
        assert_eq!(ended.map(|status| status.code), Some(Code::Unavailable));
    }
}

#[test]
fn the_metrics_attribute_a_logout_to_the_client_so_that_it_raises_no_alert() {
    let (world, backend) = quiet_world();
    let (mut stream, app) = open_with_login(&world, &backend, &user("dana"));
    *app.result.borrow_mut() = Ok(LoginStatus::Absent);
    world.advance_ms(MINUTE_MS);
    assert_eq!(ending(&world, &mut stream), Some(Code::Unavailable));
    drop(stream);
    let counts = backend.activity_counts().into_iter();
    let ended = counts.filter(|count| count.family == MetricFamily::StreamsEnded);
    assert_eq!(Vec::from_iter(ended.map(|count| count.label)), ["client"]);
}

#[test]
fn a_stream_survives_a_failing_authenticate_and_is_checked_again() {
    let (world, backend) = quiet_world();
    let (mut stream, app) = open_with_login(&world, &backend, &user("dana"));
    *app.result.borrow_mut() = Err(Status::unavailable("the database is down"));
    world.advance_ms(5 * MINUTE_MS);
    assert_eq!(ending(&world, &mut stream), None);
    *app.result.borrow_mut() = Ok(LoginStatus::Absent);
    world.advance_ms(MINUTE_MS);
    assert_eq!(ending(&world, &mut stream), Some(Code::Unavailable));
}

#[test]
fn a_stream_with_a_login_ends_after_four_hours_even_if_every_check_fails() {
    let (world, backend) = quiet_world();
    let (mut stream, app) = open_with_login(&world, &backend, &user("dana"));
    *app.result.borrow_mut() = Err(Status::unavailable("too many queries"));
    world.advance_ms(239 * MINUTE_MS);
    assert_eq!(ending(&world, &mut stream), None);
    world.advance_ms(MINUTE_MS);
    assert_eq!(
        (ending(&world, &mut stream), app.calls.get()),
        (Some(Code::Unavailable), 240)
    );
}

// AUTH-004
#[test]
fn the_app_is_not_asked_again_about_a_caller_that_it_did_not_identify() {
    for login in [LoginStatus::Absent, LoginStatus::NotOffered] {
        let (world, backend) = quiet_world();
        let (mut stream, app) = open_with_login(&world, &backend, &login);
        world.advance_ms(5 * MINUTE_MS);
        assert_eq!((ending(&world, &mut stream), app.calls.get()), (None, 0));
    }
}

#[test]
fn the_checks_stop_when_the_client_disconnects() {
    let (world, backend) = quiet_world();
    let (stream, app) = open_with_login(&world, &backend, &user("dana"));
    drop(stream);
    let calls = world.total_call_count();
    world.advance_ms(5 * MINUTE_MS);
    assert_eq!((world.total_call_count(), app.calls.get()), (calls, 0));
}

#[test]
fn idle_streams_share_one_refresh_of_the_access_list_and_do_not_wake_their_shard() {
    let (world, backend) = quiet_world();
    let _streams = [(); 20].map(|()| {
        world.advance_ms(700);
        open_with_login(&world, &backend, &user("dana"))
    });
    world.hibernate(ObjectName::Shard(0));
    let calls = world.total_call_count();
    world.advance_ms(60 * MINUTE_MS);
    assert_eq!(world.total_call_count() - calls, 80);
    assert_eq!(world.open_stream_count(0), 20);
    assert!(!world.is_awake(ObjectName::Shard(0)));
}

#[test]
fn a_stream_ends_with_unavailable_after_a_day_before_its_checks_exhaust_the_subrequest_limit() {
    let (world, backend) = quiet_world();
    let mut stream = open_static(&world, &backend, danas_device());
    let mut of_operator = open_static(&world, &backend, Caller::operator());
    world.advance_ms(DAY_MS - 1);
    assert_eq!(ending(&world, &mut stream), None);
    world.advance_ms(1);
    assert_eq!(ending(&world, &mut stream), Some(Code::Unavailable));
    assert_eq!(ending(&world, &mut of_operator), None);
    let calls = ["access", "is-retired"].map(|method| world.call_count(ObjectName::Registry, method));
    assert_eq!(calls, [1_920, 144]);
}

#[test]
fn a_call_waits_for_the_access_list_only_if_its_process_has_been_idle() {
    let (world, backend) = quiet_world();
    let admit = || {
        let backend = Rc::clone(&backend);
        let admitted =
            world.try_run(async move { backend.admit(Query::PATH, &mut danas_device(), None).await });
        admitted.map(|result| result.map_err(|status| status.code))
    };
    assert_eq!(admit(), Some(Ok(())));
    world.advance_ms(MINUTE_MS);
    world.on_method("access", CallFate::HoldResponse);
    assert_eq!(admit(), Some(Ok(())));
    world.clear_faults();
    world.release_responses();
    world.settle();
    suspend(&world, "user:dana");
    world.advance_ms(2 * MINUTE_MS);
    assert_eq!(admit(), Some(Err(Code::PermissionDenied)));
}
