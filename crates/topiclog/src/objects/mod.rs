//! The code that runs in the Durable Objects.
//!
//! - [`shard`]: the object that stores topics and orders their envelopes. Start here;
//! - [`sequencer`]: the object that allocates sequence ids;
//! - `dispatcher`: the object that sends push notifications;
//! - `files`: the object that stores the files that clients attach to their posts;
//! - `archive`: stores old envelope bodies outside their shard;
//! - [`host`]: runs any of these objects, and backs up, restores and reshards its database;
//! - `deployment_record`: each object's copy of the deployment's identifier, shard count and Router instance;
//! - [`migration`]: upgrades an object's database to the current schema.

mod archive;
mod deployment_record;
mod dispatcher;
mod files;
pub mod host;
pub mod migration;
pub mod sequencer;
pub mod shard;
