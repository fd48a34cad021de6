//! Parses the numbers of passed, failed and skipped tests from the test runners' output.

#[derive(Clone, Copy, Debug, Default, Eq, PartialEq)]
pub(crate) struct Counts {
    pub(crate) passed: u64,
    pub(crate) failed: u64,
    pub(crate) skipped: u64,
}

impl Counts {
    /// Parses the summary line of `cargo test`: `test result: ok. 3 passed; 0 failed; 0 ignored; …`.
    /// Indented lines are ignored, because they come from nextest quoting the output of a failed test that it
    /// already counts.
    pub(crate) fn from_cargo_line(line: &str) -> Option<Self> {
        let rest = line.strip_prefix("test result: ")?;
        Some(Self {
            passed: number_before(rest, "passed")?,
            failed: number_before(rest, "failed")?,
            skipped: number_before(rest, "ignored").unwrap_or(0),
        })
    }

    /// Parses nextest's summary line:
    /// `Summary [   0.1s] 3 tests run: 2 passed (1 slow), 1 failed, 4 skipped`.
    pub(crate) fn from_nextest_line(line: &str) -> Option<Self> {
        let rest = line.trim().strip_prefix("Summary [")?.split_once("run: ")?.1;
        let failed = ["failed", "timed out", "exec failed"]
            .iter()
            .filter_map(|word| number_before(rest, word))
            .sum();
        Some(Self {
            passed: number_before(rest, "passed").unwrap_or(0),
            failed,
            skipped: number_before(rest, "skipped").unwrap_or(0),
        })
    }

    /// Parses one summary line of Node's test runner: `# pass 3` in TAP, or `ℹ pass 3`.
    pub(crate) fn from_node_line(line: &str) -> Option<Self> {
        let (word, number) = line
            .strip_prefix(['#', 'ℹ'])?
            .strip_prefix(' ')?
            .split_once(' ')?;
        let number = number.trim().parse().ok()?;
        let mut counts = Self::default();
        match word {
            "pass" => counts.passed = number,
            "fail" | "cancelled" => counts.failed = number,
            "skipped" | "todo" => counts.skipped = number,
            _ => return None,
        }
        Some(counts)
    }
}

impl std::ops::AddAssign for Counts {
    fn add_assign(&mut self, other: Self) {
        self.passed += other.passed;
        self.failed += other.failed;
        self.skipped += other.skipped;
    }
}

impl std::iter::Sum for Counts {
    fn sum<I: Iterator<Item = Self>>(counts: I) -> Self {
        counts.fold(Self::default(), |mut sum, counts| {
            sum += counts;
            sum
        })
    }
}

impl std::fmt::Display for Counts {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "{} passed, {} failed", self.passed, self.failed)?;
        if self.skipped > 0 {
            write!(formatter, ", {} skipped", self.skipped)?;
        }
        Ok(())
    }
}

/// Returns the number before `word` in a list such as `2 passed, 1 failed` or `2 passed; 1 failed`.
fn number_before(list: &str, word: &str) -> Option<u64> {
    list.split([',', ';', '.']).map(str::trim).find_map(|part| {
        let (number, rest) = part.split_once(' ')?;
        let rest = rest.trim();
        let is_word = rest == word || rest.strip_prefix(word).is_some_and(|more| more.starts_with(" ("));
        number.parse().ok().filter(|_| is_word)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn from_cargo_line_parses_only_unindented_summary_lines() {
        let line = "test result: FAILED. 3 passed; 1 failed; 2 ignored; 0 measured; 5 filtered out; finished in 0.01s";
        assert_eq!(
            Counts::from_cargo_line(line),
            Some(Counts {
                passed: 3,
                failed: 1,
                skipped: 2
            })
        );
        assert_eq!(Counts::from_cargo_line("running 3 tests"), None);
        assert_eq!(Counts::from_cargo_line(&format!("    {line}")), None);
    }

    #[test]
    fn from_nextest_line_parses_the_summary_and_counts_timeouts_as_failures() {
        let line =
            "     Summary [   1.234s] 5 tests run: 3 passed (1 slow), 1 failed, 1 timed out, 7 skipped";
        assert_eq!(
            Counts::from_nextest_line(line),
            Some(Counts {
                passed: 3,
                failed: 2,
                skipped: 7
            })
        );
        let line = "     Summary [   0.002s] 1 test run: 1 passed, 0 skipped";
        assert_eq!(
            Counts::from_nextest_line(line),
            Some(Counts {
                passed: 1,
                failed: 0,
                skipped: 0
            })
        );
        assert_eq!(Counts::from_nextest_line("        PASS [   0.002s] a b"), None);
    }

    #[test]
    fn from_node_line_parses_tap_totals_and_counts_cancelled_tests_as_failures() {
        let report = "ok 1 - a\n1..4\n# tests 4\n# suites 0\n# pass 2\n# fail 1\n# cancelled 1\n# skipped 0\n# todo 0\n# duration_ms 12.5";
        let counts: Counts = report.lines().filter_map(Counts::from_node_line).sum();
        assert_eq!(
            counts,
            Counts {
                passed: 2,
                failed: 2,
                skipped: 0
            }
        );
    }

    #[test]
    fn display_omits_the_skipped_count_when_it_is_zero() {
        assert_eq!(
            Counts {
                passed: 3,
                failed: 0,
                skipped: 0
            }
            .to_string(),
            "3 passed, 0 failed"
        );
        assert_eq!(
            Counts {
                passed: 3,
                failed: 1,
                skipped: 2
            }
            .to_string(),
            "3 passed, 1 failed, 2 skipped"
        );
    }
}
