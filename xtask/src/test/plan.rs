//! Determines which tests to run from the command-line arguments.

use clap::ValueEnum as _;
use fs_err as fs;

use crate::{
    cli::{Layer, TestArguments},
    workspace::Workspace,
};

/// The test files in the quick run, which cover the product's main paths in workerd, Chromium and Node. They
/// must pass on quick (debug) builds with only the root npm packages installed.
const MAIN_PATHS: &[&str] = &[
    "platform/durability",
    "platform/transport",
    "clients/backend_client",
    "clients/publish",
    "clients/registry",
    "clients/subscribe",
    "browser/demo",
    "browser/verify_page",
    "agents/evidence",
    "agents/readme",
    "agents/serve",
];

/// The test files in [`Queue::Waiting`]. In total they should take about as long as those in [`Queue::Busy`],
/// or a core will be partly idle at the end of the run.
const WAITING: &[&str] = &[
    "agents/agent_object",
    "agents/commands",
    "agents/conversation_devices",
    "agents/conversation_list",
    "agents/conversations",
    "agents/examples",
    "agents/leaving",
    "agents/object_delivery",
    "agents/object_timers",
    "agents/object_wakes",
    "agents/retention",
    "agents/serve",
    "agents/starter_assistant",
    "agents/stored",
    "agents/users",
    "browser/chat_costs",
    "browser/service_worker",
    "browser/store_faults",
    "browser/strangers",
    "browser/tabs",
    "browser/transport",
    "browser/trips",
    "clients/backend_client_streams",
    "clients/credentials",
    "clients/wallets",
    "platform/alarm",
    "platform/archive",
    "platform/backup",
    "platform/budgets",
    "platform/durability",
    "platform/eviction",
    "platform/gateway_attacks",
    "platform/history",
    "platform/reshard",
    "platform/slow_readers",
    "release/check",
    "release/dev",
    "release/logins",
];

/// The test files in [`Queue::Background`].
const BACKGROUND: &[&str] = &["agents/planted_mistakes", "agents/simulated_year"];

/// The test files that are skipped on quick (debug) builds. `platform/size` checks the size budgets, and
/// `platform/wrangler` has wrangler make release builds.
const RELEASE_ONLY: &[&str] = &["platform/size", "platform/wrangler"];

const QUICK_LEAVES_OUT: &str = "That was the quick run. `cargo xtask test --all` tests release builds, and adds the other crates, more seeds,\n\
    the other tests in workerd, Chromium and Node, Firefox, WebKit, third-party clients, XMTP's SDK, Bun, Deno and the packed release.\n\
    `cargo xtask lint` checks formatting, types, lints and documents.";

const NO_CHROMIUM: &str =
    "SKIPPED: the tests in a browser. Install Chromium or Chrome, or name its program in CONCLAVE_CHROMIUM.";

const FILE_SUFFIX: &str = ".test.mjs";

/// How much of each layer runs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Scope {
    /// The tests that show most quickly whether the product works.
    Quick,
    All,
}

/// The queue that schedules a test file. The queues run in parallel.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Queue {
    /// CPU-bound files. The queue runs one file per core.
    Busy,
    /// Long-running files that wait on timers and use at most two thirds of a core. The queue runs one file
    /// per two cores.
    Waiting,
    /// Compute-only files that have no deadlines to meet. Each must run its work at the lowest priority.
    Background,
}

/// A file for Node's test runner.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct TestFile {
    layer: Layer,
    /// The path relative to `tests`, without [`FILE_SUFFIX`].
    name: String,
}

impl TestFile {
    pub(super) fn layer(&self) -> Layer {
        self.layer
    }

    /// Returns the test file's name, such as `browser/demo`.
    pub(super) fn name(&self) -> &str {
        &self.name
    }

    pub(super) fn queue(&self) -> Queue {
        if WAITING.contains(&self.name()) {
            Queue::Waiting
        } else if BACKGROUND.contains(&self.name()) {
            Queue::Background
        } else {
            Queue::Busy
        }
    }

    /// Returns the test file's path relative to the root of the checkout.
    pub(super) fn path(&self) -> String {
        test_file_path(&self.name)
    }
}

fn test_file_path(name: &str) -> String {
    format!("tests/{name}{FILE_SUFFIX}")
}

/// The tests selected by the command-line arguments.
#[derive(Debug)]
pub(super) struct Plan {
    scope: Scope,
    layers: Vec<Layer>,
    filter: Option<String>,
    debug: bool,
}

impl Plan {
    pub(super) fn new(arguments: &TestArguments) -> Self {
        let is_narrowed = !arguments.layers.is_empty() || arguments.filter.is_some();
        let scope = if arguments.all || is_narrowed {
            Scope::All
        } else {
            Scope::Quick
        };
        let is_chosen = |layer: &Layer| arguments.layers.is_empty() || arguments.layers.contains(layer);
        let mut layers: Vec<_> = Layer::value_variants()
            .iter()
            .copied()
            .filter(is_chosen)
            .collect();
        if scope == Scope::Quick {
            layers.retain(|layer| !matches!(layer, Layer::Xmtp | Layer::Release));
        }
        Self {
            scope,
            debug: arguments.debug || scope == Scope::Quick,
            layers,
            filter: arguments.filter.clone(),
        }
    }

