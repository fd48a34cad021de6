//! `cargo xtask test`: builds what the chosen tests need, runs them, and prints a summary. Start at `run`.
//!
//! - [`plan`]: which tests a command line chooses; [`scale`]: how often they repeat their work;
//! - [`checks`]: formatting, types, requirements and lints;
//! - [`native`]: the tests of the crates;
//! - [`needs`]: the builds and tools of the tests that run in Node; [`node`] runs their files;
//! - [`summary`]: collects each step's [`outcome`] and time.

mod checks;
mod counts;
mod native;
mod needs;
mod node;
mod outcome;
mod plan;
mod scale;
mod summary;

use self::{
    needs::Ready,
    plan::{Plan, TestFile},
    scale::Scale,
    summary::Summary,
};
use crate::{
    cli::{Layer, TestArguments},
    sim::mutants,
    threads::side_by_side,
    workspace::Workspace,
};

/// Runs every chosen test, even after a failure, and returns whether all passed.
/// Fails before any test if the scale is invalid, or a test folder cannot be read.
pub(crate) fn run(workspace: &Workspace, arguments: &TestArguments) -> anyhow::Result<bool> {
    let plan = Plan::new(arguments);
    let scale = Scale::from_environment()?;
    let mut files = plan.files(workspace)?;
    let summary = Summary::default();
    // Downloads, linking and `wasm-opt` leave cores idle, so the native crates are compiled and tested meanwhile.
    let ((), ready) = side_by_side(
        || test_crates(workspace, &plan, scale, &summary),
        || build_and_check(workspace, &plan, &files, &summary),
    );
    if let Some(ready) = ready {
        files.retain(|file| ready.serves(file));
        node::run(workspace, &ready, &files, plan.filter(), scale, &summary);
    }
    print!("{}", summary.text(plan.left_out().as_deref()));
    Ok(summary.is_success())
}

/// The steps that need only Rust.
fn test_crates(workspace: &Workspace, plan: &Plan, scale: Scale, summary: &Summary) {
    if !plan.has(Layer::Unit) {
        return;
    }
    if summary
        .prepare("compiling the tests of the crates", || native::compile(workspace))
        .is_some()
    {
        summary.test("tests of the crates", || native::run(workspace, plan));
    }
    if plan.has_thorough_tests() {
        summary.test("examples in doc comments", || {
            native::run_examples(workspace, plan)
        });
    }
    if plan.has_thorough_checks() {
        summary.test("lints", || checks::lints(workspace));
        // A mutant needs a build of its own, which is too slow for every commit (decision 0044).
        let check = if scale.is_usual() {
            mutants::check_patches
        } else {
            mutants::run_sample
        };
        summary.test("the mutants", || Ok(check(workspace)?.into()));
    }
}

/// The steps that need Node. Returns nothing if the tools or the builds failed.
fn build_and_check(
    workspace: &Workspace,
    plan: &Plan,
    files: &[TestFile],
    summary: &Summary,
) -> Option<Ready> {
    let ready = needs::prepare(workspace, plan, files, summary)?;
    if plan.has_quick_checks() {
        let tools = ready.tools();
        summary.test("formatting", || checks::formatting(workspace, tools));
        summary.test("types", || checks::types(tools));
        summary.test("lints of TypeScript", || {
            Ok(checks::npm_script(workspace, tools, "lint"))
        });
        summary.test("the API report", || {
            Ok(checks::npm_script(workspace, tools, "api:check"))
        });
        summary.test("requirements", || Ok(checks::requirements(tools)));
    }
    Some(ready)
}
