//! Tests a running gateway over real sockets. Start at `support`.

mod bounds;
mod endings;
mod quotas;
mod sockets;
mod support;
#[cfg(feature = "tls")]
mod tls;
mod translation;
