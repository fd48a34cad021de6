//! `cargo xtask fuzz`: uses libFuzzer to search for inputs that break a decoder.
//!
//! The decoders are safe Rust and need no sanitizer. The stable compiler provides coverage, so this needs
//! neither a nightly toolchain nor cargo-fuzz. Results go to target/fuzz. `--keep` copies the inputs that
//! reach new code into the committed corpus, which the tests of `conclave-fuzz` replay.
//!
//! Targets in `.mjs` files test the TypeScript client. They are run by `tests/fuzz/run.mjs`, which accepts
//! the same arguments as libFuzzer.

use std::process::Command;

use anyhow::{Context as _, ensure};
use fs_err as fs;

use crate::{children, cli::FuzzArguments, progress, tools::Tools, workspace::Workspace};

/// The folder that contains one file per fuzz target.
const TARGETS: &str = "tests/fuzz/src/targets";

/// Compiler flags that instrument branches and comparisons for libFuzzer.
const COVERAGE_FLAGS: &[&str] = &[
    "--cfg=fuzzing",
    "-Cpasses=sancov-module",
    "-Cllvm-args=-sanitizer-coverage-level=4",
    "-Cllvm-args=-sanitizer-coverage-inline-8bit-counters",
    "-Cllvm-args=-sanitizer-coverage-pc-table",
    "-Cllvm-args=-sanitizer-coverage-trace-compares",
];

/// The maximum length of a generated input, in bytes.
const INPUT_BYTES_MAX: u32 = 8192;

/// The time limit for one input, in seconds.
const INPUT_SECONDS_MAX: u32 = 10;

/// The memory limit for one target, in MiB.
const MEMORY_MIB_MAX: u32 = 1024;

/// Runs the requested targets and returns whether all passed. Fails if a target is unknown or cannot be built
/// or started.
pub(crate) fn run(workspace: &Workspace, arguments: &FuzzArguments) -> anyhow::Result<bool> {
    let all = targets(workspace)?;
    for asked in &arguments.targets {
        ensure!(
            all.contains(asked),
            "there is no target {asked}; there are {}",
            all.join(", ")
        );
    }
    let asked = if arguments.targets.is_empty() {
        &all
    } else {
        &arguments.targets
    };
    let folder = workspace.target().join("fuzz");
    let mut all_held = true;
    for name in asked {
        let found = folder.join("corpus").join(name);
        let kept = workspace.path("tests/fuzz/corpus").join(name);
        let artifacts = folder.join("artifacts").join(name);
        for folder in [&found, &kept, &artifacts] {
            fs::create_dir_all(folder)?;
        }
        let script = format!("{TARGETS}/{name}.mjs");
        let mut command = if workspace.path(&script).exists() {
            script_fuzzer(workspace, &script)?
        } else {
            native_fuzzer(workspace, name)?
        };
        command
            .arg(format!("-artifact_prefix={}/", artifacts.display()))
            .arg(format!("-max_len={INPUT_BYTES_MAX}"))
            .arg(format!("-timeout={INPUT_SECONDS_MAX}"))
            .arg(format!("-rss_limit_mb={MEMORY_MIB_MAX}"));
        if let Some(file) = &arguments.replay {
            command.arg(file);
        } else if arguments.keep {
            command.arg("-merge=1").args([&kept, &found]);
        } else {
            progress::step(format_args!("{name}, {} s", arguments.seconds));
            command
                .args(["-print_final_stats=1", "-verbosity=0"])
                .arg(format!("-max_total_time={}", arguments.seconds))
                .args([&found, &kept]);
        }
        if !children::run_for_status(name, command.current_dir(workspace.root()))?.success() {
            all_held = false;
            progress::step(format_args!(
                "FAILED: {name}. The input is in {}; `cargo xtask fuzz {name} --replay FILE` runs it again",
                artifacts.display()
            ));
        }
    }
    Ok(all_held)
}

/// Lists the targets, named after the files in [`TARGETS`].
fn targets(workspace: &Workspace) -> anyhow::Result<Vec<String>> {
    let folder = workspace.path(TARGETS);
    let mut names: Vec<String> = fs::read_dir(&folder)?
        .filter_map(|entry| Some(entry.ok()?.path().file_stem()?.to_str()?.to_owned()))
        .filter(|name| name != "mod")
        .collect();
    names.sort();
    Ok(names)
}

/// Bundles a target with the TypeScript it imports. Returns the command that fuzzes it.
fn script_fuzzer(workspace: &Workspace, script: &str) -> anyhow::Result<Command> {
    const BUNDLE: &str = "target/fuzz/target.mjs";
    let tools = Tools::install(workspace)?;
    let mut esbuild = tools.esbuild()?;
    esbuild.args([script, "--bundle", "--platform=node", "--format=esm"]);
    children::run("esbuild", esbuild.arg(format!("--outfile={BUNDLE}")))?;
    let mut command = tools.node();
    command.args(["tests/fuzz/run.mjs", BUNDLE]);
    Ok(command)
}

/// Builds the binary that contains all Rust fuzz targets. Returns the command that fuzzes the target `name`.
fn native_fuzzer(workspace: &Workspace, name: &str) -> anyhow::Result<Command> {
    progress::step("building the fuzzer");
    // An explicit `--target` stops cargo from applying the coverage flags to build scripts and macros, which
    // do not link libFuzzer.
    let host = children::output(Command::new("rustc").args(["--print", "host-tuple"]))
        .context("rustc does not name its platform")?;
    let target = workspace.target().join("fuzz/build");
    let mut command = workspace.cargo();
    command
        .env("CARGO_TARGET_DIR", &target)
        .env("CARGO_ENCODED_RUSTFLAGS", COVERAGE_FLAGS.join("\u{1f}"))
        .args([
            "build",
            "--quiet",
            "--release",
            "--manifest-path",
            "tests/fuzz/libfuzzer/Cargo.toml",
        ])
        .args(["--target", &host]);
    children::run("cargo build of the fuzz targets", &mut command)
        .context("libFuzzer is compiled from C++: a C++ compiler is needed")?;
    let mut fuzzer = Command::new(target.join(host).join("release/conclave-fuzz-targets"));
    fuzzer.env("CONCLAVE_FUZZ_TARGET", name);
    Ok(fuzzer)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_fuzz_target_has_a_corpus_folder() -> anyhow::Result<()> {
        let workspace = Workspace::current();
        for name in targets(&workspace)? {
            assert!(workspace.path("tests/fuzz/corpus").join(&name).is_dir(), "{name}");
        }
        Ok(())
    }
}
