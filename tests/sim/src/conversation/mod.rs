//! Simulates conversations: several engines with their stores, one Router, and injected faults. Everything
//! runs in one thread under virtual time (docs/decisions/0005-deterministic-simulation.md).
//!
//! - `world`: the event queue; `shell`, `timers`: run each engine; `network`: connects the engines to the
//!   Router;
//! - `member`, `router`, `agents`: the participants; `crypto_cache`: results that members share, for speed;
//! - [`faults`], `chaos`: injected faults; [`bugs`], `planted_bugs`: planted bugs; `adversary`: Byzantine
//!   members;
//! - `damage`: opens engines on damaged copies of the stores;
//! - `strangers`: attackers outside the conversations; `copied_store`: two endpoints with the same key;
//! - `visits`: members that are never online together; `sleepers`: programs woken by webhooks;
//!   `false_notices`: a member that publishes false post notices;
//! - `churn`: members that go offline in the middle of a post, while envelopes expire;
//! - `crowd`: a program that loads its conversations on demand;
//! - `topics`: inspects the encrypted topics on behalf of the checkers and the attackers;
//! - `history`: the recorded events; [`checkers`]: the invariants they must satisfy;
//! - [`simulation`], `end`: run one seed; `timeline`: formats its history.

mod absence;
mod adversary;
mod agents;
pub mod bugs;
mod chaos;
pub mod checkers;
mod churn;
mod copied_store;
mod crowd;
mod crypto_cache;
mod damage;
mod end;
mod false_notices;
pub mod faults;
mod history;
mod member;
mod network;
mod planted_bugs;
mod router;
mod shell;
pub mod simulation;
mod sleepers;
mod strangers;
mod timeline;
mod timers;
mod topics;
mod visits;
mod world;
