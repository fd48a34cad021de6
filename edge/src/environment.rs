//! The Worker's variables and bindings, as wrangler.toml declares them.

use std::{
    cell::{Cell, OnceCell},
    rc::Rc,
};

use conclave_grpc_web::Status;
use conclave_operations::configuration::{
    DurableObjectPlacement, RemoteAccessDecision, Settings, VariableValue,
};
use conclave_topiclog::platform::{CallError, ObjectName};
use js_sys::{Array, JSON, Object, Reflect};
use wasm_bindgen::{JsCast, JsValue};
use worker::{Env, ObjectNamespace, console_error, console_warn};

use crate::{bindings, time};

thread_local! {
    /// The cached settings. An isolate serves one deployment, and its variables never change during its
    /// lifetime.
    static SETTINGS: OnceCell<Result<Rc<Settings>, Status>> = const { OnceCell::new() };
    static WARNED_OF_EXPOSURE: Cell<bool> = const { Cell::new(false) };
}

/// Returns the deployment's settings. The first call parses them and logs any errors and warnings.
///
/// # Errors
/// UNAVAILABLE if a variable is invalid, in which case no request may be served.
pub(crate) fn settings(env: &Env) -> Result<Rc<Settings>, Status> {
    SETTINGS.with(|cell| cell.get_or_init(|| read_settings(env)).clone())
}

fn read_settings(env: &Env) -> Result<Rc<Settings>, Status> {
    let entries = Object::entries(env.unchecked_ref::<Object>());
    let variables = entries.into_iter().filter_map(|entry| {
        let entry = entry.unchecked_into::<Array>();
        Some((entry.get(0).as_string()?, to_value(&entry.get(1))))
    });
    let settings = Settings::from_variables(variables, time::now_ns()).map_err(|error| {
        console_error!("nothing is served until this variable is fixed: {error}");
        Status::unavailable("the deployment's configuration cannot be used")
    })?;
    for warning in settings.warnings() {
        console_warn!("warning: {warning}");
    }
    Ok(Rc::new(settings))
}

/// Converts a Worker variable to text. This includes numbers and booleans, which wrangler passes as such if
/// they are unquoted.
fn to_value(value: &JsValue) -> VariableValue {
    let text = match (value.as_f64(), value.as_bool()) {
        (None, None) => value.as_string(),
        _ => JSON::stringify(value).ok().map(String::from),
    };
    text.map_or(VariableValue::Other, VariableValue::Text)
}

/// Logs a warning if the deployment is publicly reachable with credentials off. Logs only once per isolate,
/// so that callers cannot flood the log.
pub(crate) fn warn_if_exposed(access: RemoteAccessDecision) {
    if !WARNED_OF_EXPOSURE.get()
        && let Some(warning) = access.warning()
    {
        WARNED_OF_EXPOSURE.set(true);
        console_warn!("warning: {warning}");
    }
}

/// Returns the binding `name`, if the deployment declares it.
///
/// Unlike the methods of [`Env`], this does not check the binding's class name, which wrappers such as
/// Sentry's change. A binding of the wrong type instead fails on first use, with the runtime's own error.
pub(crate) fn binding<T: JsCast>(env: &Env, name: &str) -> Option<T> {
    // Expected: `Reflect::get` never fails here, because `env` is an object of plain values.
    let value = Reflect::get(env, &name.into()).ok()?;
    (!value.is_null_or_undefined()).then(|| value.unchecked_into())
}

/// Returns the Durable Object namespace for `object`, with the configured placement applied. Fails if the
/// deployment does not declare the binding.
pub(crate) fn namespace(env: &Env, object: ObjectName) -> Result<ObjectNamespace, CallError> {
    let name = match object {
        ObjectName::Sequencer => "ConclaveSequencer",
        // These objects share the shard class, so they need no binding or migration of their own.
        ObjectName::Shard(_) | ObjectName::Archive { .. } => "ConclaveShard",
        ObjectName::Dispatcher | ObjectName::Files | ObjectName::FileVolume(_) => "ConclaveShard",
        ObjectName::Registry => "ConclaveRegistry",
    };
    let namespace: ObjectNamespace = binding(env, name).ok_or_else(|| CallError::OutcomeUnknown {
        reason: format!("the deployment declares no binding {name}"),
    })?;
    // Without valid settings, a call could create an object in the wrong place.
    let placement = settings(env)
        .map_err(|status| CallError::OutcomeUnknown {
            reason: status.message,
        })?
        .placement;
    if placement == DurableObjectPlacement::default() {
        return Ok(namespace);
    }
    Ok(bindings::with_placement(
        namespace.as_ref(),
        placement.location_hint,
        placement.jurisdiction,
    )
    .unchecked_into())
}
