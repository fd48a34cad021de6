//! Builds the Worker and its Durable Objects into two files, `entry.js` and `index_bg.wasm`.

use std::path::Path;

use fs_err as fs;

use super::{
    Options, glue,
    wasm::{self, Bindings, WasmCrate},
};
use crate::{children, folders::create_empty, progress, stamp::Stamp, tools::Tools, workspace::Workspace};

/// The scripts in `edge/js`. The first is the entry point.
const SCRIPTS: [&str; 11] = [
    "entry.js",
    "wasm_instance.js",
    "durable_object.js",
    "http.js",
    "files.js",
    "rpc_websocket.js",
    "outgoing_connections.js",
    "object_placement.js",
    "signatures.js",
    "body_transfer.js",
    "variables.js",
];

/// The built ES module. It exports the fetch handler and the object classes.
const ENTRY: &str = "entry.js";

/// The WebAssembly module that [`ENTRY`] imports.
const MODULE: &str = "index_bg.wasm";

/// Stops `wasm-opt` from inlining large functions into their only caller. V8 compiles a whole function on its
/// first call, so a cold isolate would otherwise compile much code that it never runs (decision 0001).
const INLINING_LIMIT: &str = "--one-caller-inline-max-function-size=150";

/// Builds the worker unless its inputs are unchanged. An error names the step that failed.
pub(super) fn build(workspace: &Workspace, tools: &Tools, options: Options) -> anyhow::Result<()> {
    let root = workspace.root();
    let folder = options.worker_folder();
    let artifacts = workspace.target().join(folder);
    let compiled = WasmCrate::WORKER.compile(workspace, options)?;

    let module = compiled.to_string_lossy();
    let stamp = Stamp::new(
        workspace,
        folder,
        &[&module, "package-lock.json", "edge/js", "xtask/src/build"],
        &[if options.debug { "debug" } else { "release" }],
    )?;
    if stamp
        .in_folder(&artifacts)
        .is_up_to_date(&[&artifacts.join(ENTRY), &artifacts.join(MODULE)])
    {
        return Ok(());
    }

    let scripts = root.join("edge").join("js");
    let parts = root.join("target").join("worker-parts");
    assemble(&compiled, &scripts, &parts)?;
    // Build in another folder and swap at the end, because a runtime may be serving the previous build.
    let next = workspace.target().join("worker-next");
    create_empty(&next)?;
    bundle(tools, &parts.join(SCRIPTS[0]), &next.join(ENTRY), options.debug)?;
    let module = parts.join(MODULE);
    // Debug and test builds are not uploaded, so their size does not matter.
    if options.debug || options.test_build {
        fs::copy(&module, next.join(MODULE))?;
    } else {
        wasm::optimise(tools, &module, &next.join(MODULE), &[INLINING_LIMIT])?;
    }
    stamp.in_folder(&next).save()?;
    create_empty(&artifacts)?;
    fs::rename(&next, &artifacts)?;
    let kib = |path: &Path| fs::metadata(path).map_or(0, |file| file.len().div_ceil(1024));
    progress::step(format_args!(
        "worker built: {} KiB of WebAssembly, {} KiB of JavaScript",
        kib(&artifacts.join(MODULE)),
        kib(&artifacts.join(ENTRY))
    ));
    Ok(())
}

/// Writes the WebAssembly module, its patched JavaScript bindings and the scripts in `edge/js` to `parts`.
fn assemble(compiled: &Path, scripts: &Path, parts: &Path) -> anyhow::Result<()> {
    Bindings {
        name: "index",
        replaceable_instance: true,
    }
    .write(compiled, parts)?;
    let glue_path = parts.join("index.js");
    let plain = fs::read_to_string(&glue_path)?;
    let plain = glue::without_repeated_modules(&plain);
    fs::write(
        &glue_path,
        glue::add_instance_guard(&plain, "./wasm_instance.js")?,
    )?;
    for script in SCRIPTS {
        fs::copy(scripts.join(script), parts.join(script))?;
    }
    Ok(())
}

/// Bundles the entry point and its imports into one module. The WebAssembly stays a separate file, because a
/// Worker can compile WebAssembly only if it was uploaded as its own module.
fn bundle(tools: &Tools, entry: &Path, output: &Path, readable: bool) -> anyhow::Result<()> {
    let mut esbuild = tools.esbuild()?;
    esbuild
        .args(["--bundle", "--format=esm", "--target=esnext"])
        .args(["--external:./index_bg.wasm", "--external:cloudflare:*"])
        .arg("--log-override:duplicate-object-key=error")
        .arg(format!("--outfile={}", output.display()));
    if !readable {
        esbuild.args(["--minify-syntax", "--minify-whitespace"]);
    }
    children::run("bundling the worker", esbuild.arg(entry))
}
