#![forbid(unsafe_code)]
//! gRPC-Web without I/O: frames, trailers, status, deadlines and content types.
//!
//! This crate never reads a socket, a clock or a source of randomness. The code that owns the connection
//! passes in the bytes it receives and sends the bytes that are returned.
//!
//! - [`code`], [`status`]: the result of an RPC, with its error details;
//! - [`content_type`]: detects a peer's gRPC-Web encoding;
//! - [`frame`], [`base64_text`], [`trailers`]: encode and decode the body;
//! - [`relay`]: parses the body for a proxy that forwards it;
//! - [`deadline`]: the `grpc-timeout` header;
//! - [`cors`]: the headers for cross-origin requests;
//! - [`head_frame`], [`websocket_call_budget`]: our extensions for calls without a CORS preflight and for
//!   calls over a WebSocket;
//! - [`server`]: the server side of a call. Start here.

pub mod base64_text;
pub mod code;
pub mod content_type;
pub mod cors;
pub mod deadline;
pub mod frame;
pub mod head_frame;
mod percent_encoding;
pub mod relay;
mod response_head;
pub mod server;
pub mod status;
pub mod trailers;
pub mod websocket_call_budget;

pub use code::Code;
pub use content_type::Encoding;
pub use frame::{Frame, FrameDecoder, FrameError};
pub use relay::{BodyPart, FrameRelay};
pub use status::{Status, StatusDetail};
pub use trailers::Trailers;
