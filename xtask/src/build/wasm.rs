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

/// The features `wasm-opt` may use: those rustc emits for [`WASM_TARGET`]. Listed singly, because
/// `--all-features` writes modules that browsers refuse.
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

/// The sources of the WebAssembly modules.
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

/// A stamp that holds until a source of the modules, or the compiler, changes.
pub(super) fn sources_stamp(workspace: &Workspace, name: &str) -> anyhow::Result<Stamp> {
    let compiler = children::output(Command::new("rustc").arg("--version")).unwrap_or_default();
    Stamp::new(workspace, name, SOURCES, &[&compiler])
}

/// A crate of this workspace that is compiled to WebAssembly.
#[derive(Clone, Copy, Debug)]
pub(super) struct WasmCrate {
    /// The package's name in its manifest.
    package: &'static str,
    /// The file that changes the profile `release` for this crate.
    profile_changes: Option<&'static str>,
    /// The cargo feature that its test build adds.
    test_feature: &'static str,
    /// The packages that its test build does not optimise, even in the profile `release`.
    unoptimised_in_tests: &'static [&'static str],
}

impl WasmCrate {
    /// The Worker. Its test build has requests that fail on purpose.
    pub(super) const WORKER: Self = Self {
        package: "conclave-edge",
        profile_changes: None,
        test_feature: "test-panics",
        // The benchmarks use this build too.
        unoptimised_in_tests: &[],
    };

    /// The client library. Its test build has the cases of the store suite.
    pub(super) const CLIENT: Self = Self {
        package: "conclave-web-client",
        profile_changes: Some("web-client/profile.toml"),
        test_feature: "store-suite",
        // The feature makes cargo compile both again, and optimising them takes longer than the cases run.
        unoptimised_in_tests: &["conclave-web-client", "conclave-conversation"],
    };

    /// Compiles the crate and returns the module's path. Fails if cargo cannot start or reports errors.
    pub(super) fn compile(self, workspace: &Workspace, options: Options) -> anyhow::Result<PathBuf> {
        if options.debug {
            return self.run_cargo(workspace, options);
        }
        // Cargo keeps one module of a crate. It would link again at every change between the test build and
        // the other.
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
            // The profile `dev` shares macros and build scripts with the native builds. Both crates are
            // named, because each alone turns on other features of their common dependencies, which cargo
            // would compile again.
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
    /// The glue's name: `NAME.js`, `NAME.d.ts` and `NAME_bg.wasm`.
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

/// Shrinks `input` into `output` with binaryen. `flags` follow its usual passes.
///
/// # Errors
///
/// When `wasm-opt` is missing or refuses the module.
pub(crate) fn optimise(tools: &Tools, input: &Path, output: &Path, flags: &[&str]) -> anyhow::Result<()> {
    progress::step(format_args!("optimising {}", output.display()));
    let mut command = tools.npm_program("node_modules/.bin/wasm-opt")?;
    command.arg("-Os").args(flags).args(WASM_FEATURES);
    children::run("wasm-opt", command.arg(input).arg("-o").arg(output))
}
