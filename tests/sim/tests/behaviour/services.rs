//! Tests the published configuration, health checks and unsupported services.

use bytes::Bytes;
use conclave_grpc_web::{Code, Status};
use conclave_proto::{
    RpcKind,
    conclave::router::v1::router_service::GetInstance,
    grpc::health::v1::{
        HealthCheckRequest, HealthCheckResponse, HealthListRequest, health,
        health_check_response::ServingStatus,
    },
    xmtp::backend::v1::{
        CreateUploadRequest, GetConfigurationRequest, RegisterRequest, Subscription, UnregisterRequest,
        UpdateSubscriptionsRequest,
        attachment_service::CreateUpload,
        configuration_service::GetConfiguration,
        notification_service::{Register, Unregister, UpdateSubscriptions},
    },
};
use conclave_topiclog::{Backend, CallContext, Configuration, platform::ObjectName};
use prost::Message as _;

use super::{
    client::*,
    world::{CallFate, Worker, World},
};

fn unary(world: &World, path: &'static str) -> conclave_topiclog::UnaryResponse {
    let backend = world.client();
    world.run(async move {
        backend
            .handle_unary(path, Bytes::new(), 0, &CallContext::operator())
            .await
    })
}

#[test]
fn get_configuration_returns_the_limits_that_the_backend_enforces() {
    let mut configuration = Configuration {
        identifier: "here".to_owned(),
        shard_count: 16,
        ..Configuration::default()
    };
    configuration.limits.max_query_topics = 1;
    let world = World::with_configuration(configuration);
    let published = world
        .call::<GetConfiguration>(&GetConfigurationRequest {})
        .expect("a configuration");
    assert_eq!(published.identifier, "here");
    assert_eq!(published.limits.map(|limits| limits.max_query_topics), Some(1));
    assert!(!published.auth.expect("auth").enabled);
    let topic = group_topic(&group(1));
    assert!(world.query(vec![topic_query(&topic, 0)], 1).is_ok());
    assert!(world.query(vec![topic_query(&topic, 0); 2], 1).is_err());
}

#[test]
fn get_configuration_is_exempt_from_the_response_size_limit() {
    let mut configuration = super::world::with_shards(16);
    configuration.limits.max_envelope_bytes = 1;
    configuration.limits.max_response_bytes = 257;
    configuration.identifier = "x".repeat(256);
    let world = World::with_configuration(configuration);
    assert!(
        world
            .call::<GetConfiguration>(&GetConfigurationRequest {})
            .is_ok()
    );
}

#[test]
fn health_check_reports_the_same_status_for_every_service() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let check = |service: &str| {
            world.call::<health::Check>(&HealthCheckRequest {
                service: service.to_owned(),
            })
        };
        for service in [
            "",
            "xmtp.backend.v1.PublishService",
            "conclave.router.v1.RouterService",
        ] {
            assert_eq!(check(service).expect("a status").status(), ServingStatus::Serving);
        }
        assert_eq!(check("nothing").expect_err("unknown").code, Code::NotFound);
        let list = world.call::<health::List>(&HealthListRequest {}).expect("a list");
        assert!(
            list.statuses
                .values()
                .all(|status| status.status() == ServingStatus::Serving)
        );
        assert!(list.statuses.contains_key("xmtp.backend.v1.SubscriptionService"));
        world.on_call(|_, _| CallFate::LoseResponse);
        let check = world.call::<health::Check>(&HealthCheckRequest::default());
        assert_eq!(check.expect("a status").status(), ServingStatus::NotServing);
    }
}

#[test]
fn health_check_reports_not_serving_when_the_registry_is_unreachable() {
    let world = World::new(1);
    world.on_call(|to, _| match to {
        ObjectName::Registry => CallFate::LoseResponse,
        _ => CallFate::Respond,
    });
    let check = world.call::<health::Check>(&HealthCheckRequest::default());
    assert_eq!(check.expect("a status").status(), ServingStatus::NotServing);
}

#[test]
fn health_watch_reports_the_current_status_and_then_each_change() {
    let world = World::new(1);
    let watch = |service: &str| {
        let backend = world.client();
        let message = Bytes::from(
            HealthCheckRequest {
                service: service.to_owned(),
            }
            .encode_to_vec(),
        );
        world
            .run(async move {
                backend
                    .open_server_stream(
                        "/grpc.health.v1.Health/Watch",
                        message,
                        0,
                        &CallContext::operator(),
                    )
                    .await
            })
            .expect("a stream")
    };
    // A watch only makes progress while it is polled, so give each read time to finish.
    let look = |stream: conclave_topiclog::StreamSession<Worker>| {
        let seen = world.start(async move {
            let mut stream = stream;
            let frame = stream.next().await.expect("a frame").expect("no failure");
            (
                HealthCheckResponse::decode(&frame[..]).expect("decodes").status(),
                stream,
            )
        });
        world.settle();
        seen
    };
    let (status, stream) = look(watch("")).take().expect("at once");
    assert_eq!(status, ServingStatus::Serving);
    let seen = look(stream);
    world.advance_ms(60_000);
    assert!(seen.take().is_none());
    world.on_call(|to, _| {
        if to == ObjectName::Shard(0) {
            CallFate::LoseRequest
        } else {
            CallFate::Respond
        }
    });
    world.advance_ms(60_000);
    assert_eq!(seen.take().expect("a change").0, ServingStatus::NotServing);
    let (status, stream) = look(watch("nothing")).take().expect("at once");
    assert_eq!(status, ServingStatus::ServiceUnknown);
    assert!(look(stream).take().is_none());
}

