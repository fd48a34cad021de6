//! The Worker and its Durable Objects. Runs `topiclog` and `registry` on Cloudflare's runtime, through the
//! `worker` crate.
//!
//! Start with [`router`], where every HTTP request arrives, or with [`object`], where every call to a Durable
//! Object arrives.
//!
//! - [`call`] runs one RPC and [`response`] writes its response. [`duplex`] opens bidirectional streams.
//! - [`head`] exposes a call's headers, which it reads from the [`cached_request`] request, and [`upload`]
//!   reads the call's body. [`call_socket`] runs calls on a WebSocket.
//! - [`body`] produces the frames that a stream sends. [`request_sink`] decodes the frames that it receives.
//! - [`caller`] decides whether to admit a caller. [`authentication`] checks its credential, and
//!   [`app_login`] asks the host app to identify it.
//! - [`recorder`] logs and counts requests. [`metrics`] serves the counters.
//! - [`platform`] and [`object_platform`] implement `topiclog`'s traits with [`bucket`], [`sql`], [`time`]
//!   and [`upstream`].
//! - [`operator`] serves the operator's commands, and [`files`] serves uploads and downloads.
//! - [`outbound`] sends HTTP requests to token issuers and chain nodes.
//! - [`environment`] reads the Worker's variables and bindings.
//! - [`bindings`] imports the JavaScript functions that `worker` does not provide.
//! - `fault_injection` adds requests that fail on purpose, in test builds only.
//!
//! A panic makes the WebAssembly instance unusable. [`panics`] logs it, and `edge/js/instance.js` replaces
//! the instance and fails all running calls.

mod app_login;
mod authentication;
mod bindings;
mod body;
mod bucket;
mod cached_request;
mod call;
mod call_socket;
mod caller;
mod duplex;
mod environment;
#[cfg(feature = "test-panics")]
mod fault_injection;
mod files;
mod head;
mod metrics;
mod object;
mod object_platform;
mod operator;
mod outbound;
mod panics;
mod platform;
mod recorder;
mod request_sink;
mod response;
mod router;
mod sql;
mod time;
mod upload;
mod upstream;
