//! Stores files that clients have encrypted (ATCH; docs/decisions/0064-file-attachments.md).
//!
//! A single object, `files`, keeps the index of all files. File contents are split into *pieces* of at most 1
//! MiB, which are stored as the segments of an [archive](crate::objects::archive): in the bucket if there is
//! one, and otherwise in volumes. Backups copy them just like a shard's segments.
//!
//! - `files_object`: the object's methods. Start here;
//! - `upload_tickets`: the authorised uploads; `upload_budget`: how much each caller may still upload;
//! - `index`: maps files to their pieces; `garbage_collection`: deletes expired data.
//!
//! `worker::rpc::files` hashes uploads and serves downloads, and `messages::files` defines its calls to this
//! object.

pub(crate) mod files_object;
mod garbage_collection;
mod index;
mod upload_budget;
mod upload_tickets;
