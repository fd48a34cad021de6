//! The chains a deployment supports, and the URL of each chain's node (CONF-070, CONF-011).

use std::collections::BTreeMap;

use conclave_url::HttpUrl;

/// The maximum number of blockchains that a deployment can configure.
pub const CHAINS_MAX: usize = 64;

/// The CAIP-2 prefix of a chain's name.
const NAMESPACE: &str = "eip155";
/// The prefix of the `CHAIN_<number>_RPC_URL` variables, each of which sets a chain's node URL.
const KEY_PREFIX: &str = "CHAIN_";
const KEY_SUFFIX: &str = "_RPC_URL";

/// The node URL of each configured chain, keyed by EIP-155 chain id.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ChainNodeRoutes(BTreeMap<u64, HttpUrl>);

impl ChainNodeRoutes {
    /// Extracts the chain id from a variable name of the form `CHAIN_<number>_RPC_URL`, where the number is
    /// in canonical decimal form. Returns `None` for any other name.
    #[must_use]
    pub fn parse_chain_id(name: &str) -> Option<u64> {
        let number = name.strip_prefix(KEY_PREFIX)?.strip_suffix(KEY_SUFFIX)?;
        let is_canonical =
            number.bytes().all(|digit| digit.is_ascii_digit()) && (number == "0" || !number.starts_with('0'));
        is_canonical.then(|| number.parse().ok()).flatten()
    }

    /// Sets the node URL for a chain, adding the chain if it is new.
    ///
    /// # Errors
    /// Fails if the URL is invalid or there are too many chains.
    pub fn set(&mut self, chain_id: u64, url: &str) -> Result<(), String> {
        let url = HttpUrl::parse_verbatim(url).map_err(|error| error.to_string())?;
        self.0.insert(chain_id, url);
        if self.0.len() > CHAINS_MAX {
            return Err(format!("exceeds the limit of {CHAINS_MAX} chains"));
        }
        Ok(())
    }

    /// Returns the URL of a chain's node.
    #[must_use]
    pub fn get(&self, chain_id: u64) -> Option<&HttpUrl> {
        self.0.get(&chain_id)
    }

    /// Returns the ids of the chains whose nodes are called without TLS, in ascending order.
    pub fn plain_http_chains(&self) -> impl Iterator<Item = u64> {
        self.0
            .iter()
            .filter(|(_, url)| !url.origin().is_https())
            .map(|(chain_id, _)| *chain_id)
    }

    /// Returns whether no chains are configured.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the CAIP-2 names of the configured chains, in ascending order of chain id.
    #[must_use]
    pub fn names(&self) -> Vec<String> {
        self.0
            .keys()
            .map(|number| format!("{NAMESPACE}:{number}"))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_url_must_be_a_valid_http_url_without_credentials_or_a_fragment() {
        for url in [
            "https://node.example",
            "http://127.0.0.1:8545",
            "http://[::1]:8545/",
            "https://node.example/v3/key?x=1@2",
        ] {
            let mut routes = ChainNodeRoutes::default();
            routes.set(1, url).expect(url);
            assert_eq!(routes.get(1).map(HttpUrl::expose_full_url), Some(url));
        }
        let long = format!("https://node.example/{}", "x".repeat(conclave_url::URL_CHARS_MAX));
        for url in [
            "",
            "node.example",
            "ftp://node.example",
            "HTTPS://node.example",
            "https://",
            "https:///path",
            "https://:8545",
            "https://user:password@node.example",
            "https://node.example/#key",
            "https://node.example/a b",
            "https://node.example/\n",
            &long,
        ] {
            assert!(ChainNodeRoutes::default().set(1, url).is_err(), "{url}");
        }
    }

    #[test]
    fn debug_output_omits_node_urls() {
        let mut routes = ChainNodeRoutes::default();
        routes
            .set(1, "https://secret.node.example/secret")
            .expect("a URL");
        assert!(!format!("{routes:?}").contains("secret"));
    }

    #[test]
    fn parse_chain_id_accepts_only_a_canonical_decimal_number() {
        assert_eq!(ChainNodeRoutes::parse_chain_id("CHAIN_1_RPC_URL"), Some(1));
        assert_eq!(
            ChainNodeRoutes::parse_chain_id("CHAIN_18446744073709551615_RPC_URL"),
            Some(u64::MAX)
        );
        for name in [
            "CHAIN__RPC_URL",
            "CHAIN_01_RPC_URL",
            "CHAIN_+1_RPC_URL",
            "CHAIN_0x1_RPC_URL",
            "CHAIN_18446744073709551616_RPC_URL",
            "CHAIN_1_RPC",
            "CHAIN_1",
        ] {
            assert_eq!(ChainNodeRoutes::parse_chain_id(name), None, "{name}");
        }
    }

    #[test]
    fn chains_are_listed_in_order_and_limited_in_number() {
        let mut routes = ChainNodeRoutes::default();
        for chain in (0..CHAINS_MAX as u64).rev() {
            routes.set(chain, "https://node.example").expect("a chain");
        }
        assert_eq!(routes.names()[..2], ["eip155:0", "eip155:1"]);
        assert!(routes.set(5, "https://other.example").is_ok());
        assert!(routes.set(64, "https://node.example").is_err());
    }
}
