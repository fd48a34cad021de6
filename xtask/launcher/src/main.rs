//! The program behind `cargo xtask`: compiles xtask, reports the progress, and runs it.
//!
//! xtask cannot print anything during the minute in which it is compiled. This crate has no dependencies, so
//! it starts at once.

#[cfg(unix)]
mod unix;

use std::process::ExitCode;

#[cfg(unix)]
fn main() -> ExitCode {
    if let Err(error) = unix::launch() {
        eprintln!("error: xtask cannot be started: {error}");
    }
    ExitCode::FAILURE
}

/// xtask needs process groups and signals, so it would fail to compile, with errors that give no advice.
#[cfg(not(unix))]
fn main() -> ExitCode {
    eprintln!(
        "Conclave does not build on Windows. Clone and build it in WSL: https://learn.microsoft.com/windows/wsl/install"
    );
    ExitCode::FAILURE
}
