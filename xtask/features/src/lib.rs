//! Has no code. Its manifest lists the features that the workspace as a whole turns on in a few common
//! dependencies.
//!
//! Cargo picks features from the packages that one command names. xtask, the gateway, the WebAssembly modules
//! and the tests would each get other features of `syn`, for example, and so each would compile every macro
//! again. All of those commands therefore include this package. If its list falls behind, builds are slower
//! but still right.
