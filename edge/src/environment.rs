//! The Worker's variables and bindings, as wrangler.toml declares them.
//!
//! After a deploy that changes only variables or secrets, Cloudflare may keep the isolate and pass it a new
//! `env` (<https://developers.cloudflare.com/workers/runtime-apis/bindings/#making-changes-to-bindings>).
//! Each request and each Durable Object therefore uses the variables that it started with, and whatever is
//! derived from them is cached by their values. The identity of `env` is no use as a key, because an app or a
//! wrapper such as Sentry's may pass a new object with every request.

use std::{
    cell::{Cell, OnceCell, RefCell},
    fmt,
    ops::Deref,
    rc::Rc,
};

use conclave_grpc_web::Status;
use conclave_operations::configuration::{
    DurableObjectPlacement, RemoteAccessDecision, Settings, VariableValue,
};
use conclave_topiclog::{
    Configuration, IsolateState,
    platform::{CallError, ObjectName},
};
use js_sys::{Array, Reflect};
use wasm_bindgen::{JsCast, prelude::wasm_bindgen};
use worker::{Env, ObjectNamespace, console_error, console_warn};

use crate::{bindings, outbound_http, recently_used::RecentlyUsed, time};

thread_local! {
    static VERSIONS: RecentlyUsed<Version> = const { RecentlyUsed::new() };
    /// The version of the latest request to the Worker. Durable Objects do not set it, because Cloudflare
    /// updates them separately.
    static LATEST: RefCell<Option<Rc<Version>>> = const { RefCell::new(None) };
    /// The most recently created isolate state and its configuration, from which the next one inherits.
    static LAST_STATE: RefCell<Option<(Rc<IsolateState>, Rc<Configuration>)>> = const { RefCell::new(None) };
    static WARNED_OF_EXPOSURE: Cell<bool> = const { Cell::new(false) };
}

#[wasm_bindgen(raw_module = "./variables.js")]
extern "C" {
    #[wasm_bindgen(js_name = readVariables)]
    fn read_variables(env: &Env) -> Array;

    #[wasm_bindgen(js_name = areSameVariables)]
    fn are_same_variables(one: &Array, other: &Array) -> bool;
}

/// One set of values for the variables, and what is derived from it.
struct Version {
    variables: Array,
    settings: Result<Rc<Settings>, Status>,
    /// The caches that requests share. Created on first use, because Durable Objects do not need them.
    state: OnceCell<Rc<IsolateState>>,
}

impl Version {
    /// Returns the version for the values in `env`. Parses them unless they are cached.
    fn of(env: &Env) -> Rc<Self> {
        let variables = read_variables(env);
        let matches = |version: &Self| are_same_variables(&version.variables, &variables);
        let create = || {
            WARNED_OF_EXPOSURE.set(false);
            Self {
                settings: read_settings(&variables),
                variables: variables.clone(),
                state: OnceCell::new(),
            }
        };
        VERSIONS.with(|versions| versions.get_or_create(matches, create))
    }
}

/// The bindings and variables of one request or Durable Object. Dereferences to the bindings.
#[derive(Clone)]
pub(crate) struct Environment {
    bindings: Env,
    version: Rc<Version>,
}

impl Environment {
    /// Reads the `env` of a request that has just arrived at the Worker.
    pub(crate) fn for_request(env: Env) -> Self {
        let environment = Self::for_object(env);
        LATEST.set(Some(Rc::clone(&environment.version)));
        environment
    }

    /// Reads the `env` of a Durable Object. Cloudflare restarts an object to give it another.
    pub(crate) fn for_object(env: Env) -> Self {
        Self {
            version: Version::of(&env),
            bindings: env,
        }
    }

    /// Returns the state shared by all requests with these variables. `configuration` must come from this
    /// environment's [`settings`].
    pub(crate) fn isolate_state(&self, configuration: &Rc<Configuration>) -> Rc<IsolateState> {
        let state = self.version.state.get_or_init(|| {
            let chains = outbound_http::evm_chain_client(configuration);
            let state = Rc::new(match LAST_STATE.take() {
                Some((state, previous)) => state.reconfigured(&previous, configuration, chains),
                None => IsolateState::new(chains),
            });
            LAST_STATE.set(Some((Rc::clone(&state), Rc::clone(configuration))));
            state
        });
        Rc::clone(state)
    }
}

impl Deref for Environment {
    type Target = Env;

    fn deref(&self) -> &Env {
        &self.bindings
    }
}

impl fmt::Debug for Environment {
    /// Omits the variables, which include secrets.
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Environment").finish_non_exhaustive()
    }
}

/// Returns the deployment's settings.
///
/// # Errors
/// UNAVAILABLE if a variable is invalid, in which case no request may be served.
pub(crate) fn settings(env: &Environment) -> Result<Rc<Settings>, Status> {
    env.version.settings.clone()
}

/// Returns whether the Worker's latest request had other rules about who may call than `settings`. A
/// connection that was admitted under `settings` must then end, so that its client reconnects under the
/// current rules.
pub(crate) fn are_superseded(settings: &Rc<Settings>) -> bool {
    LATEST.with_borrow(|latest| match latest.as_ref().map(|version| &version.settings) {
        Some(Ok(latest)) => !Rc::ptr_eq(latest, settings) && !latest.admits_same_callers(settings),
        Some(Err(_)) => true,
        None => false,
    })
}

/// Parses the result of `read_variables`, and logs any errors and warnings.
fn read_settings(variables: &Array) -> Result<Rc<Settings>, Status> {
    let variables = variables.iter().filter_map(|entry| {
        let entry = entry.unchecked_into::<Array>();
        let text = entry.get(1).as_string();
        Some((
            entry.get(0).as_string()?,
            text.map_or(VariableValue::Other, VariableValue::Text),
        ))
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

/// Logs a warning if the deployment is publicly reachable with credentials off. Logs only once for each set
/// of variables, so that callers cannot flood the log.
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
pub(crate) fn namespace(env: &Environment, object: ObjectName) -> Result<ObjectNamespace, CallError> {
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
