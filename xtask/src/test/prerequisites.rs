//! Builds and installs only the prerequisites of the selected test layers.

use std::{collections::BTreeSet, process::Command};

use super::{
    plan::{Plan, TestFile},
    summary::Summary,
};
use crate::{
    build::{self, Options, gateway, test_program},
    cli::{Layer, Part},
    release,
    threads::run_in_parallel,
    tools::{Tools, browsers::Browser, python},
    workspace::Workspace,
};

/// Something that a layer needs besides the Worker, the client and the site.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Prerequisite {
    Browser(Browser),
    Python,
    XmtpSdk,
    Logins,
    Gateway,
    Agent,
    StoreSuite,
    TestWorker,
    HistoryChecker,
    TonicClient,
    Release,
}

const CHROMIUM: Prerequisite = Prerequisite::Browser(Browser::Chromium);

/// Returns two lists: the prerequisites of the layer's quick-run files, and the additional prerequisites of
/// its other files.
fn layer_prerequisites(layer: Layer) -> (&'static [Prerequisite], &'static [Prerequisite]) {
    use Prerequisite::{
        Agent, Gateway, HistoryChecker, Logins, Python, Release, StoreSuite, TestWorker, TonicClient, XmtpSdk,
    };
    match layer {
        Layer::Unit | Layer::Rules => (&[], &[]),
        Layer::Platform => (&[Gateway], &[TestWorker, HistoryChecker]),
        Layer::Clients => (&[Gateway], &[TestWorker, Python, TonicClient]),
        Layer::Browser => (&[Gateway, CHROMIUM], &[TestWorker, StoreSuite]),
        Layer::Agents => (&[Gateway, Agent], &[CHROMIUM, Python, StoreSuite]),
        Layer::Xmtp => (&[], &[Gateway, XmtpSdk]),
        Layer::Release => (&[], &[Gateway, CHROMIUM, Logins, StoreSuite, Release]),
    }
}

/// Returns the browser that only `file` needs, if any. If that browser cannot be installed, the other files
/// still run.
fn dedicated_browser(file: &TestFile) -> Option<Browser> {
    match file.name() {
        "browser/firefox" => Some(Browser::Firefox),
        "browser/webkit" => Some(Browser::WebKit),
        _ => None,
    }
}

impl Prerequisite {
    fn name(self) -> &'static str {
        match self {
            Self::Browser(Browser::Chromium) => "finding Chromium",
            Self::Browser(Browser::Firefox) => "finding Firefox",
            Self::Browser(Browser::WebKit) => "finding WebKit",
            Self::Python => "installing Python packages",
            Self::XmtpSdk => "installing XMTP's SDK",
            Self::Logins => "installing the login libraries",
            Self::Gateway => "building the gateway",
            Self::Agent => "building the agent",
            Self::StoreSuite => "building the store suite",
            Self::TestWorker => "building the Worker that fails on request",
            Self::HistoryChecker => "building the history checker",
            Self::TonicClient => "building the tonic client",
            Self::Release => "packing the release",
        }
    }

    /// Whether this prerequisite is downloaded from a package registry, and can therefore be installed in
    /// parallel with the builds.
    fn is_download(self) -> bool {
        matches!(
            self,
            Self::Browser(_) | Self::Python | Self::XmtpSdk | Self::Logins
        )
    }

    fn provide(self, workspace: &Workspace, tools: &Tools, plan: &Plan) -> anyhow::Result<()> {
        let options = build_options(plan);
        let build = |part, options| build::parts(workspace, tools, &[part], options);
        match self {
            Self::Browser(browser) => browser.find_or_install().map(drop),
            Self::Python => python::install(workspace),
            Self::XmtpSdk => tools.install_standalone(workspace, "tests/xmtp"),
            Self::Logins => tools.install_standalone(workspace, "tests/logins"),
            Self::Gateway if plan.has_thorough_tests() => gateway::build_for_tests(workspace),
            Self::Gateway => gateway::build_for_dev(workspace),
            Self::Agent => build(Part::Agent, options),
            Self::StoreSuite => build(Part::StoreSuite, options),
            Self::TestWorker => build(Part::Worker, options.for_tests()),
            Self::HistoryChecker => test_program::build(workspace, "conclave-sim"),
            Self::TonicClient => test_program::build(workspace, "conclave-tonic-caller"),
            Self::Release => release::build_for_tests(workspace, tools, options),
        }
    }
}

