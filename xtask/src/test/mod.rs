//! `cargo xtask test`: builds what the selected tests need, runs them, and prints a summary. The entry point
//! is `run`.
//!
//! - [`plan`] selects the tests from the command line, and [`scale`] sets how many iterations they run.
//! - [`native`] runs the Rust tests, and [`rules`] runs the tests of the TypeScript sources.
//! - [`prerequisites`] provides the builds and tools for the other layers, and [`node`] runs their test
//!   files.
//! - [`summary`] collects each step's [`outcome`] and duration.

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
    output,
    sim::mutants,
    threads::run_in_parallel,
    tools::{Tools, browsers::Browser},
    workspace::Workspace,
};

/// Runs every selected test, continuing after failures, and returns whether all passed. Fails before running
/// any test if `CONCLAVE_TEST_SCALE` is invalid or the test files cannot be listed.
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
    // Downloads, linking and `wasm-opt` leave cores idle, so compile and test the native crates in parallel
    // with them.
    let ((), ready) = run_in_parallel(
        || test_crates(workspace, &plan, &summary),
        || {
            let ready = test_rules_and_build(workspace, &plan, &files, &summary);
            // Run the mutants on this thread, because its other work finishes before the Rust tests do and a
            // mutant keeps only one core busy.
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
    output::print(&summary.text(plan.describe_skipped().as_deref()));
    Ok(summary.is_success())
}

/// Builds everything that [`run`] would build for `plan`, without running any tests.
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

/// Compiles and runs the Rust tests and doctests that `plan` selects.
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

/// Installs the npm packages, then runs `npm test` while building the prerequisites of the other layers.
/// Returns `None` if no layer needs a build, or if the installation or the shared build fails.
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
