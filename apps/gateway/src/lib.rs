#![forbid(unsafe_code)]
//! A proxy that serves native gRPC, gRPC-Web and the site on one port. It runs in front of workerd, which
//! supports only HTTP/1.1 and gRPC-Web.
//!
//! Native gRPC is translated; all other traffic passes through. Both protocols frame messages the same way,
//! so only the status and trailers are converted. Responses and bidirectional calls are streamed with
//! backpressure.
//!
//! - [`settings`]: options and fixed limits;
//! - [`server`]: accepts HTTP/1.1 and HTTP/2 connections, using [`tls`] and [`http_version`] detection;
//! - [`call_handler`]: handles a request (start here); [`request_kind`] classifies it and [`headers`]
//!   rewrites its headers;
//! - [`request_body`], [`response_body`]: the two directions of a call; [`websocket_tunnel`]: WebSockets;
//! - [`upload`]: buffers a whole request before it is forwarded; [`websocket_messages`] does the same for
//!   WebSocket messages, whose frames [`websocket_frames`] parses;
//! - [`address`]: identifies a client; [`quota`] and [`throttle`] limit each client; [`fd_limit`] sets the
//!   overall limits;
//! - [`upstream`]: the connection pool to the backend;
//! - [`local_responses`]: responses that the gateway generates itself;
//! - [`log`]: logging to standard error;
//! - [`drain`]: graceful shutdown.
//!
//! The gateway knows nothing about topics, envelopes or conversations.

mod address;
mod call_handler;
mod drain;
mod fd_limit;
mod headers;
mod http_version;
mod local_responses;
pub mod log;
mod quota;
mod request_body;
mod request_kind;
mod response_body;
mod server;
pub mod settings;
mod throttle;
#[cfg(feature = "tls")]
mod tls;
mod upload;
mod upstream;
mod websocket_frames;
mod websocket_messages;
mod websocket_tunnel;

use std::error::Error;

use bytes::Bytes;
use http_body_util::combinators::UnsyncBoxBody;

pub use drain::DrainHandle;
pub use server::serve;
#[cfg(feature = "tls")]
pub use server::serve_tls;
pub use settings::Settings;
#[cfg(feature = "tls")]
pub use tls::{Certificate, TlsError};

/// The boxed error type that hyper uses.
pub(crate) type BoxError = Box<dyn Error + Send + Sync>;

/// The body of a request or of a response.
pub(crate) type BoxBody = UnsyncBoxBody<Bytes, BoxError>;
