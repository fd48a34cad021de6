//! Runs both simulations on fixed seeds, and the backend's behaviour tests. They are one program, because each program
//! takes long to compile. Only `cargo xtask test --all` runs the modules named `thorough`.

mod backend;
mod behaviour;
mod command_line;
mod conversation;

/// How many times the usual number of seeds to run: `CONCLAVE_TEST_SCALE`, or 1 (decision 0044).
fn scale() -> u64 {
    std::env::var("CONCLAVE_TEST_SCALE").map_or(1, |text| text.parse().expect("the scale is a whole number"))
}

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
