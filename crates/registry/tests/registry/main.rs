//! Tests the Registry through its RPCs, on SQLite.

mod access;
mod agent_states;
mod backup_comparison;
mod devices;
mod directory;
mod erasure;
mod names;
mod opening;
mod readmission;
mod registration;
mod rejected_requests;
mod rotation;
mod sealing;
mod support;
mod timestamps;
