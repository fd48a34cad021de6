//! Fuzzes the parsers of accounts, handles, chains, node URLs and topics.

use conclave_envelope::Topic;
use conclave_identity::{AccountId, EthereumAddress, InboxHandle, LookupKey};
use conclave_url::HttpUrl;
use conclave_wallet::chain_node_routes::ChainNodeRoutes;

/// Checks that formatting a parsed value reproduces the input, in lower case if the value is
/// case-insensitive.
pub fn run(data: &[u8]) {
    if let Ok(topic) = Topic::parse(data) {
        assert_eq!(topic.as_bytes(), data);
    }
    let Ok(text) = std::str::from_utf8(data) else {
        return;
    };
    if let Some(address) = EthereumAddress::parse(text) {
        assert_eq!(address.to_string(), text);
    }
    if let Some(account) = AccountId::parse(text) {
        let again = format!("eip155:{}:{}", account.chain_id, account.address);
        assert_eq!(again, text.to_ascii_lowercase());
    }
    if let Some(handle) = InboxHandle::parse(text) {
        assert_eq!(handle.as_str(), text);
        assert_eq!(
            InboxHandle::parse_any_case(&text.to_ascii_uppercase()),
            Some(handle)
        );
    }
    for kind in 0..5 {
        let _ = LookupKey::parse(text, kind);
    }
    let _ = Topic::from_inbox_id(text);
    if let Ok(url) = HttpUrl::parse_verbatim(text) {
        assert_eq!(url.expose_full_url(), text);
    }
    if let Some(chain) = ChainNodeRoutes::parse_chain_id(text) {
        assert_eq!(format!("CHAIN_{chain}_RPC_URL"), text);
    }
}
