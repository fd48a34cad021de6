//! Decides which tests a command line chooses.

use clap::ValueEnum as _;
use fs_err as fs;

use crate::{
    cli::{Layer, TestArguments},
    stamp,
    workspace::Workspace,
};

/// The files of the quick run, beside the whole layer of rules: the product's main paths in workerd, Chromium and Node. They must pass on quick builds,
/// with the npm packages of the root alone.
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

/// The long files of the last layer start first, so that none of them runs alone at the end.
const LONGEST: &[&str] = &["release/deploy", "release/quick_start"];

/// The files of [`Queue::Waiting`].
const WAITING: &[&str] = &[
    "agents/approval_tools",
    "agents/approvals_apart",
    "agents/commands",
    "agents/conversations",
    "agents/examples",
    "agents/object_wakes",
    "agents/serve",
    "agents/stored",
    "agents/users",
    "browser/service_worker",
    "browser/tabs",
    "browser/transport",
    "platform/backup",
    "platform/durability",
    "platform/history",
    "platform/streams_killed",
    "release/check",
    "release/dev",
];

/// The files of [`Queue::Background`].
const BACKGROUND: &[&str] = &["agents/planted_mistakes", "agents/simulated_year"];

/// The files that the run for a commit leaves to the nightly run, so that it takes less than an hour. Decision 0044 says which
/// files may stand here, and what a commit can therefore break unnoticed.
const NIGHTLY: &[&str] = &[
    "agents/planted_mistakes",
    "browser/demo_controls",
    "browser/demo_members",
    "browser/demo_playground",
    "browser/demo_restarts",
    "browser/firefox",
    "release/check",
    "release/drill",
    "release/logins",
    "release/python",
    "release/refund_desk",
];

/// The files that mean nothing on quick builds: one has the size budgets, and in the other wrangler makes release builds.
const RELEASE_ONLY: &[&str] = &["platform/size", "platform/wrangler"];

const QUICK_LEAVES_OUT: &str = "That was the quick run. `cargo xtask test --all` tests release builds, and adds clippy, doc examples, more seeds,\n\
    the other tests in workerd, Chromium and Node, Firefox, WebKit, third-party clients, XMTP's SDK, Bun, Deno and the packed release.";

const FILE_SUFFIX: &str = ".test.mjs";

/// The sources whose unit tests lie beside them. Those tests belong to the layer of rules.
const TESTED_SOURCES: &[&str] = &["apps/approvals/src", "web-client/ts"];

/// How much of each layer runs.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
enum Scope {
    /// The tests that show soonest whether the product works.
    Quick,
    /// Every test but those of [`NIGHTLY`].
    Commit,
    /// Every test.
    All,
}

/// Where a file waits for its turn. The queues run side by side.
#[derive(Clone, Copy, Debug, Eq, PartialEq)]
pub(super) enum Queue {
    /// Files that keep a core busy. One runs for each core.
    Busy,
    /// Long files that wait for timers, and use half a core or less. One runs for every two cores.
    Waiting,
    /// Files that only compute, and wait for nothing with a deadline. Each must give its work the lowest priority.
    Background,
}

/// A file for Node's test runner.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct TestFile {
    layer: Layer,
    /// The path below the root of the checkout, without [`FILE_SUFFIX`].
    stem: String,
}

impl TestFile {
    pub(super) fn layer(&self) -> Layer {
        self.layer
    }

