//! Checks the claims that decision 0004 makes about the Sequencer, at one eighth of the scale. All times are
//! virtual.

use clap::Parser as _;
use conclave_sim::backend::load::{LoadOptions, LoadReport};

/// The time that the Sequencer takes to serve every shard once.
const ROUND_MS: f64 = 64.0;

fn run(options: &str) -> LoadReport {
    let line = format!("load --users 125000 --shards 8 --sequencer-rate 125 --publishes 600 {options}");
    let load = LoadOptions::parse_from(line.split_whitespace());
    load.run().next().expect("one run")
}

#[test]
fn publishes_at_five_times_the_sequencer_call_rate_are_batched_and_keep_p99_latency_bounded() {
    let figures = run("");
    assert_eq!(figures.failures, 0);
    assert!(figures.batch > 4.5, "{figures:?}");
    assert!(figures.median_ms > ROUND_MS, "{figures:?}");
    // The extra 0.2 rounds allow for network latency.
    assert!(figures.p99_ms < 2.2 * ROUND_MS, "{figures:?}");
}
