//! Builds Router instance ids. A deployment gets a new one whenever its storage is restored to an earlier
//! state, so that clients can detect the restore.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};

use crate::platform::Platform;

/// The prefix of every Router instance id.
const ROUTER_INSTANCE_PREFIX: &str = "rti_";

/// The number of random bytes in a Router instance id.
pub(crate) const ROUTER_INSTANCE_BYTES: usize = 16;

pub(crate) fn generate_router_instance(platform: &impl Platform) -> String {
    let mut bytes = [0; ROUTER_INSTANCE_BYTES];
    platform.fill_random(&mut bytes);
    to_router_instance(&bytes)
}

pub(crate) fn to_router_instance(bytes: &[u8]) -> String {
    format!("{ROUTER_INSTANCE_PREFIX}{}", URL_SAFE_NO_PAD.encode(bytes))
}
