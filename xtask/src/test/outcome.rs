//! Defines the outcome of one test step, and parses it from a test runner's report.

use std::{process::ExitStatus, time::Duration};

use super::counts::Counts;

/// The maximum number of lines of failure output shown for each file in the final summary.
const REASON_LINES_MAX: usize = 20;

#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct TestTiming {
    pub(super) time: Duration,
    pub(super) name: String,
}

impl TestTiming {
    /// Parses nextest's line for a passing test: `PASS [   0.002s] ( 1/20) crate module::test`.
    pub(super) fn from_nextest_line(line: &str) -> Option<Self> {
        let (seconds, rest) = line.trim().strip_prefix("PASS [")?.split_once("s] ")?;
        Some(Self {
            time: Duration::try_from_secs_f64(seconds.trim().parse().ok()?).ok()?,
            name: rest.split_once(") ").map_or(rest, |(_, name)| name).to_owned(),
        })
    }
}

/// A step's test counts, and the duration of each test if the runner reports it.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    pub(super) counts: Counts,
    pub(super) tests: Vec<TestTiming>,
    /// An excerpt of the runner's output that explains the failures.
    pub(super) reasons: String,
}

impl Outcome {
    /// Parses a TAP report from Node's test runner. Each test name is prefixed with `file`.
    pub(super) fn from_tap(file: &str, report: &str) -> Self {
        let mut outcome = Self::default();
        let mut name = "";
        let mut time = Duration::ZERO;
        for line in report.lines() {
            outcome.counts += Counts::from_node_line(line).unwrap_or_default();
            let line = line.trim();
            if line.starts_with("ok ") || line.starts_with("not ok ") {
                name = line.split_once(" - ").map_or(line, |(_, name)| name);
            } else if let Some(milliseconds) = line.strip_prefix("duration_ms: ") {
                let seconds = milliseconds.parse().unwrap_or(0.0) / 1000.0;
                time = Duration::try_from_secs_f64(seconds).unwrap_or_default();
            } else if line == "type: 'test'" {
                let name = format!("{file}: {name}");
                outcome.tests.push(TestTiming { time, name });
            }
        }
        outcome
    }

    /// Parses the test counts at the end of a `node --test` log.
    pub(super) fn from_log(log: &str) -> Self {
        let mut counts: Counts = log.lines().filter_map(Counts::from_node_line).sum();
        // Node counts a file with no matching tests as one passing test, so subtract those files.
        let is_empty_file = |line: &&str| line.starts_with('✔') && line.contains(".test.mjs (");
        for _ in log.lines().filter(is_empty_file) {
            counts.passed = counts.passed.saturating_sub(1);
        }
        Self {
            counts,
            ..Self::default()
        }
    }

    /// Records the first lines of the failure list at the end of Node's test `log`. A runner that crashed or
    /// was killed prints no such list, in which case the last lines of the log are recorded instead.
    pub(super) fn with_failure_reasons(mut self, log: &str) -> Self {
        let list = log.split_once("failing tests:").map(|(_, list)| list);
        let lines = list.unwrap_or(log).lines();
        let lines = Vec::from_iter(lines.filter(|line| !line.trim().is_empty()));
        let skipped = list.map_or(lines.len().saturating_sub(REASON_LINES_MAX), |_| 0);
        for line in lines.into_iter().skip(skipped).take(REASON_LINES_MAX) {
            self.reasons.extend(["    ", line, "\n"]);
        }
        self
    }

    /// Records the exit status of Node's test runner and the failure output from its `log`. If the runner had
    /// to be killed, the error is appended to the log.
    pub(super) fn with_exit_status(self, log: &str, status: anyhow::Result<ExitStatus>) -> Self {
        match status {
            Ok(status) => self.with_failure_reasons(log).with_success(status.success()),
            Err(error) => self
                .with_failure_reasons(&format!("{log}\n{error:#}"))
                .with_success(false),
        }
    }

    /// Counts a failure if the runner failed without reporting one, for example after a crash.
    pub(super) fn with_success(mut self, is_success: bool) -> Self {
        self.counts.failed = self.counts.failed.max(u64::from(!is_success));
        self
    }
}

/// Converts a pass or fail result into an outcome that counts as one test.
impl From<bool> for Outcome {
    fn from(passed: bool) -> Self {
        let mut outcome = Self::default().with_success(passed);
        outcome.counts.passed = u64::from(passed);
        outcome
    }
}

impl FromIterator<Self> for Outcome {
    fn from_iter<I: IntoIterator<Item = Self>>(outcomes: I) -> Self {
        let mut sum = Self::default();
        for outcome in outcomes {
            sum.counts += outcome.counts;
            sum.tests.extend(outcome.tests);
        }
        sum
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn timed(milliseconds: u64, name: &str) -> TestTiming {
        TestTiming {
            time: Duration::from_millis(milliseconds),
            name: name.to_owned(),
        }
    }

    #[test]
    fn from_nextest_line_returns_a_timing_only_for_passing_tests() {
        let read = TestTiming::from_nextest_line;
        assert_eq!(
            read("    PASS [   1.500s] ( 1/20) a b::c"),
            Some(timed(1500, "a b::c"))
        );
        assert_eq!(read("    PASS [   1.500s] a b::c"), Some(timed(1500, "a b::c")));
        assert_eq!(read("    FAIL [   1.500s] ( 1/20) a b::c"), None);
    }

    #[test]
    fn from_log_does_not_count_a_file_with_no_matching_tests_as_passed() {
        let log = "✔ it holds (1.5ms)\n✔ rules/other.test.mjs (90ms)\nℹ tests 3\nℹ pass 2\nℹ fail 1\n";
        let counts = Outcome::from_log(log).counts;
        assert_eq!((counts.passed, counts.failed), (1, 1));
    }

    #[test]
    fn failure_reasons_fall_back_to_the_log_tail_without_a_failure_list() {
        let log = format!("{}✖ the last\n\nkilled\n", "✔ an earlier one\n".repeat(30));
        let reasons = Outcome::default().with_failure_reasons(&log).reasons;
        assert!(reasons.ends_with("    ✖ the last\n    killed\n"));
        assert_eq!(reasons.lines().count(), REASON_LINES_MAX);
    }

    #[test]
    fn from_tap_records_timings_for_tests_but_not_for_suites() {
        let report = "    not ok 1 - a - b\n      ---\n      duration_ms: 250\n      type: 'test'\n      ...\n\
            not ok 1 - suite\n  ---\n  duration_ms: 900\n  type: 'suite'\n  ...\n# pass 0\n# fail 1\n";
        let outcome = Outcome::from_tap("file", report);
        assert_eq!(outcome.tests, [timed(250, "file: a - b")]);
        assert_eq!(outcome.counts.failed, 1);
    }
}
