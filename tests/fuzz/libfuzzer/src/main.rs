#![no_main]
//! Runs one `conclave-fuzz` target under libFuzzer. The target is selected with `CONCLAVE_FUZZ_TARGET`,
//! because libFuzzer parses the command line itself.

use std::sync::LazyLock;

use conclave_fuzz::{TARGETS, Target};

static TARGET: LazyLock<&Target> = LazyLock::new(|| {
    let name = std::env::var("CONCLAVE_FUZZ_TARGET").unwrap_or_default();
    let target = TARGETS.iter().find(|target| target.name == name);
    target.expect("CONCLAVE_FUZZ_TARGET names a target")
});

libfuzzer_sys::fuzz_target!(|data: &[u8]| (TARGET.run)(data));
