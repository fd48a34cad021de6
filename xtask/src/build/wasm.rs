//! Compiles a crate to a WebAssembly module, generates its JavaScript glue, and shrinks it.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::Context as _;
use fs_err as fs;

use super::{COMMON_FEATURES, Options, UNOPTIMISED_ENGINE};
use crate::{
    children, folders, progress,
    stamp::Stamp,
    tools::{Tools, WASM_TARGET},
    workspace::Workspace,
};

/// The WebAssembly features that `wasm-opt` may use, which are the ones rustc emits for [`WASM_TARGET`]. They
/// are listed individually because `--all-features` produces modules that browsers reject.
const WASM_FEATURES: &[&str] = &[
    "--enable-bulk-memory",
    "--enable-bulk-memory-opt",
    "--enable-call-indirect-overlong",
    "--enable-multivalue",
    "--enable-mutable-globals",
    "--enable-nontrapping-float-to-int",
    "--enable-reference-types",
    "--enable-sign-ext",
];

/// The files and folders that the WebAssembly modules are built from.
const SOURCES: &[&str] = &[
    "Cargo.toml",
    "Cargo.lock",
    "package-lock.json",
    "crates",
    "edge",
    "proto",
    "web-client/Cargo.toml",
    "web-client/profile.toml",
    "web-client/src",
    "xtask/src",
];

/// Computes a stamp that changes whenever the WebAssembly modules' sources or the compiler version change.
pub(super) fn sources_stamp(workspace: &Workspace, name: &str) -> anyhow::Result<Stamp> {
    let compiler = children::output(Command::new("rustc").arg("--version")).unwrap_or_default();
    Stamp::new(workspace, name, SOURCES, &[&compiler])
}

/// A crate of this workspace that is compiled to WebAssembly.
#[derive(Clone, Copy, Debug)]
pub(super) struct WasmCrate {
    /// The package's name in its manifest.
    package: &'static str,
    /// The cargo config file that overrides the `release` profile for this crate, if any.
    profile_changes: Option<&'static str>,
    /// The cargo feature that the crate's test build enables.
    test_feature: &'static str,
    /// The packages that the crate's test build leaves unoptimised, even in the `release` profile.
    unoptimised_in_tests: &'static [&'static str],
}

impl WasmCrate {
    /// The Worker. Its test build adds requests that panic on purpose.
    pub(super) const WORKER: Self = Self {
        package: "conclave-edge",
        profile_changes: None,
        test_feature: "test-panics",
        // Everything stays optimised, because the benchmarks also use the test build.
        unoptimised_in_tests: &[],
    };

    /// The client library. Its test build includes the shared store test suite.
    pub(super) const CLIENT: Self = Self {
        package: "conclave-web-client",
        profile_changes: Some("web-client/profile.toml"),
        test_feature: "store-suite",
        // Enabling `store-suite` recompiles both crates, and optimising them takes longer than running the
        // tests.
        unoptimised_in_tests: &["conclave-web-client", "conclave-conversation"],
    };

    /// Compiles the crate and returns the module's path. Fails if cargo cannot start or reports errors.
    pub(super) fn compile(self, workspace: &Workspace, options: Options) -> anyhow::Result<PathBuf> {
        if options.debug {
            return self.run_cargo(workspace, options);
        }
        // Cargo keeps only one module per crate, so it would relink on every switch between the test build
        // and the normal build. Cache a copy of each instead.
        let name = self.package.to_owned() + if options.test_build { "-test" } else { "" };
        let folder = workspace.target().join("modules");
        let kept = folder.join(format!("{name}.wasm"));
        let stamp = sources_stamp(workspace, &name)?;
        if !stamp.is_up_to_date(&[&kept]) {
            stamp.invalidate()?;
            fs::create_dir_all(folder)?;
            fs::copy(self.run_cargo(workspace, options)?, &kept)?;
            stamp.save()?;
        }
        Ok(kept)
    }

    fn run_cargo(self, workspace: &Workspace, options: Options) -> anyhow::Result<PathBuf> {
        let what = format!("compiling {} for {WASM_TARGET}", self.package);
        progress::step(&what);
        let mut cargo = workspace.cargo();
        cargo.args([
            "build",
            "--quiet",
            "--lib",
            "--target",
            WASM_TARGET,
            COMMON_FEATURES,
        ]);
        let (folder, crates) = if options.debug {
            // The `dev` profile shares compiled macros and build scripts with the native builds. Build both
            // crates together, because separately they enable different features of their common
            // dependencies, which cargo would then recompile.
            cargo.arg(UNOPTIMISED_ENGINE);
            ("debug", &[Self::WORKER, Self::CLIENT][..])
        } else {
            cargo.arg("--release");
            cargo.args(self.profile_changes.map(|file| format!("--config={file}")));
            if options.test_build {
                let setting = |package| format!("--config=profile.release.package.{package}.opt-level=0");
                cargo.args(self.unoptimised_in_tests.iter().map(setting));
            }
            ("release", &[self][..])
        };
        for Self {
            package,
            test_feature,
            ..
        } in crates
        {
            let feature = options.test_build.then_some(test_feature);
            cargo.args(["--package", package]);
            cargo.args(feature.map(|feature| format!("--features={package}/{feature}")));
        }
        children::run(&what, &mut cargo)?;
        let module = self.package.replace('-', "_") + ".wasm";
        Ok(workspace.target().join(WASM_TARGET).join(folder).join(module))
    }
}

/// Options for wasm-bindgen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bindings {
    /// The base name of the generated files: `NAME.js`, `NAME.d.ts` and `NAME_bg.wasm`.
    pub(crate) name: &'static str,
    /// Export `__wbg_reset_state`, which replaces the instance. Instances are numbered, so that objects from
    /// an old instance cannot access a new one.
    pub(crate) replaceable_instance: bool,
}

impl Bindings {
    /// Empties `directory` and writes the glue and the processed module into it. The glue is an ES module
    /// that exports `initSync({ module })`.
    ///
    /// # Errors
    /// Fails if the folder is not writable or the module was built with another version of wasm-bindgen.
    pub(crate) fn write(self, module: &Path, directory: &Path) -> anyhow::Result<()> {
        folders::create_empty(directory)?;
        wasm_bindgen_cli_support::Bindgen::new()
            .input_path(module)
            .out_name(self.name)
            .web(true)?
            .typescript(true)
            .reset_state_function(self.replaceable_instance)
            .generate(directory)
            .with_context(|| format!("the glue for {} cannot be written", module.display()))
    }
}

/// Optimises the module `input` for size with binaryen and writes it to `output`. `flags` are passed after
/// `-Os`.
///
/// # Errors
///
/// Fails if `wasm-opt` is missing or rejects the module.
pub(crate) fn optimise(tools: &Tools, input: &Path, output: &Path, flags: &[&str]) -> anyhow::Result<()> {
    progress::step(format_args!("optimising {}", output.display()));
    let mut command = tools.npm_program("node_modules/.bin/wasm-opt")?;
    command.arg("-Os").args(flags).args(WASM_FEATURES);
    children::run("wasm-opt", command.arg(input).arg("-o").arg(output))
}
