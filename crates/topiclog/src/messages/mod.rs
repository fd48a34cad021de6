//! What the Worker and the Durable Objects exchange, and the rules on which both sides must agree. The
//! protobuf messages themselves are in `conclave_proto`.
//!
//! - [`call_result`]: the encoding of an object's reply to a call;
//! - [`grpc_status`], `oversized_read`: the errors that both sides return or recognise;
//! - [`envelope_meta`]: the metadata of a stored envelope;
//! - [`routing`]: maps topics to shards; [`shard_placement`]: selects the shards for a publish;
//! - [`shard_count_redirect`]: corrects a Worker that assumes the wrong shard count;
//! - [`files`]: the URLs, headers and calls for file transfers;
//! - [`command`]: the operator's commands; `shard_layout`, [`storage_report`]: what shards report to them;
//! - [`schema_versions`], `router_instance`: the versions that a restore accepts, and the id that it
//!   replaces;
//! - [`reshard`]: the stages of adding shards to a deployment, and the driver that either side can run.

pub mod call_result;
pub mod command;
pub mod envelope_meta;
pub mod files;
pub mod grpc_status;
pub(crate) mod oversized_read;
pub mod reshard;
pub(crate) mod router_instance;
pub mod routing;
pub mod schema_versions;
pub mod shard_count_redirect;
pub(crate) mod shard_layout;
pub mod shard_placement;
pub mod storage_report;
