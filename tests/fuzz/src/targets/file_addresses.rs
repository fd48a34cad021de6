//! Fuzzes the parsers for file paths, and for the request URL from which the base URL for files is derived.

use conclave_topiclog::messages::files::{BaseUrl, Digest};

/// Checks that each file has exactly one valid path, and that a derived base URL would also be accepted as a
/// configured one.
pub fn run(data: &[u8]) {
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    if let Some(digest) = Digest::from_path(text) {
        assert_eq!(format!("/files/{digest}"), text);
    }
    if let Ok(url) = text.parse::<BaseUrl>() {
        assert!(!url.to_string().contains(['@', '?', '#', ' ']));
    }
    if let Some(url) = BaseUrl::from_request_url(text) {
        assert_eq!(url.to_string().parse(), Ok(url));
    }
}
