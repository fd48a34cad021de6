//! The result of one seed, the totals of many seeds, and how both are printed.

use std::{any::Any, collections::BTreeMap, fmt};

/// The maximum number of violations that a report prints.
const VIOLATIONS_MAX: usize = 8;
/// The maximum number of history lines that a report prints for one violation.
const LINES_MAX: usize = 40;

/// A broken invariant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Violation {
    /// The name of the checker that found the violation.
    pub checker: &'static str,
    /// A description of the violation.
    pub text: String,
    /// The sequence ids involved, if any. The report prints the history entries that mention them.
    pub ids: Vec<u64>,
}

impl Violation {
    /// Creates a violation from the payload of a panic in the simulated code.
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

/// A history that can be formatted as text. Formatting is slow, so it is done only for a failure or a replay.
pub(crate) trait Timeline {
    /// Returns each event with its virtual time in nanoseconds, in any order.
    fn events(&self) -> Vec<(u64, String)>;

    /// Returns one entry per stream, listing all of its frames.
    fn streams(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the entries that mention any of the given sequence ids.
    fn entries_mentioning(&self, _ids: &[u64]) -> Vec<String> {
        Vec::new()
    }
}

/// What a simulation returns for one seed.
pub struct Outcome {
    /// The size of the simulated system, such as "4 shards".
    pub setup: String,
    /// Named counters, such as the number of requests. [`Totals`] sums them across seeds.
    pub counts: Vec<(String, u64)>,
    /// The violations that the checkers found. Empty if the seed passed.
    pub violations: Vec<Violation>,
    /// The run's history, or `None` if it was lost in a panic.
    pub(crate) history: Option<Box<dyn Timeline>>,
}

/// The result of one seed. Its `Display` output lists the violations and the command that replays the seed.
pub struct Report {
    /// The seed that was run.
    pub seed: u64,
    /// The command that runs this seed again and prints its whole history.
    pub replay_command: String,
    /// The outcome of the simulation.
    pub outcome: Outcome,
}

impl Report {
    /// Returns true if no checker found a violation.
    #[must_use]
    pub fn passed(&self) -> bool {
        self.outcome.violations.is_empty()
    }

    /// Formats the full history: all events in chronological order, followed by all streams.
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

/// Counters summed over many seeds. Its `Display` output has one line per [`Outcome::setup`].
#[derive(Debug, Default)]
pub struct Totals {
    /// The number of seeds that ran.
    pub seeds: usize,
    /// The number of seeds that failed.
    pub failures: usize,
    counts: BTreeMap<String, BTreeMap<String, u64>>,
}

impl Totals {
    /// Adds one seed's report to the totals.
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
