//! Compares the crate with two outside references: openmls, and the contract's wire format.

mod openmls_oracle;
mod wire_format;
