//! Options that select the kind of build.

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Options {
    /// Whether to enable test-only features.
    pub(crate) test_build: bool,
    /// Whether to make a quick build, which uses the `dev` profile and skips `wasm-opt`.
    pub(crate) debug: bool,
}

impl Options {
    /// Returns the same options with test-only features enabled.
    pub(crate) fn for_tests(self) -> Self {
        Self {
            test_build: true,
            ..self
        }
    }

    /// Returns the Worker's folder in `target`. The test build uses a separate folder, so that it is never
    /// deployed.
    pub(crate) fn worker_folder(self) -> &'static str {
        if self.test_build { "worker-test" } else { "worker" }
    }
}
