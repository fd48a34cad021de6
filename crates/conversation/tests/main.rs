//! Tests the crate through its public API. All tests are one program, because each program takes long to compile.

mod engine;
mod export;
mod store;
mod values;
