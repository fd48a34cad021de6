#![forbid(unsafe_code)]
//! The operator's side of a deployment: [`configuration`] parses its variables, and [`telemetry`] formats its
//! logs and metrics.

pub mod configuration;
pub mod registry_commands;
pub mod telemetry;
