//! Simulation of the backend: a whole deployment, its clients, and everything that can go wrong between them,
//! in one thread under virtual time (docs/decisions/0005-simulation.md).
//!
//! - `world`, `object`, `run`, `alarm`, `sockets`, `storage`, `machine`, `pipe`: the simulated platform and
//!   its faults; `edge`: the Workers;
//! - `bucket`, `archive`: the simulated bucket, and the settings and checks for moving old bodies;
//! - `reshard`: an operator who adds shards while the clients work; `reshard_faults`: when faults strike
//!   then; `shares`: checks the rows;
//! - [`receivers`]: the simulated webhooks and push services; `pushes`: the workload and the checks for push;
//! - [`faults`], [`bugs`], `planted`, `chaos`: injected faults and planted bugs;
//! - [`scripted`], `script`: the same machine, driven by a test; [`recorded`]: checks histories of a real
//!   deployment;
//! - `client`, `reader`, `subscriber`, `workload`, `contest`, `sweep`, `envelopes`: the clients and their
//!   requests;
//!   [`signer`]: signs envelopes of the newest edition;
//! - `history`, `subscription`: the recorded responses; [`checkers`]: the invariants they must satisfy;
//! - [`load`], `speeds`: the waiting times of many users, without faults;
//! - [`simulation`]: runs one seed; `timeline`: formats its history.

mod alarm;
mod archive;
mod bucket;
pub mod bugs;
mod cancellation;
mod chaos;
pub mod checkers;
mod client;
mod contest;
mod edge;
mod envelopes;
pub mod faults;
mod history;
pub mod load;
mod machine;
mod object;
mod pipe;
mod planted;
mod pushes;
mod reader;
pub mod receivers;
pub mod recorded;
mod reshard;
mod reshard_faults;
mod run;
mod script;
pub mod scripted;
mod shares;
pub mod signer;
pub mod simulation;
mod sockets;
mod speeds;
mod storage;
mod subscriber;
mod subscription;
mod sweep;
mod timeline;
mod workload;
mod world;
