//! Parses and formats one benchmark result.

use std::fmt;

use serde::Deserialize;

/// How the runs of a measurement compare with its goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Verdict {
    /// Every run met it.
    Met,
    /// Some runs met it, and some missed it.
    Straddled,
    /// Every run missed it.
    Missed,
}

/// One benchmark result. Numbers stay as text, because the benchmark chooses their precision, and may give a range.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Figure {
    /// What was measured.
    pub(super) what: String,
    /// The unit of `baseline` and `conclave`.
    pub(super) unit: String,
    /// The baseline's value.
    pub(super) baseline: String,
    /// Conclave's value.
    pub(super) conclave: String,
    /// `conclave` divided by `baseline`.
    pub(super) ratio: String,
    /// Conclave's CPU time per request divided by the baseline's, or empty if it was not measured.
    pub(super) cpu_ratio: String,
    /// The target ratio in words, such as "at most 1.5", if there is one.
    pub(super) goal: Option<String>,
    /// Whether the goal is met.
    pub(super) verdict: Option<Verdict>,
}

impl Figure {
    /// Parses one JSON line of benchmark output. Fails if the line is not a result.
    pub(super) fn read(line: &str) -> anyhow::Result<Self> {
        serde_json::from_str(line)
            .map_err(|error| anyhow::anyhow!("cannot parse {line:?} as a figure: {error}"))
    }

    /// Whether the goal, if there is one, is met in at least one run.
    pub(super) fn is_good_enough(&self) -> bool {
        self.verdict != Some(Verdict::Missed)
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{}: baseline {}, Conclave {} {}, ratio {}",
            self.what, self.baseline, self.conclave, self.unit, self.ratio
        )?;
        match (&self.goal, self.verdict) {
            (Some(goal), Some(Verdict::Met)) => write!(formatter, ", the goal is {goal}"),
            (Some(goal), _) => write!(formatter, ", and the goal is {goal}"),
            (None, _) => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LINE: &str = r#"{"what":"w","unit":"u","baseline":"1","conclave":"2","ratio":"2.00","cpu_ratio":"","goal":"at least 3","verdict":"missed"}"#;

    #[test]
    fn a_line_is_read_and_a_missed_goal_is_seen() -> anyhow::Result<()> {
        let figure = Figure::read(LINE)?;
        assert_eq!(figure.ratio, "2.00");
        assert!(!figure.is_good_enough());
        assert!(Figure::read(&LINE.replace("missed", "straddled"))?.is_good_enough());
        let informative = LINE
            .replace("\"at least 3\"", "null")
            .replace("\"missed\"", "null");
        assert!(Figure::read(&informative)?.is_good_enough());
        Ok(())
    }

    #[test]
    fn a_line_that_lacks_something_is_refused_by_its_name() {
        let error = Figure::read(&LINE.replace("ratio\"", "rate\"")).expect_err("no ratio");
        assert!(error.to_string().contains("`ratio`"), "{error}");
        assert!(Figure::read("words").is_err());
    }
}
