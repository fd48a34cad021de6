//! Prints progress lines with the elapsed seconds. They go to standard error, to keep standard output
//! machine-readable.

use std::{fmt::Display, sync::OnceLock, time::Instant};

use crate::output;

static START: OnceLock<Instant> = OnceLock::new();

/// Returns the number of seconds since the first progress line was printed.
fn elapsed_seconds() -> f64 {
    START.get_or_init(Instant::now).elapsed().as_secs_f64()
}

pub(crate) fn step(what: impl Display) {
    output::eprint(&format!("[{:6.1} s] {what}\n", elapsed_seconds()));
}

/// Prints an error and its causes, outermost first.
pub(crate) fn failure(error: &anyhow::Error) {
    output::eprint(&format!("error: {error}\n"));
    for cause in error.chain().skip(1) {
        for (index, line) in cause.to_string().lines().enumerate() {
            let prefix = if index == 0 { "  because: " } else { "           " };
            output::eprint(&format!("{prefix}{line}\n"));
        }
    }
}
