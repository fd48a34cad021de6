//! Skips a build step if the hash of its inputs has not changed since it last succeeded.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io,
    path::{Path, PathBuf},
};

use fs_err as fs;

use crate::workspace::Workspace;

/// Folders that never contain inputs.
const SKIPPED_FOLDERS: &[&str] = &["target", "node_modules", ".git", ".wrangler", "dist", "pkg"];

/// The file name of a stamp stored [inside](Stamp::in_folder) its output folder.
const FILE_INSIDE: &str = ".stamp";

/// The hash of a step's inputs, and the file that stores it.
#[derive(Clone, Debug)]
pub(crate) struct Stamp {
    file: PathBuf,
    value: String,
}

impl Stamp {
    /// Computes the stamp of the step `name`. `inputs` are files or folders relative to the root; a missing
    /// one counts as empty. `words` are any other values that the output depends on.
    ///
    /// # Errors
    /// Fails if an input cannot be read.
    pub(crate) fn new(
        workspace: &Workspace,
        name: &str,
        inputs: &[&str],
        words: &[&str],
    ) -> anyhow::Result<Self> {
        let mut hasher = DefaultHasher::new();
        words.hash(&mut hasher);
        for file in input_files(workspace, inputs)? {
            let content = fs::read(&file)?;
            file.strip_prefix(workspace.root())
                .unwrap_or(&file)
                .hash(&mut hasher);
            content.hash(&mut hasher);
        }
        let file = workspace.target().join("stamps").join(name);
        Ok(Self {
            file,
            value: format!("{:016x}", hasher.finish()),
        })
    }

    /// Returns the same stamp, stored inside `folder`. Use it for steps that replace their whole output
    /// folder.
    pub(crate) fn in_folder(&self, folder: &Path) -> Self {
        Self {
            file: folder.join(FILE_INSIDE),
            value: self.value.clone(),
        }
    }

    /// Whether the step last succeeded with the same inputs and all its `outputs` still exist.
    pub(crate) fn is_up_to_date(&self, outputs: &[&Path]) -> bool {
        outputs.iter().all(|output| output.exists())
            && fs::read_to_string(&self.file).is_ok_and(|value| value == self.value)
    }

    /// Deletes the stamp file. Call it before overwriting outputs, because the step may be interrupted.
    pub(crate) fn invalidate(&self) -> anyhow::Result<()> {
        match fs::remove_file(&self.file) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Writes the stamp file to record that the step succeeded.
    pub(crate) fn save(&self) -> anyhow::Result<()> {
        if let Some(folder) = self.file.parent() {
            fs::create_dir_all(folder)?;
        }
        Ok(fs::write(&self.file, &self.value)?)
    }
}

/// Returns every file under `inputs`, sorted by path.
///
/// # Errors
///
/// Fails if a folder cannot be read.
pub(crate) fn input_files(workspace: &Workspace, inputs: &[&str]) -> anyhow::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for input in inputs {
        collect(&workspace.path(input), &mut found)?;
    }
    found.sort();
    Ok(found)
}

fn collect(path: &Path, found: &mut Vec<PathBuf>) -> io::Result<()> {
    let metadata = match fs::metadata(path) {
        Ok(metadata) => metadata,
        // Treat a missing input as empty. A file may be deleted during the scan.
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        Err(error) => return Err(error),
    };
    if metadata.is_file() {
        found.push(path.to_owned());
    } else if metadata.is_dir() {
        for entry in fs::read_dir(path)? {
            let entry = entry?;
            let name = entry.file_name();
            if !SKIPPED_FOLDERS.iter().any(|skipped| name == *skipped) {
                collect(&entry.path(), found)?;
            }
        }
    }
    Ok(())
}
