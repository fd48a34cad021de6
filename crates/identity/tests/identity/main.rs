//! Tests identity updates through the public API: published vectors, other implementations, and a violation
//! of each rule.

mod claims;
mod differential;
mod history;
mod limits;
mod properties;
mod rules;
mod sequences;
mod single_signatures;
mod support;
mod wallets;
