//! Compiles a crate to an optimised WebAssembly module and generates its JavaScript glue.

use std::path::{Path, PathBuf};

use anyhow::Context as _;

use crate::{
    children, folders, progress,
    tools::{Tools, WASM_TARGET},
    workspace::Workspace,
};

/// The features `wasm-opt` may use: those rustc emits for [`WASM_TARGET`]. Listed singly, because `--all-features` writes
/// modules that browsers refuse.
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

/// A crate of this workspace that is compiled to WebAssembly.
#[derive(Clone, Debug)]
pub(crate) struct WasmCrate<'a> {
    /// The package's name in its manifest.
    pub(crate) package: &'a str,
    /// Cargo features to switch on.
    pub(crate) features: &'a [&'a str],
    /// The cargo profile, unless `debug` is set.
    pub(crate) profile: &'a str,
    /// Compile unoptimised.
    pub(crate) debug: bool,
}

impl WasmCrate<'_> {
    /// Compiles the crate and returns the module's path. Fails if cargo cannot start or reports errors.
    pub(crate) fn compile(&self, workspace: &Workspace) -> anyhow::Result<PathBuf> {
        progress::step(format_args!("compiling {} for {WASM_TARGET}", self.package));
        let mut cargo = workspace.cargo();
        cargo.args(["build", "--quiet", "--lib", "--target", WASM_TARGET]);
        cargo.args(["--package", self.package]);
        if !self.debug {
            cargo.args(["--profile", self.profile]);
        }
        if !self.features.is_empty() {
            cargo.arg("--features").arg(self.features.join(","));
        }
        children::run(&format!("compiling {}", self.package), &mut cargo)?;
        let profile = if self.debug { "debug" } else { self.profile };
        let module = self.package.replace('-', "_") + ".wasm";
        Ok(workspace.target().join(WASM_TARGET).join(profile).join(module))
    }
}

/// Options for wasm-bindgen.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bindings {
    /// The glue's name: `NAME.js` and `NAME_bg.wasm`.
    pub(crate) name: &'static str,
    /// Export `__wbg_reset_state`, which replaces the instance. Instances are numbered, so that objects from an old
    /// instance cannot access a new one.
    pub(crate) replaceable_instance: bool,
}

impl Bindings {
    /// Empties `directory` and writes the glue and the processed module into it. The glue is an ES module that exports
    /// `initSync({ module })`.
    ///
    /// # Errors
    /// Fails if the folder is not writable or the module was built with another version of wasm-bindgen.
    pub(crate) fn write(self, module: &Path, directory: &Path) -> anyhow::Result<()> {
        folders::empty(directory)?;
        wasm_bindgen_cli_support::Bindgen::new()
            .input_path(module)
            .out_name(self.name)
            .web(true)?
            .typescript(false)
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
