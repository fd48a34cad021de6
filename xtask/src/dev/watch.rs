//! Detects source changes by polling file names, modification times and sizes.
//!
//! Polling works on every file system, and a few hundred files take about a millisecond.

use std::{
    hash::{DefaultHasher, Hash as _, Hasher as _},
    time::Duration,
};

use crate::{stamp, workspace::Workspace};

/// How often the sources are checked for changes.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Waits until the sources' hash differs from `seen` and is stable for one interval. Returns the new hash.
pub(super) fn wait_for_change(workspace: &Workspace, inputs: &[&str], seen: u64) -> u64 {
    let mut last = seen;
    loop {
        std::thread::sleep(POLL_INTERVAL);
        let now = hash_sources(workspace, inputs);
        if now == last && now != seen {
            return now;
        }
        last = now;
    }
}

/// Hashes the names, sizes and modification times of the sources.
pub(super) fn hash_sources(workspace: &Workspace, inputs: &[&str]) -> u64 {
    let mut hasher = DefaultHasher::new();
    // Ignore read errors; the next poll retries.
    for file in stamp::input_files(workspace, inputs).unwrap_or_default() {
        if let Ok(metadata) = file.metadata() {
            file.hash(&mut hasher);
            metadata.len().hash(&mut hasher);
            metadata.modified().ok().hash(&mut hasher);
        }
    }
    hasher.finish()
}
