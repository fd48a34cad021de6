//! Fuzzes the parsers of a file's path, and of the URL from which the base of the files is derived.

use conclave_topiclog::files::{BaseUrl, Digest};

/// Checks that a file has one path, and that a derived base URL is one that the operator could have set.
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
