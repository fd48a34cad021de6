//! Simulates a whole backend deployment, its clients and the faults between them, in one thread with virtual
//! time (docs/decisions/0005-deterministic-simulation.md).
//!
//! - `world`, `object`, `object_run`, `alarm`, `sockets`, `storage`, `object_runtime`, `pipe`: the simulated
//!   platform and its faults; `edge`: the Workers;
//! - `bucket`, `archive`: the simulated bucket, and the settings and checks for archiving old bodies;
//! - `reshard`: an operator who adds shards while the clients are running; `reshard_faults`: the timing of
//!   faults during a reshard; `reshard_checks`: checks that each row is on the right shard;
//! - [`receivers`]: the simulated webhooks and push services; `pushes`: the workload and checks for push
//!   notifications; `registry`: which agents are retired or suspended;
//! - [`faults`], [`bugs`], `planted_bugs`, `chaos`: injected faults and planted bugs;
//! - [`scripted_deployment`], `fault_script`: the same simulated platform, driven by a test; [`recorded`]:
//!   checks histories recorded from a real deployment;
//! - `client`, `reader`, `subscriber`, `workload`, `identity_races`, `sweep`, `envelopes`: the clients and
//!   their requests; [`signer`]: signs envelopes for the newest edition of XMTP's wire format;
//! - `history`, `subscription`: the recorded responses; [`checkers`]: the invariants they must satisfy;
//! - [`load`], `speeds`: latency measurements with many users and no faults;
//! - [`simulation`]: runs one seed; `timeline`: formats its history.

mod alarm;
mod archive;
mod bucket;
pub mod bugs;
mod cancellation;
mod chaos;
pub mod checkers;
mod client;
mod edge;
mod envelopes;
mod fault_script;
pub mod faults;
mod history;
mod identity_races;
pub mod load;
mod object;
mod object_run;
mod object_runtime;
mod pipe;
mod planted_bugs;
mod pushes;
mod reader;
pub mod receivers;
pub mod recorded;
mod registry;
mod reshard;
mod reshard_checks;
mod reshard_faults;
pub mod scripted_deployment;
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
