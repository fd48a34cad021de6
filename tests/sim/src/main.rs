//! The command-line interface of the simulations. `cargo xtask sim` builds this program and forwards its
//! arguments.
//!
//! The exit code is 0 if every seed passed, 1 if a seed failed, and 2 for invalid arguments.

use std::{ops::RangeInclusive, process::ExitCode, sync::Mutex, thread, time::Instant};

use clap::{Args, Parser};
use conclave_sim::{
    Simulation,
    backend::{
        self,
        load::{LoadOptions, LoadReport},
    },
    conversation, kept_seeds,
    report::Totals,
    simulate,
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const DEFAULT_SEEDS: RangeInclusive<u64> = 1..=2000;
/// The number of seeds to run between progress messages.
const PROGRESS_EVERY: usize = 250;

/// Deterministic simulation, replayable from a seed.
#[derive(Parser)]
#[command(bin_name = "cargo xtask sim")]
enum Command {
    /// Simulate the backend's objects, Workers and clients, with faults.
    Backend(RunArguments<backend::simulation::Options>),
    /// Simulate conversation engines, their stores and one Router, with faults and Byzantine members.
    Conversation(RunArguments<conversation::simulation::Options>),
    /// Measure publish latency when many shards share one Sequencer.
    Load(LoadOptions),
    /// Read the JSON history of a real deployment from standard input, and print one line per violation.
    CheckHistory,
}

#[derive(Args)]
struct RunArguments<S: Args> {
    /// The inclusive range of seeds to run [default: the regression seeds, then 1..2000].
    #[arg(long, value_name = "A..B", value_parser = parse_seeds)]
    seeds: Option<RangeInclusive<u64>>,
    /// Run one seed and print its whole history.
    #[arg(long, value_name = "SEED", conflicts_with = "seeds")]
    replay: Option<u64>,
    /// Continue after a seed fails.
    #[arg(long)]
    keep_going: bool,
    /// The number of seeds to run in parallel [default: one per core].
    #[arg(long, value_name = "N")]
    threads: Option<std::num::NonZeroUsize>,
    #[command(flatten)]
    options: S,
}

fn parse_seeds(text: &str) -> Result<RangeInclusive<u64>, &'static str> {
    let (first, last) = text.split_once("..").unwrap_or((text, text));
    match (first.parse(), last.trim_start_matches('=').parse()) {
        (Ok(first), Ok(last)) if first <= last => Ok(first..=last),
        _ => Err("expected a range such as 1..2000"),
    }
}

fn main() -> ExitCode {
    let passed = match Command::parse() {
        Command::Backend(arguments) => run(&arguments),
        Command::Conversation(arguments) => run(&arguments),
        Command::Load(load) => print_load(&load),
        Command::CheckHistory => return check_history(),
    };
    ExitCode::from(u8::from(!passed))
}

/// Runs the load simulation and prints its results. Returns whether every publish succeeded.
fn print_load(load: &LoadOptions) -> bool {
    println!("{}", LoadReport::HEAD);
    let mut failures = 0;
    for figures in load.run() {
        println!("{figures}");
        failures += figures.failures;
    }
    failures == 0
}

/// Checks the history on standard input. Returns exit code 1 if it has violations, and 2 if it cannot be
/// read.
fn check_history() -> ExitCode {
    match backend::recorded::check(std::io::stdin().lock()) {
        Ok(violations) => {
            for violation in &violations {
                println!("{}: {}", violation.checker, violation.text);
            }
            ExitCode::from(u8::from(!violations.is_empty()))
        }
        Err(error) => {
            eprintln!("cannot read the history: {error}");
            ExitCode::from(2)
        }
    }
}

/// Runs the selected seeds in parallel and prints the totals. Returns whether every seed passed.
fn run<S: Simulation>(arguments: &RunArguments<S>) -> bool {
    let (kept, range) = match (arguments.replay, arguments.seeds.clone()) {
        (Some(seed), _) => (Vec::new(), seed..=seed),
        (None, Some(range)) => (Vec::new(), range),
        (None, None) => (kept_seeds::<S>(), DEFAULT_SEEDS),
    };
    let kept = kept.iter().map(|(seed, options)| (*seed, options));
    let jobs = Mutex::new(kept.chain(range.map(|seed| (seed, &arguments.options))));
    let next_job = || jobs.lock().expect("no thread panicked").next();
    let totals = Mutex::new(Totals::default());
    let started = Instant::now();
    let work = || {
        while let Some((seed, options)) = next_job() {
            let report = simulate(seed, options);
            let mut totals = totals.lock().expect("no thread panicked");
            totals.add(&report);
            if arguments.replay.is_some() {
                println!("{}", report.whole_history());
            }
            if !report.passed() {
                println!("{report}");
            }
            if totals.failures > 0 && !arguments.keep_going {
                break;
            }
            if totals.seeds.is_multiple_of(PROGRESS_EVERY) {
                eprintln!("{} seeds in {:.0?}", totals.seeds, started.elapsed());
            }
        }
    };
    let threads = arguments.threads.or(thread::available_parallelism().ok());
    thread::scope(|scope| {
        for _ in 0..threads.map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    let totals = totals.into_inner().expect("no thread panicked");
    println!("{totals}, in {:.1?}", started.elapsed());
    totals.failures == 0
}
