//! The launcher behind `cargo xtask`. It compiles xtask while reporting progress, and then runs it.
//!
//! xtask takes about a minute to compile and cannot print anything in the meantime. This crate has no
//! dependencies, so it starts immediately.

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

/// Tells the user to build in WSL. xtask needs process groups and signals, so it would otherwise fail to
/// compile with unhelpful errors.
#[cfg(not(unix))]
fn main() -> ExitCode {
    eprintln!(
        "Conclave does not build on Windows. Clone and build it in WSL: https://learn.microsoft.com/windows/wsl/install"
    );
    ExitCode::FAILURE
}
