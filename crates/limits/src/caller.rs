//! Who sent a request, and who is charged for it (RATE-001 to RATE-003).

use std::{
    fmt,
    net::{IpAddr, Ipv6Addr},
    str::FromStr,
    sync::Arc,
};

use conclave_crypto::{AgentId, base64url};
use sha2::{Digest as _, Sha256};

/// The longest name, issuer or subject that appears unchanged in a [`CallerId`], in bytes.
const PART_BYTES_MAX: usize = 64;
/// Begins a part that was replaced by its hash.
const HASH_MARK: char = '~';

/// How a caller was identified. Callers of different kinds never share a limit.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CallerKind {
    /// By an API key.
    ApiKey,
    /// By the subject of a token.
    Jwt,
    /// By an agent's proof.
    Agent,
    /// By its network address.
    Ip,
}

impl CallerKind {
    /// Every kind.
    pub const ALL: [Self; 4] = [Self::ApiKey, Self::Jwt, Self::Agent, Self::Ip];

    /// The name in metrics and in the text of a [`CallerId`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ApiKey => "api_key",
            Self::Jwt => "jwt",
            Self::Agent => "agent",
            Self::Ip => "ip",
        }
    }
}

/// One caller that limits count.
///
/// Its text has at most 140 visible ASCII characters: `api_key:app`, `jwt:<issuer>#<subject>`, `agent:agt_…`,
/// `ip:192.0.2.1` or `ip:2001:db8::/64`. A long or unusual issuer or subject appears as `~` and its hash.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CallerId {
    kind: CallerKind,
    text: Arc<str>,
}

impl CallerId {
    fn new(kind: CallerKind, name: &dyn fmt::Display) -> Self {
        let text = format!("{}:{name}", kind.name()).into();
        Self { kind, text }
    }

    /// The holder of the API key with this name.
    #[must_use]
    pub fn api_key(name: &str) -> Self {
        Self::new(CallerKind::ApiKey, &shorten(name))
    }

    /// The subject of a token. `issuer` is empty if the token names none.
    #[must_use]
    pub fn jwt(issuer: &str, subject: &str) -> Self {
        Self::new(CallerKind::Jwt, &[shorten(issuer), shorten(subject)].join("#"))
    }

    /// A registered agent.
    #[must_use]
    pub fn agent(agent: AgentId) -> Self {
        Self::new(CallerKind::Agent, &agent)
    }

    /// Everybody in the [network](network_of) of `address`.
    #[must_use]
    pub fn address(address: IpAddr) -> Self {
        match network_of(address) {
            IpAddr::V4(address) => Self::new(CallerKind::Ip, &address),
            IpAddr::V6(network) => Self::new(CallerKind::Ip, &format_args!("{network}/64")),
        }
    }

    /// The /48 network around an IPv6 caller, such as `ip:2001:db8::/48`. One customer may own all of it.
    #[must_use]
    pub fn site(&self) -> Option<Self> {
        Self::site_of(self.text.strip_prefix("ip:")?.strip_suffix("/64")?)
    }

    fn site_of(address: &str) -> Option<Self> {
        let site = Ipv6Addr::from_bits(address.parse::<Ipv6Addr>().ok()?.to_bits() & (u128::MAX << 80));
        Some(Self::new(CallerKind::Ip, &format_args!("{site}/48")))
    }

    /// How the caller was identified.
    #[must_use]
    pub const fn kind(&self) -> CallerKind {
        self.kind
    }

    /// The text form.
    #[must_use]
    pub fn as_str(&self) -> &str {
        &self.text
    }
}

/// The address that `address` counts as. IPv6 counts by its first 64 bits, because one customer usually owns the rest.
#[must_use]
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

fn is_short_and_plain(part: &str) -> bool {
    part.len() <= PART_BYTES_MAX && part.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'#')
}

fn shorten(part: &str) -> String {
    if is_short_and_plain(part) && !part.starts_with(HASH_MARK) {
        return part.to_owned();
    }
    format!("{HASH_MARK}{}", base64url::encode(&Sha256::digest(part)))
}

