//! Runs both simulations on fixed seeds, and the backend's behaviour tests. They are one program, because each program
//! takes long to compile. Only `cargo xtask test --all` runs the modules named `thorough`.

mod backend;
mod behaviour;
mod command_line;
mod conversation;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;
