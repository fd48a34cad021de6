//! Measures the cost of validation relative to its cryptography, in WebAssembly compiled like the Worker.
//!
//! `tests/bench/verification.mjs` alternates between each case and its floor, a baseline that runs only the same cryptography
//! on the same bytes. The exports take only numbers, so the module needs no glue code or imports.
#![allow(
    unsafe_code,
    reason = "a name that is exported as it is written is declared unsafe"
)]

mod cases;
mod refusals;

use std::cell::RefCell;

use cases::Case;

thread_local! {
    static CASE: RefCell<Option<Box<dyn Case>>> = const { RefCell::new(None) };
}

/// Selects the case to measure, by its number in [`cases::of`].
/// Returns whether the case exists.
#[unsafe(no_mangle)]
pub extern "C" fn prepare(number: u32) -> bool {
    let case = cases::of(number);
    let is_one = case.is_some();
    CASE.with(|current| *current.borrow_mut() = case);
    is_one
}

/// Runs only the selected case's cryptography, `rounds` times.
#[unsafe(no_mangle)]
pub extern "C" fn floor(rounds: u32) {
    run(rounds, |case| case.floor());
}

/// Runs the selected case's whole operation, `rounds` times.
#[unsafe(no_mangle)]
pub extern "C" fn act(rounds: u32) {
    run(rounds, |case| case.act());
}

fn run(rounds: u32, mut round: impl FnMut(&mut dyn Case)) {
    CASE.with(|current| {
        if let Some(case) = current.borrow_mut().as_mut() {
            for _ in 0..rounds {
                round(case.as_mut());
            }
        }
    });
}
