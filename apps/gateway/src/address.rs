//! Determines the client's IP address, including behind trusted proxies (RATE-002, RATE-003).

use std::{
    net::{IpAddr, Ipv6Addr, SocketAddr},
    str::FromStr,
};

use hyper::{HeaderMap, header::HeaderValue};
use ipnet::IpNet;

/// The networks whose `X-Forwarded-For` headers are trusted. Parsed from a comma-separated list such as
/// `10.0.0.0/8,::1`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TrustedProxies(Vec<IpNet>);

/// An invalid entry in a list of trusted proxies.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0:?} is neither an address nor a network without host bits, such as 10.0.0.0/8")]
pub struct InvalidNetwork(String);

impl FromStr for TrustedProxies {
    type Err = InvalidNetwork;

    fn from_str(text: &str) -> Result<Self, InvalidNetwork> {
        let parse = |entry: &str| {
            let single = entry
                .parse()
                .map(|address: IpAddr| IpNet::from(address.to_canonical()));
            let network = single.or_else(|_| entry.parse()).ok();
            network
                .filter(|network| network.trunc() == *network)
                .ok_or_else(|| InvalidNetwork(entry.to_owned()))
        };
        let entries = text.split(',').map(str::trim).filter(|_| !text.is_empty());
        entries.map(parse).collect::<Result<_, _>>().map(Self)
    }
}

impl TrustedProxies {
    pub(crate) fn contains(&self, address: IpAddr) -> bool {
        self.0
            .iter()
            .any(|network| network.contains(&address.to_canonical()))
    }

    /// Returns the address of the client that sent a request through `peer`.
    pub(crate) fn client_address(&self, peer: IpAddr, headers: &HeaderMap) -> IpAddr {
        // Split the header as bytes rather than text, or a client could make all of it unreadable by
        // prepending one invalid byte.
        let values = headers.get_all("x-forwarded-for").iter();
        let mut entries = values.flat_map(|value| value.as_bytes().split(|byte| *byte == b','));
        let mut client = peer;
        while self.contains(client)
            && let Some(entry) = entries.next_back()
        {
            match parse_forwarded_address(entry) {
                Some(address) => client = address,
                None => return peer.to_canonical(),
            }
        }
        client.to_canonical()
    }
}

/// Parses an `X-Forwarded-For` entry. Some load balancers append the port or put brackets around an IPv6
/// address.
fn parse_forwarded_address(entry: &[u8]) -> Option<IpAddr> {
    let text = str::from_utf8(entry.trim_ascii()).ok()?;
    let bare = text.strip_prefix('[').and_then(|text| text.strip_suffix(']'));
    let with_port = || text.parse().ok().map(|socket: SocketAddr| socket.ip());
    bare.unwrap_or(text).parse().ok().or_else(with_port)
}

/// The key for per-client limits: an IPv4 address, or the /64 prefix of an IPv6 address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) struct ClientKey(IpAddr);

impl ClientKey {
    /// Returns the /48 network of an IPv6 client, which often belongs to a single customer, or `None` for
    /// IPv4.
    pub(crate) fn site_network(self) -> Option<Ipv6Addr> {
        match self.0 {
            IpAddr::V6(address) => Some(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 80))),
            IpAddr::V4(_) => None,
        }
    }
}

impl From<IpAddr> for ClientKey {
    fn from(address: IpAddr) -> ClientKey {
        ClientKey(match address.to_canonical() {
            IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
            address @ IpAddr::V4(_) => address,
        })
    }
}

/// Passes the client's address to the backend in Cloudflare's `cf-connecting-ip` header, replacing any value
/// from the client.
pub(crate) fn set_client_header(headers: &mut HeaderMap, address: IpAddr) {
    let value = HeaderValue::try_from(address.to_string()).expect("an address is visible ASCII");
    headers.insert("cf-connecting-ip", value);
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ip(text: &str) -> IpAddr {
        text.parse().expect("an address")
    }

    #[test]
    fn client_address_is_the_rightmost_address_that_is_not_a_trusted_proxy() {
        let proxies: TrustedProxies = "10.0.0.0/8, ::1".parse().expect("networks");
        for (peer, values, client) in [
            ("1.1.1.1", &["2.2.2.2"][..], "1.1.1.1"),
            ("10.0.0.1", &[], "10.0.0.1"),
            ("::ffff:10.0.0.1", &["::ffff:2.2.2.2"], "2.2.2.2"),
            ("::1", &["3.3.3.3, 2.2.2.2", "10.0.0.2"], "2.2.2.2"),
            ("10.0.0.1", &["10.0.0.3,10.0.0.2"], "10.0.0.3"),
            ("10.0.0.1", &["2.2.2.2, unknown, 10.0.0.2"], "10.0.0.1"),
            ("10.0.0.1", &["2.2.2.2:80, 10.0.0.2:443"], "2.2.2.2"),
            ("10.0.0.1", &["[2001:db8::1]:80"], "2001:db8::1"),
            ("10.0.0.1", &["[2001:db8::1]"], "2001:db8::1"),
            ("10.0.0.1", &["2.2.2.2:http"], "10.0.0.1"),
            ("10.0.0.1", &["ü, 2.2.2.2"], "2.2.2.2"),
        ] {
            let mut headers = HeaderMap::new();
            for value in values {
                headers.append(
                    "x-forwarded-for",
                    HeaderValue::from_bytes(value.as_bytes()).expect("a value"),
                );
            }
            assert_eq!(
                proxies.client_address(ip(peer), &headers),
                ip(client),
                "{values:?}"
            );
        }
    }

    #[test]
    fn trusted_proxies_rejects_malformed_networks_and_networks_with_host_bits() {
        for text in ["10.0.0.1/8", "10.0.0.0/33", "proxy", "10.0.0.0/8,"] {
            assert!(text.parse::<TrustedProxies>().is_err(), "{text}");
        }
        assert_eq!("".parse(), Ok(TrustedProxies::default()));
    }

    #[test]
    fn client_key_groups_ipv6_by_64_bit_prefix_and_treats_mapped_ipv4_as_ipv4() {
        let client = |text| ClientKey::from(ip(text));
        assert_eq!(client("2001:db8::1"), client("2001:db8::ffff:0:0:2"));
        assert_ne!(client("2001:db8::1"), client("2001:db8:0:1::1"));
        assert_eq!(client("::ffff:1.1.1.1"), client("1.1.1.1"));
        assert_ne!(client("::ffff:1.1.1.1"), client("::ffff:1.1.1.2"));
    }
}
