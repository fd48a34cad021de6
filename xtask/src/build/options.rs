//! The kinds of build.

/// How parts are built.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Options {
    /// With test-only features.
    pub(crate) test_build: bool,
    /// A quick build: in the profile `dev`, and without `wasm-opt`.
    pub(crate) debug: bool,
}

impl Options {
    /// The same kind of build, with test-only features.
    pub(crate) fn for_tests(self) -> Self {
        Self {
            test_build: true,
            ..self
        }
    }

    /// The Worker's folder in `target`. The test build has its own, so that it is never deployed.
    pub(crate) fn worker_folder(self) -> &'static str {
        if self.test_build { "worker-test" } else { "worker" }
    }
}
