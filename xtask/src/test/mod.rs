//! `cargo xtask test`: builds what the chosen tests need, runs them, and prints a summary. Start at `run`.
//!
//! - [`plan`]: which tests a command line chooses; [`scale`]: how often they repeat their work;
//! - [`native`]: the tests of the crates; [`rules`]: those of the TypeScript sources;
//! - [`prerequisites`]: the builds and tools of the other layers; [`node`] runs their files;
//! - [`summary`]: collects each step's [`outcome`] and time.

mod counts;
mod native;
mod node;
mod outcome;
mod plan;
mod prerequisites;
mod rules;
mod scale;
mod summary;

use self::{
    plan::{Plan, TestFile},
    prerequisites::TestEnvironment,
    scale::Scale,
    summary::Summary,
};
use crate::{
    cli::{Layer, TestArguments},
    sim::mutants,
    threads::run_in_parallel,
    tools::{Tools, browsers::Browser},
    workspace::Workspace,
};

/// Runs every chosen test, even after a failure, and returns whether all passed.
/// Fails before any test if the scale is invalid, or the test files cannot be listed.
pub(crate) fn run(workspace: &Workspace, arguments: &TestArguments) -> anyhow::Result<bool> {
    let mut plan = Plan::new(arguments);
    if !Browser::Chromium.is_obtainable() {
        plan = plan.without_chromium();
    }
    if arguments.no_run {
        return build_only(workspace, &plan).map(|()| true);
    }
    let scale = Scale::from_environment()?;
    let mut files = plan.files(workspace)?;
    let summary = Summary::default();
    // Downloads, linking and `wasm-opt` leave cores idle, so the native crates are compiled and tested
    // meanwhile.
    let ((), ready) = run_in_parallel(
        || test_crates(workspace, &plan, &summary),
        || {
            let ready = test_rules_and_build(workspace, &plan, &files, &summary);
            // This side ends first, and a mutant keeps only one core busy.
            if plan.has_mutants() {
                summary.test("a sample of the mutants", || {
                    Ok(mutants::run_sample(workspace)?.into())
                });
            }
            ready
        },
    );
    if let Some(ready) = ready {
        files.retain(|file| ready.can_run(file));
        node::run(workspace, &ready, &files, plan.filter(), scale, &summary);
    }
    print!("{}", summary.text(plan.describe_skipped().as_deref()));
    Ok(summary.is_success())
}

/// Makes the builds that [`run`] would make for `plan`.
fn build_only(workspace: &Workspace, plan: &Plan) -> anyhow::Result<()> {
    let (crates, parts) = run_in_parallel(
        || {
            plan.has_layer(Layer::Unit)
                .then(|| native::compile(workspace, plan))
        },
        || prerequisites::build_only(workspace, plan),
    );
    crates.transpose().and(parts)
}

/// The steps that need only Rust.
fn test_crates(workspace: &Workspace, plan: &Plan, summary: &Summary) {
    if !plan.has_layer(Layer::Unit) {
        return;
    }
    if summary
        .prepare("compiling the tests of the crates", || {
            native::compile(workspace, plan)
        })
        .is_some()
    {
        summary.test("tests of the crates", || native::run(workspace, plan));
    }
    if plan.has_thorough_tests() {
        summary.test("examples in doc comments", || {
            native::run_examples(workspace, plan)
        });
    }
}

/// The steps that need Node. Returns nothing if no layer needs a build, or if the tools or the builds failed.
fn test_rules_and_build(
    workspace: &Workspace,
    plan: &Plan,
    files: &[TestFile],
    summary: &Summary,
) -> Option<TestEnvironment> {
    if files.is_empty() && !plan.has_layer(Layer::Rules) {
        return None;
    }
    let tools = summary.prepare("installing npm packages", || {
        if files.is_empty() || !plan.has_thorough_tests() {
            Tools::install(workspace)
        } else {
            Tools::install_for_all_tests(workspace)
        }
    })?;
    let test_rules = || {
        if plan.has_layer(Layer::Rules) {
            summary.test("npm test", || rules::run(workspace, &tools, plan.filter()));
        }
    };
    run_in_parallel(test_rules, || {
        prerequisites::prepare(workspace, &tools, plan, files, summary)
    })
    .1
}
