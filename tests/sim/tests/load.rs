//! Holds what decision 0004 says about the Sequencer, at an eighth of its size. All times are virtual.

use clap::Parser as _;
use conclave_sim::backend::load::{LoadOptions, LoadReport};

/// The time in which the Sequencer serves each shard once.
const ROUND_MS: f64 = 64.0;

fn run(options: &str) -> LoadReport {
    let line = format!("load --users 125000 --shards 8 --sequencer-rate 125 --publishes 600 {options}");
    let load = LoadOptions::parse_from(line.split_whitespace());
    load.run().next().expect("one run")
}

#[test]
fn at_five_times_the_sequencers_rate_batches_grow_and_a_publish_waits_two_rounds_at_most() {
    let figures = run("");
    assert_eq!(figures.failures, 0);
    assert!(figures.batch > 4.5, "{figures:?}");
    assert!(figures.median_ms > ROUND_MS, "{figures:?}");
    // The rest is for the network.
    assert!(figures.p99_ms < 2.2 * ROUND_MS, "{figures:?}");
}
