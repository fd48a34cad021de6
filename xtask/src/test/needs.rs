//! Builds and installs what the chosen layers need, and nothing else.

use std::{collections::BTreeSet, process::Command};

use super::{
    plan::{Plan, TestFile},
    summary::Summary,
};
use crate::{
    build::{self, Options, gateway, test_program},
    cli::{Layer, Part},
    release,
    threads::side_by_side,
    tools::{Tools, browsers::Browser, python},
    workspace::Workspace,
};

/// Something that a layer needs besides the Worker, the client and the site.
#[derive(Clone, Copy, Debug, Eq, Ord, PartialEq, PartialOrd)]
enum Need {
    Browser(Browser),
    Python,
    XmtpSdk,
    ModelSdks,
    Logins,
    Gateway,
    Agent,
    StoreSuite,
    TestWorker,
    HistoryChecker,
    TonicClient,
    Release,
}

const CHROMIUM: Need = Need::Browser(Browser::Chromium);

/// The needs of a layer's main paths, and the further needs of its other files.
fn needs_of(layer: Layer) -> (&'static [Need], &'static [Need]) {
    use Need::{
        Agent, Gateway, HistoryChecker, Logins, ModelSdks, Python, Release, StoreSuite, TestWorker,
        TonicClient, XmtpSdk,
    };
    match layer {
        Layer::Unit | Layer::Rules => (&[], &[]),
        Layer::Platform => (&[Gateway], &[TestWorker, HistoryChecker]),
        Layer::Clients => (&[Gateway, HistoryChecker], &[TestWorker, Python, TonicClient]),
        Layer::Browser => (&[Gateway, CHROMIUM], &[TestWorker, StoreSuite]),
        Layer::Agents => (&[Gateway, Agent], &[CHROMIUM, Python, ModelSdks, StoreSuite]),
        Layer::Xmtp => (&[], &[Gateway, XmtpSdk]),
        Layer::Release => (&[], &[Gateway, CHROMIUM, Python, Logins, Release]),
    }
}

/// The browser that only this file needs. Where it cannot be installed, the other files still run.
fn own_browser(file: &TestFile) -> Option<Browser> {
    match file.name() {
        "browser/firefox" => Some(Browser::Firefox),
        "browser/webkit" => Some(Browser::WebKit),
        _ => None,
    }
}

impl Need {
    fn name(self) -> &'static str {
        match self {
            Self::Browser(Browser::Chromium) => "finding Chromium",
            Self::Browser(Browser::Firefox) => "finding Firefox",
            Self::Browser(Browser::WebKit) => "finding WebKit",
            Self::Python => "installing Python packages",
            Self::XmtpSdk => "installing XMTP's SDK",
            Self::ModelSdks => "installing the model SDKs",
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

    /// Whether it comes from a registry, and so can be met beside the builds.
    fn is_download(self) -> bool {
        matches!(
            self,
            Self::Browser(_) | Self::Python | Self::XmtpSdk | Self::ModelSdks | Self::Logins
        )
    }

    /// Builds or installs it.
    fn meet(self, workspace: &Workspace, tools: &Tools, options: Options) -> anyhow::Result<()> {
        let build = |part, options| build::parts(workspace, tools, &[part], options);
        match self {
            Self::Browser(browser) => browser.find_or_install().map(drop),
            Self::Python => python::install(workspace, &python::FOR_TESTS),
            Self::XmtpSdk => tools.install_apart(workspace, "tests/xmtp"),
            Self::ModelSdks => tools.install_apart(workspace, "tests/sdks"),
            Self::Logins => tools.install_apart(workspace, "tests/logins"),
            Self::Gateway => gateway::for_tests(workspace),
            Self::Agent => build(Part::Agent, options),
            Self::StoreSuite => build(Part::StoreSuite, options),
            Self::TestWorker => build(Part::Worker, options.for_tests()),
            Self::HistoryChecker => test_program::build(workspace, "conclave-sim"),
            Self::TonicClient => test_program::build(workspace, "conclave-tonic-caller"),
            Self::Release => release::for_tests(workspace, tools, options),
        }
    }
}

/// The tools and builds that exist for the tests.
pub(super) struct Ready {
    tools: Tools,
    layers: Vec<Layer>,
}

impl Ready {
    pub(super) fn tools(&self) -> &Tools {
        &self.tools
    }

    /// Whether all needs of `file` are met.
    pub(super) fn serves(&self, file: &TestFile) -> bool {
        self.layers.contains(&file.layer())
            && own_browser(file).is_none_or(|browser| browser.find().is_some())
    }

    /// A command that runs Node, and tells the tests where the browsers are.
    pub(super) fn node(&self) -> Command {
        let mut node = self.tools.node();
        for browser in Browser::ALL {
            node.envs(browser.find().map(|path| (browser.variable(), path)));
        }
        node
    }
}

/// Meets the needs of `plan` and its `files`, each as a step of `summary`. A failure stops only the layers that have that need.
/// Returns nothing if a step failed that all layers need.
pub(super) fn prepare(
    workspace: &Workspace,
    plan: &Plan,
    files: &[TestFile],
    summary: &Summary,
) -> Option<Ready> {
    let mut layers: Vec<_> = plan.node_layers().collect();
    let tools = summary.prepare("installing npm packages", || {
        if layers.is_empty() || !plan.has_thorough_tests() {
            Tools::ready(workspace)
        } else {
            Tools::ready_for_all_tests(workspace)
        }
    })?;
    let options = Options {
        test_build: false,
        debug: plan.is_debug(),
    };
    let needs_here = |layer| match needs_of(layer) {
        (main, further) if plan.has_thorough_tests() => [main, further].concat(),
        (main, _) => main.to_vec(),
    };
    let mut needs: BTreeSet<_> = layers.iter().copied().flat_map(needs_here).collect();
    needs.extend(files.iter().filter_map(own_browser).map(Need::Browser));
    let (downloads, builds): (Vec<_>, _) = needs.into_iter().partition(|need| need.is_download());
    // Meets each need, and returns those that failed.
    let meet = |mut needs: Vec<Need>| {
        needs.retain(|need| {
            let met = summary.prepare(need.name(), || need.meet(workspace, &tools, options));
            met.is_none()
        });
        needs
    };

    let (mut unmet, built) = side_by_side(
        || meet(downloads),
        || build_for_all(workspace, &tools, plan, options, summary),
    );
    built?;
    // These come after the downloads, because packing the release may install Python too.
    unmet.extend(meet(builds));
    layers.retain(|layer| !needs_here(*layer).iter().any(|need| unmet.contains(need)));
    Some(Ready { tools, layers })
}

/// Builds what all chosen layers need. Returns nothing if that failed.
fn build_for_all(
    workspace: &Workspace,
    tools: &Tools,
    plan: &Plan,
    options: Options,
    summary: &Summary,
) -> Option<()> {
    let build = |name, parts| summary.prepare(name, || build::parts(workspace, tools, parts, options));
    if plan.node_layers().next().is_some() {
        build("building the Worker, the client and the site", &[])
    } else if plan.has_quick_checks() {
        build("building the client", &[Part::Client])
    } else {
        Some(())
    }
}
