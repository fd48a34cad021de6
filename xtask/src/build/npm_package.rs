//! Build steps shared by the npm packages: compiling the TypeScript, minifying it and packing the archive.

use std::{collections::BTreeMap, path::Path};

use fs_err as fs;

use crate::{children, folders::create_empty, stamp, tools::Tools, workspace::Workspace};

/// Compiles the TypeScript project in `source` into `package/dist`, and copies the manifest, licence, README
/// and changelog to `package`.
pub(super) fn compile(
    workspace: &Workspace,
    tools: &Tools,
    source: &str,
    package: &Path,
) -> anyhow::Result<()> {
    let source = workspace.path(source);
    fs::create_dir_all(package)?;
    fs::copy(workspace.path("LICENSE"), package.join("LICENSE"))?;
    for name in ["package.json", "README.md", "CHANGELOG.md"] {
        fs::copy(source.join(name), package.join(name))?;
    }
    children::run(
        "the TypeScript compiler",
        tools
            .tsc()?
            .arg("--project")
            .arg(source.join("tsconfig.json"))
            .arg("--outDir")
            .arg(package.join("dist")),
    )
}

/// Runs `npm pack` on the folder `package`. The archive is written to `packed`, which is emptied first.
pub(super) fn pack(workspace: &Workspace, package: &Path, packed: &Path) -> anyhow::Result<()> {
    create_empty(packed)?;
    children::run(
        "npm pack",
        std::process::Command::new("npm")
            .args(["pack", "--silent", "--pack-destination"])
            .args([packed, package])
            .current_dir(workspace.root()),
    )
}

/// Minifies each script under `folder` separately. Bundling is left to the package's users.
pub(super) fn minify(workspace: &Workspace, tools: &Tools, folder: &Path) -> anyhow::Result<()> {
    let folder = folder.to_string_lossy();
    let mut scripts = stamp::input_files(workspace, &[&folder])?;
    scripts.retain(|file| file.extension().is_some_and(|extension| extension == "js"));
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for script in scripts {
        // Do not rename the error classes, because Node prints the class name of an uncaught error.
        let rename = !script.ends_with("errors.js");
        // Minifying syntax joins adjacent `var` statements. webpack 5.75 then overlooks what the variables
        // after a class expression use, and deletes it. The bundled libraries contain such expressions.
        let join = !fs::read_to_string(&script)?.contains(" = class ");
        groups.entry((rename, join)).or_default().push(script);
    }
    for ((rename, join), scripts) in groups {
        let mut esbuild = tools.esbuild()?;
        esbuild
            .arg("--minify-whitespace")
            .arg(format!("--minify-syntax={join}"))
            .arg(format!("--minify-identifiers={rename}"))
            .args(["--format=esm", "--target=es2022", "--allow-overwrite"])
            .args([format!("--outdir={folder}"), format!("--outbase={folder}")]);
        children::run("minifying", esbuild.args(scripts))?;
    }
    Ok(())
}
