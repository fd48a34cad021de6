//! Builds the npm package from the browser library's WebAssembly module, its glue and the TypeScript API.
//!
//! `target/client-package` contains the unpacked package, and `target/npm/*.tgz` the archive for
//! `npm install`.

use std::path::PathBuf;

use fs_err as fs;

use super::{
    Options, glue, npm_package,
    wasm::{self, Bindings, WasmCrate},
};
use crate::{children, folders::create_empty, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The package's folder in `target`.
pub(crate) const PACKAGE_FOLDER: &str = "client-package";

/// The file with the licence notices for the crates and libraries in the package. `npm run notices` generates
/// it in `web-client`.
pub(super) const NOTICES: &str = "THIRD_PARTY_NOTICES.txt";

/// The folder in `target` for the packed archive.
const PACKED_FOLDER: &str = "npm";

/// The base name of the generated files `NAME.js` and `NAME_bg.wasm`. The TypeScript sources import the glue
/// by this name.
const GLUE: &str = "conclave_web_client";

/// The folder in `target` that caches the optimised module and its glue. They take minutes to build, so a
/// TypeScript change must not rebuild them.
const MODULE_FOLDER: &str = "client-module";

/// `wasm-opt` flags that keep the instantiations of a generic function similar and adjacent, so that they
/// compress well (decision 0043).
const COMPRESSION_FLAGS: &[&str] = &[
    "--one-caller-inline-max-function-size=15",
    "--reorder-functions-by-name",
];

/// The inputs of the module and its glue, in addition to cargo's output.
const MODULE_INPUTS: &[&str] = &[
    "node_modules/binaryen/package.json",
    "xtask/src/build/client.rs",
    "xtask/src/build/glue.rs",
    "xtask/src/build/wasm.rs",
];

/// The script that copies the npm libraries into the compiled package.
const BUNDLE_LIBRARIES: &str = "web-client/tools/bundle_libraries.mjs";

/// The inputs of the package, including the stamp file that records the hash of the module's inputs.
const PACKAGE_INPUTS: &[&str] = &[
    "target/stamps/client-module",
    "package-lock.json",
    "web-client/ts",
    BUNDLE_LIBRARIES,
    "web-client/tsconfig.json",
    "web-client/package.json",
    "web-client/README.md",
    "web-client/CHANGELOG.md",
    "web-client/THIRD_PARTY_NOTICES.txt",
    "LICENSE",
    "xtask/src/build/client.rs",
    "xtask/src/build/npm_package.rs",
];

/// Builds the package unless its inputs are unchanged. An error names the step that failed.
pub(super) fn build(workspace: &Workspace, tools: &Tools, options: Options) -> anyhow::Result<()> {
    let package = workspace.target().join(PACKAGE_FOLDER);
    let packed = workspace.target().join(PACKED_FOLDER);
    let module = build_module(workspace, tools, options)?;
    let stamp = Stamp::new(workspace, "client", PACKAGE_INPUTS, &[build_kind(options)])?;
    if stamp.is_up_to_date(&[&package, &packed]) {
        return Ok(());
    }
    stamp.invalidate()?;
    let dist = package.join("dist");
    create_empty(&package)?;
    fs::create_dir_all(&dist)?;
    for name in module_files() {
        fs::copy(module.join(&name), dist.join(&name))?;
    }

    progress::step("compiling the client's TypeScript");
    npm_package::compile(workspace, tools, "web-client", &package)?;
    children::run(
        "bundling the npm libraries",
        tools.node().arg(BUNDLE_LIBRARIES).arg(&dist),
    )?;
    if !options.debug {
        npm_package::minify(workspace, tools, &dist)?;
    }
    fs::copy(workspace.path("web-client").join(NOTICES), package.join(NOTICES))?;
    npm_package::pack(workspace, &package, &packed)?;
    let size = fs::metadata(dist.join(format!("{GLUE}_bg.wasm"))).map_or(0, |file| file.len().div_ceil(1024));
    progress::step(format_args!(
        "client built and packed in target/{PACKED_FOLDER}: {size} KiB of WebAssembly"
    ));
    stamp.save()
}

fn build_kind(options: Options) -> &'static str {
    if options.debug { "debug" } else { "release" }
}

/// Returns the file names of the JavaScript glue, its type declarations and the WebAssembly module.
fn module_files() -> [String; 3] {
    [".js", ".d.ts", "_bg.wasm"].map(|ending| format!("{GLUE}{ending}"))
}

/// Compiles the library, and regenerates the glue and optimised module if the output changed. Returns their
/// folder.
fn build_module(workspace: &Workspace, tools: &Tools, options: Options) -> anyhow::Result<PathBuf> {
    let compiled = WasmCrate::CLIENT.compile(workspace, options)?;
    let folder = workspace.target().join(MODULE_FOLDER);
    let [script, declarations, module] = module_files().map(|name| folder.join(name));
    let compiled_name = compiled.to_string_lossy();
    let inputs: Vec<&str> = MODULE_INPUTS.iter().copied().chain([&*compiled_name]).collect();
    let stamp = Stamp::new(workspace, "client-module", &inputs, &[build_kind(options)])?;
    if stamp.is_up_to_date(&[&script, &declarations, &module]) {
        return Ok(folder);
    }
    stamp.invalidate()?;
    let bindings = Bindings {
        name: GLUE,
        replaceable_instance: false,
    };
    bindings.write(&compiled, &folder)?;
    fs::write(&script, glue::wrap_in_factory(&fs::read_to_string(&script)?)?)?;
    let declared = fs::read_to_string(&declarations)? + &glue::factory_declaration(GLUE);
    fs::write(&declarations, declared)?;
    if !options.debug {
        let plain = folder.join("plain.wasm");
        fs::rename(&module, &plain)?;
        wasm::optimise(tools, &plain, &module, COMPRESSION_FLAGS)?;
    }
    stamp.save()?;
    Ok(folder)
}
