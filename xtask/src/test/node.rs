//! Runs the files of the layers with Node's test runner. [`Queue`] says how many run at a time.

use std::{
    num::NonZero,
    sync::atomic::{AtomicUsize, Ordering},
    thread,
    time::Duration,
};

use fs_err as fs;

use super::{
    outcome::Outcome,
    plan::{Queue, TestFile},
    prerequisites::TestEnvironment,
    scale::Scale,
    summary::Summary,
};
use crate::{children, workspace::Workspace};

/// How long one test may take before it counts as hung. The [`Scale`] multiplies this limit and the next two.
const TEST_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a file may go on without finishing a test. A failed test can leave a timer or a process behind,
/// and its file then never ends. A limit on the whole file would also end a long one on a slow machine.
const STALL_TIMEOUT: Duration = Duration::from_secs(600);

/// Both limits for a background file, which may have to wait until all others have ended.
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(3600);

/// Each file may run a browser and a deployment, so memory limits how many cores the files use.
const CORES_MAX: usize = 6;

/// Most runtimes of a test live for seconds, and would spend a third of their time on optimising WebAssembly
/// that they hardly run again. With these flags V8 optimises only the hottest functions. The benchmarks do
/// not use them.
const WORKERD_V8_FLAGS: &str = "--wasm-tiering-budget=2000000000 --no-wasm-inlining";

/// Runs `files`, starting those of each queue in order. Only tests whose name contains `filter` run.
pub(super) fn run(
    workspace: &Workspace,
    ready: &TestEnvironment,
    files: &[TestFile],
    filter: Option<&str>,
    scale: Scale,
    summary: &Summary,
) {
    let test = |file: &TestFile| {
        let step = if file.queue() == Queue::Background {
            format!("{}, in the background", file.path())
        } else {
            format!("tests/{}", file.layer())
        };
        summary.test_part(&step, &file.path(), || {
            run_file(workspace, ready, file, filter, scale)
        });
    };
    let cores = thread::available_parallelism()
        .map_or(1, NonZero::get)
        .min(CORES_MAX);
    let queues = [
        (Queue::Busy, cores),
        (Queue::Waiting, cores.div_ceil(2)),
        (Queue::Background, 1),
    ];
    thread::scope(|scope| {
        for (queue, at_once) in queues {
            let files: Vec<_> = files.iter().filter(|file| file.queue() == queue).collect();
            scope.spawn(move || test_each(&files, at_once, test));
        }
    });
}

/// Tests `at_once` files at a time, starting them in order.
fn test_each(files: &[&TestFile], at_once: usize, test: impl Fn(&TestFile) + Sync) {
    let next = AtomicUsize::new(0);
    let take_files = || {
        while let Some(file) = files.get(next.fetch_add(1, Ordering::Relaxed)) {
            test(file);
        }
    };
    thread::scope(|scope| {
        for _ in 0..at_once {
            scope.spawn(take_files);
        }
    });
}

/// Prints the file's output when it ends, so that the lines of two files never mix.
fn run_file(
    workspace: &Workspace,
    ready: &TestEnvironment,
    file: &TestFile,
    filter: Option<&str>,
    scale: Scale,
) -> anyhow::Result<Outcome> {
    let reports = workspace.target().join("test-reports");
    let [log, report] = ["log", "tap"].map(|extension| reports.join(file.name()).with_extension(extension));
    fs::create_dir_all(log.parent().unwrap_or(&reports))?;
    // Empty the old report, so that it is not mistaken for this run's.
    fs::write(&report, "")?;
    let output = fs::File::create(&log)?.into_file();

    let limits = if file.queue() == Queue::Background {
        [BACKGROUND_TIMEOUT; 2]
    } else {
        [TEST_TIMEOUT, STALL_TIMEOUT]
    };
    let [test_timeout, stall_timeout] = limits.map(|limit| scale.stretch(limit));
    let mut node = ready.node();
    // The tests start hundreds of Node processes. With this cache, wrangler and Playwright load a third
    // faster.
    node.env(
        "NODE_COMPILE_CACHE",
        workspace.target().join("node-compile-cache"),
    );
    node.env("MINIFLARE_WORKERD_V8_FLAGS", WORKERD_V8_FLAGS);
    // Without `--test`, which would only start a second process for the one file.
    node.arg(format!("--test-timeout={}", test_timeout.as_millis()))
        .args(["--test-reporter=spec", "--test-reporter-destination=stdout"])
        .arg("--test-reporter=tap")
        .arg(format!("--test-reporter-destination={}", report.display()));
    if let Some(text) = filter {
        node.arg(format!("--test-name-pattern={}", literal_pattern(text)));
        // If no test of a file matches, Node runs `after` without waiting for `before`, and nobody stops the
        // deployment. Such a file cannot be skipped: many names are computed, so only running it shows
        // whether one matches.
        node.arg("--test-force-exit");
    }
    node.arg(file.path());
    node.stdout(output.try_clone()?).stderr(output);
    let reported_bytes = || fs::metadata(&report).map_or(0, |metadata| metadata.len());
    let status = children::run_unless_stalled(&file.path(), &mut node, stall_timeout, reported_bytes);
    let log = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    eprint!("{log}");
    let mut outcome = Outcome::from_tap(file.name(), &fs::read_to_string(report)?);
    if file.queue() == Queue::Background {
        // Its times are mostly waiting, and would fill the list of the slowest tests.
        outcome.tests.clear();
    }
    Ok(outcome.with_exit_status(&log, status))
}

/// Escapes `text` for a regular expression.
pub(super) fn literal_pattern(text: &str) -> String {
    text.chars()
        .flat_map(|letter| {
            let escape = (!letter.is_alphanumeric() && letter != ' ').then_some('\\');
            escape.into_iter().chain(std::iter::once(letter))
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_filter_is_taken_literally() {
        assert_eq!(literal_pattern("a.b (c) d"), "a\\.b \\(c\\) d");
    }
}