/// The installed tools, and the test layers whose prerequisites are available.
pub(super) struct TestEnvironment {
    tools: Tools,
    layers: Vec<Layer>,
}

impl TestEnvironment {
    /// Whether all prerequisites of `file` are available.
    pub(super) fn can_run(&self, file: &TestFile) -> bool {
        self.layers.contains(&file.layer())
            && dedicated_browser(file).is_none_or(|browser| browser.find().is_some())
    }

    /// Returns a command that runs Node, with the browser paths set in its environment.
    pub(super) fn node(&self) -> Command {
        let mut node = self.tools.node();
        for browser in Browser::ALL {
            node.envs(browser.find().map(|path| (browser.env_variable(), path)));
        }
        node
    }
}

/// Builds or installs the prerequisites of `plan` and `files`, recording each as a step in `summary`. A
/// failed prerequisite disables only the layers that depend on it. Returns `None` if `files` is empty or if
/// the build shared by all layers fails.
pub(super) fn prepare(
    workspace: &Workspace,
    tools: &Tools,
    plan: &Plan,
    files: &[TestFile],
    summary: &Summary,
) -> Option<TestEnvironment> {
    if files.is_empty() {
        return None;
    }
    let mut needs = plan_prerequisites(plan);
    needs.extend(
        files
            .iter()
            .filter_map(dedicated_browser)
            .map(Prerequisite::Browser),
    );
    let (downloads, builds): (Vec<_>, _) = needs.into_iter().partition(|need| need.is_download());
    // Builds or installs each prerequisite, and returns the ones that failed.
    let meet = |mut needs: Vec<Prerequisite>| {
        needs.retain(|need| {
            let met = summary.prepare(need.name(), || need.provide(workspace, tools, plan));
            met.is_none()
        });
        needs
    };

    let (mut unmet, built) = run_in_parallel(
        || meet(downloads),
        || {
            summary.prepare("building the Worker, the client and the site", || {
                build_for_all(workspace, tools, plan)
            })
        },
    );
    built?;
    unmet.extend(meet(builds));
    let is_served = |layer: &Layer| {
        !chosen_prerequisites(plan, *layer)
            .iter()
            .any(|need| unmet.contains(need))
    };
    Some(TestEnvironment {
        tools: tools.clone(),
        layers: plan.built_layers().filter(is_served).collect(),
    })
}

/// Runs the same builds as [`prepare`], installing only the tools that those builds need. Stops at the first
/// failure.
pub(super) fn build_only(workspace: &Workspace, plan: &Plan) -> anyhow::Result<()> {
    if plan.built_layers().next().is_none() {
        return Ok(());
    }
    let tools = Tools::install(workspace)?;
    build_for_all(workspace, &tools, plan)?;
    let mut builds = plan_prerequisites(plan)
        .into_iter()
        .filter(|need| !need.is_download());
    builds.try_for_each(|need| need.provide(workspace, &tools, plan))
}

fn plan_prerequisites(plan: &Plan) -> BTreeSet<Prerequisite> {
    let needs = plan
        .built_layers()
        .flat_map(|layer| chosen_prerequisites(plan, layer));
    needs.collect()
}

/// Returns the prerequisites of the files that `plan` selects in `layer`.
fn chosen_prerequisites(plan: &Plan, layer: Layer) -> Vec<Prerequisite> {
    match layer_prerequisites(layer) {
        (main, further) if plan.has_thorough_tests() => [main, further].concat(),
        (main, _) => main.to_vec(),
    }
}

fn build_options(plan: &Plan) -> Options {
    Options {
        test_build: false,
        debug: plan.is_debug(),
    }
}

/// Builds the parts that every layer needs. The quick run skips the API reference, because none of its tests
/// read it.
fn build_for_all(workspace: &Workspace, tools: &Tools, plan: &Plan) -> anyhow::Result<()> {
    let mut parts = vec![Part::Worker, Part::Client, Part::Site];
    parts.extend(plan.has_thorough_tests().then_some(Part::Reference));
    build::parts(workspace, tools, &parts, build_options(plan))
}