    /// Adapts the plan to a machine without Chromium. The quick run drops its browser tests, because it must
    /// work with only Rust and Node installed. Any other run keeps them and will fail.
    pub(super) fn without_chromium(mut self) -> Self {
        if self.scope == Scope::Quick {
            self.layers.retain(|layer| *layer != Layer::Browser);
        }
        self
    }

    pub(super) fn has_layer(&self, layer: Layer) -> bool {
        self.layers.contains(&layer)
    }

    /// Returns the selected layers that test the built product. Each has its own folder of test files.
    pub(super) fn built_layers(&self) -> impl Iterator<Item = Layer> {
        let is_built = |layer: &Layer| !matches!(layer, Layer::Unit | Layer::Rules);
        self.layers.iter().copied().filter(is_built)
    }

    /// Returns the test name filter, if any. Only tests whose name contains this text are run.
    pub(super) fn filter(&self) -> Option<&str> {
        self.filter.as_deref()
    }

    /// Whether the tests use quick (debug) builds instead of release builds.
    pub(super) fn is_debug(&self) -> bool {
        self.debug
    }

    /// Whether the plan includes the tests that the quick run skips.
    pub(super) fn has_thorough_tests(&self) -> bool {
        self.scope != Scope::Quick
    }

    /// Whether the plan includes checking that the simulations detect a sample of the mutants.
    pub(super) fn has_mutants(&self) -> bool {
        self.has_layer(Layer::Unit) && self.has_thorough_tests() && self.filter.is_none()
    }

    /// Returns a note for the summary that describes what the quick run skipped, or `None` for any other run.
    pub(super) fn describe_skipped(&self) -> Option<String> {
        match self.scope {
            Scope::All => None,
            Scope::Quick if self.has_layer(Layer::Browser) => Some(QUICK_LEAVES_OUT.to_owned()),
            Scope::Quick => Some(format!("{QUICK_LEAVES_OUT}\n\n{NO_CHROMIUM}")),
        }
    }

    /// Returns the selected test files in the order in which they should start. Fails if a layer's folder
    /// cannot be read, or if a list in this module names a file that does not exist.
    pub(super) fn files(&self, workspace: &Workspace) -> anyhow::Result<Vec<TestFile>> {
        for name in [MAIN_PATHS, WAITING, BACKGROUND, RELEASE_ONLY].concat() {
            let path = test_file_path(name);
            anyhow::ensure!(
                workspace.path(&path).exists(),
                "{} lists {path}, which does not exist",
                file!()
            );
        }
        let mut files = Vec::new();
        for layer in self.built_layers() {
            for entry in fs::read_dir(workspace.path(format!("tests/{layer}")))? {
                if let Some(stem) = entry?.file_name().to_string_lossy().strip_suffix(FILE_SUFFIX) {
                    let name = format!("{layer}/{stem}");
                    files.push(TestFile { layer, name });
                }
            }
        }
        files.retain(|file| self.scope == Scope::All || MAIN_PATHS.contains(&file.name()));
        files.retain(|file| !(self.debug && RELEASE_ONLY.contains(&file.name())));
        // The release tests take the longest, so start them first to avoid one of them running alone at the
        // end.
        files.sort_by_key(|file| (file.layer != Layer::Release, file.layer, file.name.clone()));
        Ok(files)
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::cli::{Arguments, Command};

    fn plan(words: &str) -> Plan {
        match Arguments::parse_from(format!("xtask test {words}").split_whitespace()).command {
            Command::Test(arguments) => Plan::new(&arguments),
            other => panic!("{other:?} is not the test command"),
        }
    }

    fn names(words: &str) -> Vec<String> {
        let files = plan(words)
            .files(&Workspace::current())
            .expect("the test folders");
        let mut names: Vec<_> = files.iter().map(|file| file.name().to_owned()).collect();
        names.sort();
        names
    }

    #[test]
    fn naming_a_layer_selects_all_its_tests_and_defaults_to_release_builds() {
        assert_eq!(names("browser"), names("browser --all"));
        assert!(!plan("browser").is_debug());
        assert!(plan("browser --debug").is_debug() && plan("").is_debug());
    }

    #[test]
    fn missing_chromium_skips_browser_tests_with_a_notice_but_only_in_the_quick_run() {
        let says_so = |plan: &Plan| {
            plan.describe_skipped()
                .is_some_and(|text| text.contains("SKIPPED"))
        };
        let quick = plan("").without_chromium();
        assert!(!quick.has_layer(Layer::Browser) && quick.has_layer(Layer::Agents));
        assert!(says_so(&quick) && !says_so(&plan("")));
        for words in ["--all", "browser", "--filter reload"] {
            assert!(
                plan(words).without_chromium().has_layer(Layer::Browser),
                "{words}"
            );
        }
    }

    #[test]
    fn a_filter_selects_all_test_files_and_skips_the_mutants() {
        assert_eq!(names("--filter reload"), names("--all"));
        let plan = plan("--filter reload");
        assert!(plan.has_thorough_tests() && !plan.has_mutants());
    }
}
