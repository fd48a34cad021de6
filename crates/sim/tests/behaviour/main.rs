//! Tests the backend through its RPCs on a deterministic platform, with one shard and with four.

mod associations;
mod boundary;
mod catch_up;
mod client;
mod conditions;
mod deployment_record;
mod handles;
mod identities;
mod inboxes;
mod key_packages;
mod publish;
mod publish_faults;
mod query;
mod retention;
mod services;
mod spanning;
mod spanning_faults;
mod stream_charges;
mod streams;
mod streams_faults;
mod subscribe;
mod subscribe_size;
mod updates;
mod updates_at_once;
mod wallets;
mod world;
