//! The Rust half of a Durable Object. `edge/js/durable_object.js` owns one [`ObjectHost`] and passes every
//! event to it.

use std::{
    cell::{OnceCell, RefCell},
    rc::Rc,
};

use conclave_crypto::Randomness;
use conclave_grpc_web::{Code, Status};
use conclave_operations::registry_commands;
use conclave_registry::{Registry, RegistryOpenError};
use conclave_topiclog::{
    messages::{grpc_status::data_lost_error, shard_count_redirect},
    objects::host::{ObjectProgramHost, RegistryHandler},
    platform::{ObjectName, ObjectPlatform as _, SocketId},
};
use js_sys::Uint8Array;
use wasm_bindgen::prelude::wasm_bindgen;
use worker::{Env, console_error, worker_sys::DurableObjectState};

use crate::{
    bindings,
    durable_object_platform::{DurableObject, DurableObjectScope},
    environment::{self, Environment},
    time,
};

struct RuntimeRandomness;

impl Randomness for RuntimeRandomness {
    fn fill(&mut self, bytes: &mut [u8]) {
        bindings::fill_random(bytes);
    }
}

/// The Rust side of one running Durable Object.
#[wasm_bindgen]
pub struct ObjectHost {
    name: String,
    platform: DurableObject,
    host: OnceCell<ObjectProgramHost<DurableObject>>,
    last_logged_failure: RefCell<String>,
}

#[wasm_bindgen]
impl ObjectHost {
    /// Creates the host for the Durable Object called `name`.
    #[wasm_bindgen(constructor)]
    pub fn new(name: String, state: DurableObjectState, env: Env) -> Self {
        let scope = Rc::new(DurableObjectScope::new(state.into()));
        Self {
            name,
            platform: DurableObject {
                env: Environment::for_object(env),
                scope,
            },
            host: OnceCell::new(),
            last_logged_failure: RefCell::default(),
        }
    }

    /// Runs a method and returns its encoded response.
    pub async fn call(&self, method: String, request: Vec<u8>) -> Uint8Array {
        let host = self.ensure_program_host();
        #[cfg(feature = "test-panics")]
        if let Some(response) = crate::fault_injection::inject_in_object(&self.platform, &method).await {
            return response[..].into();
        }
        let call_result = match host {
            Ok(host) => host.call(&method, request.into()).await,
            Err(status) => Err(status).into(),
        };
        if let Err(status) = &call_result.result {
            self.log_failure(status);
        }
        call_result.encode()[..].into()
    }

    /// Handles a newly accepted message stream.
    #[wasm_bindgen(js_name = onSocketOpen)]
    pub fn on_socket_open(&self, socket: u64) {
        if let Ok(host) = self.ensure_program_host() {
            host.on_socket_open(SocketId(socket));
        }
    }

    /// Handles a message that arrived on a stream.
    #[wasm_bindgen(js_name = onSocketMessage)]
    pub async fn on_socket_message(&self, socket: u64, message: Vec<u8>) {
        if let Ok(host) = self.ensure_program_host()
            && let Some(status) = host.on_message(SocketId(socket), message.into()).await
        {
            self.log_failure(&status);
        }
    }

    /// Handles the end of a message stream.
    #[wasm_bindgen(js_name = onSocketClose)]
    pub fn on_socket_close(&self, socket: u64) {
        self.platform.scope.evict_socket(SocketId(socket));
        if let Ok(host) = self.ensure_program_host() {
            host.on_socket_close(SocketId(socket));
        }
    }

    /// Handles the object's alarm. If this fails, the runtime logs the error and retries the alarm.
    pub async fn alarm(&self) -> Result<(), String> {
        let result = async { self.ensure_program_host()?.on_alarm().await }.await;
        result.map_err(|status| format!("the alarm of {} failed: {}", self.name, status.message))
    }
}

impl ObjectHost {
    /// Returns the host, creating it on first use. Fails if the configuration or the object's name is
    /// invalid.
    fn ensure_program_host(&self) -> Result<&ObjectProgramHost<DurableObject>, Status> {
        if let Some(host) = self.host.get() {
            return Ok(host);
        }
        let configuration = Rc::clone(&environment::settings(&self.platform.env)?.backend);
        let name =
            ObjectName::parse(&self.name).ok_or_else(|| Status::unavailable("there is no such object"))?;
        let host = ObjectProgramHost::new(self.platform.clone(), name, configuration, open_registry);
        if let Err(status) = host.open() {
            self.log_failure(&status);
        }
        Ok(self.host.get_or_init(|| host))
    }

    /// Logs a failure that only an operator can fix, such as broken storage. Skips repeats and the caller's
    /// own mistakes.
    fn log_failure(&self, status: &Status) {
        let needs_operator = matches!(status.code, Code::Unavailable | Code::Internal | Code::DataLoss)
            && shard_count_redirect::shard_count_from_status(status).is_none();
        if needs_operator && *self.last_logged_failure.borrow() != status.message {
            console_error!("{}: {}", self.name, status.message);
            self.last_logged_failure.replace(status.message.clone());
        }
    }
}

fn open_registry(platform: &DurableObject) -> Result<RegistryHandler, Status> {
    let configuration = environment::settings(&platform.env)?.registry.clone();
    let registry =
        Registry::open(platform.sql().clone(), configuration, &mut RuntimeRandomness).map_err(|error| {
            // Details about keys and storage belong in the operator's log only.
            console_error!("registry: {error}");
            if error == RegistryOpenError::Lost {
                data_lost_error()
            } else {
                Status::unavailable(format!("the Registry cannot be opened: {}", error.summary()))
            }
        })?;
    Ok(Rc::new(move |method, request| {
        registry_commands::handle(
            &registry,
            method,
            &request,
            time::now_ns(),
            &mut RuntimeRandomness,
        )
    }))
}