    /// Such as `browser/demo`, or `web-client/ts/rules/push` for a file outside `tests/`.
    pub(super) fn name(&self) -> &str {
        self.stem.strip_prefix("tests/").unwrap_or(&self.stem)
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

    fn is_in(&self, scope: Scope) -> bool {
        match scope {
            Scope::Quick => self.layer == Layer::Rules || MAIN_PATHS.contains(&self.name()),
            Scope::Commit => !NIGHTLY.contains(&self.name()),
            Scope::All => true,
        }
    }

    /// The path below the root of the checkout.
    pub(super) fn path(&self) -> String {
        format!("{}{FILE_SUFFIX}", self.stem)
    }
}

/// The tests that one command line chooses.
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
        } else if arguments.commit {
            Scope::Commit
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
            // The unit layer needs only the client's type declarations.
            debug: arguments.debug || scope == Scope::Quick || layers == [Layer::Unit],
            layers,
            filter: arguments.filter.clone(),
        }
    }

    pub(super) fn has(&self, layer: Layer) -> bool {
        self.layers.contains(&layer)
    }

    /// The chosen layers whose tests run in Node.
    pub(super) fn node_layers(&self) -> impl Iterator<Item = Layer> {
        self.layers.iter().copied().filter(|layer| *layer != Layer::Unit)
    }

    /// Only tests whose name contains this text run.
    pub(super) fn filter(&self) -> Option<&str> {
        self.filter.as_deref()
    }

    /// Whether quick builds are enough.
    pub(super) fn is_debug(&self) -> bool {
        self.debug
    }

    /// Whether tests run that the quick run leaves out.
    pub(super) fn has_thorough_tests(&self) -> bool {
        self.scope != Scope::Quick
    }

    /// Whether formatting, types, the TypeScript and requirements are checked.
    pub(super) fn has_quick_checks(&self) -> bool {
        self.has(Layer::Unit) && self.filter.is_none()
    }

    /// Whether clippy runs, and the mutants are checked.
    pub(super) fn has_thorough_checks(&self) -> bool {
        self.has_quick_checks() && self.has_thorough_tests()
    }

    /// Tells the reader what did not run.
    pub(super) fn left_out(&self) -> Option<String> {
        match self.scope {
            Scope::Quick => Some(QUICK_LEAVES_OUT.to_owned()),
            Scope::Commit => Some(format!(
                "These files did not run. `cargo xtask test --all` runs them, and so does naming their layer:\n  {}",
                NIGHTLY.join("\n  ")
            )),
            Scope::All => None,
        }
    }

    /// The chosen files, in the order in which they start. Fails if a layer's folder cannot be read.
    pub(super) fn files(&self, workspace: &Workspace) -> anyhow::Result<Vec<TestFile>> {
        let mut files = Vec::new();
        for layer in self.node_layers() {
            for entry in fs::read_dir(workspace.path(format!("tests/{layer}")))? {
                if let Some(stem) = entry?.file_name().to_string_lossy().strip_suffix(FILE_SUFFIX) {
                    let stem = format!("tests/{layer}/{stem}");
                    files.push(TestFile { layer, stem });
                }
            }
        }
        if self.has(Layer::Rules) {
            files.extend(beside_sources(workspace)?);
        }
        files.retain(|file| file.is_in(self.scope));
        files.retain(|file| !(self.debug && RELEASE_ONLY.contains(&file.name())));
        files.sort_by_key(|file| (!LONGEST.contains(&file.name()), file.layer, file.stem.clone()));
        Ok(files)
    }
}

/// The test files in [`TESTED_SOURCES`], at any depth.
fn beside_sources(workspace: &Workspace) -> anyhow::Result<Vec<TestFile>> {
    let mut files = Vec::new();
    for file in stamp::files(workspace, TESTED_SOURCES)? {
        let path = file.strip_prefix(workspace.root())?.to_string_lossy();
        if let Some(stem) = path.strip_suffix(FILE_SUFFIX) {
            files.push(TestFile {
                layer: Layer::Rules,
                stem: stem.to_owned(),
            });
        }
    }
    Ok(files)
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
        let files = plan(words).files(&Workspace::here()).expect("the test folders");
        let mut names: Vec<_> = files.iter().map(|file| file.name().to_owned()).collect();
        names.sort();
        names
    }

    #[test]
    fn the_whole_run_has_the_files_and_checks_of_the_quick_run_and_more() {
        let (quick, all) = (names(""), names("--all"));
        assert!(quick.len() < all.len() && quick.iter().all(|name| all.contains(name)));
        let checks = |words| (plan(words).has_quick_checks(), plan(words).has_thorough_checks());
        assert_eq!(["", "--all"].map(checks), [(true, false), (true, true)]);
    }

    #[test]
    fn the_run_for_a_commit_has_the_quick_run_and_all_checks_and_names_each_file_that_it_lacks() {
        let (plan, chosen) = (plan("--commit"), names("--commit"));
        assert!(plan.has_thorough_checks() && !plan.is_debug());
        assert!(names("").iter().all(|name| chosen.contains(name)));
        let mut lacking = names("--all");
        lacking.retain(|name| !chosen.contains(name));
        let remark = plan.left_out().expect("a remark");
        let mut named: Vec<_> = remark.lines().skip(1).map(str::trim).collect();
        named.sort_unstable();
        assert_eq!(named, lacking);
    }

    #[test]
    fn the_quick_run_has_every_test_of_the_rules() {
        let (quick, rules) = (names(""), names("rules"));
        assert!(rules.iter().all(|name| quick.contains(name)));
        for folder in ["rules/", "apps/approvals/src/", "web-client/ts/"] {
            assert!(rules.iter().any(|name| name.starts_with(folder)), "{folder}");
        }
    }

    #[test]
    fn every_listed_file_exists() {
        let all = names("--all");
        for name in [MAIN_PATHS, LONGEST, WAITING, BACKGROUND, NIGHTLY, RELEASE_ONLY].concat() {
            assert!(all.iter().any(|file| file == name), "{name}");
        }
    }

    #[test]
    fn a_named_layer_runs_whole_and_on_release_builds() {
        assert_eq!(names("browser"), names("browser --all"));
        assert!(!plan("browser").is_debug());
        assert!(plan("browser --debug").is_debug() && plan("").is_debug());
    }

    #[test]
    fn a_filter_searches_all_tests_and_skips_the_checks() {
        assert_eq!(names("--filter reload"), names("--all"));
        let plan = plan("--filter reload");
        assert!(plan.has_thorough_tests() && !plan.has_quick_checks() && !plan.has_thorough_checks());
    }
}
