//! The Worker and its Durable Objects. Runs `topiclog` and `registry` on Cloudflare's runtime, through the
//! `worker` crate.
//!
//! Start with [`router`], where every HTTP request arrives, or with [`durable_object_host`], where every call
//! to a Durable Object arrives.
//!
//! - [`rpc_call`] runs one RPC and [`response`] writes its response. [`duplex_stream`] opens bidirectional
//!   streams.
//! - [`call_metadata`] exposes a call's headers, which it reads from the [`cached_request`] request, and
//!   [`request_body`] reads the call's body. [`rpc_websocket`] runs calls on a WebSocket.
//! - [`response_body_source`] produces the frames that a stream sends. [`request_sink`] decodes the frames
//!   that it receives.
//! - [`caller`] decides whether to admit a caller. [`authentication`] checks its credential, and
//!   [`app_login`] asks the host app to identify it.
//! - [`request_recorder`] logs and counts requests. [`metrics`] serves the counters.
//! - [`platform`] and [`durable_object_platform`] implement `topiclog`'s traits with [`archive_folder`],
//!   [`sql`], [`time`] and [`upstream`].
//! - [`operator_commands`] serves the operator's commands, and [`files`] serves uploads and downloads.
//! - [`outbound_http`] sends HTTP requests to token issuers and chain nodes.
//! - [`environment`] reads the Worker's variables and bindings.
//! - [`bindings`] imports the JavaScript functions that `worker` does not provide.
//! - `fault_injection` adds requests that fail on purpose, in test builds only.
//!
//! A panic makes the WebAssembly instance unusable. [`panics`] logs it, and `edge/js/wasm_instance.js`
//! replaces the instance and fails all running calls.

mod app_login;
mod archive_folder;
mod authentication;
mod bindings;
mod cached_request;
mod call_metadata;
mod caller;
mod duplex_stream;
mod durable_object_host;
mod durable_object_platform;
mod environment;
#[cfg(feature = "test-panics")]
mod fault_injection;
mod files;
mod metrics;
mod operator_commands;
mod outbound_http;
mod panics;
mod platform;
mod recently_used;
mod request_body;
mod request_recorder;
mod request_sink;
mod response;
mod response_body_source;
mod router;
mod rpc_call;
mod rpc_websocket;
mod sql;
mod time;
mod upstream;
