//! Compares our MLS parser with openmls on corrupted and unusual inputs.
//!
//! The only disagreements allowed are the known differences D1 to D8, which are listed in
//! `conclave_envelope::key_package` and recognised by [`explain`]. Any other disagreement fails the test and
//! prints the input. For a long run, set `CONCLAVE_ORACLE_RUNS` and `CONCLAVE_ORACLE_SEED`.

mod explain;
mod fixtures;
mod odd_packages;
mod random;
mod verdict;

use std::{
    collections::BTreeMap,
    fmt,
    time::{SystemTime, UNIX_EPOCH},
};

use conclave_envelope::key_package::builder;
use random::Random;

/// The results of comparing our parser with openmls on a series of inputs.
#[derive(Clone, Debug, Default)]
struct Report {
    /// The number of inputs that both parsers accepted.
    both_accept: usize,
    /// The number of inputs that both parsers rejected for the same reason.
    both_reject: usize,
    /// The number of disagreements for each known difference.
    differences: BTreeMap<&'static str, usize>,
    /// The disagreements that match no known difference, each with both verdicts and the input in
    /// hexadecimal.
    unexplained: Vec<String>,
}

impl Report {
    fn record(
        &mut self,
        input: &[u8],
        ours: verdict::Verdict,
        theirs: verdict::Verdict,
        why: Option<&'static str>,
    ) {
        if ours == theirs {
            if matches!(ours, verdict::Verdict::Accepted(_)) {
                self.both_accept += 1;
            } else {
                self.both_reject += 1;
            }
        } else if let Some(why) = why {
            *self.differences.entry(why).or_default() += 1;
        } else {
            let hex: String = input.iter().map(|byte| format!("{byte:02x}")).collect();
            self.unexplained
                .push(format!("ours {ours:?}, theirs {theirs:?}: {hex}"));
        }
    }
}

impl fmt::Display for Report {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            out,
            "{} accepted by both, {} refused by both, differences {:?}, {} unexplained",
            self.both_accept,
            self.both_reject,
            self.differences,
            self.unexplained.len()
        )
    }
}

/// Compares our parser with openmls on randomly corrupted group messages.
#[must_use]
fn compare_group_messages(seed: u64, runs: usize) -> Report {
    let fixtures = fixtures::group_messages();
    let mut random = Random::new(seed);
    let mut report = Report::default();
    for _ in 0..runs {
        let fixture = random.pick(&fixtures);
        let input = random.damage(fixture);
        let ours = verdict::check_group_message(&input);
        let theirs = verdict::check_group_message_with_openmls(&input);
        report.record(
            &input,
            ours,
            theirs,
            explain::group_message_difference(&input, ours, theirs),
        );
    }
    report
}

/// Compares our parser with openmls on randomly corrupted key packages, and on correctly signed ones with
/// unusual fields.
#[must_use]
fn compare_key_packages(seed: u64, runs: usize) -> Report {
    let fixtures = fixtures::key_packages();
    let now_seconds = now_seconds();
    let mut random = Random::new(seed);
    let mut report = Report::default();
    for run in 0..runs {
        let input = match run % 2 {
            0 => {
                let fixture = random.pick(&fixtures);
                random.damage(fixture)
            }
            _ => odd_packages::generate(&mut random, now_seconds),
        };
        let ours = verdict::check_key_package(&input, now_seconds);
        let theirs = verdict::check_key_package_with_openmls(&input);
        report.record(
            &input,
            ours,
            theirs,
            explain::key_package_difference(&input, ours, theirs),
        );
    }
    report
}

/// Returns the real time in Unix seconds, because openmls checks lifetimes against the system clock.
#[must_use]
fn now_seconds() -> u64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(0, |since| since.as_secs())
}

/// Parses the environment variable `name`, returning `None` if it is unset or invalid.
fn env_number<T: std::str::FromStr>(name: &str) -> Option<T> {
    std::env::var(name).ok()?.parse().ok()
}

fn run_count() -> usize {
    env_number("CONCLAVE_ORACLE_RUNS").unwrap_or(6000)
}

fn assert_explained(report: &Report, seed: u64) {
    assert!(
        report.unexplained.is_empty(),
        "seed {seed}: {report}\n{}",
        report.unexplained.join("\n")
    );
    assert!(report.both_accept > 0 && report.both_reject > 0, "{report}");
}

// API-230
#[test]
fn group_message_parsing_matches_openmls_except_for_known_differences() {
    let seed = env_number("CONCLAVE_ORACLE_SEED").unwrap_or(1);
    assert_explained(&compare_group_messages(seed, run_count()), seed);
}

// API-230, API-235
#[test]
fn key_package_validation_matches_openmls_except_for_known_differences() {
    let seed = env_number("CONCLAVE_ORACLE_SEED").unwrap_or(2);
    let report = compare_key_packages(seed, run_count());
    assert_explained(&report, seed);
    for named in ["D1", "D2", "D3", "D5", "D6"] {
        let met = report
            .differences
            .keys()
            .any(|difference| difference.starts_with(named));
        assert!(met, "{named} is met: {report}");
    }
}
