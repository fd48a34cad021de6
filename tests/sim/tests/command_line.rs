//! Tests the exit codes of `conclave-sim`, which `cargo xtask sim mutants` relies on.

use std::process::Command;

fn exit_code(arguments: &str) -> Option<i32> {
    let mut program = Command::new(env!("CARGO_BIN_EXE_conclave-sim"));
    let output = program.args(arguments.split(' ')).output();
    output.expect("the program starts").status.code()
}

#[test]
fn failed_seed_and_invalid_arguments_have_different_exit_codes() {
    assert_eq!(exit_code("backend --seeds 1..2"), Some(0));
    assert_eq!(exit_code("backend --seeds 1..100 --bug pages-cached"), Some(1));
    assert_eq!(exit_code("backend --seeds 2..1"), Some(2));
    assert_eq!(exit_code("conversation --faults fire"), Some(2));
}
