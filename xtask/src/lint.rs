//! `cargo xtask lint`: runs the static checks, which inspect the sources without running the product. The
//! entry point is `run`.

use std::process::Command;

use crate::{
    build::{self, Options},
    children,
    cli::Part,
    progress,
    threads::run_in_parallel,
    tools::{Tools, install_component, install_target},
    workspace::Workspace,
};

/// The TypeScript projects that are not type-checked by any build step.
const TYPED_PROJECTS: &[&str] = &[
    "web-client/tsconfig.types.json",
    "apps/cli/tsconfig.json",
    "edge/tsconfig.json",
    "tests/support/tsconfig.json",
    "web-client/tools/tsconfig.json",
    "www/build/tsconfig.json",
    "xtask/scripts/tsconfig.json",
];

const MACOS: &str = "aarch64-apple-darwin";
const WINDOWS: &str = "x86_64-pc-windows-msvc";

/// A check's display name and the command that must succeed.
type Check = (&'static str, Command);

/// Runs every check, continuing after failures. The error lists the failed checks, or names the required tool
/// or build that was unavailable.
pub(crate) fn run(workspace: &Workspace) -> anyhow::Result<()> {
    install_component(workspace, "rustfmt")?;
    install_component(workspace, "clippy")?;
    install_target(workspace, MACOS)?;
    install_target(workspace, WINDOWS)?;
    let tools = Tools::install(workspace)?;
    // Build the client first, because the build generates the wasm module's type declarations.
    let quick = Options {
        test_build: false,
        debug: true,
    };
    build::parts(workspace, &tools, &[Part::Client], quick)?;
    let scripts = script_checks(&tools)?;
    let (rust, scripts) = run_in_parallel(|| run_checks(rust_checks(workspace)), || run_checks(scripts));
    let failed = [rust, scripts].concat();
    anyhow::ensure!(failed.is_empty(), "these checks failed: {}", failed.join("; "));
    progress::step("every check passed");
    Ok(())
}

/// Returns the checks for the Rust code. Clippy runs for the host target, which also covers the wasm crates
/// because no shipped code is target-specific.
fn rust_checks(workspace: &Workspace) -> Vec<Check> {
    let mut rustfmt = workspace.cargo();
    rustfmt.args(["fmt", "--all", "--check"]);
    vec![
        ("formatting, which `cargo fmt --all` corrects", rustfmt),
        ("clippy", clippy(workspace)),
        (
            "xtask and the gateway for macOS",
            type_check(workspace, MACOS, &["xtask-launcher", "xtask", "conclave-gateway"]),
        ),
        (
            "the launcher for Windows",
            type_check(workspace, WINDOWS, &["xtask-launcher"]),
        ),
    ]
}

/// Returns a command that type-checks `packages` for `target`. Nothing is linked, so the target's SDK is not
/// needed. The gateway's TLS support is excluded because its library is partly written in C.
fn type_check(workspace: &Workspace, target: &str, packages: &[&str]) -> Command {
    let mut cargo = workspace.cargo();
    cargo.args(["check", "--quiet", "--no-default-features", "--target", target]);
    cargo.args(packages.iter().map(|package| format!("--package={package}")));
    cargo
}

/// Returns the checks for JavaScript, TypeScript and the documentation. Fails if an npm package is missing.
fn script_checks(tools: &Tools) -> anyhow::Result<Vec<Check>> {
    let node = |arguments: &[&str]| {
        let mut node = tools.node();
        node.args(arguments);
        node
    };
    let mut biome = tools.npm_program("node_modules/.bin/biome")?;
    biome.arg("format");
    let mut checks = vec![
        ("formatting, which `npm run format` corrects", biome),
        ("npm run lint", node(&["--run", "lint"])),
        ("npm run api:check", node(&["--run", "api:check"])),
        (
            "the checks of the documents and workflows",
            node(&["--test", "--test-reporter=dot", "xtask/scripts/*.test.mjs"]),
        ),
        (
            "a test for every requirement",
            node(&["xtask/scripts/requirements.mjs", "--missing"]),
        ),
    ];
    for &project in TYPED_PROJECTS {
        let mut tsc = tools.tsc()?;
        tsc.args(["--project", project]);
        checks.push((project, tsc));
    }
    Ok(checks)
}

/// Runs the checks in order, and returns the names of those that failed.
fn run_checks(checks: Vec<Check>) -> Vec<&'static str> {
    let mut names = Vec::new();
    for (name, mut command) in checks {
        progress::step(format_args!("checking: {name}"));
        if let Err(error) = children::run(name, &mut command) {
            progress::failure(&error);
            names.push(name);
        }
    }
    names
}

/// Returns a faster equivalent of `cargo clippy --workspace --all-targets -- -D warnings`.
/// `xtask/scripts/lint.sh` explains why it is faster.
fn clippy(workspace: &Workspace) -> Command {
    let mut cargo = workspace.cargo();
    cargo.env("RUSTC_WORKSPACE_WRAPPER", workspace.path("xtask/scripts/lint.sh"));
    cargo.args(["build", "--quiet", "--workspace", "--all-targets"]);
    cargo
}

#[cfg(test)]
mod thorough {
    use fs_err as fs;

    use super::*;
    use crate::folders;

    #[test]
    fn a_clippy_warning_in_test_code_fails_the_lint_check() -> anyhow::Result<()> {
        let workspace = Workspace::current();
        install_component(&workspace, "clippy")?;
        let folder = workspace.target().join("tmp/linted");
        folders::create_empty(&folder)?;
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
        let rejected = lint("linted::TEXT.to_owned().len() != 0")?;
        assert!(!rejected.status.success());
        assert!(String::from_utf8_lossy(&rejected.stderr).contains("clippy::len_zero"));
        Ok(())
    }
}
