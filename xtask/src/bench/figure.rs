//! Parses and formats one benchmark result.

use std::fmt;

use serde::Deserialize;

/// How the runs of a measurement compare with a limit.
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

/// A goal or a guard. It applies to the ratio, or to the value if there is no baseline.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(super) struct Limit {
    /// The limit in words, such as "at most 1.5".
    pub(super) text: String,
    /// Whether the runs met it.
    pub(super) verdict: Verdict,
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
    /// What we want. It stays while it is missed.
    pub(super) goal: Option<Limit>,
    /// A limit near an earlier measurement, which catches a slowdown.
    pub(super) guard: Option<Limit>,
}

impl Figure {
    /// Parses one JSON line of benchmark output. Fails if the line is not a result.
    pub(super) fn read(line: &str) -> anyhow::Result<Self> {
        serde_json::from_str(line)
            .map_err(|error| anyhow::anyhow!("cannot parse {line:?} as a figure: {error}"))
    }

    /// Whether at least one run met the guard, or the goal if there is no guard.
    ///
    /// A guard stands beside a goal that is known to be missed. If that goal failed every run, nobody would notice a slowdown.
    pub(super) fn is_good_enough(&self) -> bool {
        let limit = self.guard.as_ref().or(self.goal.as_ref());
        limit.is_none_or(|limit| limit.verdict != Verdict::Missed)
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            formatter,
            "{}: baseline {}, Conclave {} {}, ratio {}",
            self.what, self.baseline, self.conclave, self.unit, self.ratio
        )?;
        for (name, limit) in [("goal", &self.goal), ("guard", &self.guard)] {
            if let Some(limit) = limit {
                write!(formatter, ", the {name} is {}", limit.text)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::{
        Verdict::{Met, Missed, Straddled},
        *,
    };

    const LINE: &str = r#"{"what":"w","unit":"u","baseline":"1","conclave":"2","ratio":"2.00","goal":{"text":"at least 3","verdict":"missed"},"guard":null}"#;

    /// A figure whose goal of 3 and guard of 1 have these verdicts.
    pub(in crate::bench) fn figure(goal: Option<Verdict>, guard: Option<Verdict>) -> Figure {
        let limit = |least: u8, verdict| Limit {
            text: format!("at least {least}"),
            verdict,
        };
        Figure {
            what: "w".into(),
            unit: "u".into(),
            baseline: "1".into(),
            conclave: "2".into(),
            ratio: "2.00".into(),
            goal: goal.map(|verdict| limit(3, verdict)),
            guard: guard.map(|verdict| limit(1, verdict)),
        }
    }

    #[test]
    fn a_line_is_read_with_its_limits() -> anyhow::Result<()> {
        assert_eq!(Figure::read(LINE)?, figure(Some(Missed), None));
        let guarded = LINE.replace("null", r#"{"text":"at least 1","verdict":"straddled"}"#);
        assert_eq!(Figure::read(&guarded)?, figure(Some(Missed), Some(Straddled)));
        Ok(())
    }

    #[test]
    fn without_a_guard_a_figure_fails_if_every_run_misses_its_goal() {
        assert!(!figure(Some(Missed), None).is_good_enough());
        for goal in [Some(Met), Some(Straddled), None] {
            assert!(figure(goal, None).is_good_enough(), "{goal:?}");
        }
    }

    #[test]
    fn with_a_guard_a_figure_fails_if_every_run_breaks_that_guard() {
        for goal in [Some(Missed), None] {
            assert!(!figure(goal, Some(Missed)).is_good_enough(), "{goal:?}");
            assert!(figure(goal, Some(Straddled)).is_good_enough(), "{goal:?}");
            assert!(figure(goal, Some(Met)).is_good_enough(), "{goal:?}");
        }
    }

    #[test]
    fn a_line_that_lacks_something_is_refused_by_its_name() {
        let error = Figure::read(&LINE.replace("ratio\"", "rate\"")).expect_err("no ratio");
        assert!(error.to_string().contains("`ratio`"), "{error}");
        assert!(Figure::read("words").is_err());
    }
}
