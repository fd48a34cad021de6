//! Tests which callers are exempt from the admission token and from the rate limit.

use crate::{devices::*, support::*};
use conclave_crypto::randomness::SeededRandomness;
use conclave_grpc_web::Code;
use conclave_proto::conclave::{
    internal::v1::{RegisterCall, register_call::Standing},
    registry::v1::RegisterRequest,
};
use conclave_registry::AdmissionToken;
use prost::Message;

const ADMISSION_TOKEN: &str = "let-me-in";

/// What a caller presents in addition to its proof of possession.
#[derive(Clone, Copy, Debug)]
enum Caller {
    /// Repeats a successful registration, this time without the admission token.
    Retry,
    OneTimeToken,
    OneTimeTokenForAnotherName,
    Program,
    ProgramWithAnotherName,
    UsersDevice,
    DeviceWithoutLogin,
    UserChoosingAName,
    AdmissionToken,
    WrongToken,
    Anonymous,
}

const EXEMPT_FROM_BOTH: [Caller; 3] = [Caller::Retry, Caller::OneTimeToken, Caller::Program];
const ADMITTED: [Caller; 2] = [Caller::UsersDevice, Caller::AdmissionToken];
const DENIED: [Caller; 6] = [
    Caller::OneTimeTokenForAnotherName,
    Caller::ProgramWithAnotherName,
    Caller::DeviceWithoutLogin,
    Caller::UserChoosingAName,
    Caller::WrongToken,
    Caller::Anonymous,
];

/// Opens a Registry that requires the admission token and allows each address one registration a minute, and
/// builds the call of `caller`.
fn prepare(caller: Caller) -> (TestRegistry, RegisterCall) {
    let registry = registry_with(|configuration| {
        configuration.admission_token = AdmissionToken::parse(ADMISSION_TOKEN).ok();
        configuration.rate = "1/60".parse().unwrap();
    });
    let with_token = |token: &str| registration_call(1, "shop", Some(token));
    let one_time_token = |name: &str| {
        let token = registry.issue_token(&name.parse().unwrap(), 60, NOW_NS, &mut SeededRandomness::new(1));
        token.unwrap()
    };
    let with_login = |standing, name| RegisterCall {
        standing,
        has_users: true,
        ..registration_call(1, name, None)
    };
    let program = |name: &str| Some(Standing::ProgramName(name.to_owned()));
    let call = match caller {
        Caller::Retry => {
            let mut first = with_token(ADMISSION_TOKEN);
            first.caller = "ip:192.0.2.2".to_owned();
            expect_card(send(&registry, &first, 0));
            registration_call(1, "shop", None)
        }
        Caller::OneTimeToken => with_token(&one_time_token("shop")),
        Caller::OneTimeTokenForAnotherName => with_token(&one_time_token("bot")),
        Caller::Program => with_login(program("shop"), "shop"),
        Caller::ProgramWithAnotherName => with_login(program("bot"), "shop"),
        Caller::UsersDevice => with_login(user(DANA), "u-new"),
        Caller::DeviceWithoutLogin => with_login(None, "u-new"),
        Caller::UserChoosingAName => with_login(user(DANA), "shop"),
        Caller::AdmissionToken => with_token(ADMISSION_TOKEN),
        Caller::WrongToken => with_token("let-me-on"),
        Caller::Anonymous => registration_call(1, "shop", None),
    };
    (registry, call)
}

/// Registers another agent from the same address as the call from `prepare`.
fn register_neighbour(registry: &TestRegistry) -> Result<(), Code> {
    try_register(
        registry,
        &registration_call(2, "neighbour", Some(ADMISSION_TOKEN)),
    )
}

/// Sends `call`, and panics if it is answered with a refusal instead of a card or a status.
fn try_register(registry: &TestRegistry, call: &RegisterCall) -> Result<(), Code> {
    let outcome = send(registry, call, 0).map_err(|status| status.code)?;
    expect_card(Ok(outcome));
    Ok(())
}

#[test]
fn a_retry_or_a_granted_name_needs_no_admission_token_and_is_not_charged() {
    for caller in EXEMPT_FROM_BOTH {
        let (registry, call) = prepare(caller);
        assert_eq!(try_register(&registry, &call), Ok(()), "{caller:?}");
        assert_eq!(register_neighbour(&registry), Ok(()), "{caller:?}");
    }
}

#[test]
fn a_retry_or_a_granted_name_succeeds_after_the_rate_limit_is_reached() {
    for caller in EXEMPT_FROM_BOTH {
        let (registry, call) = prepare(caller);
        register_neighbour(&registry).unwrap();
        assert_eq!(try_register(&registry, &call), Ok(()), "{caller:?}");
    }
}

#[test]
fn a_users_device_or_the_admission_token_is_admitted_and_charged() {
    for caller in ADMITTED {
        let (registry, call) = prepare(caller);
        assert_eq!(try_register(&registry, &call), Ok(()), "{caller:?}");
        assert_eq!(
            register_neighbour(&registry),
            Err(Code::ResourceExhausted),
            "{caller:?}"
        );
    }
}

#[test]
fn any_other_caller_is_denied_and_not_charged() {
    for caller in DENIED {
        let (registry, call) = prepare(caller);
        assert_eq!(
            try_register(&registry, &call),
            Err(Code::Unauthenticated),
            "{caller:?}"
        );
        assert_eq!(register_neighbour(&registry), Ok(()), "{caller:?}");
    }
}

#[test]
fn the_rate_limit_applies_whether_or_not_the_caller_would_be_admitted() {
    for caller in ADMITTED.into_iter().chain(DENIED) {
        let (registry, call) = prepare(caller);
        register_neighbour(&registry).unwrap();
        assert_eq!(
            try_register(&registry, &call),
            Err(Code::ResourceExhausted),
            "{caller:?}"
        );
    }
}

#[test]
fn no_caller_is_exempt_from_the_proof_of_possession() {
    for caller in EXEMPT_FROM_BOTH.into_iter().chain(ADMITTED) {
        let (registry, mut call) = prepare(caller);
        let mut request = RegisterRequest::decode(&*call.request).unwrap();
        request.proof = with_proof(&registration_request(1, 1, &request.agent_name), 2).proof;
        call.request = request.encode_to_vec().into();
        assert_eq!(
            try_register(&registry, &call),
            Err(Code::Unauthenticated),
            "{caller:?}"
        );
    }
}
