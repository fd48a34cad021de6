#![forbid(unsafe_code)]
//! Fuzz targets for every decoder of untrusted bytes. A target must not panic or fail an assertion on any
//! input. `cargo xtask fuzz` searches for such inputs; this crate's tests replay the saved corpus.
//!
//! [`targets`] has one file per target, and [`TARGETS`] lists them. The `.mjs` files beside them are targets
//! for the TypeScript client.

pub mod targets;

/// A decoder under test.
#[derive(Clone, Copy, Debug)]
pub struct Target {
    /// The name of the target's file, and of its folder in `tests/fuzz/corpus`.
    pub name: &'static str,
    /// Runs the target on one input. Panics if it finds a bug.
    pub run: fn(&[u8]),
}

macro_rules! targets {
    ($($name:ident),* $(,)?) => {
        /// All targets.
        pub const TARGETS: &[Target] = &[$(Target {
            name: stringify!($name),
            run: targets::$name::run,
        }),*];
    };
}

targets![
    admit_identity_update,
    agent_artifacts,
    compact,
    conversation_values,
    credentials,
    exported_history,
    file_addresses,
    grpc_web_request,
    identity_texts,
    invitation,
    node_answers,
    outer_message,
    publish_request,
    push_requests,
    read_requests,
    short_form,
    stored_rows,
];