// API-281
#[test]
fn unary_call_to_a_streaming_or_unknown_method_fails_with_unimplemented() {
    let world = World::new(1);
    for (path, known) in [
        ("/xmtp.backend.v1.SubscriptionService/Subscribe", true),
        ("/xmtp.backend.v1.NotificationService/Subscribe", false),
        ("/xmtp.backend.v1.SubscriptionService/SubscribeStatic", true),
        ("/other.Service/Method", false),
        ("", false),
    ] {
        let reply = unary(&world, path);
        assert_eq!(
            reply.result.expect_err("refused").code,
            Code::Unimplemented,
            "{path}"
        );
        assert_eq!(Backend::<Worker>::rpc_kind(path).is_some(), known, "{path}");
    }
    let kinds = [
        ("/xmtp.backend.v1.PublishService/Publish", RpcKind::Unary),
        (
            "/xmtp.backend.v1.SubscriptionService/SubscribeStatic",
            RpcKind::ServerStream,
        ),
        (
            "/xmtp.backend.v1.SubscriptionService/Subscribe",
            RpcKind::BidirectionalStream,
        ),
        ("/grpc.health.v1.Health/Watch", RpcKind::ServerStream),
    ];
    for (path, kind) in kinds {
        assert_eq!(Backend::<Worker>::rpc_kind(path), Some(kind));
    }
}

#[test]
fn registry_calls_are_forwarded_to_the_registry_unchanged() {
    let world = World::new(1);
    let backend = world.client();
    let reply = world.run(async move {
        let message = Bytes::from_static(b"\x0a\x01x");
        backend
            .handle_unary(
                "/conclave.registry.v1.RegistryService/Lookup",
                message,
                3,
                &CallContext::operator(),
            )
            .await
    });
    assert_eq!(reply.result.expect("echoed"), b"\x0a\x01x"[..]);
    assert_eq!(
        world.call_count(
            ObjectName::Registry,
            "/conclave.registry.v1.RegistryService/Lookup"
        ),
        1
    );
}

#[test]
fn get_instance_returns_the_same_router_instance_id_as_the_status() {
    for shards in [1, 4] {
        let world = World::new(shards);
        let instance = world
            .call::<GetInstance>(&Default::default())
            .expect("an instance");
        assert_eq!(instance.router_instance_id, world.status().router_instance_id);
    }
}

#[test]
fn undecodable_request_fails_with_invalid_argument() {
    let world = World::new(1);
    for path in [
        "/xmtp.backend.v1.QueryService/Query",
        "/xmtp.backend.v1.QueryService/QueryNewest",
        "/xmtp.backend.v1.PublishService/Publish",
        "/grpc.health.v1.Health/Check",
    ] {
        let backend = world.client();
        let reply = world.run(async move {
            backend
                .handle_unary(
                    path,
                    Bytes::from_static(&[0xff, 0xff]),
                    2,
                    &CallContext::operator(),
                )
                .await
        });
        assert_eq!(
            reply.result.expect_err("refused").code,
            Code::InvalidArgument,
            "{path}"
        );
    }
}

/// Push and attachments are disabled by default, and return the errors that the PUSH and ATCH specifications
/// define for that case.
#[test]
fn push_and_attachment_rpcs_return_the_specified_errors_when_disabled() {
    let world = World::new(1);
    for (length, rejected) in [(0, true), (31, true), (32, false), (33, true)] {
        let bytes = || Bytes::from(vec![7; length]);
        for (id, secret) in [
            (bytes(), Bytes::from(vec![7; 32])),
            (Bytes::from(vec![7; 32]), bytes()),
        ] {
            let expected = |code| if rejected { Code::InvalidArgument } else { code };
            let register = world.call::<Register>(&RegisterRequest {
                recipient_id: id.clone(),
                recipient_secret: secret.clone(),
                delivery: None,
            });
            let unregister = world.call::<Unregister>(&UnregisterRequest {
                recipient_id: id.clone(),
                recipient_secret: secret.clone(),
            });
            let update = world.call::<UpdateSubscriptions>(&UpdateSubscriptionsRequest {
                recipient_id: id,
                recipient_secret: secret,
                adds: vec![Subscription::default()],
                removes: Vec::new(),
            });
            let code = |result: Result<(), Status>| result.expect_err("no recipient").code;
            assert_eq!(
                code(register.map(|_| ())),
                expected(Code::FailedPrecondition),
                "{length}"
            );
            assert_eq!(code(unregister.map(|_| ())), expected(Code::NotFound), "{length}");
            assert_eq!(code(update.map(|_| ())), expected(Code::NotFound), "{length}");
        }
    }
    for content_digest in [Bytes::new(), Bytes::from(vec![7; 32])] {
        let upload = world.call::<CreateUpload>(&CreateUploadRequest {
            content_digest,
            content_length: 1,
        });
        assert_eq!(upload.expect_err("no storage").code, Code::Unimplemented);
    }
}
