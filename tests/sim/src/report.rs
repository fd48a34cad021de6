//! The result of one seed, the totals of many seeds, and how both are printed.

use std::{any::Any, collections::BTreeMap, fmt};

/// The most violations that a report prints.
const VIOLATIONS_MAX: usize = 8;
/// The most lines of history that a report prints for one violation.
const LINES_MAX: usize = 40;

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The checker that found it.
    pub checker: &'static str,
    /// What the checker saw.
    pub text: String,
    /// The sequence ids involved, if any. The report prints the requests that saw them.
    pub ids: Vec<u64>,
}

impl Violation {
    /// The simulated code panicked with this payload.
    pub(crate) fn from_panic(payload: &(dyn Any + Send)) -> Self {
        let text = payload
            .downcast_ref::<String>()
            .map(String::as_str)
            .or_else(|| payload.downcast_ref::<&str>().copied());
        Self {
            checker: "panics",
            text: text.unwrap_or("a panic without a message").to_owned(),
            ids: Vec::new(),
        }
    }
}

/// A history as text. Formatting is slow, so it is done only for a failure or a replay.
pub(crate) trait Timeline {
    /// Each event with its virtual time in nanoseconds, in any order.
    fn events(&self) -> Vec<(u64, String)>;

    /// One entry for each stream, with all of its frames.
    fn streams(&self) -> Vec<String> {
        Vec::new()
    }

    /// The entries that mention one of these sequence ids.
    fn entries_mentioning(&self, _ids: &[u64]) -> Vec<String> {
        Vec::new()
    }
}

/// What a simulation returns for one seed.
pub struct Outcome {
    /// The size of the simulated system, such as "4 shards".
    pub setup: String,
    /// Named figures, such as the number of requests. [`Totals`] adds them up.
    pub counts: Vec<(String, u64)>,
    /// Empty if the seed passed.
    pub violations: Vec<Violation>,
    /// `None` if a panic destroyed the history.
    pub(crate) history: Option<Box<dyn Timeline>>,
}

/// The result of one seed. Prints as its violations and the command that replays it.
pub struct Report {
    /// The seed.
    pub seed: u64,
    /// The command that runs this seed again and prints its whole history.
    pub replay_command: String,
    /// What the simulation returned.
    pub outcome: Outcome,
}

impl Report {
    /// Whether no checker found a violation.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.outcome.violations.is_empty()
    }

    /// All events in order of time, then all streams.
    #[must_use]
    pub fn whole_history(&self) -> String {
        let Some(history) = &self.outcome.history else {
            return String::new();
        };
        let mut events = history.events();
        events.sort_by_key(|(at_ns, _)| *at_ns);
        events
            .into_iter()
            .map(|(at_ns, text)| format!("{:>12.3} ms {text}", at_ns as f64 / 1e6))
            .chain(history.streams())
            .map(|line| line + "\n")
            .collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let setup = self.outcome.setup.trim();
        let violations = &self.outcome.violations;
        writeln!(
            out,
            "seed {}, {setup}: {} violations",
            self.seed,
            violations.len()
        )?;
        for violation in violations.iter().take(VIOLATIONS_MAX) {
            writeln!(out, "  {}: {}", violation.checker, violation.text)?;
            let history = self.outcome.history.iter();
            let lines = history.flat_map(|history| history.entries_mentioning(&violation.ids));
            for line in lines.take(LINES_MAX) {
                writeln!(out, "    {line}")?;
            }
        }
        writeln!(out, "replay: {}", self.replay_command)
    }
}

/// The sums over many seeds. Prints one line for each setup.
#[derive(Debug, Default)]
pub struct Totals {
    /// How many seeds ran.
    pub seeds: usize,
    /// How many of them failed.
    pub failures: usize,
    counts: BTreeMap<String, BTreeMap<String, u64>>,
}

impl Totals {
    /// Adds one seed.
    pub fn add(&mut self, report: &Report) {
        self.seeds += 1;
        self.failures += usize::from(!report.passed());
        let verdict = if report.passed() {
            "seeds passed"
        } else {
            "seeds failed"
        };
        let sums = self.counts.entry(report.outcome.setup.clone()).or_default();
        *sums.entry(verdict.to_owned()).or_default() += 1;
        for (name, count) in &report.outcome.counts {
            *sums.entry(name.clone()).or_default() += count;
        }
    }
}

impl fmt::Display for Totals {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (setup, sums) in &self.counts {
            let sums: Vec<_> = sums.iter().map(|(name, sum)| format!("{sum} {name}")).collect();
            writeln!(out, "{setup}: {}", sums.join(", "))?;
        }
        write!(out, "{} seeds, {} failed", self.seeds, self.failures)
    }
}
