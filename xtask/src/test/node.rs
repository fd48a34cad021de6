//! Runs each layer's test files with Node's test runner. [`Queue`] determines how many run concurrently.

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
use crate::{children, output, workspace::Workspace};

/// How long one test may take before it is considered hung. [`Scale`] multiplies this timeout,
/// [`STALL_TIMEOUT`] and [`BACKGROUND_TIMEOUT`].
const TEST_TIMEOUT: Duration = Duration::from_secs(300);

/// How long a test file may run without finishing a test. A failed test can leak a timer or a process that
/// keeps the file from ever exiting. A timeout for the whole file would also kill long files on slow
/// machines.
const STALL_TIMEOUT: Duration = Duration::from_secs(600);

/// The test timeout and stall timeout for a low-priority background file, which may get no CPU time until all
/// other files have finished.
const BACKGROUND_TIMEOUT: Duration = Duration::from_secs(3600);

/// The maximum number of cores used for test files. Memory is the constraint, because each file may run a
/// browser and a deployment.
const CORES_MAX: usize = 6;

/// V8 flags that make workerd optimise only the hottest WebAssembly functions. Most workerd processes in the
/// tests live for only seconds, and would otherwise spend a third of that time optimising code that they
/// rarely run again. The benchmarks do not use these flags.
const WORKERD_V8_FLAGS: &str = "--wasm-tiering-budget=2000000000 --no-wasm-inlining";

/// Runs `files`, starting the files in each queue in order. If `filter` is set, runs only the tests whose
/// name contains it.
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

/// Calls `test` for each file in order, running up to `at_once` files concurrently.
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

/// Runs one test file and returns its outcome. The output is printed once the file finishes, so that output
/// from concurrent files is not interleaved.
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
    // Omit `--test`, which would just spawn a second process to run this single file.
    node.arg(format!("--test-timeout={}", test_timeout.as_millis()))
        .args(["--test-reporter=spec", "--test-reporter-destination=stdout"])
        .arg("--test-reporter=tap")
        .arg(format!("--test-reporter-destination={}", report.display()));
    if let Some(text) = filter {
        node.arg(format!("--test-name-pattern={}", literal_pattern(text)));
        // Force Node to exit. If no test in a file matches the filter, Node runs the `after` hook without
        // waiting for `before`, so the deployment is left running. Such files cannot be skipped in advance,
        // because many test names are computed at run time.
        node.arg("--test-force-exit");
    }
    node.arg(file.path());
    node.stdout(output.try_clone()?).stderr(output);
    let reported_bytes = || fs::metadata(&report).map_or(0, |metadata| metadata.len());
    let status = children::run_unless_stalled(&file.path(), &mut node, stall_timeout, reported_bytes);
    let log = String::from_utf8_lossy(&fs::read(log)?).into_owned();
    output::eprint(&log);
    let mut outcome = Outcome::from_tap(file.name(), &fs::read_to_string(report)?);
    if file.queue() == Queue::Background {
        // Background tests spend most of their time waiting for the CPU, so their timings would crowd the
        // list of slowest tests.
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
    fn literal_pattern_escapes_regex_metacharacters() {
        assert_eq!(literal_pattern("a.b (c) d"), "a\\.b \\(c\\) d");
    }
}
