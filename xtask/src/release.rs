//! `cargo xtask release`: builds everything that is shipped. `apps/cli/tools/pack.mjs` then packs it. See
//! docs/releases.md.

use std::{path::PathBuf, process::Command};

use anyhow::{Context as _, ensure};
use clap::Args;

use crate::{
    build::{self, Options, gateway},
    children,
    cli::Part,
    progress,
    threads::run_in_parallel,
    tools::Tools,
    workspace::Workspace,
};

/// The output folder for the release. It is not `target/release`, because Cargo uses that folder.
const FOLDER: &str = "target/packages";

/// The output folder for the release that tests install. It is separate so that its unoptimised gateway is
/// never shipped.
const TEST_FOLDER: &str = "target/packages-test";

const SHIPPED: &[Part] = &[Part::Worker, Part::Agent, Part::Reference, Part::Site];

/// The arguments of `cargo xtask release`.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  \
    cargo xtask release                                        write target/packages\n  \
    cargo xtask release --target aarch64-unknown-linux-gnu     add the gateway for another platform\n\n\
    docs/releases.md lists the steps of a release.")]
pub(crate) struct Arguments {
    /// Also build the gateway for this Rust target. Its standard library and C compiler must be installed.
    /// Repeatable.
    #[arg(long = "target", value_name = "TRIPLE")]
    targets: Vec<String>,
    /// Build packages for `npm publish`, which depend on each other through the registry.
    #[arg(long)]
    for_npm: bool,
    /// Write a release for the tests to target/packages-test, with an unoptimised gateway.
    #[arg(long, conflicts_with_all = ["targets", "for_npm"])]
    for_tests: bool,
}

/// Builds the release. Fails if a build fails, a target is not supported, or the Cargo and npm versions
/// differ.
pub(crate) fn run(workspace: &Workspace, arguments: &Arguments) -> anyhow::Result<()> {
    let tools = Tools::install(workspace)?;
    if arguments.for_tests {
        return build_for_tests(workspace, &tools, Options::default());
    }
    check_version(workspace)?;
    let mut targets = std::collections::BTreeMap::from([(host_platform()?, None)]);
    for target in &arguments.targets {
        targets.insert(node_platform(target)?, Some(target.as_str()));
    }
    let build_gateways = || -> anyhow::Result<Vec<_>> {
        let build = |(platform, target)| Ok((platform, gateway::build_optimised(workspace, target)?));
        targets.into_iter().map(build).collect()
    };
    // Build the gateways in parallel with the other parts, because linking and `wasm-opt` leave cores idle.
    let (gateways, parts) = run_in_parallel(build_gateways, || {
        build::parts(workspace, &tools, SHIPPED, Options::default())
    });
    parts?;
    pack(&tools, FOLDER, &gateways?, arguments.for_npm)
}

/// Builds the release that tests install.
pub(crate) fn build_for_tests(workspace: &Workspace, tools: &Tools, options: Options) -> anyhow::Result<()> {
    build::parts(workspace, tools, SHIPPED, options)?;
    gateway::build_for_tests(workspace)?;
    let gateway = (host_platform()?, gateway::unoptimised_path(workspace));
    pack(tools, TEST_FOLDER, &[gateway], false)
}

fn pack(tools: &Tools, folder: &str, gateways: &[(String, PathBuf)], for_npm: bool) -> anyhow::Result<()> {
    progress::step("packing");
    let mut node = tools.node();
    node.args(["apps/cli/tools/pack.mjs", folder])
        .args(for_npm.then_some("--for-npm"));
    for (platform, program) in gateways {
        node.arg(format!("--gateway={platform}={}", program.display()));
    }
    children::run("packing the release", &mut node)?;
    progress::step(format_args!("the packages and their SHA256SUMS are in {folder}"));
    Ok(())
}

/// Checks that the Cargo and npm versions match. The worker and the gateway report the Cargo version, so it
/// must equal the version of the npm packages that contain them.
fn check_version(workspace: &Workspace) -> anyhow::Result<()> {
    let manifest = fs_err::read_to_string(workspace.path("apps/cli/package.json"))?;
    let manifest: serde_json::Value = serde_json::from_str(&manifest)?;
    let npm = manifest.get("version").context("no version")?;
    let cargo = env!("CARGO_PKG_VERSION");
    ensure!(
        npm == cargo,
        "apps/cli/package.json has version {npm}, but Cargo.toml has \"{cargo}\""
    );
    Ok(())
}

fn host_platform() -> anyhow::Result<String> {
    let target = children::output(Command::new("rustc").args(["--print", "host-tuple"]));
    node_platform(&target.context("rustc does not name this machine's target")?)
}

/// Returns Node's name for the platform of a Rust target, such as `linux-x64`.
fn node_platform(target: &str) -> anyhow::Result<String> {
    let find = |names: [(&str, &'static str); 2]| {
        let found = names.into_iter().find(|(rust, _)| target.contains(rust));
        found.map(|(_, node)| node).with_context(|| {
            format!("there is no gateway package for {target}: choose Linux or macOS, on x86_64 or aarch64")
        })
    };
    let system = find([("-unknown-linux-", "linux"), ("-apple-darwin", "darwin")])?;
    let processor = find([("x86_64-", "x64"), ("aarch64-", "arm64")])?;
    Ok(format!("{system}-{processor}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn node_platform_maps_supported_rust_targets_and_rejects_others() -> anyhow::Result<()> {
        assert_eq!(node_platform("x86_64-unknown-linux-musl")?, "linux-x64");
        assert_eq!(node_platform("aarch64-apple-darwin")?, "darwin-arm64");
        for target in [
            "x86_64-pc-windows-msvc",
            "aarch64-linux-android",
            "i686-unknown-linux-gnu",
        ] {
            assert!(node_platform(target).is_err(), "{target}");
        }
        Ok(())
    }
}
