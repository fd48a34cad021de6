//! The result of one step, and how it is read from the reports of the test runners.

use std::{process::ExitStatus, time::Duration};

use super::counts::Counts;

/// How many lines explain the failures of one file at the end of a run.
const REASON_LINES_MAX: usize = 20;

/// How long one test ran.
#[derive(Clone, Debug, Eq, PartialEq)]
pub(super) struct TestTiming {
    pub(super) time: Duration,
    pub(super) name: String,
}

impl TestTiming {
    /// Reads nextest's line for a passed test: `PASS [   0.002s] ( 1/20) crate module::test`.
    pub(super) fn from_nextest_line(line: &str) -> Option<Self> {
        let (seconds, rest) = line.trim().strip_prefix("PASS [")?.split_once("s] ")?;
        Some(Self {
            time: Duration::try_from_secs_f64(seconds.trim().parse().ok()?).ok()?,
            name: rest.split_once(") ").map_or(rest, |(_, name)| name).to_owned(),
        })
    }
}

/// The counts of a step, and the times of its tests if the runner reports them.
#[derive(Debug, Default)]
pub(super) struct Outcome {
    pub(super) counts: Counts,
    pub(super) tests: Vec<TestTiming>,
    /// The runner's own words on why tests failed.
    pub(super) reasons: String,
}

impl Outcome {
    /// Reads the TAP report of Node's test runner. Each test's name gets the prefix `file`.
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

    /// Reads the counts that end the `log` of `node --test`.
    pub(super) fn from_log(log: &str) -> Self {
        let mut counts: Counts = log.lines().filter_map(Counts::from_node_line).sum();
        // Node counts a file in which no test was chosen as a passed test.
        let is_empty_file = |line: &&str| line.starts_with('✔') && line.contains(".test.mjs (");
        for _ in log.lines().filter(is_empty_file) {
            counts.passed = counts.passed.saturating_sub(1);
        }
        Self {
            counts,
            ..Self::default()
        }
    }

    /// Keeps the start of the list of failures that ends the `log` of Node's test runner. A runner that
    /// crashed or was killed has printed no list, so then it keeps the log's last lines.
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

    /// Adds how Node's test runner ended. If it had to be killed, the error follows its `log`.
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

/// A step without counts of its own counts as one test.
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
    fn a_passed_test_of_nextest_has_a_time() {
        let read = TestTiming::from_nextest_line;
        assert_eq!(
            read("    PASS [   1.500s] ( 1/20) a b::c"),
            Some(timed(1500, "a b::c"))
        );
        assert_eq!(read("    PASS [   1.500s] a b::c"), Some(timed(1500, "a b::c")));
        assert_eq!(read("    FAIL [   1.500s] ( 1/20) a b::c"), None);
    }

    #[test]
    fn a_file_without_a_chosen_test_is_no_passed_test() {
        let log = "✔ it holds (1.5ms)\n✔ rules/other.test.mjs (90ms)\nℹ tests 3\nℹ pass 2\nℹ fail 1\n";
        let counts = Outcome::from_log(log).counts;
        assert_eq!((counts.passed, counts.failed), (1, 1));
    }

    #[test]
    fn a_log_without_a_list_of_failures_is_explained_by_its_end() {
        let log = format!("{}✖ the last\n\nkilled\n", "✔ an earlier one\n".repeat(30));
        let reasons = Outcome::default().with_failure_reasons(&log).reasons;
        assert!(reasons.ends_with("    ✖ the last\n    killed\n"));
        assert_eq!(reasons.lines().count(), REASON_LINES_MAX);
    }

    #[test]
    fn a_tap_report_times_its_tests_and_not_their_suites() {
        let report = "    not ok 1 - a - b\n      ---\n      duration_ms: 250\n      type: 'test'\n      ...\n\
            not ok 1 - suite\n  ---\n  duration_ms: 900\n  type: 'suite'\n  ...\n# pass 0\n# fail 1\n";
        let outcome = Outcome::from_tap("file", report);
        assert_eq!(outcome.tests, [timed(250, "file: a - b")]);
        assert_eq!(outcome.counts.failed, 1);
    }
}
