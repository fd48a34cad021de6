//! Parses and formats one benchmark result.

use std::fmt;

use serde::Deserialize;

/// How the runs of a measurement compare with its goal.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Verdict {
    /// Every run met the goal.
    Met,
    /// Some runs met the goal, and some missed it.
    Mixed,
    /// Every run missed the goal.
    Missed,
}

/// A performance target. It applies to the ratio, or to the measured value if there is no baseline.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Goal {
    /// The goal in words, such as "at most 1.5".
    pub(super) text: String,
    pub(super) verdict: Verdict,
}

/// An upper limit on a count. `tests/bench/support/limits.mjs` rejects a budget for a timing.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Budget {
    /// The budget in words, such as "at most 3".
    pub(super) text: String,
    pub(super) is_exceeded: bool,
}

/// One benchmark result. Numbers are kept as strings, because the benchmark chooses their precision and may
/// report a range.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Figure {
    /// What was measured.
    pub(super) what: String,
    /// The unit of `baseline` and `conclave`.
    pub(super) unit: String,
    pub(super) baseline: String,
    pub(super) conclave: String,
    /// `conclave` divided by `baseline`.
    pub(super) ratio: String,
    /// The performance target, if any. A goal is kept even while it is being missed.
    pub(super) goal: Option<Goal>,
    /// The upper limit, if any. Only counts have a budget.
    pub(super) budget: Option<Budget>,
    /// Whether the result is slower than that of the commit given with `--against`.
    pub(super) is_slower: bool,
}

impl Figure {
    /// Parses one JSON line of benchmark output. Fails if the line is not a result.
    pub(super) fn parse(line: &str) -> anyhow::Result<Self> {
        serde_json::from_str(line)
            .map_err(|error| anyhow::anyhow!("cannot parse {line:?} as a figure: {error}"))
    }

    /// Whether this result should fail the command. A missed goal is not a failure, because the machine may
    /// simply be slow.
    pub(super) fn is_regression(&self) -> bool {
        self.is_slower || self.budget.as_ref().is_some_and(|budget| budget.is_exceeded)
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{}: baseline {}, Conclave {} {}, ratio {}",
            self.what, self.baseline, self.conclave, self.unit, self.ratio
        )?;
        if let Some(goal) = &self.goal {
            write!(formatter, ", the goal is {}", goal.text)?;
        }
        if let Some(budget) = &self.budget {
            write!(formatter, ", the budget is {}", budget.text)?;
        }
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::{
        Verdict::{Met, Missed, Mixed},
        *,
    };

    const LINE: &str = r#"{"what":"w","unit":"u","baseline":"1","conclave":"2","ratio":"2.00","goal":{"text":"at most 1","verdict":"missed"},"budget":null,"isSlower":false}"#;

    /// Returns a result for use in tests. It has the goal "at most 1" if `goal` is `Some`, and the budget "at
    /// most 3" if `is_exceeded` is `Some`.
    pub(in crate::bench) fn figure(goal: Option<Verdict>, is_exceeded: Option<bool>) -> Figure {
        Figure {
            what: "w".into(),
            unit: "u".into(),
            baseline: "1".into(),
            conclave: "2".into(),
            ratio: "2.00".into(),
            goal: goal.map(|verdict| Goal {
                text: "at most 1".into(),
                verdict,
            }),
            budget: is_exceeded.map(|is_exceeded| Budget {
                text: "at most 3".into(),
                is_exceeded,
            }),
            is_slower: false,
        }
    }

    #[test]
    fn parse_reads_the_goal_and_budget_from_a_json_line() -> anyhow::Result<()> {
        assert_eq!(Figure::parse(LINE)?, figure(Some(Missed), None));
        let over = LINE.replace("null", r#"{"text":"at most 3","isExceeded":true}"#);
        assert_eq!(Figure::parse(&over)?, figure(Some(Missed), Some(true)));
        Ok(())
    }

    #[test]
    fn only_an_exceeded_budget_or_a_slowdown_is_a_regression() {
        for goal in [Some(Met), Some(Mixed), Some(Missed), None] {
            assert!(!figure(goal, None).is_regression(), "{goal:?}");
            assert!(!figure(goal, Some(false)).is_regression(), "{goal:?}");
            assert!(figure(goal, Some(true)).is_regression(), "{goal:?}");
        }
        let slower = Figure {
            is_slower: true,
            ..figure(None, Some(false))
        };
        assert!(slower.is_regression());
    }

    #[test]
    fn parse_rejects_invalid_json_and_names_a_missing_field() {
        let error = Figure::parse(&LINE.replace("ratio\"", "rate\"")).expect_err("no ratio");
        assert!(error.to_string().contains("`ratio`"), "{error}");
        assert!(Figure::parse("words").is_err());
    }
}
