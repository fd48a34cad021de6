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
    Mixed,
    /// Every run missed it.
    Missed,
}

/// What we want. It applies to the ratio, or to the value if there is no baseline.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Goal {
    /// The goal in words, such as "at most 1.5".
    pub(super) text: String,
    /// Whether the runs met it.
    pub(super) verdict: Verdict,
}

/// An upper limit for a count. `tests/bench/support/limits.mjs` refuses one for a time.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Budget {
    /// The budget in words, such as "at most 3".
    pub(super) text: String,
    /// Whether the count was above it.
    pub(super) is_exceeded: bool,
}

/// One benchmark result. Numbers stay as text, because the benchmark chooses their precision, and may give a
/// range.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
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
    /// It stays while it is missed.
    pub(super) goal: Option<Goal>,
    /// Only a count has one.
    pub(super) budget: Option<Budget>,
    /// Whether `--against` shows a slowdown.
    pub(super) is_slower: bool,
}

impl Figure {
    /// Parses one JSON line of benchmark output. Fails if the line is not a result.
    pub(super) fn parse(line: &str) -> anyhow::Result<Self> {
        serde_json::from_str(line)
            .map_err(|error| anyhow::anyhow!("cannot parse {line:?} as a figure: {error}"))
    }

    /// Whether this result makes the command fail. A missed goal does not, because a slow machine can cause
    /// that.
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

    /// A figure with a goal of 1 and a budget of 3, each only if its verdict is given.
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
    fn a_line_is_read_with_its_limits() -> anyhow::Result<()> {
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
    fn a_line_that_lacks_something_is_rejected_by_its_name() {
        let error = Figure::parse(&LINE.replace("ratio\"", "rate\"")).expect_err("no ratio");
        assert!(error.to_string().contains("`ratio`"), "{error}");
        assert!(Figure::parse("words").is_err());
    }
}
