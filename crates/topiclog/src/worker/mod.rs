//! The code that runs in the Worker. It stores nothing, and reaches the Durable Objects only through calls
//! and message streams.
//!
//! - [`rpc`]: handles each RPC by calling the objects. Start here;
//! - [`stream`]: a client's stream, which the Worker serves over message streams to the shards;
//! - [`isolate`]: the state that a process keeps between requests;
//! - `callers`: the part of that state that meters and checks callers.

mod callers;
pub mod isolate;
pub mod rpc;
pub mod stream;
