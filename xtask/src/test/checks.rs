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

/// Runs a script of the root's `package.json` that checks the client, which must be built.
pub(super) fn npm_script(workspace: &Workspace, tools: &Tools, script: &str) -> Outcome {
    check(
        &format!("npm run {script}"),
        tools.node().args(["--run", script]).current_dir(workspace.root()),
    )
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
    Ok(check("clippy", &mut clippy(workspace)))
}

/// Finds what `cargo clippy --workspace --all-targets -- -D warnings` finds. The script says why it is faster.
fn clippy(workspace: &Workspace) -> Command {
    let mut cargo = workspace.cargo();
    cargo.env("RUSTC_WORKSPACE_WRAPPER", workspace.path("xtask/scripts/lint.sh"));
    cargo.args(["build", "--quiet", "--workspace", "--all-targets"]);
    cargo
}

fn check(what: &str, command: &mut Command) -> Outcome {
    children::run(what, command)
        .inspect_err(progress::failure)
        .is_ok()
        .into()
}

#[cfg(test)]
mod thorough {
    use fs_err as fs;

    use super::*;
    use crate::folders;

    #[test]
    fn a_warning_of_clippy_in_a_test_fails_the_lints() -> anyhow::Result<()> {
        let workspace = Workspace::here();
        install_component(&workspace, "clippy")?;
        let folder = workspace.target().join("tmp/linted");
        folders::empty(&folder)?;
        let manifest = r#"
            package = { name = "linted", edition = "2024" }
            workspace = {}
            lib.path = "lib.rs"
            test = [{ name = "outer", path = "outer.rs" }]"#;
        fs::write(folder.join("Cargo.toml"), manifest)?;
        fs::write(folder.join("lib.rs"), "pub const TEXT: &str = \"a\";")?;
        let lint = |claim: &str| {
            let test = format!("#[test] fn holds() {{ assert!({claim}); }}");
            fs::write(folder.join("outer.rs"), test)?;
            let mut clippy = clippy(&workspace);
            clippy
                .current_dir(&folder)
                .env("CARGO_TARGET_DIR", folder.join("target"));
            clippy.output()
        };
        assert!(lint("linted::TEXT.contains('a')")?.status.success());
        let refused = lint("linted::TEXT.to_owned().len() != 0")?;
        assert!(!refused.status.success());
        assert!(String::from_utf8_lossy(&refused.stderr).contains("clippy::len_zero"));
        Ok(())
    }
}
