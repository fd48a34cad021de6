//! Tests the crate through its public API. All tests are in one binary, because each test binary is slow to
//! compile.

mod engine;
mod export;
mod store;
mod values;
