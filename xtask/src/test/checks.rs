//! The checks that read the sources and run none of them. Each command counts as one test.

use std::process::Command;

use super::outcome::Outcome;
use crate::{
    children, progress,
    tools::{Tools, install_component},
    workspace::Workspace,
};

/// The projects whose types no build checks.
const TYPED_PROJECTS: &[&str] = &[
    "web-client/tsconfig.types.json",
    "apps/cli/tsconfig.json",
    "edge/tsconfig.json",
    "tests/support/tsconfig.json",
    "web-client/tools/tsconfig.json",
    "www/build/tsconfig.json",
    "xtask/scripts/tsconfig.json",
];

/// Checks the formatting of Rust, TypeScript and JavaScript. Fails if a formatter cannot be installed.
pub(super) fn formatting(workspace: &Workspace, tools: &Tools) -> anyhow::Result<Outcome> {
    install_component(workspace, "rustfmt")?;
    let mut biome = tools.npm_program("node_modules/.bin/biome")?;
    let rust = check("rustfmt", workspace.cargo().args(["fmt", "--all", "--check"]));
    let outcome: Outcome = [rust, check("Biome", biome.arg("format"))].into_iter().collect();
    if outcome.counts.failed > 0 {
        progress::step("to format the files, run `cargo fmt --all` and `npm run format`");
    }
    Ok(outcome)
}

/// Checks the types of TypeScript and JavaScript. The client must be built.
pub(super) fn types(tools: &Tools) -> anyhow::Result<Outcome> {
    let of = |project| Ok(check(project, tools.tsc()?.args(["--project", project])));
    TYPED_PROJECTS.iter().copied().map(of).collect()
}

/// Tests the script that finds the requirements' tests, and checks with it that every requirement has one.
pub(super) fn requirements(tools: &Tools) -> Outcome {
    let tests = ["--test", "--test-reporter=dot", "xtask/scripts/*.test.mjs"];
    let script = ["xtask/scripts/requirements.mjs", "--missing"];
    [
        check("the tests of xtask/scripts", tools.node().args(tests)),
        check("requirements", tools.node().args(script)),
    ]
    .into_iter()
    .collect()
}

/// Runs clippy for this machine's target. That covers the wasm crates, because no shipped code depends on the target.
/// Fails if clippy cannot be installed.
pub(super) fn lints(workspace: &Workspace) -> anyhow::Result<Outcome> {
    install_component(workspace, "clippy")?;
    let arguments = [
        "clippy",
        "--quiet",
        "--workspace",
        "--all-targets",
        "--",
        "-D",
        "warnings",
    ];
    Ok(check("clippy", workspace.cargo().args(arguments)))
}

fn check(what: &str, command: &mut Command) -> Outcome {
    children::run(what, command)
        .inspect_err(progress::failure)
        .is_ok()
        .into()
}
