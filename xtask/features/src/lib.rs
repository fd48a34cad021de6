//! An empty crate whose manifest enables every feature that the workspace uses in a few common dependencies.
//!
//! Cargo resolves features from the packages selected on the command line. xtask, the gateway, the
//! WebAssembly modules and the tests would otherwise each get a different feature set for `syn`, for example,
//! and each would recompile every procedural macro. All of those commands therefore select this package too.
//! If its list gets out of date, builds are slower but still correct.
