//! Builds the browser store together with the shared store suite, for the browser tests.
//!
//! The module and its glue go to `target/store-suite`. They are not part of the npm package.

use super::{
    Options,
    wasm::{Bindings, WasmCrate},
};
use crate::{stamp::Stamp, workspace::Workspace};

/// The output folder in `target`, which is also the stamp's name. `tests/browser/store_suite.test.mjs` serves
/// this folder.
const FOLDER: &str = "store-suite";

/// Builds the suite unless its inputs are unchanged. An error names the step that failed.
pub(super) fn build(workspace: &Workspace, options: Options) -> anyhow::Result<()> {
    let compiled = WasmCrate::CLIENT.compile(workspace, options.for_tests())?;
    let folder = workspace.target().join(FOLDER);
    let compiled_name = compiled.to_string_lossy();
    let inputs = [
        &*compiled_name,
        "xtask/src/build/store_suite.rs",
        "xtask/src/build/wasm.rs",
    ];
    let stamp = Stamp::new(workspace, FOLDER, &inputs, &[])?.in_folder(&folder);
    if stamp.is_up_to_date(&[]) {
        return Ok(());
    }
    let bindings = Bindings {
        name: "index",
        replaceable_instance: false,
    };
    bindings.write(&compiled, &folder)?;
    stamp.save()
}
