//! Simulates conversations: several engines with their stores, one Router, and injected faults. Everything runs
//! in one thread under virtual time (docs/decisions/0011-conversation-simulation.md).
//!
//! - `world`: the event queue; `shell`: runs each engine; `network`: connects the engines to the Router;
//! - `member`, `router`, `agents`: the participants; `crypto_cache`: results that members share, for speed;
//! - [`faults`], `chaos`: injected faults; [`bugs`], `planted`: planted bugs; `adversary`: Byzantine members;
//! - `strangers`: attackers outside the conversations; `copied_store`: two endpoints with one key;
//! - `topics`: looks into the encrypted topics, for the checkers and the attackers;
//! - `history`: the recorded events; [`checkers`]: the invariants they must satisfy;
//! - [`simulation`], `end`: runs one seed; `timeline`: formats its history.

mod adversary;
mod agents;
pub mod bugs;
mod chaos;
pub mod checkers;
mod copied_store;
mod crypto_cache;
mod end;
pub mod faults;
mod history;
mod member;
mod network;
mod planted;
mod router;
mod shell;
pub mod simulation;
mod strangers;
mod timeline;
mod topics;
mod world;
