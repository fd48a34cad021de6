//! The fuzz targets, one per module.

pub mod admit_identity_update;
pub mod agent_artifacts;
pub mod compact;
pub mod conversation_values;
pub mod credentials;
pub mod exported_history;
pub mod file_addresses;
pub mod grpc_web_request;
pub mod identity_texts;
pub mod invitation;
pub mod node_answers;
pub mod outer_message;
pub mod publish_request;
pub mod push_requests;
pub mod read_requests;
pub mod short_form;
pub mod stored_rows;
