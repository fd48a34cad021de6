//! `cargo xtask`: the single entry point for building, running and testing Conclave. Start reading at the
//! `cli` module.
//!
//! Each command has its own module. This crate is not part of the product. Keep its dependencies to a
//! minimum, because it is the first thing a fresh machine compiles.

mod audit;
mod bench;
mod build;
mod children;
mod cli;
mod dev;
mod docs;
mod doctor;
mod folders;
mod fuzz;
mod lint;
mod lock;
mod output;
mod progress;
mod release;
mod sim;
mod stamp;
mod test;
mod threads;
mod tools;
mod workspace;

use std::process::ExitCode;

use clap::Parser as _;

fn main() -> ExitCode {
    let command = cli::Arguments::parse().command;
    let code = cli::run(command).unwrap_or_else(|error| {
        progress::failure(&error);
        ExitCode::FAILURE
    });
    children::kill_all();
    code
}
