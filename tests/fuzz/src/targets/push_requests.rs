//! Fuzzes the parsers for push notification requests, the URLs in them, and the operator's host allowlists.

use bytes::Bytes;
use conclave_envelope::WireFormatEditions;
use conclave_push::{
    PushSettings,
    allowed_hosts::{AllowedDomains, LocalOrigins},
    request,
};

/// Checks that the parsers return a value or an error, and never panic.
pub fn run(data: &[u8]) {
    let settings = PushSettings {
        webhook_domains: "*".parse().expect("a pattern"),
        local_origins: "http://[::1]:9000".parse().expect("an origin"),
        ..PushSettings::default()
    };
    let encoded = Bytes::copy_from_slice(data);
    let _ = request::parse_register(encoded.clone(), &settings);
    let _ = request::parse_register_web(encoded.clone(), &settings);
    let _ = request::parse_unregister(encoded.clone());
    let _ = request::decode_update(encoded)
        .map(|update| request::validate_update(update, WireFormatEditions::Both));
    if let Ok(text) = str::from_utf8(data) {
        let _ = (text.parse::<AllowedDomains>(), text.parse::<LocalOrigins>());
    }
}