/// Reads a part that an operator wrote either in full or as its hash.
fn read_part(part: &str) -> String {
    if is_short_and_plain(part) {
        return part.to_owned();
    }
    shorten(part)
}

impl fmt::Display for CallerId {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        out.write_str(&self.text)
    }
}

/// A text does not name a caller.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a caller is api_key:<name>, jwt:<issuer>#<subject>, agent:<agent id> or ip:<address>")]
pub struct CallerIdError;

impl FromStr for CallerId {
    type Err = CallerIdError;

    fn from_str(text: &str) -> Result<Self, CallerIdError> {
        let id = match text.split_once(':') {
            Some(("api_key", name)) if !name.is_empty() => {
                Some(Self::new(CallerKind::ApiKey, &read_part(name)))
            }
            Some(("jwt", name)) => name.split_once('#').map(|(issuer, subject)| {
                Self::new(
                    CallerKind::Jwt,
                    &[read_part(issuer), read_part(subject)].join("#"),
                )
            }),
            Some(("agent", agent)) => agent.parse().ok().map(Self::agent),
            Some(("ip", address)) => match address.split_once('/') {
                Some((site, "48")) => Self::site_of(site),
                Some((network, "64")) => network.parse().ok().map(IpAddr::V6).map(Self::address),
                _ => address.parse().ok().map(Self::address),
            },
            _ => None,
        };
        id.ok_or(CallerIdError)
    }
}

/// The sender of a request. The default stands for the deployment itself, which is never charged.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Caller {
    /// The request's API key, or else its token's subject, or else its address.
    pub account: Option<CallerId>,
    /// The agent whose proof came with the request.
    pub agent: Option<AgentId>,
    /// The request's address.
    pub address: Option<CallerId>,
    /// The names and values of the string claims in the request's verified token.
    pub claims: Vec<(String, String)>,
}

impl Caller {
    /// The callers that are charged: the account, then the agent. Where anybody can register, an agent alone is no limit.
    pub fn charged(&self) -> impl Iterator<Item = CallerId> + use<> {
        let agent = self.account.as_ref().and(self.agent).map(CallerId::agent);
        self.account.clone().into_iter().chain(agent)
    }

    /// The value of a string claim in the request's verified token.
    #[must_use]
    pub fn claim(&self, name: &str) -> Option<&str> {
        let found = self.claims.iter().find(|(claim, _)| claim == name);
        found.map(|(_, value)| value.as_str())
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn ipv6_counts_by_its_first_64_bits_unless_it_is_a_mapped_ipv4_address() {
        for (address, text) in [
            ("192.0.2.1", "ip:192.0.2.1"),
            ("::ffff:192.0.2.1", "ip:192.0.2.1"),
            ("2001:db8:0:1:a:b:c:d", "ip:2001:db8:0:1::/64"),
        ] {
            let id = CallerId::address(address.parse().unwrap());
            assert_eq!(id.as_str(), text);
            assert_eq!(text.parse(), Ok(id));
        }
    }

    #[test]
    fn a_subject_cannot_pose_as_another() {
        assert_ne!(CallerId::jwt("a#b", "c"), CallerId::jwt("a", "b#c"));
        assert_ne!(CallerId::jwt("", "é"), CallerId::jwt("", &shorten("é")));
    }

    #[test]
    fn a_text_that_names_no_caller_is_refused() {
        for text in [
            "",
            "ip:",
            "ip:192.0.2.1/64",
            "jwt:x",
            "agent:alice",
            "api_key:",
            "user:x",
        ] {
            assert_eq!(text.parse::<CallerId>(), Err(CallerIdError), "{text}");
        }
    }

    proptest! {
        #[test]
        fn every_subject_has_a_short_text_that_parses_back(issuer in "[ -~]{0,80}", subject in ".{0,80}") {
            let id = CallerId::jwt(&issuer, &subject);
            prop_assert!(id.as_str().len() <= 140);
            prop_assert_eq!(id.as_str().parse(), Ok(id.clone()));
        }
    }
}
