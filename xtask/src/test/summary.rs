//! Runs the steps of a test run, records their durations and outcomes, and formats the final summary.

use std::{
    cmp::Reverse,
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use super::{
    counts::Counts,
    outcome::{Outcome, TestTiming},
};
use crate::progress;

/// How many of the slowest tests are listed.
const SLOWEST: usize = 10;

#[derive(Debug)]
struct Step {
    name: String,
    time: Duration,
    outcome: Outcome,
}

/// The results of the finished steps, shared between threads.
#[derive(Debug, Default)]
pub(super) struct Summary {
    steps: Mutex<Vec<Step>>,
    /// The failed steps and files, each with its failure output. They are repeated in the summary because a
    /// reader may see only the end of a long log.
    failures: Mutex<Vec<String>>,
}

impl Summary {
    /// Runs a setup step that tests depend on. If it returns an error, the error is printed and counts as one
    /// failed test.
    pub(super) fn prepare<T>(&self, name: &str, step: impl FnOnce() -> anyhow::Result<T>) -> Option<T> {
        let (time, result) = timed(name, step);
        self.add(
            name,
            name,
            time,
            Outcome::default().with_success(result.is_some()),
        );
        result
    }

    /// Runs a test step. If it returns an error, the error is printed and counts as one failed test.
    pub(super) fn test(&self, name: &str, step: impl FnOnce() -> anyhow::Result<Outcome>) {
        self.test_part(name, name, step);
    }

    /// Like [`Self::test`], but for one `part` of the step `name`. The durations and counts of a step's parts
    /// are summed.
    pub(super) fn test_part(&self, name: &str, part: &str, step: impl FnOnce() -> anyhow::Result<Outcome>) {
        let (time, outcome) = timed(part, step);
        self.add(name, part, time, outcome.unwrap_or_else(|| false.into()));
    }

    fn add(&self, name: &str, part: &str, time: Duration, outcome: Outcome) {
        let is_failed = outcome.counts.failed > 0;
        let end = if is_failed { "FAILED" } else { "done" };
        progress::step(format_args!("{part}: {end} after {:.1} s", time.as_secs_f64()));
        lock(&self.failures).extend(is_failed.then(|| format!("  {part}\n{}", outcome.reasons)));
        let mut steps = lock(&self.steps);
        if let Some(step) = steps.iter_mut().find(|step| step.name == name) {
            step.time += time;
            step.outcome = [std::mem::take(&mut step.outcome), outcome].into_iter().collect();
        } else {
            let name = name.to_owned();
            steps.push(Step { name, time, outcome });
        }
    }

    fn total(&self) -> Counts {
        lock(&self.steps).iter().map(|step| step.outcome.counts).sum()
    }

    /// Whether at least one test passed and nothing failed.
    pub(super) fn is_success(&self) -> bool {
        let total = self.total();
        total.failed == 0 && total.passed > 0
    }

    /// Formats the summary: the slowest tests, each step, the failures, `remark`, and finally the total.
    pub(super) fn text(&self, remark: Option<&str>) -> String {
        let total = self.total();
        let steps = lock(&self.steps);
        let mut tests: Vec<&TestTiming> = steps.iter().flat_map(|step| &step.outcome.tests).collect();
        tests.sort_by_key(|test| Reverse(test.time));
        let slowest = tests.iter().take(SLOWEST).map(|test| row(test.time, &test.name));
        let timed_steps = steps.iter().map(|Step { name, time, outcome }| {
            if outcome.counts == Counts::default() {
                row(*time, name)
            } else {
                row(*time, &format!("{name}: {}", outcome.counts))
            }
        });
        let failures = lock(&self.failures);
        [
            section("The slowest tests:", slowest),
            section("The steps, of which several run at a time:", timed_steps),
            section("Failed:", failures.iter().cloned()),
            remark.map_or_else(String::new, |remark| format!("\n{remark}\n")),
            format!("\n{total}\n"),
        ]
        .concat()
    }
}

fn timed<T>(name: &str, step: impl FnOnce() -> anyhow::Result<T>) -> (Duration, Option<T>) {
    progress::step(name);
    let start = Instant::now();
    let result = step().inspect_err(progress::failure).ok();
    (start.elapsed(), result)
}

fn row(time: Duration, text: &str) -> String {
    format!("{:8.1} s  {text}\n", time.as_secs_f64())
}

/// Formats `rows` under `title`, or returns an empty string if there are no rows.
fn section(title: &str, rows: impl Iterator<Item = String>) -> String {
    let rows: String = rows.collect();
    if rows.is_empty() {
        rows
    } else {
        format!("\n{title}\n{rows}")
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn passed_in(seconds: u64) -> Outcome {
        let mut outcome = Outcome::from(true);
        outcome.tests.push(TestTiming {
            time: Duration::from_secs(seconds),
            name: format!("test {seconds}"),
        });
        outcome
    }

    #[test]
    fn the_summary_lists_the_ten_slowest_tests_and_ends_with_the_total() {
        let summary = Summary::default();
        for seconds in 1..=12 {
            summary.test_part("layer", "file", || Ok(passed_in(seconds)));
        }
        let text = summary.text(Some("More exists."));
        let listed = text.lines().filter_map(|line| line.split_once(" s  test "));
        let listed: Vec<_> = listed.map(|(_, number)| number).collect();
        assert_eq!(listed, ["12", "11", "10", "9", "8", "7", "6", "5", "4", "3"]);
        assert!(text.ends_with("layer: 12 passed, 0 failed\n\nMore exists.\n\n12 passed, 0 failed\n"));
        assert!(summary.is_success());
    }

    #[test]
    fn a_failed_build_fails_the_run_and_is_listed_in_the_summary() {
        let summary = Summary::default();
        summary.test("a test", || Ok(true.into()));
        assert_eq!(summary.prepare::<()>("a build", || anyhow::bail!("broken")), None);
        assert!(
            summary
                .text(None)
                .ends_with("Failed:\n  a build\n\n1 passed, 1 failed\n")
        );
        assert!(!summary.is_success());
    }

    #[test]
    fn the_summary_lists_a_failed_file_with_its_failure_output() {
        let summary = Summary::default();
        let log = "✔ another\n✖ failing tests:\n\n✖ it holds\n  1 !== 2\n";
        summary.test("a file", || Ok(Outcome::from(false).with_failure_reasons(log)));
        assert!(
            summary
                .text(None)
                .contains("Failed:\n  a file\n    ✖ it holds\n      1 !== 2\n\n")
        );
    }

    #[test]
    fn a_run_that_executes_no_tests_fails() {
        let summary = Summary::default();
        summary.prepare("a build", || Ok(()));
        assert!(!summary.is_success());
    }
}
