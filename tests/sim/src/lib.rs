#![forbid(unsafe_code)]
//! Deterministic simulation of the backend and of conversations, with faults, replayable from a seed.
//!
//! [`executor`] and [`random`] provide one thread, virtual time and seeded choices. [`backend`] simulates
//! `topiclog`, and [`conversation`] simulates the conversation engine. Both implement [`Simulation`]; start
//! at [`simulate`].

pub mod backend;
pub mod conversation;
pub mod executor;
pub mod fault_set;
pub mod random;
pub mod report;
mod simulation;

pub use simulation::{Simulation, kept_seeds, simulate};
