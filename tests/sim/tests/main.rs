//! Runs both simulations on fixed seeds, and the backend's behaviour tests. They share one test binary
//! because each binary is slow to compile. The quick run skips the modules named `thorough`.

mod backend;
mod behaviour;
mod command_line;
mod conversation;
mod load;

use std::{env, num::NonZeroU64};

/// Returns the multiplier for the number of seeds to run: `CONCLAVE_TEST_SCALE`, or 1 by default (decision
/// 0044).
fn scale() -> u64 {
    let text = env::var("CONCLAVE_TEST_SCALE").unwrap_or_else(|_| "1".to_owned());
    let scale: NonZeroU64 = text.parse().expect("the scale is a whole number, at least 1");
    scale.get()
}

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
