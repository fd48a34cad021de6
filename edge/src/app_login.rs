//! Asks the app that hosts the backend to identify a caller (docs/decisions/0065-users-and-devices.md).

use std::{cell::Cell, rc::Rc};

use conclave_grpc_web::Status;
use conclave_limits::LoginStatus;
use js_sys::{Function, Promise, Reflect};
use wasm_bindgen::JsValue;
use wasm_bindgen_futures::JsFuture;
use worker::console_error;

use crate::{bindings::error_message, time};

/// The timeout for the app's `authenticate` callback.
const DEADLINE_MS: u32 = 5_000;
/// How often one request can call `authenticate` without risking its quota. D1, where logins are often
/// stored, fails after 1,000 queries in one invocation, so this allows four for each call. Only the calls
/// on a WebSocket can exceed this number.
const CALLS_WITHIN_QUOTA: u32 = 250;

/// The host app's `authenticate` callback, bound to one HTTP request. Its type is declared in
/// `edge/js/index.d.ts`.
#[derive(Clone)]
pub(crate) struct AppLogin {
    callback: Function,
    calls: Rc<Cell<u32>>,
}

impl AppLogin {
    pub(crate) fn new(callback: Function) -> Self {
        Self {
            callback,
            calls: Rc::default(),
        }
    }

    /// Repeats [`Self::authenticate`] for an open stream, which a failure does not end. A failure counts as a
    /// logout once the request may have used up its quota, because a client could otherwise keep its stream
    /// after a logout by making many calls first.
    pub(crate) async fn recheck(&self, authorization: Option<String>) -> Result<LoginStatus, Status> {
        match self.authenticate(authorization, None).await {
            Err(_) if self.calls.get() > CALLS_WITHIN_QUOTA => Ok(LoginStatus::Absent),
            result => result,
        }
    }

    /// Asks the app to identify the caller of one call, whose credential is `authorization`. A call on a
    /// WebSocket passes its `socket_call_path`, because the request's own path is the stream's.
    ///
    /// # Errors
    /// UNAVAILABLE if the app throws or times out, and INTERNAL if its result is malformed. The reason is
    /// logged but not returned.
    pub(crate) async fn authenticate(
        &self,
        authorization: Option<String>,
        socket_call_path: Option<&str>,
    ) -> Result<LoginStatus, Status> {
        self.calls.set(self.calls.get().saturating_add(1));
        let pending = async {
            let returned = self.callback.call2(
                &JsValue::UNDEFINED,
                &authorization.into(),
                &socket_call_path.into(),
            )?;
            JsFuture::from(Promise::resolve(&returned)).await
        };
        let (problem, status): (_, fn(&'static str) -> Status) =
            match time::timeout(DEADLINE_MS, pending).await {
                Some(Ok(value)) => match parse_login(&value) {
                    Ok(login) => return Ok(login),
                    Err(problem) => (problem, Status::internal),
                },
                Some(Err(thrown)) => (error_message(thrown), Status::unavailable),
                None => (format!("timed out after {DEADLINE_MS} ms"), Status::unavailable),
            };
        console_error!("`authenticate` failed: {problem}");
        Err(status("the app's `authenticate` failed; see its log for details"))
    }
}

fn parse_login(value: &JsValue) -> Result<LoginStatus, String> {
    if value.is_null() || value.is_undefined() {
        return Ok(LoginStatus::Absent);
    }
    let text = |member: &str| Reflect::get(value, &member.into()).ok()?.as_string();
    match (text("user"), text("agent")) {
        (Some(user), None) => user
            .parse()
            .map(LoginStatus::User)
            .map_err(|error| format!("user: {error}")),
        (None, Some(name)) => name
            .parse()
            .map(LoginStatus::Program)
            .map_err(|error| format!("agent: {error}")),
        _ => Err("it must return { user: string }, { agent: string } or null".to_owned()),
    }
}
