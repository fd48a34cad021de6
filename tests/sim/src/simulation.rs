//! The interface that both simulations implement, and the function that runs a seed and builds its
//! [`Report`].

use std::panic::{AssertUnwindSafe, catch_unwind};

use clap::{Args, Parser, ValueEnum};

use crate::report::{Outcome, Report, Violation};

/// A simulation, implemented by the type of its command line options.
pub trait Simulation: Args + Sync {
    /// The simulation's name on the command line.
    const NAME: &str;

    /// The regression seeds, which have failed in the past. Each line contains a seed, its options, and a `#`
    /// comment with the reason for the failure.
    const KEPT_SEEDS: &str;

    /// Returns the name and value of each command-line option. The value is `None` if the option has its
    /// default.
    fn arguments(&self) -> Vec<(&'static str, Option<String>)>;

    /// Runs one seed and checks its history.
    fn run(&self, seed: u64) -> Outcome;
}

/// Runs one seed. A panic is reported as a violation.
#[must_use]
pub fn simulate<S: Simulation>(seed: u64, options: &S) -> Report {
    let outcome = catch_unwind(AssertUnwindSafe(|| options.run(seed))).unwrap_or_else(|panic| Outcome {
        setup: "not finished".to_owned(),
        counts: Vec::new(),
        violations: vec![Violation::from_panic(&*panic)],
        history: None,
    });
    let mut replay_command = format!("cargo xtask sim {} --replay {seed}", S::NAME);
    for (name, value) in options.arguments() {
        replay_command.extend(value.map(|value| format!(" --{name} {value}")));
    }
    Report {
        seed,
        replay_command,
        outcome,
    }
}

/// Returns the regression seeds, each with its options.
///
/// # Panics
/// If a line of [`Simulation::KEPT_SEEDS`] cannot be parsed.
#[must_use]
pub fn kept_seeds<S: Simulation>() -> Vec<(u64, S)> {
    #[derive(Parser)]
    #[command(no_binary_name = true)]
    struct Line<S: Args> {
        seed: u64,
        #[command(flatten)]
        options: S,
    }

    S::KEPT_SEEDS
        .lines()
        .filter_map(|line| line.split('#').next())
        .filter(|line| !line.trim().is_empty())
        .map(|line| match Line::try_parse_from(line.split_whitespace()) {
            Ok(Line { seed, options }) => (seed, options),
            Err(error) => panic!("cannot parse the kept seed {line:?}: {error}"),
        })
        .collect()
}

/// Returns the command-line name of a fault, a bug or a workload, such as `torn-transactions`.
pub(crate) fn cli_name(value: impl ValueEnum) -> String {
    let value = value.to_possible_value().expect("no variant is skipped");
    value.get_name().to_owned()
}
