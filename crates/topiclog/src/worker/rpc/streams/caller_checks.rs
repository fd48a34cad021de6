//! Ends an open stream once its caller has lost access (docs/decisions/0013-authentication-and-logging.md).
//!
//! Each check is a loop that resolves with the stream's final status. The loops call only the Registry and
//! the app, so idle shards still hibernate. A check that fails ends nothing, because an outage of either must
//! not disconnect every client. JWTs and API keys are not checked again (AUTH-004).

use std::rc::Rc;

use conclave_grpc_web::Status;
use conclave_limits::{Caller, LoginStatus, device_retired};

use crate::{
    platform::Platform,
    worker::{isolate::activity_metrics::RECONNECT, rpc::Backend, stream::StreamSession},
};

/// How often a stream compares its caller with the process's access list, in milliseconds.
const ACCESS_CHECK_MS: u32 = 15_000;
/// The age at which a stream refreshes the access list, in milliseconds. All streams in a process share the
/// list, so the Registry's load does not grow with their number.
const ACCESS_REFRESH_MS: u64 = 45_000;
/// How often a device's stream asks the Registry about that device, in milliseconds. The access list names
/// only recent retirements, so a stream can miss one during an outage. The interval is a proof's lifetime,
/// which bounds the same gap for calls.
const DEVICE_CHECK_MS: u32 = 600_000;
/// How often a stream asks the app whether its login is still valid, in milliseconds.
const LOGIN_CHECK_MS: u32 = 60_000;
/// How long a stream stays open, in milliseconds. Cloudflare allows one Worker invocation 10,000 subrequests,
/// after which every check would fail. A day of checks takes up to 2,064.
const LIFETIME_MS: u32 = 86_400_000;
/// How many times a stream asks the app about its login before it ends, which takes four hours. A check that
/// fails ends nothing, and D1, where logins are often stored, fails after 1,000 queries in one invocation.
const LOGIN_CHECKS_MAX: u32 = 240;

impl<P: Platform> Backend<P> {
    /// Makes `session` end when `caller` is suspended or its device is retired.
    pub(super) fn recheck_access(&self, session: &StreamSession<P>, caller: &Caller) {
        if caller.is_operator() {
            return;
        }
        let backend = Self::with_isolate_state(
            self.platform.clone(),
            Rc::clone(&self.configuration),
            Rc::clone(&self.isolate),
        );
        let meter = self.caller_meter(caller);
        let device = caller.agent().filter(|_| caller.login().user().is_some());
        session.end_when(async move {
            for check in 1..=LIFETIME_MS / ACCESS_CHECK_MS {
                backend.platform.delay(ACCESS_CHECK_MS).await;
                backend.refresh_access_list_if_older(ACCESS_REFRESH_MS).await;
                if let Err(rejection) = meter.check_not_suspended() {
                    return rejection;
                }
                if let Some(device) = device
                    && check.is_multiple_of(DEVICE_CHECK_MS / ACCESS_CHECK_MS)
                    && backend.is_retired(device).await
                {
                    return device_retired();
                }
            }
            Status::unavailable(format!("the stream has been open for a day: {RECONNECT}"))
        });
    }

    /// Makes `session` end when the app's `authenticate` stops returning `login`, which is what it returned
    /// when the stream opened. Does nothing if the app did not identify the caller.
    ///
    /// The status is UNAVAILABLE, so that the client reconnects with its current credential. `authenticate`
    /// sees only the stream's original headers, for which a logout and a rotated cookie look the same.
    pub fn recheck_login(
        &self,
        session: &StreamSession<P>,
        login: LoginStatus,
        authenticate: impl AsyncFn() -> Result<LoginStatus, Status> + 'static,
    ) {
        if matches!(login, LoginStatus::NotOffered | LoginStatus::Absent) {
            return;
        }
        let platform = self.platform.clone();
        session.end_when(async move {
            for _ in 0..LOGIN_CHECKS_MAX {
                platform.delay(LOGIN_CHECK_MS).await;
                if authenticate().await.is_ok_and(|current| current != login) {
                    return Status::unavailable(format!("the stream's login has changed: {RECONNECT}"));
                }
            }
            Status::unavailable(format!("the stream's login is four hours old: {RECONNECT}"))
        });
    }
}
